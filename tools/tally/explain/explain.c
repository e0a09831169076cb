#include "explain/explain.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/os/disk.h"
#include "crypto/keys/keyfile.h"
#include "crypto/keys/public_file.h"
#include "explain/policy_why.h"
#include "explain/rule_text.h"
#include "explain/saved_audit.h"
#include "formats/event/draft.h"
#include "governance/rule_table/rules.h"
#include "log/audit/audit.h"
#include "output/out.h"
#include "submit/pending.h"

enum { FILE_SIZE_MAX = 4 * LIMIT_EVENT_SIZE }; /* as 'tally append' reads it */

/* The explanation is buffered during the replay, and printed only if the log verifies. */
struct explain {
    struct output *output;
    const struct explain_options *options;
    struct output quiet; /* prints into `text` */
    char *text;
    size_t text_size;
    json_t *json;
    struct policy_misses *misses;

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

/* ---- the decision -------------------------------------------------------------------- */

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

static void print_policy(struct output *output, const struct replay_decision *decision)
{
    char hex[OUT_HEX_SIZE];

    if (decision->policy == NULL)
        out_line(output, "policy", "no policy was in force, so roles alone decide");
    else
        out_line(output, "policy", "%s, version %llu, %s", decision->policy->name,
                 (unsigned long long)decision->policy_version,
                 out_hex(decision->policy_digest.bytes, hex));
}

/* The policy does not apply to emergency actions or to events that root keys authorise. */
static bool asks_policy(const struct replay_decision *decision)
{
    return decision->policy != NULL && !decision->facts->emergency.used &&
           !decision->facts->root.authorised;
}

static void print_decision(struct explain *explain, const struct replay_decision *decision)
{
    const struct decide_verdict *verdict = decision->verdict;
    const struct event *event = decision->event;
    const struct event_type_info *info = event_type_info(event->type);
    struct output *output = &explain->quiet;
    char text[POLICY_TEXT_SIZE], time[OUT_TIME_SIZE];

    out_line(output, "record", "%s%llu, %s", is_draft(explain) ? "it would be " : "",
             (unsigned long long)decision->facts->index,
             out_time_ms(decision->facts->time_ms, time));
    out_line(output, "event", "%s %s by %s", info == NULL ? "(cut)" : info->name,
             event->subject, out_actor(event->actor));
    out_line(output, "decision", "%s", verdict->allowed ? "allowed" : "denied");
    print_policy(output, decision);
    if (decision->facts->delegation.used_index != 0)
        out_line(output, "delegation", "record %llu covers the event, so no person had to sign",
                 (unsigned long long)decision->facts->delegation.used_index);
    if (info == NULL)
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

    return json_pack("{s:i, s:s, s:s, s:s*, s:s*}", "id", rule, "name", info->name, "text",
                     info->text, "found", found[0] == '\0' ? NULL : found, "remedy",
                     info->remedy);
}

static json_t *json_policy(const struct replay_decision *decision)
{
    if (decision->policy == NULL) return json_null();
    return json_pack("{s:s, s:o, s:o}", "name", decision->policy->name, "version",
                     out_json_number(decision->policy_version), "digest",
                     out_json_hex(decision->policy_digest.bytes, TALLY_HASH_BYTES));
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
    json_t *object = asks_policy(decision)
                         ? policy_why_json(&why)
                         : json_pack("{s:s?, s:[], s:[]}", "permitted_by",
                                     by[0] == '\0' ? NULL : by, "failed", "held");

    for (uint32_t i = 0; i < verdict->failed_count; i++)
        if (verdict->failed[i] < RULES_OF_POLICY)
            (void)json_array_append_new(failed, json_rule(decision, verdict->failed[i]));
    (void)json_array_extend(failed, json_object_get(object, "failed"));
    (void)json_object_set_new(object, "failed", failed);
    return object;
}

static json_t *json_decision(const struct explain *explain,
                             const struct replay_decision *decision)
{
    const struct event *event = decision->event;
    const struct event_type_info *info = event_type_info(event->type);
    json_t *rules = json_rules(explain, decision);
    json_t *object = json_pack("{s:o, s:o, s:b, s:s?, s:s, s:s, s:b, s:o}", "index",
                               out_json_number(decision->facts->index), "time",
                               out_json_time(decision->facts->time_ms), "dry_run",
                               is_draft(explain), "event", info == NULL ? NULL : info->name,
                               "subject", event->subject, "actor", event->actor, "allowed",
                               decision->verdict->allowed, "policy", json_policy(decision));

    if (decision->facts->delegation.used_index != 0)
        (void)json_object_set_new(object, "delegation_index",
                                  out_json_number(decision->facts->delegation.used_index));
    (void)json_object_update(object, rules);
    json_decref(rules);
    return object;
}

static enum tally_err take_decision(void *context, const struct replay_decision *decision)
{
    struct explain *explain = context;

    if (explain->output->json) {
        explain->json = json_decision(explain, decision);
        return explain->json == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    }
    explain->quiet.out = open_memstream(&explain->text, &explain->text_size);
    if (explain->quiet.out == NULL) return TALLY_E_NO_MEMORY;
    print_decision(explain, decision);
    return fclose(explain->quiet.out) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* ---- the log ------------------------------------------------------------------------- */

static enum tally_err take_record(void *context, const struct replay_item *item)
{
    struct explain *explain = context;

    if (item->record.index == explain->asked) explain->kind = item->record.kind;
    if (is_draft(explain) && item->record.kind == RECORD_EVENT &&
        item->record.event.decision.allowed && item->event.type == EVENT_DEPLOYMENT_STARTED &&
        json_object_set_new(explain->deployed, item->event.subject, json_true()) != 0)
        return TALLY_E_NO_MEMORY;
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
        (void)json_object_set_new(explain->json, "covers",
                                  json_pack("{s:o, s:b, s:s?}", "to_size",
                                            out_json_number(result->size), "root_checked",
                                            result->whole, "trust_file", source->trust_file));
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

static enum tally_err replay(struct explain *explain, struct source *source,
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
        return output_fail(explain->output, err, &explain->diag);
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

static enum tally_err run(struct explain *explain, struct audit_sink sink)
{
    struct source source = {0};
    enum tally_err err = source_open(explain->output, &explain->options->log, &source);
    const uint64_t size = err == TALLY_OK ? source.checkpoint.checkpoint.size : 0;

    sink.context = explain;
    sink.record = take_record;
    sink.decision = take_decision;
    sink.asked = explain->asked;
    explain->quiet = *explain->output;
    explain->misses = malloc(sizeof *explain->misses);
    if (err == TALLY_OK && explain->misses == NULL)
        err = output_fail(explain->output, TALLY_E_NO_MEMORY, NULL);
    if (err == TALLY_OK && !is_draft(explain) && explain->asked >= size)
        err = output_failf(explain->output, TALLY_E_NOT_FOUND,
                           "there is no record with this index: the log has %llu records",
                           (unsigned long long)size);
    if (err == TALLY_OK) err = replay(explain, &source, &sink);
    source_close(&source);
    json_decref(explain->json);
    free(explain->text);
    free(explain->misses);
    return err;
}

enum tally_err explain_record(struct output *output, const struct explain_options *options,
                              uint64_t index)
{
    struct explain explain = {.output = output, .options = options, .asked = index};

    return run(&explain, (struct audit_sink){0});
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
    explain.misses = malloc(sizeof *explain.misses);
    enum tally_err err = explain.misses == NULL
                             ? TALLY_E_NO_MEMORY
                             : saved_audit_decision(reader, &sink, &reached, diag);

    if (err == TALLY_OK) {
        const struct audit_result result = {.size = reached, .whole = reached == size};

        err =
            explain.json == NULL
                ? nothing_decided(&explain)
                : print_checked(&explain, &(struct source){.trust_file = trust_file}, &result);
    }
    json_decref(explain.json);
    free(explain.misses);
    return err;
}

/* ---- drafts -------------------------------------------------------------------------- */

/* Loads the key. The public key suffices, because nothing is signed. */
static enum tally_err load_key(struct explain *explain)
{
    const char *path = explain->options->key_file;
    struct user_key *key = &explain->key;
    struct tally_diag other = {""};
    struct public_file file;
    enum tally_err err;

    if (path == NULL) return TALLY_OK;
    err = public_file_load(path, &file, &explain->diag);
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

/* Returns whether the draft names a principal whose key can be looked up. */
static bool has_actor(const struct json_t *draft)
{
    const char *actor = json_string_value(json_object_get(draft, "actor"));

    return actor != NULL && event_subject_kind(actor, NULL) == SUBJECT_PRINCIPAL;
}

static enum tally_err load_draft(struct explain *explain, const char *path)
{
    struct pending pending;
    struct bytes file = {0};
    enum tally_err err = arena_open(0, &explain->arena);

    if (err == TALLY_OK) err = sign_init();
    if (err == TALLY_OK)
        err = disk_read(path, FILE_SIZE_MAX, explain->arena, &file, &explain->diag);
    if (err == TALLY_OK) err = load_key(explain);
    if (err != TALLY_OK) return err;
    if (pending_is(file)) {
        err = pending_parse(file, explain->arena, &pending, &explain->diag);
        if (err == TALLY_OK) explain->event = pending.event;
        return err;
    }
    err = draft_parse(file, &explain->draft, &explain->diag);
    if (err != TALLY_OK || explain->key.name[0] != '\0' || has_actor(explain->draft))
        return err;
    tally_diag_set(&explain->diag,
                   "the event has no actor of the form principal/<id>; add one, or give --key");
    return TALLY_E_INVALID;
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
        err = replay_key_of(replay, json_string_value(json_object_get(explain->draft, "actor")),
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

    err = err == TALLY_OK ? run(&explain, (struct audit_sink){.state = take_state})
                          : output_fail(output, err, &explain.diag);
    keyfile_user_wipe(&explain.key);
    json_decref(explain.draft);
    json_decref(explain.deployed);
    arena_close(explain.arena);
    return err;
}
