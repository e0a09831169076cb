/* Compares the inputs and the training runs of two versions, and finds runs that reproduce the
 * newer one.
 *
 * Absence is never taken for a difference. An input is called removed only if the records
 * exclude every way in which the newer version could still depend on it, and a part of a run
 * that one side does not record is "unknown". */
#include <jansson.h>
#include <string.h>

#include "auditor/diff/diff_work.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "client/documents/documents.h"
#include "formats/event/erasure_index.h"
#include "formats/event/event_values.h"
#include "formats/event/json/event_json.h"
#include "governance/state/registration.h"
#include "output/out.h"

enum { REPEATS_MAX = 16, KEYS_MAX = 100 };

/* ---- the inputs of two versions ---------------------------------------------------------- */

/* Returns a copy of all inputs of a dossier, which may be NULL, each with its `kind`. */
static json_t *inputs_of(const json_t *dossier)
{
    json_t *list = json_array();

    (void)json_array_append(list, json_object_get(dossier, "base"));
    (void)json_array_extend(list, json_object_get(dossier, "sources"));
    (void)json_array_extend(list, json_object_get(dossier, "data"));
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *input = json_copy(json_array_get(list, i));
        const enum event_subject_kind kind =
            event_subject_kind(out_text_in(input, "subject"), NULL);

        out_set_text(input, "kind",
                     kind == SUBJECT_DATASET ? "data"
                     : kind == SUBJECT_BASE  ? "base"
                                             : "source");
        /* The evidence belongs to the input, and is no difference between versions. */
        (void)json_object_del(input, "evidence");
        (void)json_object_del(input, "evidence_partial");
        (void)json_array_set_new(list, i, input);
    }
    return list;
}

/* The newer version, whose registrations are read when the first input seems to be removed. */
struct newer {
    struct records records;
    const json_t *dossier, *older, *inputs;
    const struct event *own, *other; /* the registrations of the two versions */
    const struct event **registered; /* one for each of `inputs`; NULL: it has none */
};

static enum tally_err read_newer(struct newer *newer)
{
    const size_t count = json_array_size(newer->inputs);
    struct history unused;

    newer->registered = arena_zalloc(newer->records.arena, count + 1, sizeof(struct event *));
    if (newer->registered == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = records_of_subject(
        newer->records, out_text_in(newer->dossier, "version"), &unused, &newer->own);
    if (err == TALLY_OK)
        err = records_of_subject(newer->records, out_text_in(newer->older, "version"), &unused,
                                 &newer->other);
    for (size_t i = 0; i < count && err == TALLY_OK; i++)
        err = records_of_subject(newer->records,
                                 out_text_in(json_array_get(newer->inputs, i), "subject"),
                                 &unused, &newer->registered[i]);
    return err;
}

/* Returns why the newer version may still depend on an input that it does not list, or NULL. */
static json_t *doubt_of(const struct newer *newer, const struct event *input, const char *kind)
{
    const uint32_t made = newer->own == NULL ? 0 : newer->own->version_registered.kind;
    for (size_t i = 0; i < json_array_size(newer->inputs); i++)
        if (compare_overlap(input, newer->registered[i]))
            return json_sprintf("%s has content in common with it",
                                newer->registered[i]->subject);
    if (newer->own != NULL && newer->other != NULL &&
        compare_same_weights(newer->own, newer->other))
        return json_string("both versions have the same weights");
    if (out_find(newer->inputs, "kind", "source") == NULL &&
        (made == REGISTRATION_MERGE || made == REGISTRATION_QUANTISED))
        return json_string("the version does not name what it is made from");
    if (strcmp(kind, "data") == 0 &&
        json_array_size(json_object_get(newer->dossier, "data")) == 0)
        return json_string("the version names no data set");
    return json_incref(json_object_get(newer->dossier, "inputs_incomplete"));
}

static enum tally_err judge_absent(struct newer *newer, json_t *input)
{
    const struct event *registered = NULL;
    struct history unused;
    enum tally_err err = newer->registered == NULL ? read_newer(newer) : TALLY_OK;

    if (err == TALLY_OK)
        err = records_of_subject(newer->records, out_text_in(input, "subject"), &unused,
                                 &registered);
    if (err != TALLY_OK) return err;
    json_t *doubt = doubt_of(newer, registered, out_text_in(input, "kind"));

    out_set_text(input, "change", doubt == NULL ? "removed" : "unknown");
    if (doubt != NULL) out_put(input, "reason", doubt);
    return TALLY_OK;
}

static json_t *by_subject(const json_t *inputs)
{
    json_t *index = json_object();

    JSON_EACH (inputs, input)
        (void)json_object_set(index, out_text_in(input, "subject"), input);
    return index;
}

enum tally_err diff_add_inputs(struct records records, const struct diff_query *query,
                               struct json_t *diff)
{
    const json_t *from = query->from, *to = query->to;
    json_t *items = inputs_of(to), *old = inputs_of(from), *absent = json_array();
    json_t *in_new = by_subject(items), *in_old = by_subject(old);
    struct newer newer = {.records = records, .dossier = to, .older = from, .inputs = items};
    const json_t *doubt = json_object_get(to, "inputs_incomplete");
    bool differs = false;
    enum tally_err err = TALLY_OK;

    if (doubt == NULL) doubt = json_object_get(from, "inputs_incomplete");
    JSON_EACH (items, input) {
        const json_t *was = json_object_get(in_old, out_text_in(input, "subject"));

        out_set_text(input, "change", was == NULL ? "added" : "kept");
        (void)json_object_set(input, "was_inherited", json_object_get(was, "inherited"));
        differs |= was == NULL;
    }
    for (size_t i = 0; i < json_array_size(old) && err == TALLY_OK; i++) {
        json_t *input = json_array_get(old, i);
        const char *subject = out_text_in(input, "subject");

        if (json_object_get(in_new, subject) != NULL) continue;
        differs = true;
        if (strcmp(subject, out_text_in(to, "version")) == 0) continue;
        err = judge_absent(&newer, input);
        out_push(absent, json_incref(input));
    }
    (void)json_array_extend(items, absent);
    out_put_pack(diff, "inputs", "{s:s, s:O*, s:o}", "state",
                 differs         ? "different"
                 : doubt != NULL ? "unknown"
                                 : "same",
                 "reason", doubt, "items", items);
    json_decref(in_new);
    json_decref(in_old);
    json_decref(old);
    json_decref(absent);
    return err;
}

/* ---- the training of one version --------------------------------------------------------- */

/* The parts that must be equal in a run that reproduces another come first. */
static const char *const parts[] = {"method", "code",  "hyper_parameters",
                                    "seed",   "image", "accelerator"};
enum { PARTS_REPEATED = 4 };

struct run {
    struct history history;
    const struct history_event *started; /* NULL: there is no run */
    json_t *shown;                       /* part -> its text, if it is recorded */
    json_t *roots; /* "base", "data" and "code" -> the set of their manifest roots */
    json_t *merge; /* the recipe in the version's registration; or NULL */
};

static void run_free(struct run *run)
{
    json_decref(run->shown);
    json_decref(run->roots);
    json_decref(run->merge);
}

static enum tally_err read_reference(struct records records, const struct event_ref *ref,
                                     struct run *run)
{
    const char *kind = ref->rel == REL_BASE         ? "base"
                       : ref->rel == REL_TRAINED_ON ? "data"
                                                    : "code";
    struct history_event named;
    char root[OUT_HEX_SIZE];
    const enum tally_err err =
        history_event(records.cluster, &ref->event_hash, records.arena, &named, records.diag);

    if (err != TALLY_OK) return err;
    const struct event_artifact *artifact = event_own_artifact(&named.event);

    out_hex(artifact == NULL ? ref->event_hash.bytes : artifact->manifest_root.bytes, root);
    out_put(json_object_get(run->roots, kind), root, json_null());
    if (ref->rel != REL_PRODUCED_BY) return TALLY_OK;
    const char *revision = event_value_text(named.event.bytes, "revision", records.arena);
    const char *before = out_text_in(run->shown, "code");
    const bool has_revision = revision != NULL && revision[0] != '\0';

    out_putf(run->shown, "code", "%s%s%s (%s%s%sroot %.12s)", before,
             before[0] == '\0' ? "" : ", ", named.event.subject,
             has_revision ? "revision " : "", has_revision ? revision : "",
             has_revision ? ", " : "", root);
    return TALLY_OK;
}

/* A seed of 0 cannot be told from none, because both are absent from the payload. */
static enum tally_err read_started(struct records records, struct run *run)
{
    run->started = history_newest(&run->history, EVENT_RUN_STARTED);
    if (run->started == NULL) return TALLY_OK;
    const struct event *event = &run->started->event;
    json_t *payload = event_json_payload(event, records.arena);
    const json_t *seed = json_object_get(payload, "seed");
    const long long count = out_number_in(payload, "accelerators_count");
    const char *accelerator = out_text_in(payload, "accelerator");

    run->shown = json_object();
    run->roots = json_pack("{s:{}, s:{}, s:{}}", "base", "data", "code");
    enum tally_err err = payload == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    out_set_text(run->shown, "method", event_value_text(event->bytes, "method", records.arena));
    out_set_text(run->shown, "hyper_parameters",
                 out_text_in(payload, "hyper_parameters_digest"));
    out_set_text(run->shown, "image", out_text_in(payload, "image_digest"));
    out_set_text(run->shown, "seed", json_string_value(seed)); /* a large number is a text */
    if (json_integer_value(seed) != 0)
        out_putf(run->shown, "seed", "%lld", (long long)json_integer_value(seed));
    out_set_text(run->shown, "accelerator", accelerator);
    if (count != 0)
        out_putf(run->shown, "accelerator", "%lld x %s", count,
                 accelerator[0] == '\0' ? "unnamed" : accelerator);
    json_decref(payload);
    for (uint32_t i = 0; i < event->refs_count && err == TALLY_OK; i++)
        if (event->refs[i].rel == REL_BASE || event->refs[i].rel == REL_TRAINED_ON ||
            event->refs[i].rel == REL_PRODUCED_BY)
            err = cluster_tolerate(records.cluster,
                                   read_reference(records, &event->refs[i], run));
    return err;
}

static enum tally_err read_run(struct records records, const json_t *dossier, struct run *run)
{
    struct history_event registered;
    struct tally_hash hash;

    if (!out_hash_in(dossier, "event", &hash)) return TALLY_OK;
    enum tally_err err =
        history_event(records.cluster, &hash, records.arena, &registered, records.diag);

    if (err != TALLY_OK || registered.event.type != EVENT_VERSION_REGISTERED) return err;
    json_t *payload = event_json_payload(&registered.event, records.arena);

    if (json_object_get(payload, "merge") != NULL)
        run->merge =
            json_string(compare_merge(json_object_get(payload, "merge"), records.arena));
    json_decref(payload);
    err = records_of_run(records, &registered.event, &run->history);
    return err == TALLY_OK ? read_started(records, run) : err;
}

/* Returns NULL if the file of hyper-parameters was read, and else its state. */
static const char *read_settings(const struct diff_query *query, const struct run *run,
                                 struct document *ret_document)
{
    struct erasure_index erasures = {0};
    struct document_id id = {.salted = false};
    enum tally_err err = TALLY_OK;

    if (!out_hash_in(run->shown, "hyper_parameters", &id.hash)) return "missing";
    for (uint32_t i = 0; i < run->history.count && err == TALLY_OK; i++)
        err = erasure_index_add(&erasures, run->history.events[i].index,
                                &run->history.events[i].event);
    const bool erased =
        erasure_index_find(&erasures, &run->started->event.hash, &id.hash, NULL);

    erasure_index_free(&erasures);
    if (erased) return "erased";
    if (query->restricted) return "restricted";
    if (err == TALLY_OK)
        err = query->store == NULL ? TALLY_E_NOT_FOUND
                                   : documents_get(query->store, &id, ret_document, NULL);
    return err == TALLY_OK ? NULL : documents_state(query->store, err);
}

/* ---- two runs ------------------------------------------------------------------------ */

static bool same_part(const struct run *a, const struct run *b, const char *what)
{
    if (strcmp(what, "code") == 0)
        return json_equal(json_object_get(a->roots, what), json_object_get(b->roots, what));
    return out_is(a->shown, what, out_text_in(b->shown, what));
}

/* Gives a PART the `keys` in which two files of hyper-parameters differ, or else a `reason`. */
static enum tally_err add_keys(struct bytes from, struct bytes to, json_t *part)
{
    json_t *keys = NULL;

    if (from.size > COMPARE_SETTINGS_SIZE_MAX || to.size > COMPARE_SETTINGS_SIZE_MAX) {
        out_set_text(part, "reason", "a file is too large to compare by key");
        return TALLY_OK;
    }
    const enum tally_err err = compare_settings(from, to, COMPARE_ESCAPE_HIDDEN, &keys);
    const size_t count = json_array_size(keys);

    if (count == 0)
        out_set_text(
            part, "reason",
            keys != NULL
                ? "every key has the same value"
                : "a file is not plain JSON or YAML with unique keys, so no keys are compared");
    for (size_t i = 0; i < count && i < KEYS_MAX; i++)
        out_append(part, "keys", json_incref(json_array_get(keys, i)));
    if (count > KEYS_MAX) out_put(part, "keys_omitted", out_json_number(count - KEYS_MAX));
    json_decref(keys);
    return err;
}

static enum tally_err add_settings(const struct diff_query *query, const struct run *from,
                                   const struct run *to, json_t *part)
{
    struct document old = {0}, new = {0};
    const char *old_state = read_settings(query, from, &old),
               *new_state = read_settings(query, to, &new);
    const char *state = new_state != NULL ? new_state : old_state;
    enum tally_err err = TALLY_OK;

    if (state == NULL)
        err = add_keys(bytes_of(old.data, (size_t)old.size),
                       bytes_of(new.data, (size_t)new.size), part);
    else
        out_putf(part, "reason", "the file of %s is %s, so no keys are compared",
                 (new_state != NULL ? to : from)->started->event.subject,
                 strcmp(state, DOCUMENTS_OUT_OF_SCOPE) == 0 ? "outside your scope" : state);
    document_free(&old);
    document_free(&new);
    return err;
}

static enum tally_err add_part(const struct diff_query *query, const struct run *from,
                               const struct run *to, const char *what, json_t *training)
{
    json_t *old = json_object_get(from->shown, what), *new = json_object_get(to->shown, what);
    const bool one_run = from->started != NULL && from->started->index == to->started->index;
    const bool known = one_run || (old != NULL && new != NULL);
    const bool same = known && same_part(from, to, what);
    json_t *part = json_pack("{s:s, s:s, s:s*, s:O*, s:O*}", "what", what, "state",
                             same    ? "same"
                             : known ? "different"
                                     : "unknown",
                             "reason",
                             known                   ? NULL
                             : old != NULL           ? "the newer run does not record it"
                             : from->started == NULL ? "there is no run to compare with"
                             : new != NULL           ? "the older run does not record it"
                                                     : "neither run records it",
                             "from", old, "to", new);

    const bool differ = known && !same && from->started != NULL && to->started != NULL;
    const enum tally_err err = differ && strcmp(what, "hyper_parameters") == 0
                                   ? add_settings(query, from, to, part)
                                   : TALLY_OK;
    out_append(training, "parts", part);
    return err;
}

static void add_missing(const struct diff_query *query, const struct run *run, json_t *training)
{
    static const char *const texts[][2] = {{"code", "the code"},
                                           {"seed", "the seed (unless it is 0)"},
                                           {"image", "the image"},
                                           {"accelerator", "the accelerator"}};
    struct document settings = {0};

    if (run->started == NULL) {
        out_append(training, "missing", json_string("the run"));
        return;
    }
    const char *state = read_settings(query, run, &settings);

    document_free(&settings);
    if (json_object_size(json_object_get(run->roots, "data")) == 0)
        out_append(training, "missing", json_string("the data sets of the run"));
    if (state != NULL && strcmp(state, "restricted") != 0 &&
        strcmp(state, DOCUMENTS_OUT_OF_SCOPE) != 0)
        out_append(training, "missing",
                   json_sprintf("the file of hyper-parameters (%s)", state));
    for (size_t i = 0; i < COUNT(texts); i++)
        if (json_object_get(run->shown, texts[i][0]) == NULL)
            out_append(training, "missing", json_string(texts[i][1]));
}

static void set_state(const json_t *from, const json_t *to, json_t *training)
{
    const bool has_from = json_object_get(training, "from") != NULL,
               has_to = json_object_get(training, "to") != NULL;
    const json_t *compared = json_object_get(training, "parts");
    const bool differs = out_find(compared, "state", "different") != NULL;
    json_t *reason = NULL;

    if (!has_to || (!has_from && from != NULL))
        reason = json_sprintf("%s names no training run",
                              out_text_in(has_to ? from : to, "version"));
    else if (!has_from)
        reason = json_string("there is no version to compare with");
    else if (out_find(compared, "state", "unknown") != NULL && !differs)
        reason = json_string("the runs do not record everything");
    out_set_text(training, "state",
                 differs          ? "different"
                 : reason != NULL ? "unknown"
                                  : "same");
    if (reason != NULL) out_put(training, "reason", reason);
}

/* ---- reproductions ------------------------------------------------------------------- */

struct search {
    const json_t *dossier;
    const struct run *own;
    json_t *found; /* the subjects of the runs of others that produced the same weights */
};

static bool is_author(const struct search *search, const char *principal)
{
    const json_t *authors = json_object_get(search->dossier, "authors");
    const struct event *started = &search->own->started->event;

    if (principal[0] == '\0') return false;
    JSON_EACH (authors, author)
        if (strcmp(json_string_value(author), principal) == 0) return true;
    return out_is(search->dossier, "registered_by", principal) ||
           strcmp(started->actor, principal) == 0 ||
           strcmp(started->on_behalf_of, principal) == 0;
}

static bool is_by_other(const struct search *search, const struct event *event)
{
    return !is_author(search, event->actor) && !is_author(search, event->on_behalf_of);
}

static enum tally_err take_completed(void *context, const struct history_event *item)
{
    const struct search *search = context;
    const char *root = OUT_HEX(item->event.run_completed.output_root.bytes);
    const bool same = out_is(search->dossier, "manifest_root", root) ||
                      out_find(json_object_get(search->dossier, "same_weights"),
                               "manifest_root", root) != NULL;

    if (same && is_by_other(search, &item->event) &&
        strcmp(item->event.subject, search->own->started->event.subject) != 0)
        (void)json_array_insert_new(search->found, 0, json_string(item->event.subject));
    return TALLY_OK;
}

static enum tally_err add_repeat(struct records records, const struct search *search,
                                 const char *subject, json_t *training)
{
    struct run run = {0};
    enum tally_err err =
        history_read(records.cluster, subject, 0, records.arena, &run.history, records.diag);

    if (err == TALLY_OK) err = read_started(records, &run);
    const struct history_event *completed =
        err == TALLY_OK ? history_newest(&run.history, EVENT_RUN_COMPLETED) : NULL;
    bool same = completed != NULL && run.started != NULL &&
                is_by_other(search, &run.started->event) &&
                json_equal(run.roots, search->own->roots);

    for (size_t i = 0; i < PARTS_REPEATED && same; i++)
        same = same_part(&run, search->own, parts[i]);
    if (same)
        out_append(training, "reproduced",
                   json_pack("{s:s, s:s, s:o}", "run", subject, "by", completed->event.actor,
                             "time", out_json_time(completed->time_ms)));
    run_free(&run);
    return err;
}

static enum tally_err add_repeats(struct records records, const json_t *dossier,
                                  const struct run *own, json_t *training)
{
    struct search search = {dossier, own, json_array()};
    const struct event_terms roots = records_root_terms(records, dossier, term_of_digest);
    const struct history_search runs = {.types = SEARCH_TYPES(EVENT_RUN_COMPLETED),
                                        .terms = &roots};
    bool cut = false;
    enum tally_err err = records_scan(records, runs, take_completed, &search, &cut);

    JSON_EACH (search.found, subject)
        if (err == TALLY_OK && subject_at < REPEATS_MAX)
            err = add_repeat(records, &search, json_string_value(subject), training);
    if (cut || json_array_size(search.found) > REPEATS_MAX)
        out_append(training, "limits",
                   json_string("not every run of the ledger was searched for a reproduction"));
    json_decref(search.found);
    return err;
}

/* ---- the training of two versions -------------------------------------------------------- */

static json_t *run_json(const struct run *run)
{
    if (run->started == NULL) return NULL;
    return json_pack("{s:s, s:s, s:o}", "subject", run->started->event.subject, "by",
                     run->started->event.actor, "time", out_json_time(run->started->time_ms));
}

enum tally_err diff_add_training(struct records records, const struct diff_query *query,
                                 struct json_t *diff)
{
    const json_t *from = query->from, *to = query->to;
    struct run old = {0}, new = {0};
    enum tally_err err = cluster_tolerate(records.cluster, read_run(records, from, &old));

    if (err == TALLY_OK) err = read_run(records, to, &new);
    json_t *training = json_pack("{s:o*, s:o*, s:[], s:[], s:[]}", "from", run_json(&old), "to",
                                 run_json(&new), "parts", "missing", "reproduced");

    for (size_t i = 0; i < COUNT(parts) && err == TALLY_OK && new.started != NULL; i++)
        err = add_part(query, &old, &new, parts[i], training);
    if (old.merge != NULL || new.merge != NULL)
        out_append(training, "parts",
                   json_pack("{s:s, s:s, s:O*, s:O*}", "what", "merge", "state",
                             json_equal(old.merge, new.merge) ? "same" : "different", "from",
                             old.merge, "to", new.merge));
    set_state(from, to, training);
    if (err == TALLY_OK) add_missing(query, &new, training);
    if (err == TALLY_OK && new.started != NULL) err = add_repeats(records, to, &new, training);
    run_free(&old);
    run_free(&new);
    return json_object_set_new(diff, "training", training) != 0 ? TALLY_E_NO_MEMORY : err;
}
