/* Each companion is an event of its own, with the stop's actor and cause. Its dry run decides
 * whether it is sent, so this file need not know the policy. As for every stop, a failed dry
 * run does not hold it back. */
#include "client/workflow/forms/companions.h"

#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <tally/record.h>
#include <tally/workflow.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/search.h"
#include "client/read/undoing.h"
#include "client/sign_batch.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/forms/forms.h"
#include "crypto/hash.h"
#include "crypto/pubkey.h"
#include "formats/event/draft.h"
#include "formats/event/event_values.h"
#include "formats/event/feature.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "formats/event/outcome.h"

enum { OTHER_MODELS_MS = 3000, RACES_MAX = 4 };

#define SHORT(subject) find_short_version(subject, (char[LIMIT_SUBJECT_SIZE + 1]){""})

/* The stop whose companions are being built, and those that are finished. */
struct escort {
    const struct companions_query *query;
    struct arena *arena;
    const json_t *tree, *payload;                     /* of the stop */
    const json_t *required;                           /* the signers of each companion */
    struct tally_signer signers[LIMIT_EVENT_SIGNERS]; /* their keys, if the call records */
    uint32_t signers_count;
    struct companions *found;
};

bool companions_are_possible(const struct event *stop)
{
    return event_revokes(stop) || event_retires(stop);
}

static bool fails(const struct tally_outcome *outcome, const char *rule)
{
    for (size_t i = 0; i < outcome->failed_rules_count; i++)
        if (text_same(tally_rule(outcome->failed_rules[i]).name, rule)) return true;
    return false;
}

/* ---- signers ---- */

static const struct event_signer *required_signer(const struct event *stop,
                                                  const struct tally_signer *signer)
{
    struct tally_hash key_id;

    pubkey_id(pubkey_unwrap(signer->public_key), &key_id);
    for (uint32_t i = 0; i < stop->signers_count; i++)
        if (hash_equal(&stop->signers[i].key_id, &key_id)) return &stop->signers[i];
    return nullptr;
}

/* A quarantine must not depend on a cosigner, who may be the reason for the denial. */
static bool signs_companion(const struct event *stop, const struct event_signer *signer)
{
    return signer != nullptr && (!event_revokes(stop) || signer->meaning == MEANING_AUTHOR ||
                                 signer->meaning == MEANING_RESPONSIBILITY);
}

static bool has_actors_key(const struct companions_query *query)
{
    return query->signers_count > 0 &&
           text_same(query->signers[0].name, text_last_segment(query->stop->actor)) &&
           required_signer(query->stop, &query->signers[0]) != nullptr;
}

/* Appends the signers of a companion to `required`, and keeps their keys. */
static enum tally_err choose_signers(struct escort *escort, json_t *required)
{
    const struct companions_query *query = escort->query;
    const struct event *stop = query->stop;
    const json_t *listed = json_object_get(escort->tree, "required_signers");
    const bool signs = query->records && has_actors_key(query);

    for (uint32_t i = 0; i < (signs ? query->signers_count : stop->signers_count); i++) {
        const struct event_signer *signer =
            signs ? required_signer(stop, &query->signers[i]) : &stop->signers[i];

        if (!signs_companion(stop, signer)) continue;
        if (json_array_append(required,
                              json_array_get(listed, (size_t)(signer - stop->signers))) != 0)
            return TALLY_E_NO_MEMORY;
        if (!signs) continue;
        escort->signers[escort->signers_count] = query->signers[i];
        escort->signers[escort->signers_count++].meaning = event_meaning_name(signer->meaning);
    }
    escort->required = required;
    return TALLY_OK;
}

/* ---- one event ---- */

/* Takes ownership of `payload`. `head` may be NULL. */
static enum tally_err build(const struct escort *escort, const struct companion *companion,
                            json_t *payload, const struct tally_hash *head,
                            struct event *ret_event, struct tally_diag *diag)
{
    const struct event *stop = escort->query->stop;
    const struct draft_fill fill = {.ledger_id = &stop->ledger_id,
                                    .signers = escort->signers,
                                    .signers_count = escort->signers_count,
                                    .time_ms = clock_wall_ms()};
    json_auto_t *draft =
        json_pack("{s:s, s:s, s:O*, s:O, s:o*, s:o}", "subject", companion->subject, "actor",
                  stop->actor, "on_behalf_of", json_object_get(escort->tree, "on_behalf_of"),
                  "required_signers", escort->required, "expected_head",
                  head == nullptr ? nullptr : out_json_hex(head->bytes, TALLY_HASH_BYTES),
                  event_payload_name(companion->type), payload);
    struct bytes encoded = {};

    if (draft == nullptr) return TALLY_E_NO_MEMORY;
    TRY(draft_encode(draft, &fill, escort->arena, &encoded, diag));
    return event_decode(encoded, escort->arena, ret_event, diag);
}

/* Copies the outcome of a dry run into the arena. Returns NULL if there is none. */
static const struct tally_outcome *foresee(struct cluster cluster, const struct event *event,
                                           struct arena *arena, struct tally_diag *diag)
{
    const struct tally_ask_result *result = nullptr;

    if (cluster_foresee(cluster, event->bytes, false, &result, diag) != TALLY_OK)
        return nullptr;
    const size_t count = result->outcome.failed_rules_count;
    struct tally_outcome *outcome = arena_alloc(arena, sizeof *outcome);
    uint16_t *rules = arena_zalloc(arena, count + 1, sizeof *rules);

    if (outcome != nullptr && rules != nullptr) {
        for (size_t i = 0; i < count; i++) rules[i] = result->outcome.failed_rules[i];
        *outcome = result->outcome;
        outcome->failed_rules = rules;
    }
    cluster.calls->free_result(result);
    return rules == nullptr ? nullptr : outcome;
}

static enum tally_err sign_and_append(const struct escort *escort, const struct event *event,
                                      struct companion *companion, struct tally_diag *diag)
{
    const struct cluster cluster = escort->query->cluster;
    const struct tally_append_result *result = nullptr;
    struct batch batch;

    TRY(sign_batch(&event->bytes, 1, escort->signers, escort->signers_count, &event->ledger_id,
                   escort->arena, &batch, diag));
    TRY(cluster.calls->append(cluster.client, batch.bytes.data, batch.bytes.size,
                              TALLY_ACK_COMMITTED, &result, diag));
    const bool is_allowed = result->outcomes_count == 1 && result->outcomes[0].allowed;

    if (is_allowed) {
        companion->index = result->outcomes[0].index;
        companion->hash = event->hash;
    }
    cluster.calls->free_result(result);
    return is_allowed ? TALLY_OK : fail(diag, TALLY_E_DENIED, "the ledger denied the event");
}

/* Records the event unless the caller only asks, and sets the companion's state. */
static enum tally_err record(const struct escort *escort, const struct event *event,
                             struct companion *companion, struct tally_diag *diag)
{
    const struct companions_query *query = escort->query;

    companion->state = COMPANION_READY;
    if (!query->records) return TALLY_OK;
    TRY(query->send != nullptr ? query->send(query->context, event, companion, diag)
                               : sign_and_append(escort, event, companion, diag));
    companion->state = COMPANION_RECORDED;
    return TALLY_OK;
}

/* `err` is that of building and recording the companion. */
static void settle(const struct escort *escort, struct companion *companion, enum tally_err err,
                   struct tally_diag *diag)
{
    if (err == TALLY_OK) return;
    companion->state = err == TALLY_E_DENIED ? COMPANION_DENIED : COMPANION_FAILED;
    if (diag->text[0] == '\0') tally_diag_set(diag, "%s", tally_err_text(err));
    if (err != TALLY_E_DENIED && escort->found->err == TALLY_OK) escort->found->err = err;
}

static enum tally_err add(const struct escort *escort, struct companion companion,
                          const char *text)
{
    companion.text = text;
    if (text == nullptr) return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(escort->arena, escort->found->items, escort->found->count, companion);
}

/* ---- the quarantine of a revocation ---- */

/* The signature is missing if the revocation waits, or if its signers do not suffice. The other
 * denials mean that it has nothing left to stop, or that it will be built again. */
static bool needs_quarantine(const struct companions_query *query,
                             const struct tally_outcome *outcome)
{
    if (outcome == nullptr) return query->is_waiting || query->stop->signers_count < 2;
    if (outcome->allowed) return query->is_waiting && !outcome->repeated;
    return !fails(outcome, "bytes_revoked") && !fails(outcome, "head_mismatch") &&
           !fails(outcome, "subject_ended") && !fails(outcome, "subject_absent") &&
           !fails(outcome, "version_absent");
}

/* A quarantine under an emergency, or by a key that was stolen since, can stop less. */
static bool is_same_quarantine(void *context, const struct history_event *item)
{
    const struct event *wanted = context, *earlier = &item->event;

    return text_same(earlier->subject, wanted->subject) &&
           earlier->bytes_changed.status == wanted->bytes_changed.status &&
           earlier->bytes_changed.cause == wanted->bytes_changed.cause &&
           event_ref(earlier, REL_CAUSED_BY) == nullptr &&
           hash_equal(&earlier->signers[0].key_id, &wanted->signers[0].key_id) &&
           text_same(earlier->actor, wanted->actor);
}

/* The release of a quarantine that is older than the revocation may already be drafted, and
 * would end the revocation's only stop. A cosigner cannot record a newer one. */
static bool is_recent_enough(const struct escort *escort, const struct event *quarantine)
{
    const struct companions_query *query = escort->query;

    return quarantine->claimed_time_ms >= query->stop->claimed_time_ms ||
           (query->records && escort->signers_count == 0);
}

/* In doubt, the quarantine is recorded again. */
static bool own_quarantine_stands(const struct escort *escort, const struct event *quarantine)
{
    const struct cluster cluster = escort->query->cluster;
    const struct history_search search = {
        quarantine->subject, .types = SEARCH_TYPES(quarantine->type),
        .accept = is_same_quarantine, .context = (void *)quarantine};
    const struct history_event *own = nullptr;

    return search_first(cluster, &search, escort->arena, &own, nullptr) == TALLY_OK &&
           own != nullptr && is_recent_enough(escort, &own->event) &&
           stop_find_undoing(cluster, &own->event, own->index, false, nullptr) == TALLY_OK;
}

/* An unknown level must not prevent a quarantine. */
static bool is_below_level(struct cluster cluster, uint32_t needed)
{
    uint32_t level = 0;

    return cluster_level(cluster, &level, nullptr) == TALLY_OK && level < needed;
}

/* Below feature level 8, a revocation is denied once a quarantine has moved the head. */
static bool would_overtake(const struct companions_query *query)
{
    return query->is_waiting && query->keeps_head && query->stop->has_expected_head &&
           is_below_level(query->cluster, FEATURE_LEVEL(FEATURE_OVERTAKEN_ENDINGS));
}

/* A quarantine has every cause of a revocation, except for age and replacement. */
static const char *quarantine_cause(const struct escort *escort)
{
    const char *cause = event_value_text(escort->query->stop->bytes, "cause", escort->arena);

    return cause == nullptr || workflow_word_in("age replaced", cause) ? "quality" : cause;
}

static json_t *quarantine_payload(const struct escort *escort, const char *cause)
{
    json_t *root = json_object_get(escort->payload, "manifest_root");
    char name[64];

    if (escort->query->stop->type == EVENT_BASE_MODEL_STATUS)
        return json_pack("{s:O, s:s}", "manifest_root", root, "status",
                         "BASE_STATUS_QUARANTINED");
    (void)snprintf(name, sizeof name, "QUARANTINE_CAUSE_%s", cause);
    for (char *c = name; *c != '\0'; c++) *c = (char)toupper((unsigned char)*c);
    return json_pack("{s:O, s:s, s:O*}", "manifest_root", root, "cause", name, "incident",
                     json_object_get(escort->payload, "incident"));
}

static enum tally_err try_quarantine(const struct escort *escort, struct companion *companion,
                                     struct tally_diag *diag)
{
    const struct companions_query *query = escort->query;
    struct event event;

    if (companion->type == EVENT_BASE_MODEL_STATUS &&
        is_below_level(query->cluster, FEATURE_LEVEL(FEATURE_BASE_QUARANTINES)))
        return fail(diag, TALLY_E_DENIED, "the quarantine of a base needs feature level 9");
    TRY(build(escort, companion, quarantine_payload(escort, companion->cause), nullptr, &event,
              diag));
    const struct tally_outcome *outcome =
        foresee(query->cluster, &event, escort->arena, nullptr);
    const bool is_denied = outcome != nullptr && !outcome->allowed;

    companion->state = COMPANION_IN_FORCE;
    if (is_denied ? fails(outcome, "bytes_quarantined") : own_quarantine_stands(escort, &event))
        return TALLY_OK;
    if (is_denied) return fail(diag, TALLY_E_DENIED, "its first signer may not record one");
    if (query->records && escort->signers_count == 0)
        return fail(diag, TALLY_E_DENIED, "its first signer's key was not given");
    if (would_overtake(query))
        return fail(diag, TALLY_E_DENIED,
                    "below feature level 8 the revocation must then be drafted again");
    return record(escort, &event, companion, diag);
}

static const char *quarantine_text(const struct companion *companion, const char *why,
                                   struct arena *arena)
{
    const bool of_base = companion->type == EVENT_BASE_MODEL_STATUS;
    const char *name = arena_strdup(arena, SHORT(companion->subject));
    const char *release = arena_printf(
        arena,
        "if you abandon the revocation, two people end the quarantine with 'tally release %s "
        "--report=FILE --with=KEY'",
        of_base ? companion->subject : SHORT(companion->subject));
    const char *remedy =
        of_base ? arena_printf(arena,
                               "'tally quarantine' can stop each version that 'tally report "
                               "derived %s' lists",
                               companion->subject)
                : arena_printf(arena,
                               "ask somebody who may quarantine the version to run: tally "
                               "quarantine %s --cause=%s",
                               SHORT(companion->subject), companion->cause);

    if (name == nullptr || release == nullptr || remedy == nullptr) return nullptr;
    switch (companion->state) {
    case COMPANION_READY:
        return arena_printf(arena,
                            "while this revocation lacks a signature, it includes a quarantine "
                            "of %s, which is an event of its own",
                            name);
    case COMPANION_RECORDED:
        return arena_printf(arena,
                            "%s is in quarantine now (record %llu), because its revocation "
                            "lacks a signature; %s",
                            name, (unsigned long long)companion->index, release);
    case COMPANION_IN_FORCE:
        return arena_printf(arena, "%s is already in quarantine, and gets no further one; %s",
                            name, release);
    case COMPANION_DENIED:
        return arena_printf(
            arena,
            "warning: this revocation has stopped nothing yet, and includes no quarantine, "
            "because %s; %s",
            why, remedy);
    case COMPANION_FAILED:
        break;
    }
    return arena_printf(arena,
                        "warning: this revocation may have stopped nothing yet, because its "
                        "quarantine is not confirmed: %s; try again",
                        why);
}

static enum tally_err take_quarantine(const struct escort *escort)
{
    const struct event *stop = escort->query->stop;
    const bool of_base = stop->type == EVENT_BASE_MODEL_STATUS;
    struct companion companion = {.type = of_base ? stop->type : EVENT_VERSION_QUARANTINED,
                                  .subject = arena_strdup(escort->arena, stop->subject),
                                  .cause = of_base ? nullptr : quarantine_cause(escort)};
    struct tally_diag diag = {""};

    if (companion.subject == nullptr) return TALLY_E_NO_MEMORY;
    settle(escort, &companion, try_quarantine(escort, &companion, &diag), &diag);
    return add(escort, companion, quarantine_text(&companion, diag.text, escort->arena));
}

/* ---- the conversions of a retired version ---- */

/* A version that has ended before may have left its conversions running. Below feature level 8,
 * that end has also moved the head that the retirement names. */
static bool retires_conversions(const struct tally_outcome *outcome)
{
    const size_t explained = fails(outcome, "head_mismatch") ? 2 : 1;

    return outcome->allowed ||
           (outcome->failed_rules_count == explained && fails(outcome, "subject_ended"));
}

static enum tally_err try_retirement(const struct escort *escort, struct companion *companion,
                                     struct tally_diag *diag)
{
    const struct cluster cluster = escort->query->cluster;
    struct found_subject found;
    struct event event;

    TRY(find_subject(cluster, companion->subject, &found, diag));
    TRY(build(escort, companion,
              json_pack("{s:o, s:O}", "manifest_root",
                        out_json_hex(found.root.bytes, TALLY_HASH_BYTES), "cause",
                        json_object_get(escort->payload, "cause")),
              &found.head, &event, diag));
    const struct tally_outcome *outcome = foresee(cluster, &event, escort->arena, nullptr);

    if (outcome == nullptr || outcome->allowed) {
        const enum tally_err err = record(escort, &event, companion, diag);

        /* After an allowed dry run, only a concurrent change explains a denial. */
        return err == TALLY_E_DENIED && outcome != nullptr ? TALLY_E_CONFLICT : err;
    }
    companion->state = COMPANION_IN_FORCE;
    if (fails(outcome, "subject_ended") || fails(outcome, "subject_retracted")) return TALLY_OK;
    if (fails(outcome, "head_mismatch"))
        return fail(diag, TALLY_E_CONFLICT, "other events keep changing it");
    return fail(diag, TALLY_E_DENIED, "these signers may not retire it");
}

static const char *retirement_text(const struct companion *companion, const struct form *form,
                                   const char *why, struct arena *arena)
{
    const char *name = SHORT(form->subject), *source = SHORT(form->source->subject);

    if (companion->state == COMPANION_READY)
        return arena_printf(arena,
                            "this retirement includes %s, a conversion of %s, which is an "
                            "event of its own",
                            name, source);
    if (companion->state == COMPANION_RECORDED)
        return arena_printf(arena,
                            "%s is retired too (record %llu), because it is a conversion of %s",
                            name, (unsigned long long)companion->index, source);
    return arena_printf(
        arena, "warning: %s is a conversion of %s, but %s: %s; %s: tally retire %s --cause=%s",
        name, source,
        companion->state == COMPANION_DENIED ? "is not retired"
                                             : "its retirement is not confirmed",
        why, companion->state == COMPANION_DENIED ? "ask its owner to run" : "run", name,
        companion->cause);
}

static enum tally_err take_conversion(const struct escort *escort, const struct form *form,
                                      struct companion companion)
{
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_E_CONFLICT;

    for (uint32_t race = 0; err == TALLY_E_CONFLICT && race < RACES_MAX; race++)
        err = try_retirement(escort, &companion, &diag);
    settle(escort, &companion, err, &diag);
    if (companion.state == COMPANION_IN_FORCE) return TALLY_OK;
    return add(escort, companion, retirement_text(&companion, form, diag.text, escort->arena));
}

static enum tally_err add_failed_search(const struct escort *escort, enum tally_err err,
                                        struct tally_diag *diag)
{
    const char *subject = escort->query->stop->subject;
    struct companion companion = {.type = EVENT_VERSION_RETIRED,
                                  .subject = arena_strdup(escort->arena, subject)};

    if (companion.subject == nullptr) return TALLY_E_NO_MEMORY;
    settle(escort, &companion, err, diag);
    return add(escort, companion,
               arena_printf(escort->arena,
                            "warning: conversions of %s may still run, because the search for "
                            "them failed: %s; repeat the retirement",
                            SHORT(subject), diag->text));
}

/* A copy of the weights is no conversion: it may have the prompts that correct the harm. The
 * search in other models has limits that a repetition meets again, so it is no failure here.
 * running.h reports that it is incomplete. */
static enum tally_err take_conversions(const struct escort *escort)
{
    const struct event *stop = escort->query->stop;
    char model[LIMIT_SUBJECT_SIZE + 1];
    const struct forms_query query = {.model = find_model(stop->subject, model),
                                      .others_ms = clock_monotonic_ms() + OTHER_MODELS_MS};
    const char *cause = event_value_text(stop->bytes, "cause", escort->arena);
    struct tally_diag diag = {""};
    struct forms forms;
    const enum tally_err err =
        forms_read(escort->query->cluster, &query, escort->arena, &forms, &diag);

    if (cause == nullptr) return TALLY_E_NO_MEMORY;
    if (err != TALLY_OK) return add_failed_search(escort, err, &diag);
    const struct form *retired = forms_named(&forms, stop->subject);

    for (uint32_t i = 0; retired != nullptr && i < forms.count; i++) {
        const struct form *form = &forms.items[i];
        struct companion companion = {
            .type = EVENT_VERSION_RETIRED, .subject = form->subject, .cause = cause};

        if (!form_is_conversion_of(form, retired)) continue;
        for (const struct form *at = form; at != retired; at = at->source)
            TRY(ARENA_APPEND(escort->arena, companion.sources, companion.sources_count,
                             at->source->subject));
        TRY(take_conversion(escort, form, companion));
    }
    return TALLY_OK;
}

/* ---- the list ---- */

enum tally_err companions_take(const struct companions_query *query, struct arena *arena,
                               struct companions *ret_companions)
{
    const struct event *stop = query->stop;
    struct tally_diag diag = {""};

    *ret_companions = (struct companions){};
    if (!companions_are_possible(stop) || stop->actor[0] == '\0') return TALLY_OK;
    json_auto_t *tree = event_json_tree(stop->bytes, arena);
    json_auto_t *required = json_array();
    struct escort escort = {.query = query,
                            .arena = arena,
                            .tree = tree,
                            .payload = json_object_get(tree, event_payload_name(stop->type)),
                            .found = ret_companions};

    if (tree == nullptr || required == nullptr) return TALLY_E_NO_MEMORY;
    TRY(choose_signers(&escort, required));
    const struct tally_outcome *outcome = query->outcome != nullptr
                                              ? query->outcome
                                              : foresee(query->cluster, stop, arena, &diag);

    if (event_revokes(stop))
        return needs_quarantine(query, outcome) ? take_quarantine(&escort) : TALLY_OK;
    if (query->records && escort.signers_count == 0) return TALLY_OK; /* a cosigner's call */
    if (outcome == nullptr) return add_failed_search(&escort, TALLY_E_IO, &diag);
    return retires_conversions(outcome) ? take_conversions(&escort) : TALLY_OK;
}

static json_t *sources_json(const struct companion *companion)
{
    json_auto_t *list = companion->sources_count == 0 ? nullptr : json_array();

    for (uint32_t i = 0; i < companion->sources_count; i++)
        if (json_array_append_new(list, json_string(companion->sources[i])) != 0)
            return nullptr;
    return json_incref(list);
}

json_t *companions_json(const struct companions *companions)
{
    static const char *const states[] = {
        [COMPANION_READY] = "ready",       [COMPANION_RECORDED] = "recorded",
        [COMPANION_IN_FORCE] = "in_force", [COMPANION_DENIED] = "denied",
        [COMPANION_FAILED] = "failed",
    };
    json_auto_t *list = json_array();

    for (uint32_t i = 0; i < companions->count; i++) {
        const struct companion *item = &companions->items[i];
        const bool is_recorded = item->state == COMPANION_RECORDED;
        json_t *object = json_pack(
            "{s:s, s:s, s:o*, s:s*, s:s, s:o*, s:o*, s:s}", "type", event_type_name(item->type),
            "subject", item->subject, "sources", sources_json(item), "cause", item->cause,
            "state", states[item->state], "index",
            is_recorded ? out_json_number(item->index) : nullptr, "event_hash",
            is_recorded ? out_json_hex(item->hash.bytes, TALLY_HASH_BYTES) : nullptr, "text",
            item->text);

        if (json_array_append_new(list, object) != 0) return nullptr;
    }
    return json_incref(list);
}

enum tally_err tally_companions_record(struct tally_client *client, const void *event,
                                       size_t size, const struct tally_signer *signers,
                                       size_t signers_count, bool dry_run, char **ret_json,
                                       struct tally_diag *diag)
{
    struct event stop;
    struct companions companions = {};
    uint32_t present = 0;

    TRY(sign_batch_check(signers, signers_count, diag));
    SCOPED_ARENA(arena, diag);
    TRY(event_decode(bytes_of(event, size), arena, &stop, diag));
    for (size_t i = 0; i < signers_count; i++)
        if (required_signer(&stop, &signers[i]) != nullptr) present++;
    const struct companions_query query = {.cluster = {&cluster_client_calls, client},
                                           .stop = &stop,
                                           .is_waiting = present < stop.signers_count,
                                           .keeps_head = true,
                                           .records = !dry_run,
                                           .signers = signers,
                                           .signers_count = (uint32_t)signers_count};

    TRY(companions_take(&query, arena, &companions));
    json_auto_t *list = companions_json(&companions);
    char *text = list == nullptr ? nullptr : json_tree_text(list, JSON_COMPACT);

    if (text == nullptr) return TALLY_E_NO_MEMORY;
    *ret_json = text;
    return TALLY_OK;
}
