/* Common files prove an overlap, but not its direction. The one source that they prove is the
 * oldest data set that holds every data file of the new one; a later holder may be a mixture
 * with unrelated sources.
 *
 * Invariant: a link that nobody asked for only adds findings and classes. Naming a source can
 * also take some away (docs/spec/eligibility.md), in the three ways that find_obstacle()
 * excludes. Where one of them is possible, the link counts as only likely.
 *
 * A link also lets a stop of any other file of the source reach a split, and makes the split
 * count as separate from a later conversion of its source. The link is therefore left out if
 * the common files and a copy of the licence carry all that it would. Otherwise the
 * registration of the split says so, and that of the conversion asks about the split. */
#include "client/workflow/register/data_sources.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/map.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/hash.h"

static const char sources_field[] = "derived_from";

enum { NAMES_DECLARED_MAX = 8, LIKELY_SHOWN = 3 };

/* What is known about a subject that is related to the new data set. */
struct relative {
    const struct event *event; /* its registration, if it has a common file; or NULL */
    bool is_overlap;           /* it has a common file, or --shares-files-with names it */
    bool is_retracted;
    bool has_exemption;   /* an override exempts some subject from a finding against it */
    bool is_reclassified; /* it has a correction of its class */
    bool is_corrected;    /* it has a correction of any kind */
    bool is_input;        /* the new data set is derived from it, directly or not */
    bool adds_nothing;    /* naming it would bring no further findings */
    bool is_descendant;   /* it is the proven source, or is derived from that */
};

struct linking {
    struct workflow_run *run;
    const struct data_overlaps *overlaps;
    struct data_links *links;
    bool may_copy_licence;
    struct arena *arena;
    MAP_OF(struct relative) relatives; /* by subject */
    bool *declared; /* for each data file: a source that the user named has it */
    bool *held;     /* scratch space of the same size */
    const struct history_event *holder; /* the oldest with all data files, or NULL */
    const char *obstacle;               /* why the holder is not declared, or NULL */
};

static const struct event_artifact *data_of(const struct event *event)
{
    return event_artifact(event, "data");
}

static bool has_content(const struct event *event, const struct tally_hash *primary)
{
    return data_of(event)->primary_count > 0 && hash_equal(data_of(event)->digests, primary);
}

static bool are_same_data(const struct event *a, const struct event *b)
{
    return hash_equal(&data_of(a)->manifest_root, &data_of(b)->manifest_root) ||
           (data_of(b)->primary_count > 0 && has_content(a, data_of(b)->digests));
}

/* Mark the data files that a registered data set is known to have. */
static enum tally_err mark_files(const struct data_files *files, const struct data_lists *lists,
                                 const struct event *event, bool *marks, bool *ret_is_complete)
{
    struct tally_manifest list = {0};
    struct arena *arena = NULL;

    for (uint32_t i = 0; i < data_files_listed(data_of(event)); i++) {
        const size_t at = data_files_find_listed(files, data_of(event), i);

        if (at < files->count) marks[at] = true;
    }
    *ret_is_complete = event_lists_all_files(data_of(event));
    if (*ret_is_complete) return TALLY_OK;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = data_files_read_list(lists, event, arena, &list);
    *ret_is_complete = err == TALLY_OK;
    for (size_t i = 0; err == TALLY_OK && i < list.files_count; i++) {
        const size_t at = data_files_find(files, &list.files[i].digest);

        if (at < files->count) marks[at] = true;
    }
    arena_close(arena);
    return err == TALLY_E_NO_MEMORY ? err : TALLY_OK;
}

/* Count the common files that no declared source has. */
static enum tally_err count_undeclared(const struct linking *linking, const struct event *event,
                                       size_t *ret_count)
{
    const struct data_files *files = &linking->overlaps->own.files;
    bool is_complete = false;

    memset(linking->held, 0, files->count * sizeof *linking->held);
    const enum tally_err err =
        mark_files(files, &linking->overlaps->lists, event, linking->held, &is_complete);

    *ret_count = 0;
    for (size_t i = 0; i < files->count; i++)
        if (linking->held[i] && !linking->declared[i]) (*ret_count)++;
    return err;
}

/* ---- what the ledger says about the related data sets ---- */

/* Every subject that this file looks up has an entry from the start, so pointers stay valid. */
static struct relative *relative_of(const struct linking *linking, const char *subject)
{
    return MAP_GET(&linking->relatives, subject);
}

/* Return the registration of a source, or null if it has no common file. */
static const struct event *source_at(const struct linking *linking, uint32_t position)
{
    return relative_of(linking, linking->links->sources.items[position])->event;
}

static enum tally_err list_relatives(struct linking *linking)
{
    const struct data_links *links = linking->links;
    struct relative *relative;

    for (uint32_t i = 0; i < links->sources.count; i++) {
        relative = MAP_PUT(linking->arena, &linking->relatives, links->sources.items[i]);
        if (relative == NULL) return TALLY_E_NO_MEMORY;
        relative->is_input = true;
    }
    for (uint32_t i = 0; i < links->shares.count; i++) {
        relative = MAP_PUT(linking->arena, &linking->relatives, links->shares.items[i]);
        if (relative == NULL) return TALLY_E_NO_MEMORY;
        relative->is_overlap = true;
    }
    for (uint32_t i = 0; i < linking->overlaps->registrations.count; i++) {
        const struct event *event = &linking->overlaps->registrations.events[i].event;

        for (uint32_t k = 0; k < event->derived_from.count; k++)
            if (MAP_PUT(linking->arena, &linking->relatives, event->derived_from.items[k]) ==
                NULL)
                return TALLY_E_NO_MEMORY;
        relative = MAP_PUT(linking->arena, &linking->relatives, event->subject);
        if (relative == NULL) return TALLY_E_NO_MEMORY;
        relative->event = event;
        relative->is_overlap = true;
    }
    return TALLY_OK;
}

static enum tally_err note_correction(void *context, const struct history_event *item)
{
    const struct event *event = &item->event;
    struct relative *relative = relative_of(context, event->subject);

    if (relative == NULL) return TALLY_OK;
    relative->is_corrected = true;
    relative->is_retracted |= event_retracts_registration(event);
    relative->is_reclassified |= event->correction_recorded.data_class != 0;
    relative->has_exemption |=
        text_same(event->correction_recorded.field, EVENT_OVERRIDE_FOR_VERSION);
    return TALLY_OK;
}

/* Fill in linking->declared. A source whose files are unknown may have them all. */
static enum tally_err mark_declared(struct linking *linking, bool *ret_any)
{
    const struct data_files *files = &linking->overlaps->own.files;
    enum tally_err err = TALLY_OK;

    *ret_any = false;
    for (uint32_t k = 0; k < linking->links->sources.count; k++) {
        const struct event *source = source_at(linking, k);
        bool is_complete = true;

        if (err != TALLY_OK || source == NULL) continue;
        *ret_any = true;
        err = mark_files(files, &linking->overlaps->lists, source, linking->declared,
                         &is_complete);
        for (size_t i = 0; i < files->count && !is_complete; i++) linking->declared[i] = true;
    }
    return err;
}

/* ---- the proven source ---- */

static enum tally_err find_holder(struct linking *linking)
{
    const struct data_overlaps *overlaps = linking->overlaps;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < overlaps->registrations.count && err == TALLY_OK; i++) {
        const struct event *event = &overlaps->registrations.events[i].event;
        size_t count = 0;

        if (relative_of(linking, event->subject)->is_retracted) continue;
        const bool is_copy = has_content(event, &overlaps->own.primary);

        if (!is_copy && data_of(event)->file_count >= overlaps->own.files.count)
            err = count_undeclared(linking, event, &count);
        if (!is_copy && count < overlaps->own.files.count) continue;
        linking->holder = &overlaps->registrations.events[i];
        break;
    }
    return err;
}

/* Common files carry findings and stated classes, but neither sources nor a licence. */
static bool has_more_than_files(const struct event *source, const char *split_licence)
{
    const char *licence = text_or_null(source->licence);

    return source->derived_from.count > 0 ||
           (licence != NULL && !text_same(licence, split_licence));
}

/* Would a link to the holder bring anything to a data set with this licence? */
static bool holder_adds_something(const struct linking *linking, const char *licence)
{
    MAP_EACH (&linking->relatives, relative)
        if (relative->event != NULL && !relative->is_retracted &&
            are_same_data(relative->event, &linking->holder->event) &&
            (relative->is_corrected || has_more_than_files(relative->event, licence)))
            return true;
    return false;
}

/* Return the licence that is all that a link to the holder would bring, or NULL. */
static const char *only_licence(const struct linking *linking)
{
    MAP_EACH (&linking->relatives, relative) {
        if (relative->event == NULL || relative->is_retracted ||
            !are_same_data(relative->event, &linking->holder->event))
            continue;
        const char *licence = text_or_null(relative->event->licence);

        if (licence != NULL) return holder_adds_something(linking, licence) ? NULL : licence;
    }
    return NULL;
}

static enum tally_err copy_licence(const struct linking *linking, const char *licence)
{
    struct workflow_run *run = linking->run;
    const char *holder = linking->holder->event.subject;

    if (run->context->remote != NULL) {
        context_note(run->context,
                     "warning: %s holds every data file of %s, but its licence does not pass "
                     "on; it needs --licence=%s",
                     holder, run->subject, licence);
        return TALLY_OK;
    }
    context_note(run->context,
                 "%s holds every data file of %s, so its licence is copied, as with "
                 "--licence=%s",
                 holder, run->subject, licence);
    linking->links->licence = arena_strdup(run->arena, licence);
    return linking->links->licence != NULL ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* Does the ledger know that a generation overlaps its source? */
static bool overlaps_source(const struct event *edition, const struct event *source)
{
    const struct event_artifact *a = data_of(edition), *b = data_of(source);

    for (uint32_t i = 0; i < edition->shares_files_with.count; i++)
        if (strcmp(edition->shares_files_with.items[i], source->subject) == 0) return true;
    for (uint32_t i = 0; i < a->files_count; i++)
        if (hash_among(&a->files[i], b->files, b->files_count) ||
            hash_among(&a->files[i], b->digests, b->primary_count))
            return true;
    return a->primary_count > 0 && (hash_among(a->digests, b->files, b->files_count) ||
                                    hash_among(a->digests, b->digests, b->primary_count));
}

/* Is it a generation of the holder with none of its files, such as a change of format? */
static bool converts_holder(void *context, const struct history_event *item)
{
    const struct linking *linking = context;
    const struct event *event = &item->event;

    for (uint32_t i = 0; i < event->derived_from.count; i++) {
        const struct relative *source = relative_of(linking, event->derived_from.items[i]);

        if (source != NULL && source->event != NULL &&
            are_same_data(source->event, &linking->holder->event) &&
            !overlaps_source(event, source->event))
            return true;
    }
    return false;
}

/* A generation inherits the exemptions of its sources. Its files then have their class only
 * through those sources, which a correction can have lowered. And a split that names its source
 * is not suspected of being in a conversion of that source. */
static enum tally_err find_obstacle(struct linking *linking)
{
    const struct history_search editions = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED),
                                            .from = linking->holder->index + 1,
                                            .oldest_first = true,
                                            .accept = converts_holder,
                                            .context = linking};
    const struct history_event *conversion = NULL;
    bool is_reclassified = false, has_other_data = false;

    MAP_EACH (&linking->relatives, relative) {
        if (!relative->is_overlap) continue;
        if (relative->has_exemption) linking->obstacle = "pass on an exemption from a finding";
        is_reclassified |= relative->is_reclassified;
        has_other_data |=
            relative->event == NULL || !are_same_data(relative->event, &linking->holder->event);
    }
    if (is_reclassified && has_other_data) linking->obstacle = "lower the data class";
    if (linking->obstacle != NULL) return TALLY_OK;
    const enum tally_err err = search_first(linking->run->cluster, &editions, linking->arena,
                                            &conversion, &linking->run->diag);

    if (conversion != NULL) linking->obstacle = "hide that a test is on training data";
    return err;
}

static enum tally_err add_source(const struct linking *linking, const char *subject)
{
    relative_of(linking, subject)->is_input = true;
    return data_links_add(linking->run->arena, &linking->links->sources, subject);
}

static enum tally_err name_holder(const struct linking *linking, const char *holder)
{
    const struct workflow_run *run = linking->run;

    if (run->context->remote != NULL) {
        relative_of(linking, holder)->is_input = true; /* one warning covers its sources */
        context_note(
            run->context,
            "warning: %s holds every data file of %s, but is not named as a source, so "
            "its own sources and its licence do not pass on; it needs "
            "--derived-from=%s",
            holder, run->subject, text_last_segment(holder));
        return TALLY_OK;
    }
    context_note(run->context,
                 "%s holds every data file of %s, so it is declared as a source, as with "
                 "--derived-from=%s",
                 holder, run->subject, text_last_segment(holder));
    return add_source(linking, holder);
}

/* The sources that only a later name of the same data states count for that name alone. */
static enum tally_err take_holder(const struct linking *linking, bool declares)
{
    const struct data_overlaps *overlaps = linking->overlaps;
    enum tally_err err = TALLY_OK;
    uint32_t count = 0;

    for (uint32_t i = 0; i < overlaps->registrations.count && err == TALLY_OK; i++) {
        const struct event *event = &overlaps->registrations.events[i].event;
        struct relative *relative = relative_of(linking, event->subject);

        if (relative->is_retracted || !are_same_data(event, &linking->holder->event)) continue;
        relative->is_descendant = true;
        if (!declares || count == NAMES_DECLARED_MAX ||
            (count > 0 && event->derived_from.count == 0))
            continue;
        count++;
        err = name_holder(linking, event->subject);
    }
    return err;
}

/* ---- likely sources ---- */

/* A copy inherits the sources of the same data, and a source is older than its generations. */
static void mark_inputs(const struct linking *linking)
{
    for (uint32_t i = linking->overlaps->registrations.count; i > 0; i--) {
        const struct event *event = &linking->overlaps->registrations.events[i - 1].event;

        if (!relative_of(linking, event->subject)->is_input &&
            !has_content(event, &linking->overlaps->own.primary))
            continue;
        for (uint32_t k = 0; k < event->derived_from.count; k++)
            relative_of(linking, event->derived_from.items[k])->is_input = true;
    }
}

/* Return a source of this data set whose findings would miss the new one, or NULL. Call it for
 * the oldest first. */
static const char *missed_source(const struct linking *linking, const struct event *event)
{
    struct relative *relative = relative_of(linking, event->subject);
    const char *missed = NULL;

    for (uint32_t i = 0; i < event->derived_from.count; i++) {
        const struct relative *source = relative_of(linking, event->derived_from.items[i]);

        relative->is_descendant |= source->is_descendant;
        if (!source->is_input && !source->adds_nothing) missed = event->derived_from.items[i];
    }
    relative->adds_nothing = missed == NULL;
    return relative->is_descendant || relative->is_retracted ? NULL : missed;
}

static enum tally_err offer_source(const struct linking *linking, const char *source,
                                   const char *missed, bool may_ask)
{
    const struct command_context *context = linking->run->context;
    const char *subject = linking->run->subject;
    char question[2 * LIMIT_SUBJECT_SIZE + 64], reason[128] = "";

    if (linking->obstacle != NULL && strcmp(source, linking->holder->event.subject) == 0)
        (void)snprintf(reason, sizeof reason,
                       "; the command does not add that itself, because it could %s",
                       linking->obstacle);
    context_note(context,
                 "warning: %s has files of %s, but does not name it as a source, so a "
                 "withdrawal or a quarantine of %s will not reach it; if it was made from "
                 "that data set, it needs --derived-from=%s%s",
                 subject, source, missed, text_last_segment(source), reason);
    (void)snprintf(question, sizeof question, "Was %s made from %s, and should it say so?",
                   subject, source);
    if (!may_ask || !workflow_ask(linking->run, question)) return TALLY_OK;
    const enum tally_err err = add_source(linking, source);

    relative_of(linking, source)->is_descendant = true;
    mark_inputs(linking);
    context_note(context, "%s is declared as a source", source);
    return err;
}

static enum tally_err offer_likely(const struct linking *linking, bool may_ask)
{
    enum tally_err err = TALLY_OK;
    uint32_t shown = 0;

    mark_inputs(linking);
    for (uint32_t i = 0; i < linking->overlaps->registrations.count && err == TALLY_OK; i++) {
        const struct event *event = &linking->overlaps->registrations.events[i].event;
        const char *missed = missed_source(linking, event);
        size_t count = 0;

        if (missed != NULL) err = count_undeclared(linking, event, &count);
        if (err != TALLY_OK || count == 0) continue;
        if (shown++ == LIKELY_SHOWN) {
            context_note(linking->run->context,
                         "warning: further data sets with files of %s have sources that it "
                         "does not name, such as %s",
                         linking->run->subject, event->subject);
            break;
        }
        err = offer_source(linking, event->subject, missed, may_ask);
    }
    return err;
}

static enum tally_err follow_holder(struct linking *linking)
{
    const char *stated = linking->links->licence;
    const char *copied =
        stated == NULL && linking->may_copy_licence ? only_licence(linking) : NULL;
    const bool is_needed = copied == NULL && holder_adds_something(linking, stated);
    enum tally_err err = copied == NULL ? TALLY_OK : copy_licence(linking, copied);

    if (err == TALLY_OK && is_needed) err = find_obstacle(linking);
    return err == TALLY_OK && linking->obstacle == NULL ? take_holder(linking, is_needed) : err;
}

/* A finding against any file of a source reaches the source, and so what is derived from it. */
static enum tally_err tell_other_files(const struct linking *linking)
{
    const struct workflow_run *run = linking->run;
    const struct data_files *files = &linking->overlaps->own.files;

    for (uint32_t i = 0; i < linking->links->sources.count; i++) {
        const struct event *source = source_at(linking, i);
        bool is_complete = false;
        size_t held = 0;

        if (source == NULL || has_content(source, &linking->overlaps->own.primary)) continue;
        memset(linking->held, 0, files->count * sizeof *linking->held);
        const enum tally_err err =
            mark_files(files, &linking->overlaps->lists, source, linking->held, &is_complete);

        if (err != TALLY_OK) return err;
        while (held < files->count && linking->held[held]) held++;
        if (held < files->count) continue;
        context_note(run->context,
                     "%s is a part of its source %s, so a stop of any other file of that data "
                     "set reaches it too",
                     run->subject, source->subject);
        break;
    }
    return TALLY_OK;
}

static enum tally_err declare(struct linking *linking, bool may_ask)
{
    struct workflow_run *run = linking->run;
    const size_t files_count = linking->overlaps->own.files.count;
    bool has_declared = false;

    linking->declared = arena_zalloc(linking->arena, files_count, sizeof(bool));
    linking->held = arena_zalloc(linking->arena, files_count, sizeof(bool));
    if (linking->declared == NULL || linking->held == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = list_relatives(linking);

    if (err == TALLY_OK) err = mark_declared(linking, &has_declared);
    if (err == TALLY_OK)
        err = history_scan_type(run->cluster, EVENT_CORRECTION_RECORDED, note_correction,
                                linking, &run->diag);
    if (err == TALLY_OK && !has_declared) err = find_holder(linking);
    if (err == TALLY_OK && linking->holder != NULL) {
        /* Another name for the first data with these files inherits their sources. */
        if (has_content(&linking->holder->event, &linking->overlaps->own.primary))
            return TALLY_OK;
        err = follow_holder(linking);
    }
    if (err == TALLY_OK) err = offer_likely(linking, may_ask);
    return err == TALLY_OK ? tell_other_files(linking) : err;
}

static enum tally_err link_sources(struct linking linking, bool may_ask)
{
    if (linking.overlaps->registrations.count == 0) return TALLY_OK;
    if (linking.overlaps->own.files.count == 0) return TALLY_OK;
    SCOPED_ARENA(arena, nullptr);

    linking.arena = arena;
    return declare(&linking, may_ask);
}

enum tally_err data_sources_declare(struct workflow_run *run,
                                    const struct data_overlaps *overlaps, bool may_ask,
                                    struct data_links *links)
{
    const struct linking linking = {run, overlaps, links, .may_copy_licence = true};

    return find_checked(run, link_sources(linking, may_ask));
}

enum tally_err data_sources_suggest(struct workflow_run *run,
                                    const struct data_overlaps *overlaps,
                                    struct data_links *links)
{
    const struct command_context silent = {};
    struct workflow_run local = {
        .context = &silent, .cluster = run->cluster, .arena = run->arena};
    /* The caller can take over only sources, so a source must also bring the licence. */
    const struct linking linking = {&local, overlaps, links, .may_copy_licence = false};

    memcpy(local.subject, run->subject, sizeof local.subject);
    const enum tally_err err = link_sources(linking, false);

    if (err != TALLY_OK) return context_fail(run->context, err, nullptr);
    return TALLY_OK;
}

/* ---- a conversion of a source with splits ---- */

struct conversion {
    struct workflow_run *run;
    const struct data_overlaps *overlaps;
    struct data_links *links;
    const struct event *source;
    bool is_corrected; /* the source has a correction */
};

static bool is_overlap(const struct conversion *conversion, const char *subject)
{
    for (uint32_t i = 0; i < conversion->links->shares.count; i++)
        if (text_same(conversion->links->shares.items[i], subject)) return true;
    for (uint32_t i = 0; i < conversion->overlaps->registrations.count; i++)
        if (text_same(conversion->overlaps->registrations.events[i].event.subject, subject))
            return true;
    return false;
}

/* A record does not say who chose its source, so this accepts every split whose link the
 * command could have declared. */
static bool is_linked_split(void *context, const struct history_event *item)
{
    const struct conversion *conversion = context;
    const struct event *split = &item->event, *source = conversion->source;
    bool names_source = false;

    for (uint32_t i = 0; i < split->derived_from.count; i++)
        names_source |= text_same(split->derived_from.items[i], source->subject);
    return names_source && overlaps_source(split, source) &&
           data_of(split)->file_count <= data_of(source)->file_count &&
           !text_same(split->subject, conversion->run->subject) &&
           !is_overlap(conversion, split->subject) &&
           (conversion->is_corrected || split->derived_from.count > 1 ||
            has_more_than_files(source, split->licence));
}

static enum tally_err offer_split(const struct conversion *conversion, const char *split)
{
    struct workflow_run *run = conversion->run;
    const struct command_context *context = run->context;
    char question[2 * LIMIT_SUBJECT_SIZE + 64];

    context_note(
        context,
        "warning: %s is a split of %s, so a test on it will not count as a test on the "
        "data of %s; if those include the split, they need --shares-files-with=%s",
        split, conversion->source->subject, run->subject, text_last_segment(split));
    (void)snprintf(question, sizeof question, "Does %s include the data of %s?", run->subject,
                   split);
    if (!workflow_ask(run, question)) return TALLY_OK;
    return data_links_add(run->arena, &conversion->links->shares, split);
}

static enum tally_err offer_splits_of(struct conversion *conversion, const char *subject)
{
    struct workflow_run *run = conversion->run;
    struct history registered, corrections, splits = {0};
    struct event_terms terms = {0};
    enum tally_err err = history_read(run->cluster, subject, EVENT_DATASET_REGISTERED,
                                      run->arena, &registered, &run->diag);

    if (err != TALLY_OK || registered.count == 0) return err;
    conversion->source = &registered.events[0].event;
    const struct event_artifact *data = data_of(conversion->source);
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED),
                                          .terms = event_lists_all_files(data) ? &terms : NULL,
                                          .from = registered.events[0].index + 1,
                                          .oldest_first = true,
                                          .accept = is_linked_split,
                                          .context = conversion};

    if (data->file_count == 1) return TALLY_OK; /* one file has no split */
    for (uint32_t i = 0; i < data->files_count; i++)
        event_terms_add(&terms, run->arena, term_of_digest(&data->files[i]));
    if (terms.out_of_memory) return TALLY_E_NO_MEMORY;
    err = history_read(run->cluster, subject, EVENT_CORRECTION_RECORDED, run->arena,
                       &corrections, &run->diag);
    if (err != TALLY_OK) return err;
    conversion->is_corrected = corrections.count > 0;
    err = search_add(run->cluster, &search, NAMES_DECLARED_MAX, run->arena, &splits, NULL,
                     &run->diag);
    for (uint32_t i = 0; i < splits.count && err == TALLY_OK; i++)
        err = offer_split(conversion, splits.events[i].event.subject);
    return err;
}

enum tally_err data_sources_offer_splits(struct workflow_run *run,
                                         const struct data_overlaps *overlaps,
                                         struct data_links *links)
{
    struct conversion conversion = {.run = run, .overlaps = overlaps, .links = links};
    enum tally_err err = TALLY_OK;

    if (overlaps->own.files.count == 0) return TALLY_OK;
    for (uint32_t i = 0; i < links->sources.count; i++) {
        const char *source = links->sources.items[i];

        if (err == TALLY_OK && event_subject_kind(source, NULL) == SUBJECT_DATASET &&
            !is_overlap(&conversion, source))
            err = offer_splits_of(&conversion, source);
    }
    return find_checked(run, err);
}

/* ---- the same command again ---- */

/* Only a data set with a common file can have been added. */
static enum tally_err may_be_added(struct workflow_run *run, const struct data_files *files,
                                   const char *source, bool *ret_may)
{
    struct history history = {.count = 0};

    *ret_may = false;
    if (event_subject_kind(source, NULL) != SUBJECT_DATASET) return TALLY_OK;
    enum tally_err err = find_history(run, source, EVENT_DATASET_REGISTERED, &history);

    if (err != TALLY_OK || history.count == 0) return err;
    bool *marks = arena_zalloc(run->arena, files->count, sizeof *marks);
    bool is_complete = true;
    struct data_lists lists;

    data_lists_open(run, &lists);
    if (marks == NULL ||
        mark_files(files, &lists, &history.events[0].event, marks, &is_complete) != TALLY_OK)
        return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    *ret_may = !is_complete;
    for (size_t i = 0; i < files->count; i++) *ret_may |= marks[i];
    return TALLY_OK;
}

struct copied_licence {
    const struct event *earlier;
    const struct data_files *files;
};

/* Can the earlier registration have copied its licence from this data set? */
static bool may_have_licensed(void *context, const struct history_event *item)
{
    const struct copied_licence *copied = context;
    const struct event_artifact *data = data_of(&item->event);
    bool has_file = !event_lists_all_files(data);

    for (uint32_t i = 0; i < data_files_listed(data); i++)
        has_file |= data_files_find_listed(copied->files, data, i) < copied->files->count;
    return has_file && data->file_count >= copied->files->count &&
           text_same(item->event.licence, copied->earlier->licence) &&
           !are_same_data(&item->event, copied->earlier);
}

static enum tally_err recall_licence(struct workflow_run *run, const struct data_files *files,
                                     const struct event *earlier)
{
    struct copied_licence copied = {.earlier = earlier, .files = files};
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED),
                                          .accept = may_have_licensed,
                                          .context = &copied};
    const struct history_event *holder = NULL;

    if (workflow_has(run, "licence") || text_or_null(earlier->licence) == NULL) return TALLY_OK;
    const enum tally_err err =
        search_first(run->cluster, &search, run->arena, &holder, &run->diag);

    if (err != TALLY_OK || holder == NULL) return find_checked(run, err);
    return workflow_set(run, "licence", json_string(earlier->licence));
}

static enum tally_err recall_sources(struct workflow_run *run, const struct data_files *files,
                                     const struct event *earlier)
{
    const json_t *given = json_object_get(run->payload, sources_field);
    const struct event_subjects *sources = &earlier->derived_from;
    size_t given_count = 0;

    if (sources->count <= json_array_size(given)) return TALLY_OK;
    for (uint32_t i = 0; i < sources->count; i++) {
        bool fits = false;

        JSON_EACH (given, name) fits |= text_same(json_string_value(name), sources->items[i]);
        if (fits) given_count++;
        const enum tally_err err =
            fits ? TALLY_OK : may_be_added(run, files, sources->items[i], &fits);

        if (err != TALLY_OK || !fits) return err;
    }
    if (given_count < json_array_size(given)) return TALLY_OK;
    enum tally_err err = workflow_set(run, sources_field, json_array());

    for (uint32_t i = 0; i < sources->count && err == TALLY_OK; i++)
        err = workflow_append(run->context, json_object_get(run->payload, sources_field),
                              json_string(sources->items[i]));
    return err;
}

static enum tally_err recall_from(struct workflow_run *run, const struct event *earlier)
{
    struct data_files files;

    if (!hash_equal(&data_of(earlier)->manifest_root, &run->manifest.root)) return TALLY_OK;
    if (data_files_of(&run->manifest, run->arena, &files) != TALLY_OK)
        return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    const enum tally_err err = recall_licence(run, &files, earlier);

    return err == TALLY_OK ? recall_sources(run, &files, earlier) : err;
}

enum tally_err data_sources_recall(struct workflow_run *run)
{
    struct history history = {.count = 0};

    if (run->row->type != EVENT_DATASET_REGISTERED || run->context->remote != NULL)
        return TALLY_OK;
    if (run->earlier != NULL) return recall_from(run, run->before);
    if (!context_flag(run->context, "once")) return TALLY_OK;
    const enum tally_err err =
        find_history(run, run->subject, EVENT_DATASET_REGISTERED, &history);

    return err == TALLY_OK && history.count > 0 ? recall_from(run, &history.events[0].event)
                                                : err;
}
