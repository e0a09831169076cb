/* A registration gets at most one link: to a training run, or to source versions.
 *
 * A copy of known weights names the sources of the earlier version, and not that version. The
 * ledger stores inputs with the weights, so repeating them changes no other version. Naming the
 * earlier version would make its failures apply to every version with these weights.
 *
 * A retry, and a command with --once, must build the event that exists already, perhaps from an
 * earlier release. They search the ledger as it was then, and declare a link only if that event
 * has it. */
#include "client/workflow/register/links.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "artifact/kind.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/register/carried.h"
#include "client/workflow/register/kept_authors.h"
#include "client/workflow/register/origins.h"
#include "client/workflow/register/run_output.h"
#include "client/workflow/register/same_weights.h"
#include "client/workflow/remote.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"

enum { WORDS_SIZE = 1024 };

struct link {
    const char *origin; /* the subject of a run or a version; NULL: there is no link */
    struct event_ref refs[LIMIT_REPEATED];
    uint32_t refs_count;
    const struct event *started; /* of the run that add_sources() has read; or NULL */
    const char *lost_base;       /* the run's base, if the version has another; or NULL */
    bool is_exact;               /* the folder is exactly the run's output */
    bool is_likely;              /* no hashes prove it */
    bool is_unsafe;              /* it could change another version, or lower a data class */
};

struct linker {
    struct workflow_run *run;
    struct event version;      /* without the link */
    const struct event *prior; /* the event that must be built again, or NULL */
    struct origins origins;
    bool has_source;        /* the version names one, perhaps through its run */
    bool has_run;           /* hashes show which run made it */
    bool has_copies;        /* another version has its weights, even if that one is retracted */
    struct history copies;  /* those that are not retracted, the oldest first */
    struct event oldest;    /* of all copies, if there is one */
    struct history outputs; /* the completions of any model's runs that have made the weights */
    const struct event *started; /* of the run that the version names; or NULL */
    const char *possible_run;    /* see find_possible_run(); or NULL */
    struct link link;
    bool is_declared;              /* the event has got the link */
    struct tally_hash output;      /* of the run that --run names, if the folder differs */
    struct run_output_match match; /* of the folder with that output */
    const char *advice; /* the option that a warning has suggested for a source, or NULL */
};

/* ---- the inputs of a link ---------------------------------------------------------------- */

static bool has_ref(const struct event_ref *refs, uint32_t count, const struct event_ref *ref)
{
    for (uint32_t i = 0; i < count; i++)
        if (refs[i].rel == ref->rel && hash_equal(&refs[i].event_hash, &ref->event_hash))
            return true;
    return false;
}

static bool has_refs_of(const struct event *event, const struct link *link)
{
    for (uint32_t i = 0; i < link->refs_count; i++)
        if (!has_ref(event->refs, event->refs_count, &link->refs[i])) return false;
    return true;
}

static enum tally_err add_ref(struct link *link, enum event_rel rel,
                              const struct tally_hash *hash)
{
    const struct event_ref ref = {.rel = rel, .event_hash = *hash};

    if (has_ref(link->refs, link->refs_count, &ref)) return TALLY_OK;
    if (link->refs_count == LIMIT_REPEATED) return TALLY_E_TOO_LARGE;
    link->refs[link->refs_count++] = ref;
    return TALLY_OK;
}

static enum tally_err read_event(const struct linker *linker, const struct tally_hash *hash,
                                 struct history_event *ret_item)
{
    struct workflow_run *run = linker->run;

    return history_event(run->cluster, hash, run->arena, ret_item, &run->diag);
}

/* Add the version from which a run starts and, with `with_data`, its training data. */
static enum tally_err add_run_inputs(const struct linker *linker, const struct event *started,
                                     bool with_data, struct link *link)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < started->refs_count && err == TALLY_OK; i++) {
        const struct event_ref *ref = &started->refs[i];
        struct history_event base;

        if (ref->rel == REL_TRAINED_ON && with_data)
            err = add_ref(link, REL_TRAINED_ON, &ref->event_hash);
        if (ref->rel != REL_BASE ||
            has_ref(linker->version.refs, linker->version.refs_count, ref))
            continue;
        err = read_event(linker, &ref->event_hash, &base);
        if (err == TALLY_OK && base.event.type == EVENT_VERSION_REGISTERED)
            err = add_ref(link, REL_MERGES, &ref->event_hash);
        else if (err == TALLY_OK && with_data)
            link->lost_base = base.event.subject;
    }
    return err;
}

/* Add the source versions that a registration names, itself or through its run. */
static enum tally_err add_sources(const struct linker *linker, const struct event *version,
                                  struct link *link)
{
    const struct history_event *started = NULL;
    struct origins of_model = linker->origins;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < version->refs_count && err == TALLY_OK; i++)
        if (version->refs[i].rel == REL_MERGES)
            err = add_ref(link, REL_MERGES, &version->refs[i].event_hash);
    if (err != TALLY_OK || version->version_registered.run[0] == '\0') return err;
    of_model.version = version;
    err = origins_run_named(&of_model, version->version_registered.run, &started);
    if (err != TALLY_OK || started == NULL) return err;
    link->started = &started->event;
    return add_run_inputs(linker, &started->event, false, link);
}

/* Make the link that declares the inputs of a run in place of the run. */
static enum tally_err take_over(struct linker *linker, const char *run)
{
    const struct history_event *started = NULL;
    const enum tally_err err = origins_run_named(&linker->origins, run, &started);

    if (err != TALLY_OK || started == NULL) return err;
    linker->link.origin = started->event.subject;
    return add_run_inputs(linker, &started->event, true, &linker->link);
}

/* ---- finding the link -------------------------------------------------------------------- */

static bool is_of_model(const struct linker *linker, const struct event *other)
{
    char own[LIMIT_SUBJECT_SIZE + 1], model[LIMIT_SUBJECT_SIZE + 1];

    return text_same(find_model(linker->version.subject, own),
                     find_model(other->subject, model));
}

static enum tally_err find_copies(struct linker *linker)
{
    const enum tally_err err = origins_copies(&linker->origins, &linker->copies);

    linker->has_copies = linker->copies.count > 0;
    if (linker->has_copies) linker->oldest = linker->copies.events[0].event;
    return err == TALLY_OK ? origins_drop_retracted(&linker->origins, &linker->copies) : err;
}

/* Does a copy under the same model name this run, whose inputs the version thus inherits? */
static bool copy_names_run(const struct linker *linker, const char *run)
{
    for (uint32_t i = 0; i < linker->copies.count; i++) {
        const struct event *copy = &linker->copies.events[i].event;

        if (is_of_model(linker, copy) && text_same(copy->version_registered.run, run))
            return true;
    }
    return false;
}

/* The library for Python names a repeated run RUN.attempt-N. */
static bool is_attempt_of(const char *name, const char *run)
{
    return text_begins(name, run) &&
           (name[strlen(run)] == '\0' || text_begins(name + strlen(run), ".attempt-"));
}

/* The ledger denies a version that names a run and is not exactly its output. */
static enum tally_err link_named_run(struct linker *linker)
{
    struct workflow_run *run = linker->run;
    const char *name = linker->version.version_registered.run;
    char model[LIMIT_SUBJECT_SIZE + 1], subject[2 * LIMIT_SUBJECT_SIZE];
    struct found_subject named;
    struct history outputs;
    const struct history_event *unused;

    (void)snprintf(subject, sizeof subject, "%s/run/%s", find_model(run->subject, model), name);
    enum tally_err err = find_subject(run->cluster, subject, &named, &run->diag);

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    if (named.has_root && hash_equal(&named.root, &run->manifest.root)) return TALLY_OK;
    err = origins_outputs(&linker->origins, &run->manifest, &outputs, &unused);
    for (uint32_t i = outputs.count; err == TALLY_OK && i-- > 0;) {
        const struct event *completed = &outputs.events[i].event;
        const char *found = text_last_segment(completed->subject);

        if (is_of_model(linker, completed) && is_attempt_of(found, name) &&
            !hash_equal(&completed->run_completed.output_root, &run->manifest.root))
            return take_over(linker, found);
    }
    if (err != TALLY_OK || !named.has_root) return err;
    linker->output = named.root;
    if (!linker->origins.is_remote)
        linker->match = run_output_compare(subject, &named.root, &run->manifest, run->arena);
    linker->link.is_likely = !linker->match.is_same && !copy_names_run(linker, name);
    return take_over(linker, name);
}

/* Does the version inherit the inputs of the link from a copy under the same model? */
static bool inherits_link(const struct linker *linker, const struct tally_hash *output)
{
    for (uint32_t i = 0; i < linker->copies.count; i++) {
        const struct event *copy = &linker->copies.events[i].event;

        if (is_of_model(linker, copy) &&
            (has_refs_of(copy, &linker->link) ||
             hash_equal(&event_own_artifact(copy)->manifest_root, output)))
            return true;
    }
    return false;
}

/* The model's last run may have made the weights if nothing proves another origin, its output
 * cannot be compared, and it has led to no version yet. Its authors then must not vote. */
static enum tally_err find_possible_run(struct linker *linker,
                                        const struct history_event *uncompared)
{
    bool is_first = false;

    if (uncompared == NULL || linker->outputs.count > 0 || linker->has_copies ||
        linker->has_source)
        return TALLY_OK;
    const enum tally_err err =
        origins_is_first_since(&linker->origins, uncompared->index, &is_first);

    if (is_first) linker->possible_run = uncompared->event.subject;
    return err;
}

/* The run itself is not named, because a recipe could then approve the version without a vote.
 * A claim about weights that are registered already would apply to those versions too, or
 * restore a claim that was retracted. */
static enum tally_err link_unnamed_run(struct linker *linker)
{
    struct link *link = &linker->link;
    const struct tally_hash *output = NULL;
    const struct history_event *uncompared = NULL;
    enum tally_err err = origins_outputs(&linker->origins, &linker->run->manifest,
                                         &linker->outputs, &uncompared);

    if (err == TALLY_OK) err = find_possible_run(linker, uncompared);
    for (uint32_t i = 0; i < linker->outputs.count && err == TALLY_OK; i++) {
        const struct event *completed = &linker->outputs.events[i].event;

        if (!is_of_model(linker, completed)) continue;
        output = &completed->run_completed.output_root;
        err = take_over(linker, text_last_segment(completed->subject));
    }
    if (output == NULL) return err;
    linker->has_run = true;
    link->is_unsafe = linker->has_copies;
    link->is_exact = hash_equal(output, &linker->run->manifest.root);
    /* The ledger itself gives an exact output the base and the other inputs of its run. */
    if (link->is_exact) link->lost_base = NULL;
    if ((has_refs_of(&linker->version, link) && link->lost_base == NULL) ||
        inherits_link(linker, output) ||
        (linker->has_copies && (link->is_exact || linker->copies.count == 0)))
        *link = (struct link){.origin = NULL};
    return err;
}

/* A version without data has an unknown class, which its sources would replace by theirs. */
static enum tally_err lowers_class(const struct linker *linker, const char *copy,
                                   bool *ret_lowers)
{
    const struct cluster cluster = linker->run->cluster;
    const struct tally_approvals_query query = {.version = copy};
    const struct tally_approvals_result *known = NULL;
    const enum tally_err err =
        cluster.calls->approvals(cluster.client, &query, &known, &linker->run->diag);

    if (err != TALLY_OK) return err;
    *ret_lowers = workflow_word_in("public internal confidential", known->data_class);
    cluster.calls->free_result(known);
    return TALLY_OK;
}

/* Under another model, only the first registration speaks for the weights. */
static enum tally_err link_copy(struct linker *linker)
{
    struct link *link = &linker->link;
    bool has_sibling = false;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < linker->copies.count && err == TALLY_OK; i++) {
        const struct event *copy = &linker->copies.events[i].event;

        if (!is_of_model(linker, copy)) continue;
        has_sibling = true;
        err = add_sources(linker, copy, link);
        if (link->refs_count == 0) continue;
        link->origin = copy->subject;
        return err;
    }
    if (err != TALLY_OK || linker->copies.count == 0) return err;
    const struct event *first = &linker->copies.events[0].event;

    err = add_sources(linker, first, link);
    if (err != TALLY_OK || link->refs_count == 0) return err;
    link->origin = first->subject;
    link->is_unsafe = has_sibling;
    return has_sibling ? TALLY_OK : lowers_class(linker, first->subject, &link->is_unsafe);
}

static enum tally_err link_likely(struct linker *linker)
{
    const struct origins_known known = {
        .has_data = linker->has_run || event_ref(&linker->version, REL_TRAINED_ON) != NULL,
        .has_copies = linker->has_copies};
    const struct history_event *origin = NULL;
    const enum tally_err err = origins_likely(&linker->origins, known, &origin);

    if (err != TALLY_OK || origin == NULL) return err;
    linker->link.origin = origin->event.subject;
    linker->link.is_likely = true;
    return origin->event.type == EVENT_RUN_STARTED
               ? add_run_inputs(linker, &origin->event, true, &linker->link)
               : add_ref(&linker->link, REL_MERGES, &origin->event.hash);
}

static enum tally_err find_link(struct linker *linker)
{
    const struct link *link = &linker->link;
    enum tally_err err = find_copies(linker);

    if (err != TALLY_OK) return err;
    if (linker->version.version_registered.run[0] != '\0') return link_named_run(linker);
    err = link_unnamed_run(linker);
    if (err != TALLY_OK || link->origin != NULL || linker->has_source) return err;
    err = link_copy(linker);
    return err != TALLY_OK || link->origin != NULL ? err : link_likely(linker);
}

static enum tally_err find_prior(struct linker *linker)
{
    struct workflow_run *run = linker->run;
    const struct history_search search = {.subject = run->subject,
                                          .types = SEARCH_TYPES(EVENT_VERSION_REGISTERED)};
    const struct history_event *recorded = NULL;
    const enum tally_err err =
        search_first(run->cluster, &search, run->arena, &recorded, &run->diag);

    if (recorded != NULL) {
        linker->prior = &recorded->event;
        linker->origins.before = recorded->index;
    }
    return err;
}

/* ---- declaring the link ------------------------------------------------------------------ */

static enum tally_err declare(struct workflow_run *run, const struct link *link)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < link->refs_count && err == TALLY_OK; i++)
        err =
            find_add_ref(run, link->refs[i].rel == REL_MERGES ? "REL_MERGES" : "REL_TRAINED_ON",
                         &link->refs[i].event_hash, true);
    if (link->origin != NULL) (void)json_object_del(run->payload, "run");
    return err;
}

/* Write what a dry run says about other versions, or "" if the event changes none of them. */
static enum tally_err foresee(struct workflow_run *run, const char **ret_changes)
{
    const struct tally_ask_result *result = NULL;
    const enum tally_err err = find_forecast(run, &result, NULL);

    *ret_changes = "";
    if (err != TALLY_OK) return err;
    for (size_t i = 0; result->changes_approved && i < result->remarks_count; i++)
        if (*ret_changes != NULL &&
            text_same(result->remark_facts[i].kind, REMARK_CLAIM_CHANGE))
            *ret_changes = arena_printf(run->arena, "%s%s", *ret_changes, result->remarks[i]);
    run->cluster.calls->free_result(result);
    return *ret_changes == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Only a node knows every version that shares some of the weights. */
static bool may_change_others(const struct linker *linker)
{
    struct workflow_run trial = *linker->run;
    const char *with = "", *without = "";

    trial.event = json_deep_copy(trial.event);
    trial.payload = json_object_get(trial.event, "version_registered");
    enum tally_err err =
        trial.payload == NULL ? TALLY_E_NO_MEMORY : declare(&trial, &linker->link);

    if (err == TALLY_OK) err = foresee(&trial, &with);
    json_decref(trial.event);
    if (err == TALLY_OK && with[0] != '\0') err = foresee(linker->run, &without);
    return err != TALLY_OK || !text_same(with, without);
}

bool links_sources_change_others(struct workflow_run *run, const struct tally_hash *sources,
                                 uint32_t count)
{
    struct linker linker = {.run = run};

    for (uint32_t i = 0; i < count; i++)
        if (add_ref(&linker.link, REL_MERGES, &sources[i]) != TALLY_OK) return true;
    return may_change_others(&linker);
}

/* ---- the authors of the weights ---------------------------------------------------------- */

/* `run` is the subject of a further run that has made the weights, or NULL. */
static struct weights_past past_of(const struct linker *linker, const char *run)
{
    return (struct weights_past){.origins = &linker->origins,
                                 .prior = linker->prior,
                                 .started = linker->started,
                                 .run = run != NULL ? run : linker->possible_run,
                                 .is_unproved = run == NULL && linker->possible_run != NULL,
                                 .outputs = linker->outputs,
                                 .copies = linker->copies,
                                 .oldest = linker->oldest};
}

/* The link's run counts if hashes prove it, or if a person has confirmed it. */
static enum tally_err take_authors(const struct linker *linker, const char **ret_refusal)
{
    const struct link *link = &linker->link;
    const bool has_run = link->origin != NULL && linker->started == NULL &&
                         event_subject_kind(link->origin, NULL) == SUBJECT_RUN &&
                         (!link->is_likely || linker->is_declared);
    const struct weights_past past = past_of(linker, has_run ? link->origin : NULL);

    return kept_authors_take(linker->run, &past, ret_refusal);
}

/* ---- telling the author ------------------------------------------------------------------ */

/* Begin an option with a value, as its reader would write it. */
static void put_name(const struct linker *linker, const char *option, struct text *text)
{
    if (text->at > 0) text_put(text, " ");
    if (linker->origins.is_remote)
        text_put(text, "'%s' = ", option);
    else
        text_put(text, "--%s=", option);
}

static void put_option(const struct linker *linker, enum event_rel rel, const char *option,
                       struct text *text)
{
    const struct link *link = &linker->link;
    char name[LIMIT_SUBJECT_SIZE + 1];
    uint32_t count = 0;

    for (uint32_t i = 0; i < link->refs_count; i++) {
        struct history_event input;

        if (link->refs[i].rel != rel) continue;
        const char *subject = read_event(linker, &link->refs[i].event_hash, &input) == TALLY_OK
                                  ? input.event.subject
                                  : "NAME";

        if (count++ == 0) put_name(linker, option, text);
        text_put(text, "%s%s", count > 1 ? "," : "",
                 find_short_version(workflow_bare_name(SUBJECT_DATASET, subject), name));
    }
}

/* Is it a proven link that is not declared only because the caller is remote? */
static bool is_left_to_caller(const struct linker *linker)
{
    return linker->origins.is_remote && !linker->link.is_likely && !linker->link.is_unsafe;
}

/* A registration that only repeats the inputs of a likely run would lose its authors. */
static void put_authors(const struct linker *linker, struct text *text)
{
    const struct weights_past past = {.origins = &linker->origins, .run = linker->link.origin};
    const struct event_subjects *given = &linker->version.authors;
    const char *missing = "";

    if (kept_authors_find(&past, &missing) != TALLY_OK || missing[0] == '\0') return;
    put_name(linker, "authors", text);
    for (uint32_t i = 0; i < given->count; i++)
        text_put(text, "%s,", text_last_segment(given->items[i]));
    text_put(text, "%s", missing);
}

/* Write the options with which an author would declare the link. */
static void write_options(const struct linker *linker, char to[WORDS_SIZE])
{
    const struct link *link = &linker->link;
    struct text text = text_begin(to, WORDS_SIZE);
    char name[LIMIT_SUBJECT_SIZE + 1];

    if (is_left_to_caller(linker) &&
        event_subject_kind(link->origin, NULL) == SUBJECT_VERSION) {
        put_option(linker, REL_MERGES, "merges", &text);
    } else if (event_subject_kind(link->origin, NULL) == SUBJECT_VERSION) {
        put_name(linker, "converts", &text);
        text_put(&text, "%s", find_short_version(link->origin, name));
    } else {
        if (link->lost_base != NULL || link->refs_count == 0) {
            put_name(linker, "base", &text);
            text_put(&text, "%s",
                     link->lost_base != NULL ? link->lost_base
                                             : linker->version.version_registered.base);
        }
        put_option(linker, REL_TRAINED_ON, "trained-on", &text);
        put_option(linker, REL_MERGES, "merges", &text);
        if (link->is_likely) put_authors(linker, &text);
    }
}

static void tell_declared(const struct linker *linker)
{
    const struct command_context *context = linker->run->context;
    const struct link *link = &linker->link;
    char inputs[WORDS_SIZE];
    struct text text = text_begin(inputs, sizeof inputs);

    put_option(linker, REL_TRAINED_ON, "trained-on", &text);
    put_option(linker, REL_MERGES, "merges", &text);
    if (link->is_exact)
        context_note(
            context,
            "the files are the output of %s, so the version declares the run's inputs: "
            "%s; --run would also show the run to approvers",
            link->origin, inputs);
    else if (event_subject_kind(link->origin, NULL) == SUBJECT_RUN)
        context_note(context,
                     "the folder has the weights of %s, but not exactly its output, so the "
                     "version declares the run's inputs instead of naming the run%s%s",
                     link->origin, text.at > 0 ? ": " : "", inputs);
    else if (!link->is_likely)
        context_note(
            context,
            "the weights are those of %s, so the version declares the same sources: %s",
            link->origin, inputs + strlen("--merges="));
    if (link->lost_base != NULL)
        context_note(context,
                     "warning: the run started from %s, so findings about that base reach the "
                     "version only if you give --base=%s",
                     link->lost_base, link->lost_base);
}

static void warn_of_link(const struct linker *linker, const char *options)
{
    const struct command_context *context = linker->run->context;
    const struct link *link = &linker->link;
    const enum kind kind = (enum kind)linker->version.version_registered.kind;

    if (link->is_likely && linker->match.changed != NULL)
        context_note(context,
                     "the weights in %.200s are not in the recorded output of %s; record the "
                     "run that made them, or replace --run with their own inputs (that run "
                     "had these inputs: %s)",
                     linker->match.changed, link->origin, options);
    else if (linker->version.version_registered.run[0] != '\0')
        context_note(context,
                     "the folder is not the recorded output of %s; if it has that run's "
                     "weights, replace --run with the run's inputs: %s",
                     link->origin, options);
    else if (is_left_to_caller(linker))
        context_note(context,
                     "warning: the weights are those of %s, but the version does not declare "
                     "its inputs; to declare them, register the files as a new version with %s",
                     link->origin, options);
    else if (!link->is_likely)
        context_note(context,
                     "warning: the weights are those of %s, but its inputs are not declared "
                     "automatically, because that could change another version or lower a data "
                     "class; to declare them, register the files as a new version with %s",
                     link->origin, options);
    else if (event_subject_kind(link->origin, NULL) == SUBJECT_RUN)
        context_note(context,
                     "warning: this version names no training data, so findings about the data "
                     "of %s cannot reach it; if that run made it, register it as a new version "
                     "with %s",
                     link->origin, options);
    else if (kind == KIND_MERGE || kind == KIND_QUANTISED) /* warn_if_untraced() follows */
        context_note(context, "the files look like a conversion of %s; %s would name it",
                     link->origin, options);
    else
        context_note(context,
                     "warning: this version names no source version, but it looks like a "
                     "conversion of %s, whose findings cannot reach it; if it is one, register "
                     "it as a new version with %s",
                     link->origin, options);
}

static void warn_if_untraced(const struct linker *linker)
{
    const struct command_context *context = linker->run->context;
    const enum kind kind = (enum kind)linker->version.version_registered.kind;

    if (linker->has_source) return;
    if (kind == KIND_MERGE)
        context_note(
            context,
            "warning: this merge names no source version, so findings about its sources "
            "cannot reach it, and the default policy keeps it out of production; "
            "register it as a new version with %s",
            linker->advice != NULL ? linker->advice
                                   : OPTION_WORDS(context, "--merges=MODEL/VERSION[,...]"));
    else if (kind == KIND_QUANTISED)
        context_note(context,
                     "warning: this quantised copy names no source version, so findings "
                     "about its source cannot reach it; if it was made from a version, "
                     "register it as a new version with %s",
                     linker->advice != NULL
                         ? linker->advice
                         : OPTION_WORDS(context, "--quantises=MODEL/VERSION"));
}

/* ---- deciding ---------------------------------------------------------------------------- */

/* Ask whether to declare the link and, if not, whether to sign without it. */
static enum tally_err ask(const struct linker *linker, const char *options, bool *ret_declares)
{
    const struct link *link = &linker->link;
    char question[2 * WORDS_SIZE];

    if (event_subject_kind(link->origin, NULL) == SUBJECT_RUN)
        (void)snprintf(question, sizeof question,
                       "Did %s make these weights, so that they have its inputs (%s)?",
                       link->origin, options);
    else
        (void)snprintf(question, sizeof question,
                       "This version names no source. Was it converted from %s?", link->origin);
    *ret_declares = workflow_ask(linker->run, question);
    if (*ret_declares || linker->version.version_registered.run[0] != '\0' ||
        workflow_ask(linker->run, "Sign it without that link?"))
        return TALLY_OK;
    return context_failf(linker->run->context, TALLY_E_SIGNERS,
                         "nothing was signed; name what the version was made from with "
                         "--converts, --merges or --trained-on");
}

static enum tally_err decide(struct linker *linker)
{
    const struct link *link = &linker->link;
    const bool names_run = linker->version.version_registered.run[0] != '\0';
    char options[WORDS_SIZE];
    bool declares = false;
    enum tally_err err = TALLY_OK;

    write_options(linker, options);
    if (linker->origins.is_remote) {
        declares = false; /* the caller has decided what the event says */
    } else if (names_run && link->lost_base != NULL) {
        declares = false; /* the ledger's denial is better than the loss of an input */
    } else if (!link->is_likely) {
        declares = names_run || (!link->is_unsafe && !may_change_others(linker));
    } else if (linker->run->context->ask != NULL && linker->match.changed == NULL) {
        err = ask(linker, options, &declares);
        if (event_subject_kind(link->origin, NULL) == SUBJECT_RUN) linker->possible_run = NULL;
        if (err != TALLY_OK || (!declares && !names_run)) return err;
    }
    if (!declares) {
        warn_of_link(linker, options);
        if (names_run && link->is_likely && !linker->match.has_list &&
            !linker->origins.is_remote)
            run_output_tell_missing(linker->run->context, &linker->output);
        if (event_subject_kind(link->origin, NULL) == SUBJECT_VERSION)
            linker->advice = arena_strdup(linker->run->arena, options);
        return TALLY_OK;
    }
    tell_declared(linker);
    linker->is_declared = true;
    return declare(linker->run, link);
}

/* Build the event of an earlier attempt again. */
static enum tally_err repeat(struct linker *linker)
{
    const struct link *link = &linker->link;

    linker->is_declared =
        has_refs_of(linker->prior, link) && linker->prior->version_registered.run[0] == '\0';
    return linker->is_declared ? declare(linker->run, link) : TALLY_OK;
}

/* Read run->event. Returns false if it is invalid, which the caller of the workflow reports. */
static bool read_version(struct linker *linker)
{
    struct workflow_run *run = linker->run;
    struct tally_diag unused = {""};
    struct link named = {.origin = NULL};
    struct bytes event = {0};

    if (workflow_encode(run, 1, NULL, &event, &unused) != TALLY_OK ||
        event_decode(event, run->arena, &linker->version, NULL) != TALLY_OK)
        return false;
    linker->has_source =
        add_sources(linker, &linker->version, &named) == TALLY_OK && named.refs_count > 0;
    linker->started = named.started;
    return true;
}

static bool search(struct linker *linker)
{
    struct workflow_run *run = linker->run;
    enum tally_err err = find_prior(linker);

    if (err == TALLY_OK) err = find_link(linker);
    if (err != TALLY_OK)
        context_note(run->context,
                     "warning: cannot search for inputs that the version does not name: %s",
                     run->diag.text[0] != '\0' ? run->diag.text : tally_err_text(err));
    return err == TALLY_OK && linker->link.origin != NULL;
}

static bool begin(struct workflow_run *run, struct linker *linker)
{
    *linker = (struct linker){.run = run,
                              .prior = run->earlier != NULL ? run->before : NULL,
                              .origins = {.cluster = run->cluster,
                                          .arena = run->arena,
                                          .diag = &run->diag,
                                          .version = &linker->version,
                                          .is_remote = remote_is_confined(run->context)}};
    return read_version(linker);
}

enum tally_err links_take_hosted(struct workflow_run *run)
{
    struct linker linker;

    if (!workflow_has(run, "run") || !begin(run, &linker) || linker.started == NULL ||
        linker.started->authors.count == 0)
        return TALLY_OK;
    const enum tally_err err = find_checked(run, find_prior(&linker));

    return err == TALLY_OK ? take_authors(&linker, NULL) : err;
}

enum tally_err links_take(struct workflow_run *run, const char **ret_refusal)
{
    struct linker linker;
    enum tally_err err = TALLY_OK;

    if (!begin(run, &linker)) return TALLY_OK;
    bool has_link = search(&linker);
    const bool is_new = linker.prior == NULL || linker.origins.is_remote;
    /* A subfolder may prove the source that would otherwise be a guess. */
    const bool is_guess = has_link && is_new && linker.link.is_likely &&
                          event_subject_kind(linker.link.origin, NULL) == SUBJECT_VERSION;

    if (is_guess) {
        err = carried_take(run, &linker.origins);
        has_link = err == TALLY_OK && read_version(&linker) &&
                   !has_refs_of(&linker.version, &linker.link);
    }
    if (has_link) {
        err = is_new ? decide(&linker) : repeat(&linker);
        if (err == TALLY_OK) (void)read_version(&linker);
    }
    if (err == TALLY_OK && !is_guess)
        err = is_new ? carried_take(run, &linker.origins) : carried_repeat(run, linker.prior);
    if (err == TALLY_OK && linker.version.version_registered.kind != KIND_ADAPTER)
        (void)read_version(&linker);
    if (err == TALLY_OK) warn_if_untraced(&linker);
    if (err == TALLY_OK) err = take_authors(&linker, ret_refusal);
    run->diag.text[0] = '\0';
    return err;
}

static enum tally_err find_lost_authors(const struct linker *linker, const char **ret_refusal)
{
    const struct weights_past past = past_of(linker, NULL);
    const char *missing = "";
    const enum tally_err err = kept_authors_find(&past, &missing);

    if (err != TALLY_OK || missing[0] == '\0') return err;
    *ret_refusal = arena_printf(
        linker->run->arena,
        "it does not name the authors of its weights (%s); register it again", missing);
    return *ret_refusal == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err links_find(struct workflow_run *run, const struct event *version,
                          const char **ret_origin, const char **ret_refusal)
{
    struct linker linker = {.run = run,
                            .version = *version,
                            .origins = {.cluster = run->cluster,
                                        .arena = run->arena,
                                        .diag = &run->diag,
                                        .version = &linker.version}};
    struct link named = {.origin = NULL};
    enum tally_err err = find_prior(&linker);

    *ret_origin = *ret_refusal = NULL;
    if (err != TALLY_OK || linker.prior != NULL) return err;
    err = add_sources(&linker, version, &named);
    linker.has_source = named.refs_count > 0;
    linker.started = named.started;
    if (err == TALLY_OK) err = find_link(&linker);
    if (err == TALLY_OK) *ret_origin = linker.link.origin;
    if (err == TALLY_OK && *ret_origin == NULL)
        err = carried_find(run, &linker.origins, ret_origin);
    if (err == TALLY_OK && *ret_origin == NULL)
        err = same_weights_disprove(&linker.origins, ret_refusal);
    if (err == TALLY_OK && *ret_origin == NULL && *ret_refusal == NULL)
        err = find_lost_authors(&linker, ret_refusal);
    return err;
}
