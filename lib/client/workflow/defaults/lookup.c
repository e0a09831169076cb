/* The queries, references and choices on which the callbacks of this folder are built.
 *
 * A node's responses are unverified. They only fill in fields, and the ledger validates the
 * event, so a wrong response cannot make it allow more. A command never guesses: if several
 * events match, it lists them as values of an option and fails. */
#include "client/workflow/defaults/defaults.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/event_documents.h"
#include "formats/event/event_leaks.h"
#include "formats/event/event_values.h"

/* ---- queries ----------------------------------------------------------------------------- */

enum tally_err find_checked(struct workflow_run *run, enum tally_err err)
{
    if (err != TALLY_OK) (void)cluster_refused(run->context, err, &run->diag);
    run->diag.text[0] = '\0';
    return err;
}

enum tally_err find_history(struct workflow_run *run, const char *subject, uint32_t type,
                            struct history *ret_history)
{
    return find_checked(
        run, history_read(run->cluster, subject, type, run->arena, ret_history, &run->diag));
}

enum tally_err find_first(struct workflow_run *run, const struct history_search *search,
                          const struct history_event **ret_item)
{
    return find_checked(run,
                        search_first(run->cluster, search, run->arena, ret_item, &run->diag));
}

enum tally_err find_more(struct workflow_run *run, const struct history_search *search,
                         uint32_t most, struct history *history, bool *ret_cut)
{
    return find_checked(
        run, search_add(run->cluster, search, most, run->arena, history, ret_cut, &run->diag));
}

enum tally_err find_without_results(struct workflow_run *run, const char *subject,
                                    struct history *ret_history)
{
    return find_checked(run, search_without_results(run->cluster, subject, run->arena,
                                                    ret_history, &run->diag));
}

enum tally_err find_named(struct workflow_run *run, const char *name, struct history *history)
{
    struct tally_hash hash;
    char *end = NULL;
    const uint64_t index = strtoull(name, &end, 10);
    enum tally_err err = TALLY_OK;

    if (bytes_unhex(name, strlen(name), hash.bytes, sizeof hash.bytes))
        err = search_add_event(run->cluster, &hash, run->arena, history, &run->diag);
    else if (*end == '\0' && index < INT64_MAX)
        err = search_add_record(run->cluster, index, run->arena, history, &run->diag);
    return find_checked(run, err);
}

enum tally_err find_event(struct workflow_run *run, const struct tally_hash *hash,
                          struct history_event *ret_item)
{
    return find_checked(run,
                        history_event(run->cluster, hash, run->arena, ret_item, &run->diag));
}

enum tally_err find_may_run(struct workflow_run *run, const struct tally_check_query *query,
                            bool *ret_may_run)
{
    const struct tally_check_result *result = NULL;
    const enum tally_err err =
        run->cluster.calls->check(run->cluster.client, query, &result, &run->diag);

    if (err != TALLY_OK) return find_checked(run, err);
    *ret_may_run = result->answer == TALLY_OK;
    run->cluster.calls->free_result(result);
    return TALLY_OK;
}

enum tally_err find_subject(struct cluster cluster, const char *subject,
                            struct found_subject *ret_found, struct tally_diag *diag)
{
    const struct tally_subject_result *result = NULL;
    const enum tally_err err = cluster.calls->subject(cluster.client, subject, &result, diag);

    *ret_found = (struct found_subject){.has_root = false};
    if (err != TALLY_OK) return err;
    memcpy(ret_found->registered.bytes, result->registered, TALLY_HASH_BYTES);
    memcpy(ret_found->head.bytes, result->head, TALLY_HASH_BYTES);
    memcpy(ret_found->root.bytes, result->manifest_root, TALLY_HASH_BYTES);
    ret_found->has_root = result->has_manifest_root;
    cluster.calls->free_result(result);
    return TALLY_OK;
}

static enum tally_err fail_unregistered(const struct workflow_run *run, const char *subject)
{
    char base[LIMIT_SUBJECT_SIZE + 1];
    struct found_subject found;

    /* As a version, base/NAME is short for model/base/version/NAME. */
    (void)snprintf(base, sizeof base, "base/%s", text_last_segment(subject));
    if (run->row != NULL && run->row->type == EVENT_EVALUATION_RECORDED &&
        text_begins(subject, "model/base/version/") &&
        find_subject(run->cluster, base, &found, &(struct tally_diag){""}) == TALLY_OK)
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "%s is a base, and only a version has results; to keep a \"before\" score, put it "
            "into a document of your own version, such as its model card, and record that with "
            "'tally attest'",
            base);
    /* Whoever types base/NAME or dataset/NAME does not mean a model of that name. */
    if (event_subject_kind(subject, NULL) == SUBJECT_VERSION &&
        event_subject_kind(find_short_version(subject, base), NULL) != SUBJECT_NONE &&
        find_subject(run->cluster, base, &found, &(struct tally_diag){""}) == TALLY_E_NOT_FOUND)
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "%s is not registered in this ledger; check the name", base);
    return context_failf(
        run->context, TALLY_E_NOT_FOUND,
        "%s is not registered in this ledger; check the name, or register it first", subject);
}

enum tally_err find_registered(struct workflow_run *run, const char *subject,
                               struct found_subject *ret_found)
{
    const enum tally_err err = find_subject(run->cluster, subject, ret_found, &run->diag);

    return err == TALLY_E_NOT_FOUND ? fail_unregistered(run, subject) : find_checked(run, err);
}

enum tally_err find_root(struct workflow_run *run, const char *subject,
                         struct tally_hash *ret_root)
{
    struct found_subject found;
    const enum tally_err err = find_registered(run, subject, &found);

    *ret_root = found.root;
    /* A subject without a root is only mentioned by other events. */
    return err == TALLY_OK && !found.has_root ? fail_unregistered(run, subject) : err;
}

enum tally_err find_level(struct workflow_run *run, uint32_t *ret_level)
{
    return find_checked(run, cluster_level(run->cluster, ret_level, &run->diag));
}

enum tally_err find_require_level(struct workflow_run *run, uint32_t level, const char *option)
{
    uint32_t now = 0;
    const enum tally_err err = find_level(run, &now);

    if (err != TALLY_OK || now >= level) return err;
    return context_failf(
        run->context, TALLY_E_LEVEL,
        "%s needs feature level %u, but the ledger is at level %u; an admin can "
        "raise the level with 'tally cluster upgrade'",
        OPTION_WORDS(run->context, option), level, now);
}

const char *find_model(const char *subject, char to[LIMIT_SUBJECT_SIZE + 1])
{
    const char *name = strchr(subject, '/') + 1;

    (void)snprintf(to, LIMIT_SUBJECT_SIZE + 1, "model/%.*s", (int)strcspn(name, "/"), name);
    return to;
}

const char *find_short_version(const char *subject, char to[LIMIT_SUBJECT_SIZE + 1])
{
    if (event_subject_kind(subject, NULL) != SUBJECT_VERSION) { /* a node can send any text */
        (void)snprintf(to, LIMIT_SUBJECT_SIZE + 1, "%s", subject);
        return to;
    }
    const char *model = subject + strlen("model/"), *end = strchr(model, '/');

    (void)snprintf(to, LIMIT_SUBJECT_SIZE + 1, "%.*s/%s", (int)(end - model), model,
                   strrchr(subject, '/') + 1);
    return to;
}

enum tally_err find_add_hash(struct workflow_run *run, const char *field,
                             const uint8_t hash[32])
{
    if (out_insert_sorted(workflow_list(run->payload, field), OUT_HEX(hash))) return TALLY_OK;
    return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
}

/* ---- references -------------------------------------------------------------------------- */

struct json_t *find_ref(const char *rel, const uint8_t event_hash[32])
{
    return json_pack("{s:s, s:s}", "rel", rel, "event_hash", OUT_HEX(event_hash));
}

enum tally_err find_add_ref(struct workflow_run *run, const char *rel,
                            const struct tally_hash *event_hash, bool once)
{
    json_t *refs = workflow_list(run->event, "refs"), *ref = find_ref(rel, event_hash->bytes);

    if (!once || !out_has(refs, ref)) return workflow_append(run->context, refs, ref);
    json_decref(ref);
    return TALLY_OK;
}

enum tally_err find_refer(struct workflow_run *run, const char *rel, const char *subject)
{
    struct found_subject found;
    const enum tally_err err = find_registered(run, subject, &found);

    return err == TALLY_OK ? find_add_ref(run, rel, &found.registered, false) : err;
}

enum tally_err find_set_ref(struct workflow_run *run, const char *rel,
                            const struct history_event *item)
{
    return workflow_put(run, run->event, "refs",
                        json_pack("[o]", find_ref(rel, item->event.hash.bytes)));
}

/* ---- choosing one event ------------------------------------------------------------------ */

void find_add(struct find_choice *choice, const struct history_event *item)
{
    if (choice->count < FIND_CHOICES_MAX) choice->items[choice->count] = item;
    choice->count++;
}

bool find_is_signer(const struct workflow_run *run, const char *actor)
{
    return text_begins(actor, "principal/") &&
           strcmp(strchr(actor, '/') + 1, run->signer->name) == 0;
}

bool find_is_named(const struct history_event *item, const char *name)
{
    char hex[OUT_HEX_SIZE];

    if (strcmp(name, out_hex(item->event.hash.bytes, hex)) == 0) return true;
    (void)snprintf(hex, sizeof hex, "%llu", (unsigned long long)item->index);
    return strcmp(name, hex) == 0;
}

/* What tells one evaluation from another. The verdict is the one that was recorded. */
static void put_evaluation(struct text *text, const struct event *event)
{
    enum { METRICS_SHOWN = 3 };
    /* Result of event.proto */
    static const char *const verdicts[] = {"", "passed", "failed", "inconclusive", "measured"};
    char number[METRIC_NUMBER_SIZE];

    text_put(text, ", suite %s, recorded as %s", event->judged.suite,
             event->judged.verdict <= METRIC_MEASURED ? verdicts[event->judged.verdict] : "");
    if (event->measured_model[0] != '\0') text_put(text, ", of %s", event->measured_model);
    for (uint32_t i = 0; i < event->metrics.count && i < METRICS_SHOWN; i++) {
        const struct metric *metric = &event->metrics.items[i];

        text_put(text, ", %s%s%s %s", metric->name, metric->group[0] == '\0' ? "" : " for ",
                 metric->group, metric_number_print(metric->value, number));
    }
}

static void put_documents(struct text *text, const struct event *event, struct arena *arena)
{
    struct event_documents named;

    if (event_documents(event, arena, &named) != TALLY_OK) return;
    for (uint32_t i = 0; i < named.count; i++)
        text_put(text, "%s%s", i == 0 ? ", with the documents " : ", ", named.items[i].role);
}

enum tally_err find_choose(struct workflow_run *run, const struct find_choice *choice,
                           const char *option, const char *nothing)
{
    if (choice->count == 0 && !choice->incomplete)
        return context_failf(run->context, TALLY_E_NOT_FOUND, "%s: %s", run->subject,
                             OPTION_WORDS(run->context, nothing));
    if (choice->count == 1 && !choice->incomplete) return TALLY_OK;
    for (uint32_t i = 0; i < choice->count && i < FIND_CHOICES_MAX; i++) {
        const struct event *event = &choice->items[i]->event;
        const bool is_request_or_vote =
            event->type == EVENT_APPROVAL_REQUESTED || event->type == EVENT_APPROVAL_GRANTED;
        const char *environment = is_request_or_vote ? event->environment : "";
        char details[1024];
        struct text text = text_begin(details, sizeof details);

        if (choice->items[i]->index != 0)
            text_put(&text, ", record %llu", (unsigned long long)choice->items[i]->index);
        if (event->type == EVENT_EVALUATION_RECORDED) put_evaluation(&text, event);
        const char *cause = event_value_text(event->bytes, "cause", run->arena);
        const char *status = event_value_text(event->bytes, "status", run->arena);

        if (status != NULL) text_put(&text, ", %s", status);
        if (cause != NULL) text_put(&text, ", for %s", cause);
        if (run->row != nullptr && run->row->type == EVENT_ERASURE_REQUESTED)
            put_documents(&text, event, run->arena);
        context_note(run->context, "--%s=%s: %s%s%s by %s at %s%s", option,
                     OUT_HEX(event->hash.bytes), event_type_name(event->type),
                     environment[0] == '\0' ? "" : " for ", environment,
                     out_actor(event->actor), OUT_TIME_MS(choice->items[i]->time_ms), details);
    }
    if (choice->incomplete)
        return context_failf(run->context, TALLY_E_INVALID,
                             "%s has too many matching events to list them all; select one "
                             "with --%s, and see 'tally log' for older ones",
                             run->subject, option);
    const bool is_request = choice->items[0]->event.type == EVENT_APPROVAL_REQUESTED;

    return context_failf(
        run->context, TALLY_E_INVALID,
        "%u events match; select one with one of the options listed above%s", choice->count,
        is_request ? OPTION_WORDS(run->context, ", or with --environment") : "");
}

enum tally_err find_forecast(const struct workflow_run *run,
                             const struct tally_ask_result **ret_result,
                             struct tally_diag *diag)
{
    struct tally_hash ledger_id;
    struct bytes event = {0};
    enum tally_err err = cluster_ledger_id(run->cluster, &ledger_id, diag);

    if (err == TALLY_OK) err = workflow_encode(run, 1, &ledger_id, &event, diag);
    if (err == TALLY_OK) err = event_screen(&event, run->arena, diag);
    return err == TALLY_OK ? cluster_foresee(run->cluster, event, false, ret_result, diag)
                           : err;
}
