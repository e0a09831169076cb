#include "submit/quicker_stop.h"

#include <jansson.h>

#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "command/shell_word.h"
#include "formats/event/event_values.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/outcome.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "program/region.h"

#define STOPS_NOTHING "this event stops nothing until it is recorded and allowed; "

/* Would other or more signers have got the event allowed? */
static bool lacks_only_signers(const struct tally_outcome *denial)
{
    for (size_t i = 0; i < denial->failed_rules_count; i++) {
        const uint16_t rule = denial->failed_rules[i];

        if (rule < RULES_OF_POLICY && rule != RULE_ROLE_MISSING && rule != RULE_TWO_PERSONS &&
            rule != RULE_QUORUM)
            return false;
    }
    return true;
}

enum prospect {
    ALONE,    /* the actor may record the stop */
    OTHERS,   /* only others may, or no node has answered */
    NEEDLESS, /* nobody can, for example because the stop is in force */
};

/* Asks about a stop of the same subject by the actor alone. It takes over `payload`. */
static enum prospect prospect_of(struct submit *submit, enum event_type type, json_t *payload)
{
    const struct event *stop = &submit->pending.event;
    json_t *draft =
        json_pack("{s:s, s:o}", "subject", stop->subject, event_payload_name(type), payload);
    const struct tally_ask_result *result = NULL;
    struct event asked;
    enum prospect prospect = OTHERS;

    if (submit->has_key && !submit->unasked && stop->actor[0] != '\0' &&
        submit_foresee(submit, draft, false, &asked, &result, NULL) == TALLY_OK) {
        if (result->outcome.allowed)
            prospect = ALONE;
        else if (!lacks_only_signers(&result->outcome))
            prospect = NEEDLESS;
        cluster_calls->free_result(result);
    }
    json_decref(draft);
    return prospect;
}

static void suggest_own(const struct submit *submit, const char *action, const char *command)
{
    const char *key_file = submit->options.key_file;
    struct region *region = region_open();
    const char *key_option =
        key_file == nullptr ? ""
                            : region_printf(region, " --key=%s", shell_word(region, key_file));

    output_note(submit->output, STOPS_NOTHING "you can %s alone: %s%s", action, command,
                key_option);
    region_close(region);
}

/* A quarantine has every cause of a revocation, except for age and replacement. */
static const char *quarantine_cause(struct submit *submit)
{
    const char *cause = event_value_text(submit->pending.event.bytes, "cause", submit->arena);

    return cause == NULL || text_same(cause, "age") || text_same(cause, "replaced") ? "quality"
                                                                                    : cause;
}

static void suggest_quarantine(struct submit *submit)
{
    const struct event *stop = &submit->pending.event;
    char version[LIMIT_SUBJECT_SIZE + 1];
    const char *command =
        arena_printf(submit->arena, "tally quarantine %s --cause=%s",
                     find_short_version(stop->subject, version), quarantine_cause(submit));
    const enum prospect prospect =
        prospect_of(submit, EVENT_VERSION_QUARANTINED,
                    json_pack("{s:o, s:s}", "manifest_root",
                              out_json_hash(stop->bytes_changed.manifest_root.bytes), "cause",
                              "QUARANTINE_CAUSE_SAFETY"));

    if (command == NULL || prospect == NEEDLESS) return;
    if (prospect == ALONE)
        suggest_own(submit, "quarantine the version", command);
    else
        output_note(submit->output,
                    STOPS_NOTHING "ask somebody who may quarantine the version to run: %s",
                    command);
}

static void suggest_suspension(struct submit *submit)
{
    const struct event *stop = &submit->pending.event;
    const char *command =
        arena_printf(submit->arena, "tally principal suspend --principal=%s --cause=compromise",
                     text_last_segment(stop->subject));

    if (prospect_of(submit, EVENT_KEY_REVOKED,
                    json_pack("{s:o}", "key_id",
                              out_json_hash(stop->key_revoked.key_id.bytes))) != ALONE)
        return;
    if (command != NULL &&
        prospect_of(submit, EVENT_PRINCIPAL_SUSPENDED,
                    json_pack("{s:s}", "cause", "SUSPENSION_CAUSE_COMPROMISE")) == ALONE)
        suggest_own(submit, "suspend the key's owner", command);
    else
        output_note(submit->output,
                    STOPS_NOTHING "to end the key's use now, also run this command without "
                                  "--compromised-since and --with");
}

void quicker_stop_tell(struct submit *submit, const struct tally_outcome *denial)
{
    const struct event *stop = &submit->pending.event;

    if (submit->options.is_step || (denial != NULL && !lacks_only_signers(denial))) return;
    if (stop->type == EVENT_VERSION_REVOKED)
        suggest_quarantine(submit);
    else if (stop->type == EVENT_KEY_REVOKED && stop->key_revoked.compromised)
        suggest_suspension(submit);
    else if (stop->type == EVENT_BASE_MODEL_STATUS &&
             stop->bytes_changed.status == STATUS_REVOKED)
        output_note(submit->output,
                    STOPS_NOTHING "until then, 'tally quarantine' can stop each version that "
                                  "'tally report derived %s' lists",
                    stop->subject);
}
