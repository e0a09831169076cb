/* Explains a decision by making it again.
 *
 * The log is replayed, from its start or from a mirror's saved state, and the replay hands over
 * the facts and the verdict of the one decision that was asked for. A draft is decided by a dry
 * run on the final state. Nothing here decides anything itself, so an explanation cannot
 * disagree with the rules. The explanation is buffered, and is printed only if the log
 * verifies. */
#include "auditor/explain/explain.h"

#include <jansson.h>
#include <stdlib.h>

#include "auditor/explain/policy_why.h"
#include "auditor/log/audit/audit.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/text/text.h"
#include "crypto/keys/keyfile.h"
#include "crypto/keys/public_file.h"
#include "formats/event/draft.h"
#include "formats/event/feature.h"
#include "governance/authority/person.h"
#include "governance/policy/policy_text.h"
#include "governance/rule_table/rules.h"
#include "ledger/replay/replay.h"
#include "output/out.h"
#include "pending/pending.h"
#include "program/allocated.h"

/* ---- roles --------------------------------------------------------------------------- */

static void put_role(struct text *text, const struct held_role *role, uint64_t now_ms)
{
    text_put(text, "%.*s", (int)role->name.size, (const char *)role->name.data);
    if (role->scope.size > 0)
        text_put(text, " for %.*s", (int)role->scope.size, (const char *)role->scope.data);
    if (role->expires_ms != 0)
        text_put(text, " %s %s", now_ms < role->expires_ms ? "until" : "which expired at",
                 OUT_TIME_MS(role->expires_ms));
}

static void put_roles(struct text *text, const char *whose, const struct held_role *roles,
                      uint32_t count, uint64_t now_ms)
{
    text_put(text, "%s has %s", whose, count == 0 ? "no role" : "");
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0) text_put(text, ", ");
        put_role(text, &roles[i], now_ms);
    }
}

/* Writes the roles that may append such an event, and the roles that the actor has instead. */
static void put_asked_roles(struct text *text, const struct replay_decision *why)
{
    const char *before = "";

    for (uint32_t role = ROLE_NONE + 1; role < ROLES_END; role++) {
        if (!role_may((enum role)role, why->event->type)) continue;
        text_put(text, "%s%s", before, role_name((enum role)role));
        before = " or ";
    }
    text_put(text, "%s may record this event; ", before[0] == '\0' ? "nobody" : "");
    if (why->facts->root.authorised) {
        text_put(text, "the root keys may do only what an admin may do");
        return;
    }
    put_roles(text, why->event->actor, why->facts->actor_roles, why->facts->actor_roles_count,
              why->facts->time_ms);
}

/* Describe what authorised the actor while no policy was in force, such as "role author". The
 * text is "" if nothing did. Returns `to`. */
static const char *rule_text_permit(const struct replay_decision *why,
                                    char to[POLICY_TEXT_SIZE])
{
    const struct decide_facts *facts = why->facts;
    struct text text = text_begin(to, POLICY_TEXT_SIZE);

    if (why->event->type == 0) return to;
    if (facts->root.authorised) {
        if (why->event->type == EVENT_ROOT_ROTATED || role_may(ROLE_ADMIN, why->event->type))
            text_put(&text, "the root keys signed, so roles and the policy are not checked");
        return to;
    }
    if (role_may(ROLE_NONE, why->event->type)) {
        text_put(&text, "this event requires no role");
        return to;
    }
    for (uint32_t i = 0; i < facts->actor_roles_count; i++) {
        const struct held_role *role = &facts->actor_roles[i];

        if (!role_may(role->role, why->event->type) ||
            !role_covers(role->scope, why->event->subject) ||
            (role->expires_ms != 0 && facts->time_ms >= role->expires_ms))
            continue;
        text_put(&text, "role ");
        put_role(&text, role, facts->time_ms);
        return to;
    }
    return to;
}

/* ---- hashes and references ----------------------------------------------------------- */

/* Writes the text `before` and the hash, or nothing if the hash is unknown. */
static void put_hash(struct text *text, bool known, const char *before,
                     const struct tally_hash *hash)
{
    if (known) text_put(text, "%s %s", before, OUT_HEX(hash->bytes));
}

static void put_head(struct text *text, const struct replay_decision *why)
{
    const struct subject_state *subject = &why->facts->subject;

    put_hash(text, true, "the event expects the head", &why->event->expected_head);
    if (!subject->has_head && why->event->type == EVENT_DATASET_REGISTERED &&
        level_has(why->facts->root.level, FEATURE_DATA_SET_EXPECTED_HEAD))
        text_put(text, ", but another data set was registered after that event");
    else if (!subject->has_head)
        text_put(text, ", but the subject has no change yet");
    put_hash(text, subject->has_head, ", but the subject's newest change is", &subject->head);
}

/* Writes each reference and its target. */
static void put_refs(struct text *text, const struct replay_decision *why)
{
    for (uint32_t i = 0; i < why->event->refs_count; i++) {
        const struct decide_ref *ref = &why->facts->refs[i];
        const struct event_type_info *info = event_type_info(ref->type);

        text_put(text, "%s%s is ", i == 0 ? "" : "; ",
                 OUT_HEX(why->event->refs[i].event_hash.bytes));
        if (ref->state == DECIDE_REF_UNKNOWN) {
            text_put(text, "not recorded");
            continue;
        }
        text_put(text, "a %s%s%s%s", info == NULL ? "denied event" : info->name,
                 ref->state == DECIDE_REF_DENIED ? " that was denied" : "",
                 ref->same_subject ? " of this subject" : "",
                 ref->retracted ? ", retracted" : "");
    }
}

/* ---- the facts behind a failed built-in rule --------------------------------------------- */

/* The description of a rule that is neither here nor about a recipe is sufficient. */
static void put_other_facts(struct text *text, const struct decide_facts *facts, uint16_t rule)
{
    const char *recipe_fault = recipes_fault(&facts->recipe, rule);

    switch (rule) {
    case RULE_SINCE_RANGE:
        text_put(text, "the key was enrolled by record %llu, and this is record %llu",
                 (unsigned long long)facts->key.enrolled_index,
                 (unsigned long long)facts->index);
        break;
    case RULE_SIZE_RANGE:
        text_put(text, "the log had %llu records", (unsigned long long)facts->index);
        break;
    case RULE_POLICY_ADMINS:
        text_put(text, "%u of the %u required admins signed", facts->publish.admins,
                 facts->publish.admins_all < 2 ? facts->publish.admins_all : 2);
        break;
    case RULE_LATE_EVENT:
        text_put(text, "%s", late_text(&facts->late, (char[LATE_TEXT_SIZE]){""}));
        break;
    case RULE_TWO_PERSONS:
        text_put(text, "the number of authorised people who signed is %u",
                 facts->assertion.persons);
        break;
    default:
        if (recipe_fault != NULL) text_put(text, "%s", recipe_fault);
    }
}

/* Describe the facts behind a failed rule, such as the expected and the actual head. The text
 * is "" if there is nothing to add to the rule's own description
 * (governance/rule_table/rules.h). Returns `to`. */
static const char *rule_text_found(const struct replay_decision *why, uint16_t rule,
                                   char to[POLICY_TEXT_SIZE])
{
    const struct decide_facts *facts = why->facts;
    const struct subject_state *subject = &facts->subject;
    struct text text = text_begin(to, POLICY_TEXT_SIZE);

    if (rule == RULE_HEAD_MISMATCH) put_head(&text, why);
    if (why->event->type == 0) return to; /* a cut event has no further facts */
    char path[LIMIT_SUBJECT_SIZE + 1];

    switch (rule) {
    case RULE_TYPE_CLOSED:
        text_put(&text, "%s", event_type_info(why->event->type)->closed);
        break;
    case RULE_ROLE_MISSING:
    case RULE_ROLE_EXPIRED:
        put_asked_roles(&text, why);
        break;
    case RULE_REF_UNKNOWN:
    case RULE_REF_DENIED:
    case RULE_REF_TYPE:
    case RULE_REF_SUBJECT:
    case RULE_REF_RETRACTED:
        put_refs(&text, why);
        break;
    case RULE_SUBJECT_EXISTS:
        put_hash(&text, subject->registered, "it was registered by event",
                 &subject->registration);
        break;
    case RULE_PRINCIPAL_ABSENT:
    case RULE_OWNER_ABSENT:
    case RULE_MODEL_ABSENT:
    case RULE_BASE_ABSENT:
    case RULE_VERSION_ABSENT:
    case RULE_SUBJECT_ABSENT:
    case RULE_SUBJECT_ENDED:
    case RULE_PARENT_ABSENT:
    case RULE_PARENT_ENDED:
        if (subject_of_rule(why->event, rule, path)) text_put(&text, "%s", path);
        break;
    case RULE_BASE_REF:
        put_hash(&text, facts->base.registered, "the base's registration is event",
                 &facts->base.registration);
        break;
    case RULE_VERSION_REF:
        put_hash(&text, subject->registered, "the version's registration is event",
                 &subject->registration);
        break;
    case RULE_MANIFEST_MISMATCH:
        put_hash(&text, subject->registered, "the registered manifest root is",
                 &subject->manifest_root);
        break;
    case RULE_ROLE_ABSENT:
    case RULE_ROLE_LIMIT:
        put_roles(&text, why->event->subject, facts->principal.roles,
                  facts->principal.roles_count, facts->time_ms);
        break;
    case RULE_RUN_OPEN:
        if (subject_run(why->event, path))
            text_put(&text, "%s %s", path,
                     !facts->run.registered ? "is not registered"
                     : facts->run.failed    ? "has failed"
                                            : "is still open");
        break;
    case RULE_RUN_OUTPUT:
        put_hash(&text, true, "the manifest root of the run's output is",
                 &facts->run.manifest_root);
        break;
    default:
        put_other_facts(&text, facts, rule);
    }
    return to;
}

/* ---- replaying from a mirror ------------------------------------------------------------- */

/* Replays the batch of record sink->asked, which must be in the reader's log and not be 0, to
 * the sink's `record` and `decision`. *ret_size is the size after that batch. Errors: those of
 * the reader and of the sink. */
static enum tally_err saved_audit_decision(struct mirror_reader *reader,
                                           const struct audit_sink *sink, uint64_t *ret_size,
                                           struct tally_diag *diag)
{
    const struct replay_sink decisions = {sink->context, .decision = sink->decision,
                                          .asked = sink->asked};
    struct ledger_replay *replay = NULL;
    enum tally_err err = mirror_replay_at(reader, sink->asked, &decisions, &replay, diag);

    if (err == TALLY_OK)
        err = mirror_replay_to(reader, replay, sink->asked + 1, sink->record, sink->context,
                               diag);
    if (err == TALLY_OK) *ret_size = replay_size(replay);
    replay_close(replay);
    return err;
}

static enum tally_err pass_state(struct mirror_reader *reader, const struct audit_sink *sink,
                                 struct tally_diag *diag)
{
    const struct mirror_query query = {
        .index = MIRROR_TYPE, .type = EVENT_DEPLOYMENT_STARTED, .allowed = true};
    const struct replay_sink decisions = {sink->context, .decision = sink->decision,
                                          .asked = sink->asked};
    struct ledger_replay *replay = NULL;
    struct arena *arena = arena_or_stop(), *scratch = arena_or_stop();
    struct mirror_matches found = {0};
    struct replay_item item;
    enum tally_err err = mirror_find(reader, &query, arena, &found, diag);

    for (size_t i = 0; i < found.count && err == TALLY_OK; i++) {
        arena_reset(scratch);
        err = mirror_record(reader, found.items[i].index, scratch, &item, diag);
        if (err == TALLY_OK) err = sink->record(sink->context, &item);
    }
    arena_close(scratch);
    arena_close(arena);
    if (err == TALLY_OK)
        err = mirror_replay_at(reader, mirror_reader_size(reader), &decisions, &replay, diag);
    if (err == TALLY_OK) err = sink->state(sink->context, replay);
    replay_close(replay);
    return err;
}

/* Like audit_run(), but extends the mirror in `directory` to the source's checkpoint. A sink
 * with `state` then gets the allowed deployment.started records and the final state. Any other
 * is passed to saved_audit_decision(). Errors: those of mirror_open(), mirror_update() and the
 * sink. `diag` has the cause of an error that is no fault of the log. */
static enum tally_err saved_audit_run(const struct audit_options *options,
                                      const char *directory, struct audit_result *ret_result,
                                      struct tally_diag *diag)
{
    const struct mirror_options folder = {
        .output = options->output, .directory = directory, .threads = options->threads};
    const struct audit_sink *sink = options->sink;
    struct mirror_reader *reader = NULL;
    struct mirror *mirror = NULL;
    uint64_t size;

    *ret_result = (struct audit_result){0};
    enum tally_err err = mirror_open(&folder, &mirror, &ret_result->diag);

    if (err == TALLY_OK) err = mirror_update(mirror, options->source, ret_result);
    if (err != TALLY_OK) *diag = ret_result->diag;
    if (err == TALLY_OK) err = mirror_reader_open(mirror, &reader, diag);
    if (err == TALLY_OK && sink->state != NULL)
        err = pass_state(reader, sink, diag);
    else if (err == TALLY_OK && sink->asked > 0)
        err = saved_audit_decision(reader, sink, &size, diag);
    mirror_reader_close(reader);
    mirror_close(mirror);
    return err;
}

/* ---- the decision ------------------------------------------------------------------------ */

enum { FILE_SIZE_MAX = 4 * LIMIT_EVENT_SIZE }; /* as 'tally append' reads it */

struct explain {
    struct output *output;
    const struct explain_options *options;
    char *text;
    size_t text_size;
    json_t *json;
    struct policy_misses *misses; /* during take_decision() */

    uint64_t asked; /* a record index, or UINT64_MAX for a draft */
    enum record_kind kind;

    /* These fields are used only for a draft. */
    struct arena *arena;
    json_t *draft; /* NULL if `event` is already set */
    struct event event;
    struct pubkey public_key; /* of --key, or of the draft's actor */
    struct user_key key;      /* public key only; without a name, the actor's key is used */
    json_t *deployed;         /* its keys are the endpoints with a deployment.started event */
    struct tally_effects effects;
    struct tally_diag diag;
};

static bool is_draft(const struct explain *explain)
{
    return explain->asked == UINT64_MAX;
}

/* Returns the policy's part of the decision. */
static struct policy_why policy_part(const struct explain *explain,
                                     const struct replay_decision *decision)
{
    const struct decide_governed *governed = &decision->facts->governed;
    const struct decide_verdict *verdict = decision->verdict;
    struct policy_why why = {.policy = decision->policy};

    if (governed->policy != NULL && !governed->too_many) {
        why.view = governed->view;
        why.misses = explain->misses;
        policy_decide(why.policy, why.view, &why.decision, why.misses);
        return why;
    }
    for (uint32_t i = 0; i < verdict->failed_count; i++)
        if (verdict->failed[i] >= RULES_OF_POLICY &&
            why.decision.failed_count < POLICY_FAILED_MAX)
            why.decision.failed[why.decision.failed_count++] = verdict->failed[i];
    return why;
}

static void print_rule(struct output *output, const struct replay_decision *decision,
                       uint16_t rule)
{
    const struct rule_info *info = rule_info(rule);
    char text[POLICY_TEXT_SIZE];

    out_line(output, "failed", "%s: %s", info->name, info->text);
    if (rule_text_found(decision, rule, text)[0] != '\0')
        out_line(output, "  found", "%s", text);
    if (info->remedy != NULL) out_line(output, "  remedy", "%s", info->remedy);
}

/* The policy does not apply to emergency actions or to events that root keys authorise. */
static bool asks_policy(const struct replay_decision *decision)
{
    return decision->policy != NULL && !decision->facts->emergency.used &&
           !decision->facts->root.authorised;
}

static void print_decision(struct output *output, const struct explain *explain,
                           const struct replay_decision *decision)
{
    const struct decide_verdict *verdict = decision->verdict;
    const struct event *event = decision->event;
    char text[POLICY_TEXT_SIZE];

    out_line(output, "record", "%s%llu, %s", is_draft(explain) ? "it would be " : "",
             (unsigned long long)decision->facts->index, OUT_TIME_MS(decision->facts->time_ms));
    out_line(output, "event", "%s %s by %s", event_type_name(event->type), event->subject,
             out_actor(event->actor));
    out_line(output, "decision", "%s", verdict->allowed ? "allowed" : "denied");
    if (decision->policy == NULL)
        out_line(output, "policy", "no policy was in force, so roles alone decide");
    else
        out_line(output, "policy", "%s, version %llu, %s", decision->policy->name,
                 (unsigned long long)decision->policy_version,
                 OUT_HEX(decision->policy_digest.bytes));
    if (decision->facts->delegation.used_index != 0)
        out_line(output, "delegation", "record %llu covers the event, so no person had to sign",
                 (unsigned long long)decision->facts->delegation.used_index);
    if (event->type == 0)
        out_line(output, "",
                 "this denied event was too large to be stored in full, so the facts behind "
                 "the decision are not available");
    for (uint32_t i = 0; i < verdict->failed_count; i++)
        if (verdict->failed[i] < RULES_OF_POLICY)
            print_rule(output, decision, verdict->failed[i]);
    if (decision->facts->emergency.used) {
        out_line(output, "emergency",
                 "the action was taken in an emergency (break-glass): the policy and roles are "
                 "not checked, and others review it afterwards");
    } else if (asks_policy(decision)) {
        const struct policy_why why = policy_part(explain, decision);

        policy_why_print(output, &why);
    } else if (rule_text_permit(decision, text)[0] != '\0') {
        out_line(output, "permits", "%s", text);
    }
}

/* ---- JSON ---------------------------------------------------------------------------- */

static json_t *json_rule(const struct replay_decision *decision, uint16_t rule)
{
    char text[POLICY_TEXT_SIZE];
    const struct rule_info *info = rule_info(rule);
    const char *found = rule_text_found(decision, rule, text);
    const struct decide_late *late = &decision->facts->late;
    json_t *object =
        json_pack("{s:i, s:s, s:s, s:s*, s:s*}", "id", rule, "name", info->name, "text",
                  info->text, "found", text_or_null(found), "remedy", info->remedy);

    if (rule == RULE_LATE_EVENT && late->mark.index != 0)
        out_put(object, "late",
                json_pack("{s:o, s:o, s:o}", "claimed_time_ms",
                          out_json_number(late->claimed_time_ms), "restriction_time_ms",
                          out_json_number(late->mark.time_ms), "restriction_index",
                          out_json_number(late->mark.index)));
    return object;
}

/* The ledger's rules, then those of the policy. */
static json_t *json_rules(const struct explain *explain, const struct replay_decision *decision)
{
    const struct decide_verdict *verdict = decision->verdict;
    const struct policy_why why = policy_part(explain, decision);
    const bool emergency = decision->facts->emergency.used;
    char text[POLICY_TEXT_SIZE];
    const char *by = emergency ? "break-glass" : rule_text_permit(decision, text);
    json_t *failed = json_array();
    json_t *object = asks_policy(decision) ? policy_why_json(&why)
                                           : json_pack("{s:s?, s:[], s:[]}", "permitted_by",
                                                       text_or_null(by), "failed", "held");

    for (uint32_t i = 0; i < verdict->failed_count; i++)
        if (verdict->failed[i] < RULES_OF_POLICY)
            out_push(failed, json_rule(decision, verdict->failed[i]));
    (void)json_array_extend(failed, json_object_get(object, "failed"));
    out_put(object, "failed", failed);
    return object;
}

static json_t *json_decision(const struct explain *explain,
                             const struct replay_decision *decision)
{
    const struct event *event = decision->event;
    const struct event_type_info *info = event_type_info(event->type);
    json_t *object =
        json_pack("{s:o, s:o, s:b, s:s?, s:s, s:s, s:b, s:n}", "index",
                  out_json_number(decision->facts->index), "time",
                  out_json_time(decision->facts->time_ms), "dry_run", is_draft(explain),
                  "event", info == NULL ? NULL : info->name, "subject", event->subject, "actor",
                  event->actor, "allowed", decision->verdict->allowed, "policy");

    if (decision->policy != NULL)
        out_put_pack(object, "policy", "{s:s, s:o, s:o}", "name", decision->policy->name,
                     "version", out_json_number(decision->policy_version), "digest",
                     out_json_hash(decision->policy_digest.bytes));
    if (decision->facts->delegation.used_index != 0)
        out_put(object, "delegation_index",
                out_json_number(decision->facts->delegation.used_index));
    (void)json_object_update_new(object, json_rules(explain, decision));
    return object;
}

static enum tally_err take_decision(void *context, const struct replay_decision *decision)
{
    struct explain *explain = context;
    struct output buffered = {0};

    explain->misses = alloc_or_stop(sizeof *explain->misses);
    if (explain->output->json)
        explain->json = json_decision(explain, decision);
    else
        buffered.out = open_memstream(&explain->text, &explain->text_size);
    if (buffered.out != NULL) print_decision(&buffered, explain, decision);
    free(explain->misses);
    const bool done = buffered.out != NULL ? fclose(buffered.out) == 0 : explain->json != NULL;

    return done ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* ---- the log ------------------------------------------------------------------------- */

static enum tally_err take_record(void *context, const struct replay_item *item)
{
    struct explain *explain = context;

    if (item->record.index == explain->asked) explain->kind = item->record.kind;
    if (is_draft(explain) && item->record.kind == RECORD_EVENT &&
        item->record.event.decision.allowed && item->event.type == EVENT_DEPLOYMENT_STARTED)
        out_put(explain->deployed, item->event.subject, json_true());
    return TALLY_OK;
}

/* Print the explanation, and how much of the log was verified. */
static enum tally_err print_checked(struct explain *explain, const struct source *source,
                                    const struct audit_result *result)
{
    struct output *output = explain->output;

    if (source->found.unwitnessed) output_note(output, SOURCE_UNWITNESSED);
    if (!output->json) (void)fputs(explain->text, output->out);
    if (is_draft(explain)) {
        const enum tally_err err =
            explain->options->show_effects(output, &explain->effects, explain->json);

        if (err != TALLY_OK) return output_fail(output, err, NULL);
    }
    if (output->json) {
        out_put_pack(explain->json, "covers", "{s:o, s:b, s:s?}", "to_size",
                     out_json_number(result->size), "root_checked", result->whole, "trust_file",
                     source->trust_file);
        return out_json(output, json_incref(explain->json));
    }
    if (result->resumed > 0)
        out_line(output, "saved", "%llu records were verified earlier",
                 (unsigned long long)result->resumed);
    out_line(output, "checked", "%llu records replayed, %llu signatures verified%s",
             (unsigned long long)(result->size - result->resumed),
             (unsigned long long)result->signatures,
             result->whole ? "; their Merkle root matches the checkpoint"
                           : "; run 'tally audit' to verify that no record is missing");
    if (source->trust == NULL)
        out_line(output, "",
                 "the ledger's identity was not verified, because --trust was not given");
    return TALLY_OK;
}

static enum tally_err nothing_decided(const struct explain *explain)
{
    if (explain->asked == 0)
        return output_failf(
            explain->output, TALLY_E_NOT_FOUND,
            "record 0 is the genesis event, which the root keys signed; no rule "
            "was applied to it");
    if (explain->kind == RECORD_EVENT)
        return output_failf(
            explain->output, TALLY_E_NOT_FOUND,
            "record %llu is a recovery, which the root keys signed; no rule was "
            "applied to it",
            (unsigned long long)explain->asked);
    return output_failf(explain->output, TALLY_E_NOT_FOUND,
                        "record %llu is not an event but a record that the ledger wrote itself "
                        "(%s), so there is no decision to explain",
                        (unsigned long long)explain->asked, record_kind_name(explain->kind));
}

static enum tally_err replay_and_print(struct explain *explain, struct source *source,
                                       const struct audit_sink *sink)
{
    const struct audit_options options = {.output = explain->output,
                                          .source = source,
                                          .threads = explain->options->threads,
                                          .sink = sink,
                                          .until = is_draft(explain) ? 0 : explain->asked + 1};
    struct audit_result result;
    const char *state = explain->options->state;
    const enum tally_err err = state == NULL
                                   ? audit_run(&options, &result)
                                   : saved_audit_run(&options, state, &result, &explain->diag);

    if (err != TALLY_OK && result.err == TALLY_OK)
        return output_fail(explain->output, err,
                           explain->diag.text[0] != '\0' ? &explain->diag : &result.diag);
    if (result.unread) return output_fail(explain->output, err, &result.diag);
    if (err != TALLY_OK && result.has_index)
        return output_failf(explain->output, err,
                            "the log failed verification at record %llu: %s",
                            (unsigned long long)result.index, result.diag.text);
    if (err != TALLY_OK)
        return output_failf(explain->output, err, "the log failed verification: %s",
                            result.diag.text);
    if (explain->text == NULL && explain->json == NULL) return nothing_decided(explain);
    return print_checked(explain, source, &result);
}

static enum tally_err explain_from_source(struct explain *explain, struct audit_sink sink)
{
    struct source source = {0};
    enum tally_err err = source_open(explain->output, &explain->options->log, &source);
    const uint64_t size = err == TALLY_OK ? source.checkpoint.checkpoint.size : 0;

    sink.context = explain;
    sink.record = take_record;
    sink.decision = take_decision;
    sink.asked = explain->asked;
    if (err == TALLY_OK && !is_draft(explain) && explain->asked >= size)
        err = output_failf(explain->output, TALLY_E_NOT_FOUND,
                           "there is no record with this index: the log has %llu records",
                           (unsigned long long)size);
    if (err == TALLY_OK) err = replay_and_print(explain, &source, &sink);
    source_close(&source);
    json_decref(explain->json);
    free(explain->text);
    return err;
}

enum tally_err explain_record(struct output *output, const struct explain_options *options,
                              uint64_t index)
{
    struct explain explain = {.output = output, .options = options, .asked = index};

    return explain_from_source(&explain, (struct audit_sink){0});
}

enum tally_err explain_mirrored(struct output *output, struct mirror_reader *reader,
                                const char *trust_file, uint64_t index, struct tally_diag *diag)
{
    struct explain explain = {.output = output, .asked = index};
    const struct audit_sink sink = {&explain, take_record, take_decision, .asked = index};
    const uint64_t size = mirror_reader_size(reader);
    uint64_t reached = 0;

    if (index >= size)
        return output_failf(output, TALLY_E_NOT_FOUND,
                            "there is no record with this index: the log has %llu records",
                            (unsigned long long)size);
    if (index == 0) return nothing_decided(&explain);
    enum tally_err err = saved_audit_decision(reader, &sink, &reached, diag);

    if (err == TALLY_OK) {
        const struct audit_result result = {.size = reached, .whole = reached == size};

        err =
            explain.json == NULL
                ? nothing_decided(&explain)
                : print_checked(&explain, &(struct source){.trust_file = trust_file}, &result);
    }
    json_decref(explain.json);
    return err;
}

/* ---- drafts -------------------------------------------------------------------------- */

/* Loads the key. The public key suffices, because nothing is signed. */
static enum tally_err load_key(struct explain *explain, const char *path)
{
    struct user_key *key = &explain->key;
    struct tally_diag other = {""};
    struct public_file file;
    enum tally_err err = public_file_load(path, &file, &explain->diag);

    if (err == TALLY_OK) {
        (void)snprintf(key->name, sizeof key->name, "%.*s", LIMIT_NAME_SIZE, file.name);
        explain->public_key = file.key;
    } else if (err == TALLY_E_MALFORMED) {
        err = keyfile_user_load(path, key, &other);
        if (err == TALLY_OK)
            explain->public_key = pubkey_of(pubkey_unwrap(key->signer.public_key));
    }
    return err;
}

static enum tally_err load_draft(struct explain *explain, const char *path)
{
    struct pending pending;
    struct bytes file = {0};
    enum tally_err err = sign_init();

    explain->arena = arena_or_stop();
    if (err == TALLY_OK)
        err = disk_read(path, FILE_SIZE_MAX, explain->arena, &file, &explain->diag);
    if (err == TALLY_OK && explain->options->key_file != NULL)
        err = load_key(explain, explain->options->key_file);
    if (err != TALLY_OK) return err;
    if (pending_is(file)) {
        err = pending_parse(file, explain->arena, &pending, &explain->diag);
        if (err == TALLY_OK) explain->event = pending.event;
        return err;
    }
    err = draft_parse(file, &explain->draft, &explain->diag);
    if (err != TALLY_OK || explain->key.name[0] != '\0') return err;
    if (event_subject_kind(out_text_in(explain->draft, "actor"), NULL) == SUBJECT_PRINCIPAL)
        return TALLY_OK;
    if (json_object_get(explain->draft, "actor") == NULL &&
        explain->options->own_key_file != NULL)
        return load_key(explain, explain->options->own_key_file);
    return fail(&explain->diag, TALLY_E_INVALID,
                "the event has no actor of the form principal/<id>; add one, or give --key");
}

static bool ever_deployed(void *deployed, const char *endpoint)
{
    return json_object_get(deployed, endpoint) != NULL;
}

/* Receives the state after the last record, completes the event for this ledger and evaluates
 * it. */
static enum tally_err take_state(void *context, struct ledger_replay *replay)
{
    struct explain *explain = context;
    const uint64_t now_ms = clock_wall_ms();
    struct pubkey_wrapped wrapped;
    const struct tally_signer signer = {.name = explain->key.name, .public_key = wrapped.bytes};
    const struct draft_fill fill = {.ledger_id = replay_ledger_id(replay),
                                    .signers = &signer,
                                    .signers_count = 1,
                                    .time_ms = now_ms};
    struct bytes event;
    enum tally_err err = TALLY_OK;

    if (explain->draft != NULL && explain->key.name[0] == '\0')
        err = replay_key_of(replay, out_text_or_null(explain->draft, "actor"),
                            &explain->public_key, &explain->diag);
    if (err == TALLY_OK && explain->draft != NULL) {
        pubkey_wrap(pubkey_bytes(&explain->public_key), &wrapped);
        err = draft_encode(explain->draft, &fill, explain->arena, &event, &explain->diag);
        if (err == TALLY_OK)
            err = event_decode(event, explain->arena, &explain->event, &explain->diag);
    }
    if (err == TALLY_OK) err = replay_dry_run(replay, &explain->event, now_ms, &explain->diag);
    if (err != TALLY_OK) return err;
    const struct ledger_effects_options options = {.ever_deployed = ever_deployed,
                                                   .context = explain->deployed};

    return replay_effects(replay, explain->event.bytes, now_ms, &options, explain->arena,
                          &explain->effects, &explain->diag);
}

enum tally_err explain_draft(struct output *output, const struct explain_options *options,
                             const char *path)
{
    struct explain explain = {
        .output = output, .options = options, .asked = UINT64_MAX, .deployed = json_object()};
    enum tally_err err = load_draft(&explain, path);

    err = err == TALLY_OK
              ? explain_from_source(&explain, (struct audit_sink){.state = take_state})
              : output_fail(output, err, &explain.diag);
    keyfile_user_wipe(&explain.key);
    json_decref(explain.draft);
    json_decref(explain.deployed);
    arena_close(explain.arena);
    return err;
}
