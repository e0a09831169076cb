/* The rows of bases and data sets.
 *
 * A finding follows content, and not names (docs/spec/eligibility.md). A node says whether an
 * artifact is revoked or in quarantine under any name, but it has no such answer for findings
 * against data. Those are followed through the registrations: one step to the inputs that share
 * content, and from there to everything that is derived from them. */
#include <jansson.h>
#include <string.h>

#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "client/read/releases.h"
#include "client/workflow/defaults/defaults.h"
#include "command/subjects/known.h"
#include "command/subjects/listing.h"
#include "crypto/hash.h"
#include "formats/event/outcome.h"

enum { STATE, LICENCE, SOURCE };

/* In the order of their precedence. */
enum state {
    REVOKED,
    QUARANTINED,
    INPUT_REVOKED,
    INPUT_QUARANTINED,
    DATA_QUARANTINED,
    DATA_WITHDRAWN,
    RETRACTED,
    ADVISORY,
    DEPRECATED,
    CLEAR,
};

static const struct {
    const char *key, *text; /* the API's `state`, and the same for people */
    const char *finding;    /* the API's `kind` of the finding that causes it */
} states[] = {
    [REVOKED] = {"revoked", "revoked", "revocation"},
    [QUARANTINED] = {"quarantined", "quarantined", "quarantine"},
    [INPUT_REVOKED] = {"input_revoked", "input revoked", "revocation"},
    [INPUT_QUARANTINED] = {"input_quarantined", "input quarantined", "quarantine"},
    [DATA_QUARANTINED] = {"data_quarantined", "quarantined", "quarantine"},
    [DATA_WITHDRAWN] = {"data_withdrawn", "withdrawn", "withdrawal"},
    [RETRACTED] = {"retracted", "retracted", nullptr},
    [ADVISORY] = {"advisory", "advisory", "advisory"},
    [DEPRECATED] = {"deprecated", "deprecated", "deprecation"},
    [CLEAR] = {"clear", "clear", nullptr},
};

/* A finding that has not ended. */
struct open_finding {
    enum state state;
    const char *subject, *actor; /* of its record; the actor is NULL if it is not known */
    uint64_t index, effective_ms;
    bool has_exemptions; /* an override exempts some subjects, and only a node knows which */
};

struct open_findings {
    MAP_OF(const struct open_finding *) by_index;
};

struct spread {
    struct listing *listing;
    MAP_OF(struct open_findings) by_content; /* by a digest in hexadecimal, or by a subject */
    MAP_OF(struct open_findings) by_input;   /* all that reach it */
};

static void add_finding(struct region *region, struct open_findings *to,
                        const struct open_finding *finding)
{
    char key[24];

    (void)snprintf(key, sizeof key, "%llu", (unsigned long long)finding->index);
    *REGION_MAP_PUT(region, &to->by_index, key) = finding;
}

/* `from` may be NULL. */
static void add_findings(struct region *region, struct open_findings *to,
                         const struct open_findings *from)
{
    if (from == nullptr || from == to) return;
    MAP_EACH (&from->by_index, finding) add_finding(region, to, *finding);
}

/* ---- an input's own findings ---- */

static enum state state_of_event(const struct event *event)
{
    if (event->type == EVENT_DATASET_QUARANTINED) return DATA_QUARANTINED;
    if (event->type == EVENT_DATASET_CONSENT_WITHDRAWN) return DATA_WITHDRAWN;
    if (event_revokes(event)) return REVOKED;
    if (event_quarantines(event)) return QUARANTINED;
    if (event_sets_base_status(event, STATUS_ADVISORY)) return ADVISORY;
    return event_sets_base_status(event, STATUS_DEPRECATED) ? DEPRECATED : CLEAR;
}

static bool has_exemptions(const struct history *history, const struct event *finding)
{
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;
        const struct event_ref *corrects = event_ref(event, REL_CORRECTS);

        if (event->type == EVENT_CORRECTION_RECORDED && corrects != nullptr &&
            hash_equal(&corrects->event_hash, &finding->hash) &&
            text_same(event->correction_recorded.field, EVENT_OVERRIDE_FOR_VERSION))
            return true;
    }
    return false;
}

/* A retraction stands even if its key is compromised (client/read/mistakes.h). */
static enum tally_err remove_undone(struct listing *listing, struct history *history)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < history->count; i++) {
        const struct history_event item = history->events[i];

        if (item.event.type != EVENT_CORRECTION_RECORDED ||
            event_retracts_registration(&item.event) || !listing_is_cancelled(listing, &item))
            history->events[kept++] = item;
    }
    history->count = kept;
    return releases_remove_undone(listing->cli->cluster, region_arena(listing->cli->region),
                                  history, &listing->diag);
}

static struct open_findings own_findings(struct region *region, const struct history *history)
{
    struct open_findings own = {};

    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;
        const enum state state = state_of_event(event);

        if (state == CLEAR || find_has_ended(history, event)) continue;
        struct open_finding *finding = region_alloc(region, sizeof *finding);

        *finding = (struct open_finding){
            .state = state,
            .subject = event->subject,
            .actor = text_or_null(event->actor),
            .index = history->events[i].index,
            .effective_ms = state == DATA_WITHDRAWN ? event->bytes_changed.effective_ms : 0,
            .has_exemptions = has_exemptions(history, event),
        };
        add_finding(region, &own, finding);
    }
    return own;
}

/* ---- how findings spread ---- */

/* Attaches the findings to one key of `by_content`, or collects those that are attached. */
static void exchange(struct spread *spread, const char *key, struct open_findings *findings,
                     bool attaches)
{
    struct region *region = spread->listing->cli->region;

    if (attaches)
        add_findings(region, REGION_MAP_PUT(region, &spread->by_content, key), findings);
    else
        add_findings(region, findings, MAP_GET(&spread->by_content, key));
}

/* Does that for everything by which another input can share content with this one. */
static void exchange_all(struct spread *spread, const struct event *registration,
                         struct open_findings *findings, bool attaches)
{
    const struct event_artifact *artifact = event_own_artifact(registration);
    struct region *region = spread->listing->cli->region;

    exchange(spread, registration->subject, findings, attaches);
    if (artifact == nullptr) return;
    exchange(spread, OUT_HEX(artifact->manifest_root.bytes), findings, attaches);
    for (uint32_t i = 0; i < artifact->primary_count; i++)
        exchange(spread, OUT_HEX(artifact->digests[i].bytes), findings, attaches);
    for (uint32_t i = 0; i < artifact->files_count; i++)
        exchange(spread, OUT_HEX(artifact->files[i].bytes), findings, attaches);
    if (registration->type != EVENT_DATASET_REGISTERED) return;
    /* Two sets that name the same third one do not overlap, so each direction has its key. */
    if (!attaches)
        exchange(spread, region_printf(region, "named %s", registration->subject), findings,
                 false);
    for (uint32_t i = 0; i < registration->shares_files_with.count; i++) {
        const char *other = registration->shares_files_with.items[i];

        exchange(spread, attaches ? region_printf(region, "named %s", other) : other, findings,
                 attaches);
    }
}

/* A source is registered before what is derived from it, and so its findings are complete. A
 * second registration of the same data has the sources of the first. */
static struct open_findings *collect(struct spread *spread, const struct event *registration)
{
    struct region *region = spread->listing->cli->region;
    const struct event_artifact *artifact = event_own_artifact(registration);
    struct open_findings *all =
        REGION_MAP_PUT(region, &spread->by_input, registration->subject);

    if (spread->by_content.map.count == 0) return all;
    exchange_all(spread, registration, all, false);
    if (registration->type != EVENT_DATASET_REGISTERED || artifact == nullptr) return all;
    for (uint32_t i = 0; i < registration->derived_from.count; i++)
        add_findings(region, all,
                     MAP_GET(&spread->by_input, registration->derived_from.items[i]));
    const char *same = OUT_HEX(artifact->manifest_root.bytes);

    add_findings(region, all, MAP_GET(&spread->by_input, same));
    add_findings(region, REGION_MAP_PUT(region, &spread->by_input, same), all);
    return all;
}

/* Adds the stop that a node reports for the artifact, which may be recorded against a version.
 * Every environment gives the same one. */
static enum tally_err ask_node(struct listing *listing, const struct event *registration,
                               const char *environment, struct open_findings *findings)
{
    const struct cluster cluster = listing->cli->cluster;
    const struct event_artifact *artifact = event_own_artifact(registration);
    struct region *region = listing->cli->region;
    const struct tally_answer *answer = nullptr;

    if (environment == nullptr || artifact == nullptr) return TALLY_OK;
    const struct tally_question question = {
        .check = {.manifest_root = artifact->manifest_root.bytes, .environment = environment}};

    TRY(cluster.calls->answer(cluster.client, &question, &answer, &listing->diag));
    /* The inputs of a version with this artifact are not those of the base or the data set. */
    const enum state last = answer->check.version[0] == '\0' ? INPUT_QUARANTINED : QUARANTINED;
    char key[24];

    (void)snprintf(key, sizeof key, "%llu", (unsigned long long)answer->cause.record);
    for (enum state state = REVOKED; state <= last; state++) {
        if (!text_same(answer->reason, states[state].key)) continue;
        if (answer->cause.record == 0 || MAP_GET(&findings->by_index, key) != nullptr) continue;
        struct open_finding *finding = region_alloc(region, sizeof *finding);

        *finding = (struct open_finding){state, region_strdup(region, answer->cause.subject),
                                         .index = answer->cause.record};
        add_finding(region, findings, finding);
    }
    cluster.calls->free_result(answer);
    return TALLY_OK;
}

/* ---- the row ---- */

/* `worst` may be NULL, or a withdrawal that is not yet in effect. */
static const char *state_text(const struct listing *listing, const char *subject,
                              enum state state, const struct open_finding *worst)
{
    char line[2 * LIMIT_SUBJECT_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "%s", states[state].text);
    if (worst == nullptr || state == RETRACTED) return states[state].text;
    if (state != worst->state)
        text_put(&text, ", withdrawn from %.10s", OUT_TIME_MS(worst->effective_ms));
    if (!text_same(worst->subject, subject)) {
        text_put(&text, " through %s", known_short(listing->cli->region, worst->subject));
        if (worst->has_exemptions) text_put(&text, ", unless exempt");
    }
    return region_strdup(listing->cli->region, line);
}

static void put_state(const struct listing *listing, struct listing_row *row,
                      const struct open_findings *findings)
{
    const char *subject = map_key(row);
    const struct open_finding *worst = nullptr, *coming = nullptr;
    json_t *list = json_array();
    bool has_own_stop = false;

    MAP_EACH (&findings->by_index, each) {
        const struct open_finding *finding = *each;
        const bool is_own = text_same(finding->subject, subject);

        out_push_pack(list, "{s:s, s:s, s:o, s:s?, s:o, s:b}", "kind",
                      states[finding->state].finding, "subject", finding->subject, "index",
                      out_json_number(finding->index), "by", finding->actor, "effective",
                      out_json_time_or_null(finding->effective_ms), "may_be_exempt",
                      finding->has_exemptions && !is_own);
        has_own_stop |= is_own && finding->state < RETRACTED;
        if (finding->effective_ms > listing->now_ms) {
            if (coming == nullptr || finding->effective_ms < coming->effective_ms)
                coming = finding;
        } else if (worst == nullptr || finding->state < worst->state ||
                   (finding->state == worst->state && (is_own || worst->has_exemptions) &&
                    !text_same(worst->subject, subject))) {
            worst = finding;
        }
    }
    enum state state = worst == nullptr ? CLEAR : worst->state;

    /* Its own stop takes precedence, because that still stops other subjects. */
    if (mistakes_have(&row->history, subject) && (!has_own_stop || state > RETRACTED))
        state = RETRACTED;
    row->cells[STATE] = state_text(listing, subject, state, worst != nullptr ? worst : coming);
    out_set_text(row->json, "state", states[state].key);
    out_put(row->json, "findings", list);
}

static void put_facts(const struct listing *listing, struct listing_row *row)
{
    const struct history_event *item = row->registration;
    const struct event_artifact *artifact = event_own_artifact(&item->event);
    const char *source = text_or_null(listing_field(listing, item, "source"));
    const char *hosted = text_or_null(item->event.hosted);
    const char *licence = text_or_null(item->event.licence);

    for (uint32_t i = 0; i < row->history.count; i++) {
        const struct event *event = &row->history.events[i].event;

        if (event->type == EVENT_CORRECTION_RECORDED &&
            text_or_null(event->correction_recorded.licence) != nullptr)
            licence = event->correction_recorded.licence;
    }
    row->cells[LICENCE] = licence;
    row->cells[SOURCE] = hosted != nullptr ? hosted : source;
    row->json = out_extended(
        row->json,
        json_pack("{s:o?, s:s?, s:s?, s:s?, s:s?, s:o}", "manifest_root",
                  artifact == nullptr ? nullptr : out_json_hash(artifact->manifest_root.bytes),
                  "hosted", hosted, "title", text_or_null(listing_field(listing, item, "name")),
                  "source", source, "revision",
                  text_or_null(listing_field(listing, item, "revision")), "licences",
                  out_json_texts(&licence, licence != nullptr)));
}

enum tally_err listing_describe_inputs(struct listing *listing)
{
    const struct cluster cluster = listing->cli->cluster;
    struct region *region = listing->cli->region;
    struct spread spread = {.listing = listing};
    struct history environments;

    TRY(history_read(cluster, nullptr, EVENT_ENVIRONMENT_REGISTERED, region_arena(region),
                     &environments, &listing->diag));
    const char *environment = environments.count == 0
                                  ? nullptr
                                  : text_last_segment(environments.events->event.subject);

    MAP_EACH (&listing->rows, row) {
        TRY(cluster_tolerate(cluster, remove_undone(listing, &row->history)));
        struct open_findings own = own_findings(region, &row->history);

        if (own.by_index.map.count > 0)
            exchange_all(&spread, &row->registration->event, &own, true);
    }
    MAP_EACH (&listing->rows, row) {
        const struct event *registration = &row->registration->event;
        struct open_findings findings = {};

        add_findings(region, &findings, collect(&spread, registration));
        if (!listing_needs(listing, row)) continue;
        TRY(cluster_tolerate(cluster, ask_node(listing, registration, environment, &findings)));
        put_state(listing, row, &findings);
        put_facts(listing, row);
    }
    return TALLY_OK;
}
