/* The dispatcher of the API checks the caller and the parameters of each query, and maps its
 * errors to statuses, so a refusal by the nodes is status 502 here too.
 *
 * Apart from /api/adverse and /api/explain, the results are unverified responses of a node. The
 * browser verifies what it shows with the proofs of the last section. A no of /api/check
 * has the status 200. */
#include "server/console/queries.h"

#include <jansson.h>
#include <string.h>

#include "auditor/cluster/cluster_view.h"
#include "auditor/explain/explain.h"
#include "auditor/status/answer.h"
#include "auditor/status/deadlines.h"
#include "auditor/status/nearness.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/text/out_values.h"
#include "client/read/history.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "server/api/api_mirror.h"
#include "server/api/reads.h"
#include "server/console/batches.h"
#include "server/console/downloads.h"
#include "server/console/models.h"
#include "server/console/names.h"
#include "server/console/operation.h"
#include "server/console/policy_page.h"
#include "server/console/roles.h"
#include "server/console/search.h"
#include "server/console/serving.h"
#include "server/console/verifier_copy.h"
#include "server/console/version_past.h"

enum {
    LOG_RECORDS_MAX = 500,
    NODES_WAIT_MS = 2000,
};

static const char type_text[] = "text/plain", type_json[] = "application/json";

/* ---- the state ------------------------------------------------------------------------- */

static enum tally_err answer_strict_status(struct call *call)
{
    out_put(call->parameters, "strict", json_true());
    return reads_status(call);
}

static enum tally_err answer_pending(struct call *call)
{
    return reads_review(call, (struct review_query){.all = true});
}

/* The open requests without their facts, for which no command has a fast enough form. */
static enum tally_err answer_inbox(struct call *call)
{
    return reads_review(call, (struct review_query){.all = true, .brief = true});
}

static enum tally_err answer_subject(struct call *call)
{
    return reads_subject(call, call_text(call, "subject"));
}

static enum tally_err answer_check(struct call *call)
{
    static const struct tally_manifest no_files;
    const struct answer_extras extras = {.files = &no_files, .base_files = &no_files};
    struct tally_gate_result *result = NULL;
    enum tally_err err = reads_check(call, &result);

    if (err == TALLY_OK) err = call_json(call, answer_json(result, &extras));
    tally_gate_result_free(result);
    return err;
}

static enum tally_err answer_nodes(struct call *call)
{
    struct cluster_view *view = arena_alloc(call->arena, sizeof *view);
    enum tally_err err =
        view == NULL ? TALLY_E_NO_MEMORY
                     : cluster_view_read(&call->api->settings.cluster, NODES_WAIT_MS, view);

    if (err != TALLY_OK) return err;
    err = nodes_first(&view->nodes) != NULL
              ? call_json(call, cluster_view_json(view))
              : call_fail(call, view->health.err, "%s", health_failed(&view->nodes)->diag.text);
    cluster_view_free(view);
    return err;
}

static enum tally_err answer_deadlines(struct call *call)
{
    json_t *list = NULL;
    const enum tally_err err = deadlines_ask(call->client, clock_wall_ms(), &list, &call->diag);

    if (err != TALLY_OK) return err;
    return call_json(
        call, json_pack("{s:i, s:o}", "horizon_days", NEARNESS_DAYS_MAX, "deadlines", list));
}

/* Returns {ledger, records, documents, feature_level, now_ms}. It must be fast, because every
 * list starts with this request. */
static enum tally_err answer_ledger(struct call *call)
{
    const enum tally_err err = call_ledger(call);

    if (err != TALLY_OK) return err;
    return call_json(call,
                     json_pack("{s:s, s:I, s:b, s:i, s:o}", "ledger", call->ledger->ledger,
                               "records", (json_int_t)call->ledger->records, "documents",
                               call->api->settings.documents != NULL, "feature_level",
                               (int)call->ledger->feature_level, "now_ms",
                               out_json_number(clock_wall_ms())));
}

/* Returns {copied, verified}, for the progress bar of a page that waits for the mirror. */
static enum tally_err answer_mirror(struct call *call)
{
    const struct mirror_progress progress = api_mirror_progress();

    return call_json(call, json_pack("{s:o, s:o}", "copied", out_json_number(progress.copied),
                                     "verified", out_json_number(progress.verified)));
}

/* ---- records --------------------------------------------------------------------------- */

static enum tally_err answer_record(struct call *call)
{
    if (json_object_size(call->parameters) == 1) return reads_record(call);
    return call_fail(call, TALLY_E_INVALID, "give exactly one of 'index' and 'event'");
}

/* Returns {index}: the first record at or after `time_ms`, or null if there is none yet. It is
 * found by a binary search. */
static enum tally_err answer_position(struct call *call)
{
    uint64_t index = 0;
    const enum tally_err err =
        history_since(cluster_of(call->client), call_number(call, "time_ms", 0),
                      region_arena(call->region), &index, &call->diag);

    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return err;
    return call_json(call, json_pack("{s:o}", "index",
                                     err == TALLY_OK ? out_json_number(index) : json_null()));
}

/* Writes one record on each line. Only the last list has fewer than LOG_RECORDS_MAX. */
static enum tally_err answer_log(struct call *call)
{
    FILE *out = call_stream(call, type_json);
    struct tally_log_query query;
    enum tally_err err = reads_log_query(call, &query);

    query.limit = LOG_RECORDS_MAX;
    while (err == TALLY_OK && query.limit > 0 && (query.to == 0 || query.from < query.to)) {
        const struct tally_log_result *page = NULL;

        err = cluster_calls->log(call->client, &query, &page, &call->diag);
        if (err != TALLY_OK) break;
        const uint32_t count = (uint32_t)min_u64(page->records_count, query.limit);
        const bool end = page->next >= page->size || page->next <= query.from;

        for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
            const struct bytes record = bytes_of(page->records[i].data, page->records[i].size);
            struct bytes json = {0};

            arena_reset(call->arena);
            err = record_json_encode(record, false, rule_name, call->arena, &json, &call->diag);
            if (err == TALLY_OK)
                (void)fprintf(out, "%.*s\n", (int)json.size, json.data);
            else
                err = call_blame_node(err);
        }
        query.limit = end ? 0 : query.limit - count;
        query.from = page->next;
        cluster_calls->free_result(page);
    }
    return err;
}

static enum tally_err answer_explain(struct call *call)
{
    struct output output = call->output;
    enum tally_err err = api_mirror(call->api, &call->reader, &call->diag);

    output.out = call_stream(call, type_json);
    output.json = true;
    if (err != TALLY_OK) return err;
    return explain_mirrored(&output, call->reader, call->api->settings.cluster.trust_file,
                            call_number(call, "index", 0), &call->diag);
}

/* ---- proofs ---------------------------------------------------------------------------- */

/* Proves the record that `index` or, without that, `event` names. `cosignatures` is the minimum
 * number of cosignatures in the receipt. */
static enum tally_err answer_receipt(struct call *call)
{
    const uint32_t cosignatures = (uint32_t)call_number(call, "cosignatures", 0);
    const struct tally_prove_result *result = NULL;
    uint64_t index = call_number(call, "index", UINT64_MAX);
    enum tally_err err = TALLY_OK;

    if (index == UINT64_MAX) {
        const struct tally_get_result *found = NULL;
        struct tally_hash event;

        if (!call_hash(call, "event", &event))
            return call_fail(call, TALLY_E_INVALID,
                             "the request identifies no record; add index=N or event=HASH");
        err = cluster_calls->event(call->client, event.bytes, &found, &call->diag);
        if (err == TALLY_OK) index = found->index;
        cluster_calls->free_result(found);
    }

    if (err == TALLY_OK)
        err = cluster_calls->prove(call->client, index, cosignatures, CONSOLE_PROVE_WAIT_MS,
                                   &result, &call->diag);
    if (err != TALLY_OK) return err;
    err = call_bytes(call, type_text, bytes_of(result->proof.data, result->proof.size));
    cluster_calls->free_result(result);
    return err;
}

/* Returns the proof of the count and hash of the records about exactly this subject. */
static enum tally_err answer_story(struct call *call)
{
    const struct tally_subject_result *result = NULL;
    enum tally_err err = tally_client_subject_proof(call->client, call_text(call, "subject"),
                                                    &result, &call->diag);

    if (err != TALLY_OK) return err;
    err = call_bytes(call, type_text, bytes_of(result->proof.data, result->proof.size));
    tally_client_result_free(result);
    return err;
}

/* Returns a consistency proof from the tree of the first `since` records to the newest
 * checkpoint: the proof's hashes, one per line, and a receipt under that checkpoint. */
static enum tally_err answer_growth(struct call *call)
{
    const struct tally_prove_query query = {
        .count = 1, .since = call_number(call, "since", 0), .wait_ms = CONSOLE_PROVE_WAIT_MS};
    const struct tally_prove_result *result = NULL;
    const enum tally_err err =
        tally_client_prove_many(call->client, &query, &result, &call->diag);

    if (err != TALLY_OK) return err;
    FILE *out = call_stream(call, type_text);

    for (size_t i = 0; i < result->growth_count; i++)
        (void)fprintf(out, "%s\n", OUT_HEX(result->growth[i].bytes));
    (void)fwrite(result->proof.data, 1, result->proof.size, out);
    tally_client_result_free(result);
    return TALLY_OK;
}

/* Returns the server's trust file, so that the user need not find it. */
static enum tally_err answer_trust(struct call *call)
{
    const char *path = call->api->settings.cluster.trust_file;
    struct bytes trust = {0};
    const enum tally_err err = api_trust(call->api, call->arena, &trust, &call->diag);

    if (err == TALLY_OK) return call_bytes(call, type_text, trust);
    return path == NULL || disk_exists(path) ? err : TALLY_E_NOT_FOUND;
}

/* ---- the table ------------------------------------------------------------------------- */

#define QUERY(at, ...)                                                                         \
    {"GET", at, .access = ACCESS_FULL, .of_console = true, .handle = __VA_ARGS__}
#define OF_NODES(...)          QUERY(__VA_ARGS__, .asks_nodes = true)
#define WITH(...)              ROUTE_PARAMETERS(((const struct api_field[]){__VA_ARGS__}))
#define NEEDS(parameter, kind) {parameter, .type = (kind)}
#define MAY(parameter, kind)   {parameter, .type = (kind), .optional = true}
#define MAY_TEXT(parameter)    MAY(parameter, API_TEXT)
#define RECORD                 MAY("index", API_NUMBER), MAY("event", API_HASH)
#define FILTERS                MAY_TEXT("subject"), MAY_TEXT("type")

/* The minimum number for a receipt. */
#define COSIGNATURES {"cosignatures", API_NUMBER, .optional = true, .max = LIMIT_MEMBERS}

const struct route console_queries[] = {
    OF_NODES("/api/adverse", operation_adverse, WITH(MAY("from", API_NUMBER))),
    OF_NODES("/api/approval-rule", version_past_rule, WITH(NEEDS("index", API_NUMBER))),
    OF_NODES("/api/check", answer_check,
             WITH(MAY("root", API_HASH), MAY_TEXT("environment"), MAY_TEXT("version"))),
    OF_NODES("/api/deadlines", answer_deadlines),
    OF_NODES("/api/diff", reads_diff, WITH(MAY_TEXT("from"), NEEDS("to", API_TEXT))),
    QUERY("/api/download/cancel", downloads_cancel, WITH(NEEDS("id", API_TEXT))),
    OF_NODES("/api/download/file", downloads_file, WITH(NEEDS("id", API_TEXT))),
    QUERY("/api/download/start", downloads_start,
          WITH(NEEDS("report", API_TEXT), MAY_TEXT("from"), MAY_TEXT("to"),
               MAY_TEXT("environment"), MAY_TEXT("format"), MAY_TEXT("documents"))),
    OF_NODES("/api/download/state", downloads_state, WITH(NEEDS("id", API_TEXT))),
    QUERY("/api/explain", answer_explain, WITH(NEEDS("index", API_NUMBER))),
    OF_NODES("/api/fresh-log", answer_log, WITH(FILTERS, MAY("from", API_NUMBER))),
    OF_NODES("/api/growth", answer_growth, WITH(MAY("since", API_NUMBER))),
    OF_NODES("/api/inbox", answer_inbox, WITH(MAY_TEXT("principal"))),
    OF_NODES("/api/inherited", models_inherited, WITH(NEEDS("subject", API_TEXT))),
    OF_NODES("/api/input-evidence", models_input_evidence, WITH(NEEDS("subject", API_TEXT))),
    OF_NODES("/api/inputs", batches_inputs, WITH(MAY_TEXT("from"), NEEDS("to", API_TEXT))),
    OF_NODES("/api/ledger", answer_ledger),
    OF_NODES("/api/lineage", reads_lineage, WITH(NEEDS("subject", API_TEXT))),
    OF_NODES(
        "/api/live-then", models_live_then,
        WITH(NEEDS("endpoint", API_TEXT), MAY("to", API_NUMBER), MAY("time_ms", API_NUMBER))),
    OF_NODES(
        "/api/log", answer_log,
        WITH(FILTERS, MAY("from", API_NUMBER), {"to", API_NUMBER, .optional = true, .min = 1})),
    QUERY("/api/mirror", answer_mirror),
    OF_NODES("/api/names", names_of_people),
    QUERY("/api/nodes", answer_nodes),
    OF_NODES("/api/overview", console_overview),
    OF_NODES("/api/pack/file", downloads_file, WITH(NEEDS("id", API_TEXT))),
    QUERY("/api/pack/start", downloads_start_pack, WITH(NEEDS("subject", API_TEXT))),
    QUERY("/api/pack/state", downloads_progress, WITH(NEEDS("id", API_TEXT))),
    OF_NODES("/api/pending", answer_pending, WITH(MAY_TEXT("principal"))),
    OF_NODES("/api/policies", policy_page_history),
    OF_NODES("/api/policy", policy_page_describe),
    OF_NODES("/api/policy-outlook", policy_page_outlook),
    OF_NODES("/api/policy-record", policy_page_record, WITH(NEEDS("index", API_NUMBER))),
    OF_NODES("/api/policy-version", policy_page_version,
             WITH(NEEDS("version", API_NUMBER), MAY("against", API_NUMBER))),
    OF_NODES("/api/position", answer_position, WITH(NEEDS("time_ms", API_NUMBER))),
    OF_NODES("/api/receipt", answer_receipt, WITH(RECORD, COSIGNATURES)),
    OF_NODES("/api/receipts", batches_receipts, WITH(NEEDS("indexes", API_TEXT), COSIGNATURES)),
    OF_NODES("/api/record", answer_record, WITH(RECORD)),
    OF_NODES("/api/records", models_records,
             WITH(FILTERS, MAY_TEXT("related"), MAY_TEXT("name"), MAY_TEXT("kind"),
                  MAY("root", API_HASH), MAY_TEXT("only"),
                  {"limit", API_NUMBER, .optional = true, .max = MODELS_PAGE_MAX},
                  MAY("to", API_NUMBER))),
    OF_NODES("/api/review", reads_pending,
             WITH(MAY_TEXT("version"), MAY_TEXT("environment"), MAY_TEXT("principal"),
                  MAY("unrequested", API_FLAG))),
    OF_NODES("/api/roles", roles_list),
    OF_NODES("/api/search", search_records,
             WITH(FILTERS, MAY_TEXT("text"), MAY_TEXT("person"), MAY("event", API_HASH),
                  MAY_TEXT("only"), MAY("reasons", API_FLAG), MAY("from", API_NUMBER),
                  {"limit", API_NUMBER, .optional = true, .min = 1, .max = SEARCH_PAGE_MAX},
                  MAY("to", API_NUMBER))),
    OF_NODES("/api/search-names", names_search,
             WITH(NEEDS("text", API_TEXT), MAY_TEXT("versions"), MAY("to", API_NUMBER))),
    OF_NODES("/api/service-change", operation_change, WITH(NEEDS("index", API_NUMBER))),
    OF_NODES("/api/serving", console_serving, WITH(MAY_TEXT("model"))),
    OF_NODES("/api/states", models_states,
             WITH(NEEDS("version", API_TEXT), MAY_TEXT("environments"),
                  MAY("thresholds", API_NUMBER))),
    OF_NODES("/api/status", reads_status, WITH(MAY_TEXT("environment"))),
    OF_NODES("/api/story", answer_story, WITH(NEEDS("subject", API_TEXT))),
    OF_NODES("/api/strict-status", answer_strict_status),
    OF_NODES("/api/subject", answer_subject, WITH(NEEDS("subject", API_TEXT))),
    QUERY("/api/trust", answer_trust),
    OF_NODES("/api/undone-releases", models_undone_releases, WITH(MAY_TEXT("subject"))),
    QUERY("/api/verifier", verifier_copy_state),
    QUERY("/api/verifier/file", verifier_copy_file),
    OF_NODES("/api/version", models_version, WITH(NEEDS("version", API_TEXT))),
    OF_NODES("/api/version-stops", version_past_stops,
             WITH(NEEDS("version", API_TEXT), MAY_TEXT("environments"))),
    {0},
};
