/* Lists the direct and the inherited inputs of a version.
 *
 * The records tell through which input another one is inherited. Only the node's view knows the
 * inputs that the ledger attributes to the weights, and the findings under other names, so its
 * list is added afterwards and its states prevail. */
#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/build/defaults/defaults.h"
#include "client/read/catalog.h"
#include "formats/event/event_types.h"
#include "formats/event/event_values.h"
#include "governance/eligibility/provenance.h"
#include "log/cluster.h"
#include "output/out.h"
#include "review/dossier.h"
#include "review/dossier_work.h"

enum { INPUTS_MAX = 512 };

/* The latest status of a base model, a data set or a source version under this subject. Only
 * the node knows whether an override is valid. `checked` means that it reports the subject's
 * findings, which it never does for a deprecation. No override returns a version to service. */
static const char *state_of(const struct history *history, bool checked, struct arena *arena)
{
    const char *state = history->count == 0 ? "not registered" : "fine", *doubt = NULL;

    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;
        const char *finding = NULL;

        if (event->type == EVENT_VERSION_DEPRECATED) state = "deprecated";
        if (event->type == EVENT_VERSION_RETIRED || event->type == EVENT_VERSION_REVOKED)
            state = "retired";
        if (event->type == EVENT_BASE_MODEL_STATUS)
            finding = event_value_text(event->bytes, "status", arena);
        if (event->type == EVENT_VERSION_REVOKED) finding = "revoked";
        if (event->type == EVENT_DATASET_CONSENT_WITHDRAWN) finding = "consent withdrawn";
        if ((event->type == EVENT_DATASET_QUARANTINED ||
             event->type == EVENT_VERSION_QUARANTINED) &&
            !history_is_answered(history, &event->hash, EVENT_DATASET_RELEASED) &&
            !history_is_answered(history, &event->hash, EVENT_VERSION_RELEASED))
            finding = "in quarantine";
        if (finding == NULL) continue;
        if (!find_has_ended(history, event))
            state = finding;
        else if (!checked || text_same(finding, "deprecated"))
            doubt = finding;
        if (text_same(state, "in quarantine")) return state;
    }
    if (doubt == NULL || text_same(doubt, state)) return state;
    return text_same(state, "fine")
               ? arena_printf(arena, "%s unless its override is valid", doubt)
               : arena_printf(arena, "%s, and %s unless its override is valid", state, doubt);
}

void dossier_add_state(struct tally_client *client, struct arena *arena, json_t *object)
{
    const char *subject = out_text_in(object, "subject"), *environment = NULL;
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);
    json_t *list = NULL, *state = NULL;
    struct history history;

    if (kind != SUBJECT_VERSION && kind != SUBJECT_BASE && kind != SUBJECT_DATASET) return;
    enum tally_err err = history_read(cluster_of(client), subject, 0, arena, &history, NULL);
    const char *own = err == TALLY_OK ? state_of(&history, false, arena) : NULL;

    if (own != NULL && strcmp(own, "fine") != 0) out_append(object, "state", json_string(own));
    if (kind != SUBJECT_VERSION)
        out_append(object, "state",
                   json_string("findings under other names are not included; 'tally show "
                               "MODEL/VERSION' says whether a version may run"));
    else if (err == TALLY_OK)
        err = catalog_read(cluster_of(client), subject, NULL, false, &list, NULL);
    json_object_foreach(
        json_object_get(json_array_get(json_object_get(list, "versions"), 0), "environments"),
        environment, state)
    {
        if (!text_same(own, out_text_in(state, "state")))
            out_append(object, "state",
                       json_sprintf("%s in %s", out_text_in(state, "state"), environment));
    }
    if (err != TALLY_OK) out_append(object, "state", json_string("unknown"));
    json_decref(list);
}

/* Returns the state that a finding with this reason gives an input. */
static const char *state_for(const char *reason)
{
    static const char *const states[][2] = {{"input_revoked", "revoked"},
                                            {"input_quarantined", "in quarantine"},
                                            {"data_quarantined", "in quarantine"},
                                            {"data_withdrawn", "consent withdrawn"},
                                            {"evaluation_failed", "failed an evaluation"}};

    for (size_t i = 0; i < COUNT(states); i++)
        if (strcmp(states[i][0], reason) == 0) return states[i][1];
    return reason;
}

/* A breadth-first search, so that an input is described by its shortest connection. */
struct walk {
    struct dossier_work *work;
    const struct tally_approvals_result *known;
    json_t *found; /* the inputs, in the order in which they were found */
    size_t visited;
    const char *how, *from; /* of the inputs that are being added; NULL: they are direct */
};

static void add_input(struct walk *walk, const char *subject)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);

    if ((kind != SUBJECT_DATASET && kind != SUBJECT_BASE && kind != SUBJECT_VERSION) ||
        out_find(walk->found, "subject", subject) != NULL ||
        strcmp(subject, out_text_in(walk->work->dossier, "version")) == 0)
        return;
    if (json_array_size(walk->found) == INPUTS_MAX) {
        out_set_text(walk->work->dossier, "inputs_incomplete", "the list of inputs is cut");
        return;
    }
    json_t *input = json_pack("{s:s}", "subject", subject);

    if (walk->how != NULL)
        out_put_pack(input, "inherited", "{s:s, s:s*}", "how", walk->how, "from", walk->from);
    out_push(walk->found, input);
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
    if (err == TALLY_OK) err = records_of_run(dossier_records(walk->work), registered, &run);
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
        err =
            records_of_subject(dossier_records(walk->work), walk->from, &history, &registered);
        if (err != TALLY_OK) break;
        const char *reason = NULL;

        for (size_t i = 0; i < walk->known->inputs_count; i++)
            if (text_same(walk->known->inputs[i].subject, walk->from))
                reason = walk->known->inputs[i].reason;
        out_set_text(input, "state",
                     reason != NULL && reason[0] != '\0'
                         ? state_for(reason)
                         : state_of(&history, reason != NULL, walk->work->arena));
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

/* Only the node knows the attributed inputs. An older node lists no inputs, but its licences
 * name the bases and the data sets. */
static enum tally_err add_known(struct walk *walk, const struct tally_approvals_result *known)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < known->inputs_count && err == TALLY_OK; i++)
        err = add_attributed(walk, known->inputs[i].subject);
    for (size_t i = 0; known->inputs_count == 0 && i < known->licences_count; i++)
        if (err == TALLY_OK) err = add_attributed(walk, known->licences[i].input);
    if (known->inputs_count == 0 && known->licences_count > 0)
        out_set_text(walk->work->dossier, "inputs_incomplete",
                     "the node is too old to list all inherited inputs");
    if (known->inputs_count >= PROVENANCE_BY_MAKER_MAX)
        out_set_text(walk->work->dossier, "inputs_incomplete", "the list of inputs may be cut");
    return err;
}

enum tally_err dossier_inputs_add(struct dossier_work *work, const struct event *registered,
                                  const struct tally_approvals_result *known)
{
    struct walk walk = {.work = work, .known = known, .found = json_array()};
    enum tally_err err = walk.found == NULL ? TALLY_E_NO_MEMORY : add_named(&walk, registered);

    if (err == TALLY_OK) err = visit_new(&walk);
    if (err == TALLY_OK) err = add_known(&walk, known);
    out_put(work->dossier, "sources", json_array());
    out_put(work->dossier, "data", json_array());
    JSON_EACH (walk.found, input) {
        const char *subject = out_text_in(input, "subject");

        if (strcmp(subject, registered->version_registered.base) == 0)
            (void)json_object_set(work->dossier, "base", input);
        else
            out_append(work->dossier,
                       event_subject_kind(subject, NULL) == SUBJECT_DATASET ? "data"
                                                                            : "sources",
                       json_incref(input));
    }
    json_decref(walk.found);
    return err;
}
