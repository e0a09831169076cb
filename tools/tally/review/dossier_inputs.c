/* Lists the direct and the inherited inputs of a version, and compares those of two. */
#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "crypto/hash.h"
#include "formats/event/event_types.h"
#include "governance/eligibility/provenance.h"
#include "output/out.h"
#include "review/dossier_work.h"

enum { INPUTS_MAX = 512 };

/* ---- one version --------------------------------------------------------------------- */

/* The latest status of a base model, a data set or a source version under this subject. */
static const char *state_of(const struct history *history, struct arena *arena)
{
    const char *state = history->count == 0 ? "not registered" : "fine";
    bool in_quarantine = false;

    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;

        if (event->type == EVENT_BASE_MODEL_STATUS)
            state = dossier_word(event, "status", arena);
        if (event->type == EVENT_VERSION_REVOKED) state = "revoked";
        if (event->type == EVENT_DATASET_CONSENT_WITHDRAWN) state = "consent withdrawn";
        if (event->type == EVENT_DATASET_QUARANTINED ||
            event->type == EVENT_VERSION_QUARANTINED)
            in_quarantine = true;
        if (event->type == EVENT_DATASET_RELEASED || event->type == EVENT_VERSION_RELEASED)
            in_quarantine = false;
    }
    return in_quarantine ? "in quarantine" : state;
}

/* Returns the state that a finding with this reason gives an input, or NULL. */
static const char *state_for(const char *reason)
{
    static const char *const states[][2] = {{"input_revoked", "revoked"},
                                            {"input_quarantined", "in quarantine"},
                                            {"data_quarantined", "in quarantine"},
                                            {"data_withdrawn", "consent withdrawn"},
                                            {"evaluation_failed", "failed an evaluation"}};

    for (size_t i = 0; i < COUNT(states); i++)
        if (strcmp(states[i][0], reason) == 0) return states[i][1];
    return reason[0] == '\0' ? NULL : reason;
}

/* A breadth-first search, so that an input is described by its shortest connection. */
struct walk {
    struct dossier_work *work;
    json_t *found; /* the inputs, in the order in which they were found */
    size_t visited;
    const char *how, *from; /* of the inputs that are being added; NULL: they are direct */
};

static json_t *find_input(const json_t *list, const char *subject)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (out_is(json_array_get(list, i), "subject", subject)) return json_array_get(list, i);
    return NULL;
}

static void add_input(struct walk *walk, const char *subject)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);

    if ((kind != SUBJECT_DATASET && kind != SUBJECT_BASE && kind != SUBJECT_VERSION) ||
        find_input(walk->found, subject) != NULL ||
        strcmp(subject, out_text_in(walk->work->dossier, "version")) == 0)
        return;
    if (json_array_size(walk->found) == INPUTS_MAX) {
        dossier_set(walk->work->dossier, "inputs_incomplete", "the list of inputs is cut");
        return;
    }
    json_t *input = json_pack("{s:s}", "subject", subject);

    if (walk->how != NULL)
        (void)json_object_set_new(
            input, "inherited", json_pack("{s:s, s:s*}", "how", walk->how, "from", walk->from));
    (void)json_array_append_new(walk->found, input);
}

static enum tally_err add_referred(struct walk *walk, const struct event *event)
{
    for (uint32_t i = 0; i < event->refs_count; i++) {
        const enum event_rel rel = event->refs[i].rel;
        struct history_event named;

        if (rel != REL_BASE && rel != REL_TRAINED_ON && rel != REL_MERGES) continue;
        const enum tally_err err =
            history_event(walk->work->cluster, &event->refs[i].event_hash, walk->work->arena,
                          &named, walk->work->diag);
        if (err != TALLY_OK) return err;
        add_input(walk, named.event.subject);
    }
    return TALLY_OK;
}

/* Adds the inputs that a version's registration and its run name. */
static enum tally_err add_named(struct walk *walk, const struct event *registered)
{
    struct history run;

    add_input(walk, registered->version_registered.base);
    enum tally_err err = add_referred(walk, registered);

    for (uint32_t i = 0; i < registered->version_registered.merged_count; i++)
        add_input(walk, registered->version_registered.merged[i].version);
    if (err == TALLY_OK) err = dossier_run(walk->work, registered, &run);
    const struct history_event *started =
        err == TALLY_OK ? history_newest(&run, EVENT_RUN_STARTED) : NULL;

    return started == NULL ? err : add_referred(walk, &started->event);
}

/* Reads the state of each new input, and adds what it inherits from. */
static enum tally_err visit_new(struct walk *walk)
{
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && walk->visited < json_array_size(walk->found)) {
        json_t *input = json_array_get(walk->found, walk->visited++);
        const struct event *registered = NULL;
        struct history history;

        walk->from = out_text_in(input, "subject");
        err = dossier_subject(walk->work, walk->from, &history, &registered);
        if (err != TALLY_OK) break;
        dossier_set(input, "state", state_of(&history, walk->work->arena));
        if (registered == NULL) continue;
        if (registered->type == EVENT_VERSION_REGISTERED) {
            walk->how = "source";
            err = add_named(walk, registered);
        } else if (registered->type == EVENT_DATASET_REGISTERED) {
            walk->how = "derived";
            for (uint32_t i = 0; i < registered->derived_from.count; i++)
                add_input(walk, registered->derived_from.items[i]);
        }
    }
    return err;
}

static enum tally_err add_attributed(struct walk *walk, const char *subject)
{
    walk->how = "attributed";
    walk->from = NULL;
    add_input(walk, subject);
    return visit_new(walk);
}

/* Only the node knows the attributed inputs, and the findings under other names. An older node
 * lists no inputs, but its licences name the bases and the data sets. */
static enum tally_err add_known(struct walk *walk, const struct tally_approvals_result *known)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < known->inputs_count && err == TALLY_OK; i++) {
        err = add_attributed(walk, known->inputs[i].subject);
        dossier_set(find_input(walk->found, known->inputs[i].subject), "state",
                    state_for(known->inputs[i].reason));
    }
    for (size_t i = 0; known->inputs_count == 0 && i < known->licences_count; i++)
        if (err == TALLY_OK) err = add_attributed(walk, known->licences[i].input);
    if (known->inputs_count == 0 && known->licences_count > 0)
        dossier_set(walk->work->dossier, "inputs_incomplete",
                    "the node is too old to list all inherited inputs");
    if (known->inputs_count >= PROVENANCE_BY_MAKER_MAX)
        dossier_set(walk->work->dossier, "inputs_incomplete", "the list of inputs may be cut");
    return err;
}

enum tally_err dossier_inputs_add(struct dossier_work *work, const struct event *registered,
                                  const struct tally_approvals_result *known)
{
    struct walk walk = {.work = work, .found = json_array()};
    enum tally_err err = walk.found == NULL ? TALLY_E_NO_MEMORY : add_named(&walk, registered);

    if (err == TALLY_OK) err = visit_new(&walk);
    if (err == TALLY_OK && known != NULL) err = add_known(&walk, known);
    if (known == NULL)
        dossier_set(work->dossier, "inputs_incomplete",
                    "these records do not show what the ledger attributes to the weights");
    (void)json_object_set_new(work->dossier, "sources", json_array());
    (void)json_object_set_new(work->dossier, "data", json_array());
    for (size_t i = 0; i < json_array_size(walk.found); i++) {
        json_t *input = json_array_get(walk.found, i);
        const char *subject = out_text_in(input, "subject");

        if (strcmp(subject, registered->version_registered.base) == 0)
            (void)json_object_set(work->dossier, "base", input);
        else
            dossier_append(work->dossier,
                           event_subject_kind(subject, NULL) == SUBJECT_DATASET ? "data"
                                                                                : "sources",
                           json_incref(input));
    }
    json_decref(walk.found);
    return err;
}

/* ---- two versions -------------------------------------------------------------------- */

static const char *kind_of(const char *subject)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);

    return kind == SUBJECT_DATASET ? "data" : kind == SUBJECT_BASE ? "base" : "source";
}

/* Returns a copy of all inputs of a dossier, which may be NULL, each with its `kind`. */
static json_t *inputs_of(const json_t *dossier)
{
    json_t *list = json_array();

    (void)json_array_append(list, json_object_get(dossier, "base"));
    (void)json_array_extend(list, json_object_get(dossier, "sources"));
    (void)json_array_extend(list, json_object_get(dossier, "data"));
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *input = json_copy(json_array_get(list, i));

        dossier_set(input, "kind", kind_of(out_text_in(input, "subject")));
        (void)json_array_set_new(list, i, input);
    }
    return list;
}

static bool have_common(const struct tally_hash *a, uint32_t a_count,
                        const struct tally_hash *b, uint32_t b_count)
{
    for (uint32_t i = 0; i < a_count; i++)
        for (uint32_t k = 0; k < b_count; k++)
            if (hash_equal(&a[i], &b[k])) return true;
    return false;
}

static bool has_subject(struct event_subjects subjects, const char *subject)
{
    for (uint32_t i = 0; i < subjects.count; i++)
        if (strcmp(subjects.items[i], subject) == 0) return true;
    return false;
}

static bool names_as_shared(const struct event *data, const char *other)
{
    return data->type == EVENT_DATASET_REGISTERED &&
           (has_subject(data->shares_files_with, other) ||
            has_subject(data->derived_from, other));
}

/* Do the registrations show that their artifacts have weights or data in common? */
static bool overlap(const struct event *a, const struct event *b)
{
    const struct event_artifact *one = event_artifact(a, event_type_info(a->type)->artifact),
                                *other = event_artifact(b, event_type_info(b->type)->artifact);

    return one != NULL && other != NULL &&
           (dossier_same_weights(a, b) || names_as_shared(a, b->subject) ||
            names_as_shared(b, a->subject) ||
            have_common(one->files, one->files_count, other->files, other->files_count) ||
            have_common(one->digests, one->digests_count, other->digests,
                        other->digests_count));
}

/* The newer version, whose registrations are read when the first input seems to be removed. */
struct newer {
    struct dossier_work work;
    const json_t *dossier, *older, *inputs;
    const struct event *own, *other; /* the registrations of the two versions */
    const struct event **registered; /* one for each of `inputs`; NULL: it has none */
};

static enum tally_err read_newer(struct newer *newer)
{
    const size_t count = json_array_size(newer->inputs);
    struct history unused;

    newer->registered = arena_zalloc(newer->work.arena, count + 1, sizeof(struct event *));
    if (newer->registered == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = dossier_subject(&newer->work, out_text_in(newer->dossier, "version"),
                                         &unused, &newer->own);
    if (err == TALLY_OK)
        err = dossier_subject(&newer->work, out_text_in(newer->older, "version"), &unused,
                              &newer->other);
    for (size_t i = 0; i < count && err == TALLY_OK; i++)
        err = dossier_subject(&newer->work,
                              out_text_in(json_array_get(newer->inputs, i), "subject"), &unused,
                              &newer->registered[i]);
    return err;
}

static bool is_untraced(const struct newer *newer)
{
    const uint32_t kind = newer->own == NULL ? 0 : newer->own->version_registered.kind;

    for (size_t i = 0; i < json_array_size(newer->inputs); i++)
        if (out_is(json_array_get(newer->inputs, i), "kind", "source")) return false;
    return kind == REGISTRATION_MERGE || kind == REGISTRATION_QUANTISED;
}

/* Returns why the newer version may still depend on an input that it does not list, or NULL. */
static json_t *doubt_of(const struct newer *newer, const struct event *input, const char *kind)
{
    for (size_t i = 0; input != NULL && i < json_array_size(newer->inputs); i++)
        if (newer->registered[i] != NULL && overlap(input, newer->registered[i]))
            return json_sprintf("%s has content in common with it",
                                newer->registered[i]->subject);
    if (newer->own != NULL && newer->other != NULL &&
        dossier_same_weights(newer->own, newer->other))
        return json_string("both versions have the same weights");
    if (is_untraced(newer))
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
        err =
            dossier_subject(&newer->work, out_text_in(input, "subject"), &unused, &registered);
    if (err != TALLY_OK) return err;
    json_t *doubt = doubt_of(newer, registered, out_text_in(input, "kind"));

    dossier_set(input, "change", doubt == NULL ? "removed" : "unknown");
    if (doubt != NULL) (void)json_object_set_new(input, "reason", doubt);
    return TALLY_OK;
}

/* Marks the inputs of the newer version, and returns whether one is added. */
static bool mark_listed(json_t *items, const json_t *old)
{
    bool added = false;

    for (size_t i = 0; i < json_array_size(items); i++) {
        json_t *input = json_array_get(items, i);
        const json_t *was = find_input(old, out_text_in(input, "subject"));

        dossier_set(input, "change", was == NULL ? "added" : "kept");
        if (json_object_get(was, "inherited") != NULL)
            (void)json_object_set(input, "was_inherited", json_object_get(was, "inherited"));
        added |= was == NULL;
    }
    return added;
}

enum tally_err dossier_inputs_compare(const struct dossier_source *source, const json_t *from,
                                      const json_t *to, json_t **ret_inputs)
{
    json_t *items = inputs_of(to), *old = inputs_of(from), *absent = json_array();
    struct newer newer = {.work = {source->cluster, source->arena, source->diag, NULL, NULL},
                          .dossier = to,
                          .older = from,
                          .inputs = items};
    const json_t *doubt = json_object_get(to, "inputs_incomplete");
    bool differs = mark_listed(items, old);
    enum tally_err err = absent == NULL || old == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    if (doubt == NULL) doubt = json_object_get(from, "inputs_incomplete");
    for (size_t i = 0; i < json_array_size(old) && err == TALLY_OK; i++) {
        json_t *input = json_array_get(old, i);
        const char *subject = out_text_in(input, "subject");

        if (find_input(items, subject) != NULL) continue;
        differs = true;
        if (strcmp(subject, out_text_in(to, "version")) == 0) continue;
        err = judge_absent(&newer, input);
        if (json_array_append(absent, input) != 0) err = TALLY_E_NO_MEMORY;
    }
    if (err == TALLY_OK && json_array_extend(items, absent) != 0) err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK) {
        *ret_inputs = json_pack("{s:s, s:O*, s:O}", "state",
                                differs         ? "different"
                                : doubt != NULL ? "unknown"
                                                : "same",
                                "reason", doubt, "items", items);
        if (*ret_inputs == NULL) err = TALLY_E_NO_MEMORY;
    }
    json_decref(items);
    json_decref(old);
    json_decref(absent);
    return err;
}
