/* The routes that read the ledger's current state, and the reviews. */
#include <jansson.h>

#include "auditor/log/cluster.h"
#include "auditor/review/review_json.h"
#include "auditor/review/subject_state.h"
#include "auditor/status/overview.h"
#include "output/out.h"
#include "server/api/api_mirror.h"
#include "server/api/diff_turns.h"
#include "server/api/guard.h"
#include "server/api/reads.h"
#include "server/api/routes.h"
#include "server/api/schemas.h"

#define ENVIRONMENT                                                                            \
    TEXT("environment", "List only the environment with this name.", MAYBE,                    \
         .example = "production")

/* ---- health and ledger ---- */

static enum tally_err get_health(struct call *call)
{
    return call_json(call, json_pack("{s:b}", "running", true));
}

SCHEMA(health, "Health", "The server is running.", FLAG("running", "This is always true."));
const struct route route_health = {
    "GET",
    "/v1/health",
    "getHealth",
    "Check that the server is running",
    "This route is for liveness probes. It does not contact the nodes.",
    .access = ACCESS_NONE,
    .response = &health,
    .handle = get_health,
};

static enum tally_err get_ledger(struct call *call)
{
    const enum tally_err err = call_ledger(call);
    const struct tally_status_result *result = call->ledger;

    if (err != TALLY_OK) return err;
    return call_json(call, json_pack("{s:s, s:o, s:o, s:o}", "ledger", result->ledger,
                                     "ledger_id", out_json_hash(result->ledger_id),
                                     "feature_level", out_json_number(result->feature_level),
                                     "records", out_json_number(result->records)));
}

SCHEMA(ledger, "Ledger", "The identity and size of the ledger.",
       TEXT("ledger", "The name of the ledger."),
       HASH("ledger_id",
            "Its id. A client that signs takes the id from its own trust file instead."),
       NUMBER("feature_level", "The feature level in force."),
       NUMBER("records", "The number of records that the responding node has."));
const struct route route_ledger = {
    "GET",
    "/v1/ledger",
    "getLedger",
    "Get the name and size of the ledger",
    "Any node may respond. To follow only new records, use `records` as the first `from`.",
    .access = ACCESS_GATE,
    .response = &ledger,
    .handle = get_ledger,
};

/* ---- status and live ---- */

enum tally_err reads_status(struct call *call)
{
    struct tally_serving_query query = {.strict = call_flag(call, "strict")};
    struct overview_serving serving;
    struct overview_notices notices;
    enum tally_err err = call_environment(call, &query.environment);

    if (err != TALLY_OK) return err;
    err = overview_read_serving(&call->output, call->client, query, call->region, &serving);
    if (err != TALLY_OK) return err;
    if (call->route == &route_live) return call_json(call, overview_json(&serving, NULL));

    overview_add_gates(&serving, call->region);
    overview_read_notices(&call->output, call->client, "", call->region, &notices);
    notices.outlook = policy_outlook_read(cluster_of(call->client), call->region);
    notices.replaced = replaced_approvals_read(&serving, call->region);
    err = call_json(call, overview_json(&serving, &notices));
    overview_close_notices(&notices);
    return err;
}

static const struct api_field overview_parameters[] = {
    ENVIRONMENT,
    FLAG("strict", "An entry with a warning may not run.", MAYBE),
};
static const struct route_error overview_errors[] = {
    {404, .text = "The environment is not registered."}, {0}};
READ_ROUTE(route_status, reads_status, "/v1/status", "getStatus",
           "List what is serving and what needs attention",
           "The status is 200 even if an entry may not run, so read `may_run`.",
           .asks_nodes = true, ROUTE_PARAMETERS(overview_parameters),
           .response = &status_schema, .errors = overview_errors);
READ_ROUTE(route_live, reads_status, "/v1/live", "getLive", "List what is serving",
           "The result has only the first two members of /v1/status, and needs fewer queries.",
           .asks_nodes = true, ROUTE_PARAMETERS(overview_parameters), .response = &live_schema,
           .errors = overview_errors);

/* ---- pending ---- */

enum tally_err reads_review(struct call *call, struct review_query query)
{
    struct review *review = NULL;
    json_t *json = NULL;
    enum tally_err err = call_environment(call, &query.environment);

    if (err == TALLY_OK)
        err = call_subject(call, "principal", SUBJECT_PRINCIPAL, &query.person);
    if (err == TALLY_OK) err = call_subject(call, "version", SUBJECT_VERSION, &query.version);
    if (err == TALLY_OK) err = review_read(call->client, &query, &review, &call->diag);
    if (err == TALLY_OK) err = review_json(review, &json, &call->diag);
    review_close(review);
    return err == TALLY_OK ? call_json(call, json) : err;
}

static enum tally_err answer_pending(struct call *call)
{
    const struct documents *store = call_documents(call);

    return reads_review(call,
                        (struct review_query){.all = call_flag(call, "all"),
                                              .unrequested = call_flag(call, "unrequested"),
                                              .with_documents = store != NULL,
                                              .store = store});
}

enum tally_err reads_pending(struct call *call)
{
    return diff_turns_run(call, answer_pending);
}

static const struct api_field pending_parameters[] = {
    TEXT("principal", "List the items that wait for this principal.", MAYBE,
         .example = "alice"),
    TEXT("version", "List only the requests for this version, given as MODEL/VERSION.", MAYBE),
    ENVIRONMENT,
    FLAG("all", "Also list requests that do not wait for the principal.", MAYBE),
};
READ_ROUTE(route_pending, reads_pending, "/v1/pending", "getPending",
           "List the open approval requests and tasks",
           "If the server has a document store, the result includes reasons, comments, model "
           "cards and names.",
           .asks_nodes = true, ROUTE_PARAMETERS(pending_parameters),
           .response = &pending_schema,
           ROUTE_ERRORS({404, .text = "The version is not registered."}));

/* ---- a decided review ---- */

static enum tally_err answer_decided(struct call *call)
{
    const struct records records = {
        .cluster = cluster_of(call->client), .arena = call->arena, .diag = &call->diag};
    const struct documents *store = call_documents(call);
    struct review_query query = {.with_documents = store != NULL, .store = store};
    struct review_decisions decisions = {0};
    struct decided_review decided = {0};
    json_t *json = NULL;
    enum tally_err err = call_environment(call, &query.environment);

    if (err == TALLY_OK) err = call_subject(call, "version", SUBJECT_VERSION, &query.version);
    if (err == TALLY_OK)
        err = review_decisions_read(records, &query, call_number(call, "record", 0),
                                    call->region, &decisions);
    if (err == TALLY_OK)
        err =
            decided_read(call->client, call->reader, &query, &decisions, &decided, &call->diag);
    if (err == TALLY_OK) err = decided_json(&decided, &json, &call->diag);
    review_close(decided.review);
    return err == TALLY_OK ? call_json(call, json) : err;
}

/* The call waits for the mirror before it takes a turn, so that it delays no open review. */
static enum tally_err get_decided(struct call *call)
{
    const enum tally_err err = api_mirror_current(call, &call->reader);

    return err == TALLY_OK ? diff_turns_run(call, answer_decided) : err;
}

static const struct api_field decided_parameters[] = {
    TEXT("version", "The version, given as MODEL/VERSION.", .example = "scorer/1"),
    TEXT("environment", "Consider only the decisions for this environment.", MAYBE),
    NUMBER("record",
           "The record of a decision or a vote. The default is the last promotion, rejection "
           "or withdrawn request.",
           MAYBE, .min = 1),
};
READ_ROUTE(route_decided, get_decided, "/v1/decided-review", "getDecidedReview",
           "Get a review as it was at a decision",
           "The server replays its copy of the log up to the decision. `since` says what has "
           "happened afterwards.",
           .asks_nodes = true, ROUTE_PARAMETERS(decided_parameters),
           .response = &decided_schema,
           ROUTE_ERRORS({404, .text = "The version has no such decision."}));

/* ---- subjects ---- */

enum tally_err reads_subject(struct call *call, const char *subject)
{
    const struct tally_subject_result *result = NULL;
    enum tally_err err = cluster_calls->subject(call->client, subject, &result, &call->diag);

    if (err != TALLY_OK) return err;
    const struct records records = {.cluster = cluster_of(call->client), .arena = call->arena};
    const struct dossier_texts states = subject_states(records, subject, call->region);
    json_t *object = subject_states_json(subject, result, &states);

    cluster_calls->free_result(result);
    return call_json(call, object);
}

static enum tally_err get_subject(struct call *call)
{
    const char *subject = NULL;
    const enum tally_err err = call_subject(call, "name", SUBJECT_ANY, &subject);

    return err == TALLY_OK ? reads_subject(call, subject) : err;
}

SCHEMA(subject_schema, "Subject", "The output of `tally get --subject --json`.",
       TEXT("subject", "The subject."), HASH("event_hash", "The event that registered it."),
       HASH("head", "The last event that changed its state."),
       NUMBER("index", "The record of that event."),
       NUMBER("events", "The number of events about it."),
       HASH("manifest_root", "The manifest root of its artifact.", MAYBE),
       TEXT("state",
            "Texts for people: what is recorded against it, and the state of a version in each "
            "environment.",
            .list = true, MAYBE));

static const struct api_field subject_parameters[] = {
    TEXT("name", "The subject.", .example = "environment/production"),
};
READ_ROUTE(route_subject, get_subject, "/v1/subjects", "getSubject",
           "Get the state of a subject",
           "The result names the event that registered the subject, and its latest change.",
           .asks_nodes = true, ROUTE_PARAMETERS(subject_parameters),
           .response = &subject_schema,
           ROUTE_ERRORS({404, .text = "The subject is not registered."}));
