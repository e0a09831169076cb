/* Lists the direct and the inherited inputs of a version.
 *
 * The records tell through which input another one is inherited. Only the node's view knows the
 * inputs that the ledger attributes to the weights, and the findings under other names, so its
 * list is added afterwards and its states prevail. */
#include "auditor/review/dossier_overlaps.h"
#include "auditor/review/dossier_work.h"
#include "auditor/review/subject_state.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "formats/event/feature.h"
#include "formats/event/signed_phrases.h"
#include "governance/eligibility/provenance.h"

/* As in a node's response. An input with a finding is listed even beyond this limit. */
enum { INPUTS_MAX = 4096 };

/* A breadth-first search, so that an input is described by its shortest connection. */
struct walk {
    struct dossier_work *work;
    struct records records;       /* its arena is reset for each input */
    struct region *scratch;       /* holds the two maps and the queue */
    MAP_OF(const char *) reasons; /* of the inputs that the node lists; "": no finding */
    MAP_OF(bool) seen;            /* the set of the subjects and the referenced hashes so far */
    struct dossier_inputs found;  /* the queue, in the order in which they were found */
    size_t visited;               /* how many of those have their state */
    struct dossier_overlaps overlaps;
    /* The connection of the inputs that are being added: */
    enum dossier_link link;
    const char *from;
};

/* Returns the reason that the node gives for a finding about an input, or NULL. */
static const char *finding_about(const struct walk *walk, const char *subject)
{
    const char *const *reason = MAP_GET(&walk->reasons, subject);

    return reason == NULL ? NULL : text_or_null(*reason);
}

static void add_input(struct walk *walk, const char *subject)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);
    struct dossier *dossier = walk->work->dossier;

    if (kind != SUBJECT_DATASET && kind != SUBJECT_BASE && kind != SUBJECT_VERSION) return;
    if (MAP_GET(&walk->seen, subject) != NULL || text_same(subject, dossier->version)) return;
    if (walk->found.count >= INPUTS_MAX && finding_about(walk, subject) == NULL) {
        dossier->inputs_incomplete = "the list of inputs is cut";
        return;
    }
    const struct dossier_input input = {
        .subject = region_strdup(walk->work->region, subject),
        .link = walk->link,
        .from = walk->from,
    };

    REGION_APPEND(walk->scratch, walk->found.items, walk->found.count, input);
    *REGION_MAP_PUT(walk->scratch, &walk->seen, subject) = true;
}

static enum tally_err add_referred(struct walk *walk, const struct event *event)
{
    for (uint32_t i = 0; i < event->refs_count; i++) {
        const enum event_rel rel = event->refs[i].rel;
        const char *hash = OUT_HEX(event->refs[i].event_hash.bytes);
        struct history_event named;

        if (rel != REL_BASE && rel != REL_TRAINED_ON && rel != REL_MERGES) continue;
        if (MAP_GET(&walk->seen, hash) != NULL) continue;
        *REGION_MAP_PUT(walk->scratch, &walk->seen, hash) = true;
        const enum tally_err err =
            history_event(walk->records.cluster, &event->refs[i].event_hash,
                          walk->records.arena, &named, walk->records.diag);
        if (cluster_tolerate(walk->records.cluster, err) != TALLY_OK) return err;
        if (err == TALLY_OK) add_input(walk, named.event.subject);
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
    if (err == TALLY_OK) err = records_of_run(walk->records, registered, &run);
    if (err != TALLY_OK) return err;
    const struct history_event *started = history_newest(&run, EVENT_RUN_STARTED);

    return started == NULL ? TALLY_OK : add_referred(walk, &started->event);
}

static const char *state_of(const struct walk *walk, const char *subject,
                            const struct history *history)
{
    const char *reason = finding_about(walk, subject);
    const bool checked = MAP_GET(&walk->reasons, subject) != NULL;

    if (reason != NULL) return dossier_text(walk->work, subject_state_for(reason));
    const char *state = subject_state_text(history, checked, walk->work->region);

    if (text_same(state, SUBJECT_FINE) && mistakes_have(history, subject))
        return SUBJECT_RETRACTED;
    return state;
}

/* Reads the state of the next input in the queue, and adds what it inherits from. */
static enum tally_err visit_next(struct walk *walk)
{
    struct dossier_input *input = &walk->found.items[walk->visited++];
    const struct event *registered = NULL;
    struct history history;

    arena_reset(walk->records.arena);
    const enum tally_err err =
        records_of_subject(walk->records, input->subject, &history, &registered);

    if (err != TALLY_OK) return err;
    input->state = state_of(walk, input->subject, &history);
    if (registered == NULL) return TALLY_OK;

    walk->from = input->subject;
    if (registered->type == EVENT_VERSION_REGISTERED) {
        walk->link = DOSSIER_LINK_SOURCE;
        return add_named(walk, registered);
    }
    if (registered->type == EVENT_DATASET_REGISTERED) {
        dossier_overlaps_keep(&walk->overlaps, registered, walk->scratch);
        if (signed_phrase_waives_data(registered, walk->records.arena))
            dossier_limit(
                walk->work,
                "the comparison of %s with a large data set was waived, so a withdrawal "
                "or a quarantine of the same files may not reach this version",
                input->subject);
        walk->link = DOSSIER_LINK_DERIVED;
        for (uint32_t i = 0; i < registered->derived_from.count; i++)
            add_input(walk, registered->derived_from.items[i]);
    }
    return TALLY_OK;
}

static enum tally_err visit_queue(struct walk *walk)
{
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && walk->visited < walk->found.count) err = visit_next(walk);
    return err;
}

static enum tally_err add_attributed(struct walk *walk, const char *subject)
{
    walk->link = DOSSIER_LINK_ATTRIBUTED;
    walk->from = NULL;
    add_input(walk, subject);
    return visit_queue(walk);
}

/* Adds the inputs that only the node knows. */
static enum tally_err add_known(struct walk *walk)
{
    const struct tally_approvals_result *known = walk->work->known;
    enum tally_err err = TALLY_OK;
    uint32_t level = 0;

    for (size_t i = 0; i < known->inputs_count && err == TALLY_OK; i++)
        err = add_attributed(walk, known->inputs[i].subject);
    if (err != TALLY_OK || known->inputs_count < PROVENANCE_BY_MAKER_MAX) return err;

    /* The feature level decides whether a list of this length has reached the node's limit. */
    err = cluster_level(walk->records.cluster, &level, walk->records.diag);
    if (!level_has(level, FEATURE_LONG_LINEAGES) || known->inputs_count >= INPUTS_MAX)
        walk->work->dossier->inputs_incomplete = "the list of inputs may be cut";
    return err;
}

/* Copies an input into the member of the dossier to which it belongs. */
static void keep_input(struct dossier_work *work, const struct dossier_input *input)
{
    struct dossier *dossier = work->dossier;

    if (text_same(input->subject, work->own.registered->version_registered.base)) {
        struct dossier_input *base = region_alloc(work->region, sizeof *base);

        *base = *input;
        dossier->base = base;
    } else if (event_subject_kind(input->subject, NULL) == SUBJECT_DATASET) {
        REGION_APPEND(work->region, dossier->data.items, dossier->data.count, *input);
    } else {
        REGION_APPEND(work->region, dossier->sources.items, dossier->sources.count, *input);
    }
}

static enum tally_err find_base(struct walk *walk)
{
    add_input(walk, walk->work->own.registered->version_registered.base);
    const enum tally_err err = walk->found.count == 0 ? TALLY_OK : visit_next(walk);

    walk->found.count = walk->visited;
    return err;
}

static enum tally_err find_all(struct walk *walk)
{
    enum tally_err err = add_named(walk, walk->work->own.registered);

    if (err == TALLY_OK) err = visit_queue(walk);
    return err == TALLY_OK ? add_known(walk) : err;
}

enum tally_err dossier_inputs_add(struct dossier_work *work, bool only_base)
{
    struct walk walk = {
        .work = work,
        .records = {.cluster = work->records.cluster, .diag = work->records.diag},
        .scratch = region_open(),
        .link = DOSSIER_LINK_DIRECT,
    };
    enum tally_err err = arena_open(0, &walk.records.arena);

    for (size_t i = 0; i < work->known->inputs_count; i++) {
        const struct tally_version_input *input = &work->known->inputs[i];

        *REGION_MAP_PUT(walk.scratch, &walk.reasons, input->subject) = input->reason;
    }
    if (err == TALLY_OK) err = only_base ? find_base(&walk) : find_all(&walk);
    /* A rehearsal asks for the evidence of the inputs that it has found so far. */
    if (!only_base && cluster_tolerate(work->records.cluster, err) == TALLY_OK) {
        const enum tally_err read = dossier_evidence_add(work, &walk.found);

        if (err == TALLY_OK) err = read;
    }
    for (size_t i = 0; i < walk.found.count; i++) keep_input(work, &walk.found.items[i]);
    if (err == TALLY_OK) err = dossier_overlaps_add(work, &walk.overlaps, walk.scratch);
    arena_close(walk.records.arena);
    region_close(walk.scratch);
    return err;
}
