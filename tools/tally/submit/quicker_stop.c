#include "submit/quicker_stop.h"

#include <jansson.h>

#include "base/text/text.h"
#include "command/shell_word.h"
#include "formats/event/json/event_describe.h"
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

/* May the actor alone record this stop of the same subject? It takes over `payload`. */
static bool may_record_alone(struct submit *submit, enum event_type type, json_t *payload)
{
    const struct event *stop = &submit->pending.event;
    json_t *draft =
        json_pack("{s:s, s:o}", "subject", stop->subject, event_payload_name(type), payload);
    const struct tally_ask_result *result = NULL;
    struct event asked;
    bool is_allowed = false;

    if (submit->has_key && !submit->unasked && stop->actor[0] != '\0' &&
        submit_foresee(submit, draft, false, &asked, &result, NULL) == TALLY_OK) {
        is_allowed = result->outcome.allowed;
        cluster_calls->free_result(result);
    }
    json_decref(draft);
    return is_allowed;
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

static void suggest_suspension(struct submit *submit)
{
    const struct event *stop = &submit->pending.event;
    const char *command =
        arena_printf(submit->arena, "tally principal suspend --principal=%s --cause=compromise",
                     text_last_segment(stop->subject));

    if (!may_record_alone(
            submit, EVENT_KEY_REVOKED,
            json_pack("{s:o}", "key_id", out_json_hash(stop->key_revoked.key_id.bytes))))
        return;
    if (command != NULL &&
        may_record_alone(submit, EVENT_PRINCIPAL_SUSPENDED,
                         json_pack("{s:s}", "cause", "SUSPENSION_CAUSE_COMPROMISE")))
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
    if (stop->type == EVENT_KEY_REVOKED && stop->key_revoked.compromised)
        suggest_suspension(submit);
    else if (stop->type == EVENT_DATASET_CONSENT_WITHDRAWN)
        output_note(submit->output,
                    STOPS_NOTHING "a quarantine stops the data at once, but has no grace "
                                  "period: tally dataset quarantine %s --cause=privacy",
                    text_last_segment(stop->subject));
}
