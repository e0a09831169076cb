/* Lists what `tally pending` shows: open approval requests with what they still need, and the
 * outstanding tasks other than votes. */
#include "ledger/answers/approvals.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/concerns.h"
#include "ledger/answers/approval_check.h"
#include "ledger/read/read.h"
#include "ledger/storage/entries.h"
#include "ledger/views/deadlines.h"
#include "ledger/views/judged_results.h"
#include "ledger/views/recipes.h"
#include "ledger/views/records.h"
#include "ledger/views/retracted_copies.h"
#include "ledger/views/version_inputs.h"

enum {
    PAGE = 64,           /* requests in one answer */
    SCAN_MAX = 50000,    /* versions scanned for one answer */
    OF_VERSION_MAX = 32, /* the newest requests for one version */
    DUTIES_MAX = 256,    /* of all kinds, in one answer */
};

struct asking {
    struct store *store;
    const struct approvals_replayed *replayed; /* NULL if the store is a node's */
    const struct tally_approvals_query *query;
    struct approval_check checker;
    struct arena *scratch; /* of one leaf */
    struct tally_approval rows[PAGE + 1];
    struct tally_approval_metrics metrics[PAGE + 1];         /* of each row */
    const struct tally_demand_facts *demand_facts[PAGE + 1]; /* of each row */
    size_t count;
    struct judged_results judged; /* of the row that was added last */
};

/* ---- one version in one environment ---- */

/* Call it after approval_check_try(), which gathers the facts unless the request is stuck. */
static enum tally_err put_metrics(struct asking *asking, const struct tally_approval *row)
{
    const struct decide_governed *governed = &asking->checker.facts->facts.governed;
    struct tally_approval_metrics *metrics = &asking->metrics[asking->count];
    const bool tried = row->stuck[0] == '\0' && governed->policy != NULL && !governed->too_many;
    const bool judges =
        level_has(asking->checker.governance.level, FEATURE_JUDGED_RESULTS_SHOWN);
    const enum tally_err err =
        judges && tried
            ? judged_results_find(&asking->checker, row->version, true, &asking->judged)
            : TALLY_OK;

    *metrics = (struct tally_approval_metrics){.version_in_use = ""};
    if (!tried) asking->judged.items = NULL;
    if (err != TALLY_OK || !tried) return err;
    return metric_rows_of(governed->policy, governed->view, judges ? &asking->judged : NULL,
                          asking->checker.govern.entries.arena, metrics);
}

/* Add a version in an environment, with a request for it unless `name` is NULL. */
static enum tally_err add_row(struct asking *asking, const char *version,
                              const char *environment, const struct tally_hash *name,
                              struct request_subject *subject)
{
    const struct entries *entries = &asking->checker.govern.entries;
    struct tally_vote *votes =
        arena_zalloc(entries->arena, REQUEST_APPROVALS_MAX, sizeof *votes);
    struct tally_approval *row = &asking->rows[asking->count];
    enum tally_err err = stage_get(entries, version, text_bytes(environment), &subject->stage);

    if (votes == NULL) return TALLY_E_NO_MEMORY;
    *row = (struct tally_approval){
        .version = version, .environment = environment, .by = "", .stuck = ""};
    memcpy(row->manifest_root, subject->subject_state.manifest_root.bytes,
           sizeof row->manifest_root);
    memcpy(row->transition, subject->stage.transition.bytes, sizeof row->transition);
    if (err == TALLY_OK && name != NULL)
        err = request_row_fill(&asking->checker, name, subject, row, votes);
    if (err == TALLY_OK && row->stuck[0] == '\0')
        err = approval_check_try(&asking->checker, row, votes);
    if (err == TALLY_OK && row->stuck[0] == '\0')
        err = approval_check_add_notices(&asking->checker, row);
    asking->demand_facts[asking->count] =
        row->demands_count == 0 ? NULL : asking->checker.demand_facts;
    if (err == TALLY_OK) err = put_metrics(asking, row);
    if (err == TALLY_OK) asking->count++;
    return err;
}

/* Add a request if it is open and matches the query. */
static enum tally_err add_request(struct asking *asking, const char *version,
                                  const struct tally_hash *name)
{
    const struct entries *entries = &asking->checker.govern.entries;
    const char *wanted = asking->query->environment;
    struct request_subject subject;
    struct tally_approval *row = &asking->rows[asking->count];
    bool found = false;
    enum tally_err err = request_get(entries, name, &found, &subject.request);

    if (err != TALLY_OK || !found || subject.request.state != REQUEST_OPEN ||
        (text_or_null(wanted) != NULL &&
         !bytes_equal(text_bytes(wanted), subject.request.environment)))
        return err;
    const struct bytes environment = arena_copy(entries->arena, subject.request.environment);
    if (environment.data == NULL) return TALLY_E_NO_MEMORY;
    err = subject_state_find(entries, version, strlen(version), &found, &subject.subject_state);
    if (err == TALLY_OK)
        err = add_row(asking, version, (const char *)environment.data, name, &subject);
    if (err != TALLY_OK || row->stuck[0] == '\0') return err;
    /* Omit a request that was replaced by a newer one, or that can no longer be withdrawn. */
    if (!hash_equal(&subject.stage.request, name) ||
        (!row->again && row->expires_ms != 0 &&
         asking->checker.govern.time_ms >= row->expires_ms))
        asking->count--;
    return TALLY_OK;
}

/* ---- duties: reviews of emergencies, erasures, and approvals of recipes ---- */

/* deadlines.h tells whether an emergency or an erasure is outstanding, and recipes.h whether a
 * recipe lacks an approval that counts. This section adds only who can perform each task. An
 * erasure is listed for everyone. */

/* Those who opened an emergency may not review it. */
static enum tally_err may_review(const struct entries *entries, const struct event *opening,
                                 const char *person, bool *ret_may)
{
    struct emergency emergency = {.by.count = 0};
    bool found = false;
    const enum tally_err err = emergency_get(entries, &opening->hash, &found, &emergency);

    *ret_may = true;
    for (uint32_t i = 0; i < emergency.by.count; i++)
        if (bytes_equal(emergency.by.items[i], text_bytes(person))) *ret_may = false;
    return err;
}

/* Appends the duty of the current record, if it has one for the checker's person. */
static enum tally_err add_duty(const struct approval_check *checker,
                               const struct records *records, struct tally_duty *duties,
                               size_t *count)
{
    const struct event *event = &records->event;
    struct arena *arena = checker->govern.entries.arena;
    struct entries entries = checker->govern.entries;
    struct deadline deadline;
    bool listed = true;

    entries.arena = records->scratch;
    enum tally_err err =
        deadline_of_record(&entries, event, records->index, checker->govern.time_ms, &deadline);

    if (err != TALLY_OK || deadline.over) return err;
    if (event->type == EVENT_RECIPE_PROPOSED)
        err = ledger_recipe_waits(checker, &entries, event, &listed);
    if (event->type == EVENT_BREAKGLASS_OPENED)
        err = may_review(&entries, event, checker->person, &listed);
    if (err != TALLY_OK || !listed) return err;
    struct tally_duty *duty = &duties[(*count)++];

    *duty = (struct tally_duty){event->type, arena_strdup(arena, event->subject),
                                arena_strdup(arena, event->actor), deadline.due_ms};
    return duty->subject == NULL || duty->by == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Sets the duties of `result`, without those that the checker's person cannot perform. */
static enum tally_err put_duties(struct asking *asking, struct tally_approvals_result *result)
{
    static const enum event_type types[] = {EVENT_BREAKGLASS_OPENED, EVENT_ERASURE_REQUESTED,
                                            EVENT_RECIPE_PROPOSED};
    const struct approval_check *checker = &asking->checker;
    const struct entries *entries = &checker->govern.entries;
    struct tally_duty *duties = arena_zalloc(entries->arena, DUTIES_MAX, sizeof *duties);
    enum tally_err err = duties == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    result->duties = duties;
    for (size_t i = 0; i < COUNT(types) && err == TALLY_OK; i++) {
        struct records records = {
            "", types[i], 0, asking->store, asking->scratch, .diag = entries->diag};

        if (types[i] == EVENT_BREAKGLASS_OPENED && checker->governance.unreviewed == 0)
            continue;
        while (result->duties_count < DUTIES_MAX && records_next(&records, &err))
            if (records.allowed)
                err = add_duty(checker, &records, duties, &result->duties_count);
    }
    return err;
}

/* ---- every open request ---- */

/* The newest request for each version in each environment where it can be approved. */
struct scan {
    char versions[PAGE][LIMIT_SUBJECT_SIZE + 1];
    struct tally_hash requests[PAGE];
    uint32_t count, seen;
    bool renewable; /* an approved version can be approved again */
    bool damaged;
    char next[LIMIT_SUBJECT_SIZE + 1]; /* version/environment to resume at; "" at the end */
};

static bool look_at(void *context, struct bytes key, struct bytes value)
{
    struct scan *scan = context;
    struct bytes version, environment;
    struct stage stage;

    scan->damaged = !stage_read(key, value, &version, &environment, &stage);
    if (scan->damaged) return false;
    if (scan->count == PAGE || scan->seen++ == SCAN_MAX) {
        (void)snprintf(scan->next, sizeof scan->next, "%.*s/%.*s", (int)version.size,
                       (const char *)version.data, (int)environment.size,
                       (const char *)environment.data);
        return false;
    }
    if ((stage.approved && !scan->renewable) || hash_is_zero(&stage.request)) return true;
    memcpy(scan->versions[scan->count], version.data, version.size); /* the rest is zeros */
    scan->requests[scan->count++] = stage.request;
    return true;
}

/* Add the requests of the stages whose keys begin with `prefix`, starting at `from`. */
static enum tally_err add_scanned(struct asking *asking, const struct entry_key *prefix,
                                  const struct entry_key *from, const char **ret_next)
{
    const struct entries *entries = &asking->checker.govern.entries;
    struct scan *scan = arena_zalloc(entries->arena, 1, sizeof *scan);

    if (scan == NULL) return TALLY_E_NO_MEMORY;
    scan->renewable = level_has(asking->checker.governance.level, FEATURE_APPROVAL_RENEWAL);
    enum tally_err err = store_scan(asking->store, STORE_STATE, codec_bytes(prefix),
                                    codec_bytes(from), look_at, scan, entries->diag);

    if (err == TALLY_OK && scan->damaged) err = entry_damaged(entries, "stage of a version");
    for (uint32_t i = 0; i < scan->count && err == TALLY_OK; i++)
        err = add_request(asking, scan->versions[i], &scan->requests[i]);
    *ret_next = scan->next;
    return err;
}

/* Add one page of open requests, ordered by version and environment. */
static enum tally_err add_all(struct asking *asking, struct tally_approvals_result *result)
{
    const char *after = asking->query->after;
    const struct entry_key first = *KEY_OF_TEXT('x', "model/");
    struct entry_key from = first;

    if (text_or_null(after) != NULL) { /* a key has a zero before the environment */
        entry_key_make('x', after, strlen(after), &from);
        uint8_t *end = memrchr(from.data, '/', from.size);
        if (end != NULL) *end = 0;
    }
    const enum tally_err err = add_scanned(asking, &first, &from, &result->next);
    if (err != TALLY_OK || text_or_null(after) != NULL ||
        text_or_null(asking->query->environment) != NULL)
        return err;
    return put_duties(asking, result);
}

/* ---- one version ---- */

struct stored_result {
    struct result result;
    bool retracted;
};

/* Slots are used again, so their order is not that of the records. */
static int newest_first(const void *a, const void *b)
{
    const uint64_t one = ((const struct stored_result *)a)->result.index,
                   other = ((const struct stored_result *)b)->result.index;

    return one > other ? -1 : one < other;
}

/* Add the newest valid result of each kind and suite. From feature level 5 on, a result under
 * another model is left out. Every failure then supersedes older results, even if it was
 * retracted, because a request that listed one of them would accept no vote. */
static enum tally_err put_results(struct asking *asking, const char *version,
                                  const struct tally_hash *list,
                                  struct tally_approvals_result *result)
{
    const struct entries *entries = &asking->checker.govern.entries;
    const struct compromises compromises = compromises_of(&asking->checker.governance);
    struct stored_result *results = arena_alloc(entries->arena, RESULTS_MAX * sizeof *results);
    struct tally_bytes *events = arena_alloc(entries->arena, RESULTS_MAX * sizeof *events);
    const bool legacy =
        !level_has(asking->checker.governance.level, FEATURE_OWN_MODEL_EVIDENCE);
    uint32_t count = 0, kept = 0, listed = 0;
    uint64_t model = 0;
    enum tally_err err = results_count(entries, list, &count);

    if (err == TALLY_OK) err = owning_subject_of(entries, version, &model);
    if (results == NULL || events == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++)
        err = compromise_check_result(entries, &compromises, list, i, &results[i].result,
                                      &results[i].retracted);
    if (err != TALLY_OK) return err;
    qsort(results, count, sizeof *results, newest_first);
    for (uint32_t i = 0; i < count; i++) {
        const struct result *one = &results[kept].result;
        bool superseded = false;

        results[kept] = results[i];
        for (uint32_t k = 0; k < kept && !superseded; k++)
            superseded = result_same_suite(&results[k].result, one);
        if (superseded) continue;
        const bool lists = !results[kept].retracted && (legacy || one->owning_subject == model);

        if (lists)
            events[listed++] = (struct tally_bytes){one->event.bytes, sizeof one->event.bytes};
        if (lists || (!legacy && one->verdict == POLICY_VERDICT_FAILED)) kept++;
    }
    result->results = events;
    result->results_count = listed;
    return err;
}

/* From feature level 5 on, only the requests that the version's stages name can be open. */
static enum tally_err add_current(struct asking *asking, const char *version)
{
    const char *environment = asking->query->environment, *unused = NULL;
    struct entry_key first;
    struct stage stage;

    entry_key_make('x', version, strlen(version) + 1, &first);
    if (text_or_null(environment) == NULL) return add_scanned(asking, &first, &first, &unused);
    const enum tally_err err =
        stage_get(&asking->checker.govern.entries, version, text_bytes(environment), &stage);

    return err == TALLY_OK ? add_request(asking, version, &stage.request) : err;
}

/* Add the version's newest requests. */
static enum tally_err add_requests(struct asking *asking, const char *version)
{
    struct tally_diag *diag = asking->checker.govern.entries.diag;
    uint64_t newest[OF_VERSION_MAX], indexes[OF_VERSION_MAX], from = 0;
    uint32_t seen = 0, count = OF_VERSION_MAX;
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && count == OF_VERSION_MAX) {
        err = ledger_read_list(asking->store, version, EVENT_APPROVAL_REQUESTED, from,
                               UINT64_MAX, OF_VERSION_MAX, indexes, &count, &from, diag);
        for (uint32_t i = 0; err == TALLY_OK && i < count; i++)
            newest[seen++ % OF_VERSION_MAX] = indexes[i];
    }
    for (uint32_t i = seen > OF_VERSION_MAX ? seen - OF_VERSION_MAX : 0;
         i < seen && err == TALLY_OK; i++) {
        struct event event;

        err = ledger_read_event(asking->store, newest[i % OF_VERSION_MAX], asking->scratch,
                                &event, diag);
        if (err == TALLY_OK) err = add_request(asking, version, &event.hash);
    }
    return err;
}

/* Add the request that the reader of a replay has chosen, if it is about this version. */
static enum tally_err add_chosen(struct asking *asking, const char *version,
                                 const struct subject_state *state)
{
    struct request request;
    bool found = false;
    const enum tally_err err = request_get(&asking->checker.govern.entries,
                                           &asking->replayed->request, &found, &request);

    if (err != TALLY_OK || !found || request.list != state->list) return err;
    return add_request(asking, version, &request.name);
}

static enum tally_err add_open_requests(struct asking *asking, const char *version,
                                        const struct subject_state *state)
{
    if (asking->replayed != NULL) return add_chosen(asking, version, state);
    if (level_has(asking->checker.governance.level, FEATURE_ONE_OPEN_REQUEST))
        return add_current(asking, version);
    return add_requests(asking, version);
}

static enum tally_err read_stored_event(void *store, uint64_t index, struct arena *arena,
                                        struct event *ret_event, struct tally_diag *diag)
{
    return ledger_read_event(store, index, arena, ret_event, diag);
}

static struct event_reader events_of(const struct asking *asking)
{
    if (asking->replayed != NULL) return asking->replayed->events;
    return (struct event_reader){read_stored_event, asking->store};
}

/* Add the version's results and requests. If the query names an environment, also add a row for
 * approving it there without a request. */
static enum tally_err add_version(struct asking *asking, struct tally_approvals_result *result)
{
    const struct entries *entries = &asking->checker.govern.entries;
    const char *version = arena_strdup(entries->arena, asking->query->version);
    const struct bytes environment =
        arena_copy(entries->arena, text_bytes(asking->query->environment));
    struct request_subject subject;

    if (version == NULL || environment.data == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = subject_state_of(entries, version, &subject.subject_state);
    if (err != TALLY_OK) return err;
    if (!subject.subject_state.registered)
        return fail(entries->diag, TALLY_E_NOT_FOUND, "%s is not registered", version);
    if (environment.size > LIMIT_NAME_SIZE) { /* too long for a key */
        return fail(entries->diag, TALLY_E_NOT_FOUND,
                    "the environment name is longer than the limit of %d bytes",
                    LIMIT_NAME_SIZE);
    }
    struct registration registration;

    err = registration_get(entries, version, &registration);
    if (err == TALLY_OK)
        err = put_results(asking, version, registration_results(&registration), result);
    if (err == TALLY_OK)
        err = version_inputs_put(entries, version, asking->checker.govern.time_ms, result);
    if (err == TALLY_OK)
        err =
            retracted_copies_put(events_of(asking), entries, asking->scratch, version, result);
    if (err == TALLY_OK) err = add_open_requests(asking, version, &subject.subject_state);
    if (err == TALLY_OK && environment.size > 0)
        err = add_row(asking, version, (const char *)environment.data, NULL, &subject);
    if (err != TALLY_OK ||
        !level_has(asking->checker.governance.level, FEATURE_JUDGED_RESULTS_SHOWN) ||
        event_subject_kind(version, NULL) != SUBJECT_VERSION)
        return err;
    if (environment.size == 0 || asking->judged.items == NULL)
        err = judged_results_find(&asking->checker, version, false, &asking->judged);
    result->judged = asking->judged.items;
    result->judged_count = asking->judged.count;
    return err;
}

enum tally_err ledger_approvals_replayed(
    struct store *store, const struct approvals_replayed *replayed, struct arena *arena,
    const struct tally_approvals_query *query, uint64_t now_ms,
    struct tally_approvals_result *ret_result, struct tally_diag *diag)
{
    const struct entries entries = entries_stored(store, arena, diag);
    struct asking *asking = arena_zalloc(arena, 1, sizeof *asking);
    struct tally_approvals_result result = {.next = ""};
    struct applied applied = {0};
    enum tally_err err = asking == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    if (err == TALLY_OK) err = ledger_read_applied(store, &applied, diag);
    if (err != TALLY_OK) return err;
    asking->store = store;
    asking->replayed = replayed;
    asking->query = query;
    err = approval_check_open(&entries, applied.size, max_u64(now_ms, applied.time_ms),
                              query->person, &asking->checker);
    if (err == TALLY_OK) err = arena_open(0, &asking->scratch);
    if (err == TALLY_OK)
        err = text_or_null(query->version) != NULL ? add_version(asking, &result)
                                                   : add_all(asking, &result);
    result.approvals = asking->rows;
    result.metrics = asking->metrics;
    result.demand_facts = asking->demand_facts;
    result.approvals_count = asking->count;
    result.size = applied.size;
    memcpy(result.policy_digest, asking->checker.digest.bytes, sizeof result.policy_digest);
    arena_close(asking->scratch);
    approval_check_close(&asking->checker);
    if (err == TALLY_OK) *ret_result = result;
    return err;
}

enum tally_err ledger_approvals(struct store *store, struct arena *arena,
                                const struct tally_approvals_query *query, uint64_t now_ms,
                                struct tally_approvals_result *ret_result,
                                struct tally_diag *diag)
{
    return ledger_approvals_replayed(store, NULL, arena, query, now_ms, ret_result, diag);
}
