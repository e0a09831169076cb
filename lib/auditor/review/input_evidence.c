/* The records are visited from the newest to the oldest, so a result comes before the one that
 * it replaces. */
#include "auditor/review/input_evidence.h"

#include <jansson.h>

#include "auditor/review/dossier_json.h"
#include "auditor/review/dossier_work.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/releases.h"
#include "formats/event/event_documents.h"
#include "formats/event/event_values.h"
#include "formats/event/outcome.h"
#include "output/out.h"

/* Of the inputs beyond this number, a dossier reads only those that have a failure. */
enum { NEAREST_MAX = 64 };

/* ---- one subject ---- */

/* What the list has for one kind, check and recorder. */
struct listed {
    bool has_any, has_decisive;
};

struct listing {
    struct region *region, *scratch;
    struct dossier_evidence evidence;
    MAP_OF(bool) ended; /* the hashes of the attestations that no longer count */
    MAP_OF(struct listed) listed;
};

static const char *word_of(const struct event *event, const char *field, struct region *region)
{
    const char *word = event_value_text(event->bytes, field, region_arena(region));

    return word == NULL ? "" : word;
}

/* Ask the node which attestations of a history that is not empty no longer count. */
static enum tally_err find_ended(struct listing *listing, struct records records,
                                 const char *subject, const struct history *history)
{
    const struct validity_query query = {.type = EVENT_ATTESTATION_ATTACHED,
                                         .subject = subject,
                                         .from = history->events[0].index};
    struct history ended;
    const enum tally_err err =
        releases_query_undone(records.cluster, query, records.arena, &ended, records.diag);

    for (uint32_t i = 0; i < ended.count; i++)
        *REGION_MAP_PUT(listing->scratch, &listing->ended,
                        OUT_HEX(ended.events[i].event.hash.bytes)) = true;
    return err;
}

/* Does it replace an earlier pass or failure? An inconclusive result does not, and neither
 * does a signature that was not compared with the files. */
static bool is_decisive(const struct event *event)
{
    if (event_checks_data(event)) return event->judged.result != RESULT_INCONCLUSIVE;
    if (!event_is_compared(event)) return false;
    return event->judged.verdict == ATTESTATION_VERIFIED ||
           event->judged.verdict == ATTESTATION_FAILED;
}

static struct tally_hash document_of_attestation(const struct event *event,
                                                 struct region *region)
{
    struct event_documents named = {0};

    if (event_documents(event, region_arena(region), &named) != TALLY_OK)
        return (struct tally_hash){0};
    const struct event_document *document = event_document(&named, "digest");

    return document == NULL ? (struct tally_hash){0} : document->id.hash;
}

static struct dossier_attestation attestation_of(const struct listing *listing,
                                                 const struct history_event *item)
{
    const struct event *event = &item->event;
    struct region *region = listing->region;
    struct dossier_attestation attestation = {
        .act = dossier_act_of(item, region),
        .kind = region_strdup(region, word_of(event, "kind", listing->scratch)),
        .has_failed = event_attestation_failed(event) && is_decisive(event),
        .digest = document_of_attestation(event, listing->scratch),
    };
    const char *field = event_checks_data(event) ? "result" : "verdict";

    attestation.result = event_is_compared(event)
                             ? region_strdup(region, word_of(event, field, listing->scratch))
                             : "not-compared";
    if (event_checks_data(event))
        attestation.check = region_strdup(region, event->judged.check);
    return attestation;
}

static void list_if_current(struct listing *listing, const struct history_event *item)
{
    const struct event *event = &item->event;

    if (event->type != EVENT_ATTESTATION_ATTACHED) return;
    if (MAP_GET(&listing->ended, OUT_HEX(event->hash.bytes)) != NULL) return;
    const char *key =
        region_printf(listing->scratch, "%u %s %s", event->judged.kind, event->actor,
                      event_checks_data(event) ? event->judged.check : "");
    struct listed *listed = REGION_MAP_PUT(listing->scratch, &listing->listed, key);

    if (is_decisive(event) ? listed->has_decisive : listed->has_any) return;
    listed->has_any = true;
    listed->has_decisive = is_decisive(event);
    REGION_APPEND(listing->region, listing->evidence.items, listing->evidence.count,
                  attestation_of(listing, item));
}

enum tally_err input_evidence_read(struct records records, const char *subject,
                                   struct region *region, struct dossier_evidence *ret_evidence)
{
    struct listing listing = {.region = region, .scratch = region_open()};
    const struct history_search search = {.subject = subject,
                                          .types = SEARCH_TYPES(EVENT_ATTESTATION_ATTACHED)};
    struct history history = {0};

    records.arena = region_arena(listing.scratch);
    enum tally_err err =
        records_add(records, &search, RECORDS_SCAN_MAX, &history, &listing.evidence.is_partial);

    if (err == TALLY_OK && history.count > 0)
        err = find_ended(&listing, records, subject, &history);
    for (uint32_t i = history.count; i > 0 && err == TALLY_OK; i--)
        list_if_current(&listing, &history.events[i - 1]);
    region_close(listing.scratch);
    if (err == TALLY_OK) *ret_evidence = listing.evidence;
    return err;
}

/* ---- the failed checks of one data set ---- */

static struct listed *listed_check(struct listing *listing, const char *recorder,
                                   const struct event *event)
{
    const char *key = region_printf(listing->scratch, "%s %s", recorder, event->judged.check);

    return REGION_MAP_PUT(listing->scratch, &listing->listed, key);
}

/* The history has all attestations from the record `whole_from` on. */
static void list_failed_checks(struct listing *listing, const struct history *history,
                               const char *recorder, uint64_t whole_from,
                               struct failed_checks *checks)
{
    for (uint32_t i = history->count; i > 0; i--) {
        const struct event *event = &history->events[i - 1].event;

        if (!event_checks_data(event)) continue;
        const bool counts = MAP_GET(&listing->ended, OUT_HEX(event->hash.bytes)) == NULL;

        if (counts && event->judged.result == RESULT_PASSED)
            listed_check(listing, event->actor, event)->has_decisive = true;
        if (event->judged.result != RESULT_FAILED) continue;
        const struct failed_check check = {
            .name = region_strdup(listing->region, event->judged.check),
            .digest = document_of_attestation(event, listing->scratch),
            .is_open = counts && !listed_check(listing, event->actor, event)->has_decisive &&
                       !listed_check(listing, recorder, event)->has_decisive,
            .is_certain = history->events[i - 1].index >= whole_from};

        REGION_APPEND(listing->region, checks->items, checks->count, check);
    }
}

static enum tally_err read_failed_checks(struct listing *listing, struct records records,
                                         const char *subject, const char *recorder,
                                         struct failed_checks *checks)
{
    const struct history_search failures = {.subject = subject,
                                            .types = SEARCH_TYPES(EVENT_ATTESTATION_ATTACHED),
                                            .terms = SEARCH_TERM(term_of_text(TERM_FAILED))};
    struct history failed = {0}, history = {0};
    bool is_cut = false;

    TRY(records_add(records, &failures, RECORDS_SCAN_MAX, &failed, &checks->is_partial));
    if (failed.count == 0) return TALLY_OK;
    const struct history_search later = {
        .subject = subject, .types = failures.types, .from = failed.events[0].index};

    TRY(records_add(records, &later, RECORDS_SCAN_MAX, &history, &is_cut));
    const uint64_t whole_from = is_cut ? history.events[0].index : 0;

    if (is_cut) TRY(records_add(records, &failures, RECORDS_SCAN_MAX, &history, NULL));
    if (history.count > 0) TRY(find_ended(listing, records, subject, &history));
    list_failed_checks(listing, &history, recorder, whole_from, checks);
    return TALLY_OK;
}

enum tally_err input_evidence_failed_checks(struct records records, const char *subject,
                                            const char *recorder, struct region *region,
                                            struct failed_checks *ret_checks)
{
    struct listing listing = {.region = region, .scratch = region_open()};
    struct failed_checks checks = {0};

    records.arena = region_arena(listing.scratch);
    const enum tally_err err =
        read_failed_checks(&listing, records, subject, recorder, &checks);

    region_close(listing.scratch);
    if (err == TALLY_OK) *ret_checks = checks;
    return err;
}

/* ---- the inputs of a dossier ---- */

struct failures {
    struct region *region;
    MAP_OF(bool) subjects;
};

static enum tally_err note_failure(void *context, const struct history_event *item)
{
    struct failures *failures = context;

    *REGION_MAP_PUT(failures->region, &failures->subjects, item->event.subject) = true;
    return TALLY_OK;
}

/* One search replaces one for each input of a long lineage. */
static enum tally_err find_failures(struct dossier_work *work, struct failures *failures)
{
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_ATTESTATION_ATTACHED),
                                          .terms = SEARCH_TERM(term_of_text(TERM_FAILED))};
    bool is_cut = false;
    const enum tally_err err =
        records_scan(work->records, search, note_failure, failures, &is_cut);

    if (is_cut) dossier_limit(work, "old failed checks of distant inputs may not be listed");
    return cluster_tolerate(work->records.cluster, err);
}

enum tally_err dossier_evidence_add(struct dossier_work *work, struct dossier_inputs *inputs)
{
    struct failures failures = {.region = region_open()};
    enum tally_err err = TALLY_OK;
    size_t count = 0;

    for (size_t i = 0; i < inputs->count && err == TALLY_OK; i++) {
        struct dossier_input *input = &inputs->items[i];

        if (event_subject_kind(input->subject, NULL) == SUBJECT_VERSION) continue;
        count++;
        if (count == NEAREST_MAX + 1) err = find_failures(work, &failures);
        if (err != TALLY_OK) break;
        if (count > NEAREST_MAX && MAP_GET(&failures.subjects, input->subject) == NULL)
            continue;
        err =
            input_evidence_read(work->records, input->subject, work->region, &input->evidence);
        err = cluster_tolerate(work->records.cluster, err);
    }
    region_close(failures.region);
    return err;
}

/* ---- output ---- */

void input_evidence_put_json(json_t *object, const struct dossier_evidence *evidence)
{
    json_t *list = json_array();

    for (size_t i = 0; i < evidence->count; i++) {
        const struct dossier_attestation *attestation = &evidence->items[i];
        json_t *item = dossier_act_json(&attestation->act);

        out_set_text(item, "kind", attestation->kind);
        out_set_text(item, "check", attestation->check);
        out_set_text(item, "result", attestation->result);
        out_put(item, "digest", out_json_hash(attestation->digest.bytes));
        out_push(list, item);
    }
    out_put(object, "evidence", list);
    if (evidence->is_partial) out_put(object, "evidence_partial", json_true());
}

void input_evidence_print(struct output *output, const char *label,
                          const struct dossier_evidence *evidence)
{
    for (size_t i = 0; i < evidence->count; i++) {
        const struct dossier_attestation *item = &evidence->items[i];

        out_line(output, label, "%s%s%s: %s, by %s at %s", item->kind,
                 item->check == NULL ? "" : " ", item->check == NULL ? "" : item->check,
                 item->result, item->act.by, OUT_TIME_MS(item->act.time_ms));
    }
    if (evidence->is_partial)
        out_line(output, label, "only the newest %d attestations were read", RECORDS_SCAN_MAX);
}
