#include "client/workflow/register/inherited.h"

#include <jansson.h>
#include <string.h>

#include "client/workflow/find/find.h"
#include "crypto/hash.h"

enum { SOURCES_MAX = 256, UNCOMPARED_SHOWN = 5 };

static enum tally_err add_subject(void *context, const struct history_event *item)
{
    return json_object_set(context, item->event.subject, json_true()) == 0 ? TALLY_OK
                                                                           : TALLY_E_NO_MEMORY;
}

enum tally_err inherited_find_flagged(struct workflow_run *run, json_t *flagged)
{
    struct tally_diag diag = {""};
    enum tally_err err = history_scan_type(run->cluster, EVENT_DATASET_CONSENT_WITHDRAWN,
                                           add_subject, flagged, &diag);

    if (err == TALLY_OK)
        err = history_scan_type(run->cluster, EVENT_DATASET_QUARANTINED, add_subject, flagged,
                                &diag);
    return err == TALLY_OK ? TALLY_OK : cluster_refused(run->context, err, &diag);
}

/* ---- sources ---- */

/* The registrations of the sources, and of their sources. */
struct sources {
    uint32_t count;
    const struct event *items[SOURCES_MAX];
};

/* The ledger denies a name that is not registered, and too many sources. */
static enum tally_err add_source(struct workflow_run *run, const char *subject,
                                 struct sources *sources)
{
    struct history history;

    for (uint32_t i = 0; i < sources->count; i++)
        if (strcmp(sources->items[i]->subject, subject) == 0) return TALLY_OK;
    if (sources->count == SOURCES_MAX) return TALLY_OK;
    const enum tally_err err = find_history(run, subject, EVENT_DATASET_REGISTERED, &history);

    if (err == TALLY_OK && history.count > 0)
        sources->items[sources->count++] = &history.events[0].event;
    return err;
}

static enum tally_err find_sources(struct workflow_run *run, struct sources *sources)
{
    const json_t *named = json_object_get(run->payload, "derived_from");
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < json_array_size(named) && err == TALLY_OK; i++)
        err = add_source(run, json_string_value(json_array_get(named, i)), sources);
    for (uint32_t i = 0; i < sources->count; i++)
        for (uint32_t k = 0; k < sources->items[i]->derived_from.count && err == TALLY_OK; k++)
            err = add_source(run, sources->items[i]->derived_from.items[k], sources);
    return err;
}

static bool lists(const struct event_artifact *data, const struct tally_hash *digest)
{
    for (uint32_t i = 0; i < data->files_count; i++)
        if (hash_equal(&data->files[i], digest)) return true;
    return data->primary_count > 0 && hash_equal(&data->digests[0], digest);
}

/* Does the registration `a` show that it has data of `b`? */
static bool has_data_of(const struct event *a, const struct event *b)
{
    const struct event_artifact *own = event_artifact(a, "data");
    const struct event_artifact *other = event_artifact(b, "data");

    for (uint32_t i = 0; i < a->shares_files_with.count; i++)
        if (strcmp(a->shares_files_with.items[i], b->subject) == 0) return true;
    for (uint32_t i = 0; i < other->files_count; i++)
        if (lists(own, &other->files[i])) return true;
    return hash_equal(&own->manifest_root, &other->manifest_root) ||
           (other->primary_count > 0 && lists(own, &other->digests[0]));
}

static bool reaches_source(const struct sources *sources, const struct history *flagged)
{
    const struct history_event *item = history_newest(flagged, EVENT_DATASET_REGISTERED);

    for (uint32_t i = 0; item != NULL && i < sources->count; i++)
        if (has_data_of(sources->items[i], &item->event) ||
            has_data_of(&item->event, sources->items[i]))
            return true;
    return false;
}

/* ---- notes ---- */

static const char *state_of(const struct history_event *finding)
{
    return finding->event.type == EVENT_DATASET_QUARANTINED ? "in quarantine" : "withdrawn";
}

enum tally_err inherited_tell(struct workflow_run *run, const struct overlaps *overlaps)
{
    struct sources sources = {.count = 0};
    enum tally_err err = find_sources(run, &sources);
    uint32_t uncompared = 0;
    const char *subject;
    json_t *value;

    json_object_foreach(overlaps->flagged, subject, value)
    {
        const bool related = json_object_get(overlaps->related, subject) != NULL;
        const bool unknown = json_object_get(overlaps->uncompared, subject) != NULL &&
                             uncompared < UNCOMPARED_SHOWN;
        struct history history;

        if (err != TALLY_OK || (!related && !unknown && sources.count == 0)) continue;
        err = find_history(run, subject, 0, &history);
        const struct history_event *finding =
            err == TALLY_OK ? find_open_data_finding(&history) : NULL;

        if (finding == NULL) continue;
        if (related || reaches_source(&sources, &history)) {
            context_note(
                run->context,
                "warning: %s %s data of %s, which is %s (record %llu), so it inherits "
                "that finding; leave these data out, or have two people exempt it with "
                "'tally override --subject=%s --for=%s'",
                run->subject, related ? "has" : "is derived from", subject, state_of(finding),
                (unsigned long long)finding->index, subject, run->subject);
        } else if (unknown) {
            uncompared++;
            context_note(run->context,
                         "warning: %s is %s, and its file list is not available for a "
                         "comparison; if %s has one of its files, name it with "
                         "--shares-files-with",
                         subject, state_of(finding), run->subject);
        }
    }
    return err;
}
