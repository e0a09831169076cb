/* /v1/requests and /v1/endpoints. */
#include <jansson.h>

#include "auditor/status/facts_json.h"
#include "base/scoped.h"
#include "client/read/confirmation_output.h"
#include "governance/eligibility/mismatch.h"
#include "governance/rules/release/requests.h"
#include "ledger/answers/approval_check.h"
#include "ledger/answers/check.h"
#include "ledger/views/place.h"
#include "output/out.h"
#include "server/api/resources/resource.h"
#include "server/api/schemas.h"

/* ---- requests ---- */

enum state { OPEN, PROMOTED, REJECTED, WITHDRAWN, SUPERSEDED, EXPIRED, OUTDATED, STUCK };
static const char *const request_states[] = {"open",      "promoted",   "rejected",
                                             "withdrawn", "superseded", "expired",
                                             "outdated",  "stuck",      NULL};

struct judged {
    struct request_subject subject;
    struct tally_approval row;
    const struct tally_demand_facts *demand_facts; /* one for each demand of `row` */
    struct tally_vote votes[REQUEST_APPROVALS_MAX];
    enum state state;
};

/* The state as far as the rule for open requests decides it. OPEN can still become STUCK. */
static enum tally_err find_end(struct view *view, const char *version,
                               const struct request *request, enum state *ret_state)
{
    static const enum state closed[] = {[REQUEST_REJECTED] = REJECTED,
                                        [REQUEST_WITHDRAWN] = WITHDRAWN,
                                        [REQUEST_DONE] = PROMOTED};
    static const enum state ended[] = {[REQUEST_END_SUPERSEDED] = SUPERSEDED,
                                       [REQUEST_END_EXPIRED] = EXPIRED,
                                       [REQUEST_END_POLICY] = OUTDATED};
    const struct approval_check *checker = &view->checker;
    enum request_end end = REQUEST_END_NONE;
    const enum tally_err err =
        requests_end(&checker->govern, checker->governance.level, version, request, &end);

    *ret_state = end == REQUEST_END_CLOSED ? closed[request->state] : ended[end];
    if (*ret_state == OPEN && !requests_policy_same(&checker->govern, &request->policy_digest))
        *ret_state = OUTDATED;
    return err;
}

/* Completes a request whose state find_end() has set, as `tally pending` does. */
static enum tally_err judge(struct view *view, const char *version, struct judged *judged)
{
    const struct entries *entries = &view->entries;
    struct request_subject *subject = &judged->subject;
    const struct request *request = &subject->request;
    struct tally_approval *row = &judged->row;
    bool found = false;

    *row = (struct tally_approval){
        .version = version,
        .environment = (const char *)arena_copy(entries->arena, request->environment).data,
        .stuck = ""};
    if (row->environment == NULL) return TALLY_E_NO_MEMORY;
    memcpy(row->manifest_root, request->manifest_root.bytes, sizeof row->manifest_root);
    enum tally_err err = stage_get(entries, version, request->environment, &subject->stage);

    if (err == TALLY_OK)
        err = subject_state_find(entries, version, strlen(version), &found,
                                 &subject->subject_state);
    if (err == TALLY_OK)
        err = request_row_fill(&view->checker, &request->name, subject, row, judged->votes);
    if (err != TALLY_OK || judged->state != OPEN) return err;
    if (row->stuck[0] == '\0') err = approval_check_try(&view->checker, row, judged->votes);
    judged->demand_facts = view->checker.demand_facts;
    if (row->stuck[0] != '\0') judged->state = STUCK;
    return err;
}

enum tally_err view_request_open(struct view *view, const char *version,
                                 const struct tally_hash *name, bool *ret_open)
{
    struct judged judged = {.state = STUCK};
    bool found = false;
    enum tally_err err = request_get(&view->entries, name, &found, &judged.subject.request);

    if (err == TALLY_OK && found)
        err = find_end(view, version, &judged.subject.request, &judged.state);
    if (err == TALLY_OK && judged.state == OPEN) err = judge(view, version, &judged);
    *ret_open = judged.state == OPEN;
    return err;
}

/* The state has only the number of a request's subject. That is usually one of the few
 * versions that are stored with the artifact, which cost less to read than the record. */
static enum tally_err find_version(struct view *view, const struct item *item,
                                   const struct request *request, const char **ret_version)
{
    struct replay_item record;
    struct content content = {.first = ""};
    enum tally_err err = content_get(&view->entries, &request->manifest_root, &content);

    for (uint32_t i = 0; i < content.versions.count && err == TALLY_OK; i++) {
        struct subject_state state = {.list = 0};
        bool found = false;

        *ret_version = content.versions.items[i];
        err = subject_state_find(&view->entries, *ret_version, strlen(*ret_version), &found,
                                 &state);
        if (found && state.list == request->list) return err;
    }
    if (err == TALLY_OK) err = view_record(view, item->index, &record);
    if (err == TALLY_OK) *ret_version = record.event.subject;
    return err;
}

static void accept_request(struct view *view, const struct judged *judged)
{
    const struct request *request = &judged->subject.request;
    const struct tally_approval *row = &judged->row;
    const bool open = judged->state == OPEN;
    const bool is_counted = open || request->has_counted;
    json_t *votes = json_array(), *demands = json_array();

    for (size_t i = 0; i < row->votes_count; i++) {
        const struct tally_vote *vote = &row->votes[i];

        view_append(view, votes,
                    json_pack("{s:s, s:o, s:o, s:o, s:o}", "by", vote->by, "time",
                              out_json_time(vote->time_ms), "event", out_json_hash(vote->event),
                              "counts",
                              is_counted ? json_boolean(vote->lost[0] == '\0') : json_null(),
                              "lost", resource_text(text_bytes(vote->lost))));
    }
    for (size_t i = 0; open && i < row->demands_count; i++) {
        json_t *demand = json_pack("{s:s, s:o}", "text", row->demands[i].text, "lacks",
                                   resource_text(text_bytes(row->demands[i].lacks)));

        view_append(view, demands, facts_json_put_demand(demand, &judged->demand_facts[i]));
    }
    view_accept(
        view,
        json_pack("{s:s, s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "environment",
                  row->environment, "manifest_root", resource_hash(&request->manifest_root),
                  "state", request_states[judged->state], "why",
                  resource_text(text_bytes(judged->state >= SUPERSEDED ? row->stuck : "")),
                  "expires", out_json_time_or_null(request->expires_ms), "approvals", votes,
                  "approvals_needed", open ? json_integer(row->votes_needed) : json_null(),
                  "approvals_missing", open ? json_integer(row->votes_missing) : json_null(),
                  "requirements", demands));
}

static bool wants_version(const struct view *view, const char *version)
{
    const char *model = view_filter(view, "model");

    return view_wants(view, "version", version) &&
           (model == NULL || subject_same_top(model, version));
}

static enum tally_err describe_request(struct view *view, const struct item *item)
{
    struct judged judged;
    struct request *request = &judged.subject.request;
    const char *version = "";
    bool found = false;
    enum tally_err err = request_get(&view->entries, &item->hash, &found, request);

    if (err != TALLY_OK || !found ||
        !view_wants_bytes(view, "environment", request->environment) ||
        !view_wants_bytes(view, "requester", request->by.items[0]))
        return err;
    if (request->state != REQUEST_OPEN) { /* its state does not depend on the version */
        err = find_end(view, version, request, &judged.state);
        if (!view_wants(view, "state", request_states[judged.state])) return err;
    }
    if (err == TALLY_OK) err = find_version(view, item, request, &version);
    if (err != TALLY_OK || !wants_version(view, version)) return err;
    err = find_end(view, version, request, &judged.state);
    if (err != TALLY_OK ||
        !(view_wants(view, "state", request_states[judged.state]) ||
          (judged.state == OPEN && view_wants(view, "state", request_states[STUCK]))))
        return err;
    err = judge(view, version, &judged);
    if (err == TALLY_OK && view_wants(view, "state", request_states[judged.state]))
        accept_request(view, &judged);
    return err;
}

SCHEMA(vote, "RequestApproval", "An approval that was not withdrawn.", TEXT("by", "The voter."),
       TIME("time", "The time of the approval."), HASH("event", "The hash of its event."),
       FLAG("counts",
            "Whether it counts, or counted for the promotion. It is null unless the request is "
            "open, or was promoted at feature level 7 or later.",
            OR_NULL),
       TEXT("lost", "Why it has stopped counting.", OR_NULL));
SCHEMA(demand, "RequestRequirement", "A condition of the promotion.",
       TEXT("text", "The requirement, for people."),
       TEXT("lacks", "What is missing, or null if it is met.", OR_NULL), DEMAND_FACT_FIELDS);
static const struct api_field requests_fields[] = {
    ITEM_FIELDS,
    TEXT("environment", "The name of the environment."),
    HASH("manifest_root", "The manifest root of the version, which is the `subject`."),
    TEXT("state",
         "Only an open request can complete. A request is outdated if the policy has changed, "
         "and stuck if its version or its evidence prevents it.",
         .words = request_states),
    TEXT("why", "Why it cannot complete although nobody has closed it.", OR_NULL),
    TIME("expires", "When the request expires.", OR_NULL),
    LIST("approvals", &vote, "The approvals that it has received."),
    NUMBER("approvals_needed", "How many the policy requires; null unless it is open.",
           OR_NULL),
    NUMBER("approvals_missing", "How many of those are missing; likewise.", OR_NULL),
    LIST("requirements", &demand, "The requirements; empty unless it is open."),
};
static const struct api_field requests_filters[] = {
    FILTER("model", "List only the requests for versions of this model."),
    FILTER("version", "List only the requests for this version, given as MODEL/VERSION."),
    FILTER("environment", "List only the requests for this environment."),
    FILTER("requester", "List only the requests of this principal."),
    FILTER("state", "List only requests in this state.", .words = request_states),
    LIST_PARAMETERS,
};
RESOURCE(requests, "Requests", "ApprovalRequest", "an approval request", "approval requests",
         NULL, .tag = 'q', .describe = describe_request);

/* ---- endpoints ---- */

enum { IDLE, SERVING, REFUSED };
static const char *const endpoint_states[] = {"idle", "serving", "refused", NULL};
static const char *const ways[] = {"live", "rollout", "observed", NULL};

/* Adds the warning of `tally status` about an observed artifact that is not deployed. */
static enum tally_err warn_of_mismatch(struct view *view, const struct place *place,
                                       const struct served *served, struct tally_answer *answer)
{
    const struct mirror_query query = {MIRROR_SUBJECT, .text = place->subject,
                                       .type = EVENT_DEPLOYMENT_STARTED, .allowed = true,
                                       .limit = 1};
    struct mirror_matches started = {.count = 0};

    if (!mismatch_is(&place->served, true, served)) return TALLY_OK;
    const enum tally_err err = mirror_find(view->call->reader, &query, view->entries.arena,
                                           &started, &view->call->diag);

    if (err != TALLY_OK || started.count == 0) return err;
    return mismatch_warn(place->subject, served, view->entries.arena, answer);
}

/* Adds when an observation was last confirmed. Its claim is only in its record. */
static enum tally_err put_confirmation(struct view *view, const struct served *served,
                                       json_t *json)
{
    struct confirmation confirmation = {.count = 0};
    struct replay_item item;

    if (served->how == SERVED_OBSERVED) {
        TRY(mirror_record(view->call->reader, served->index, view->entries.arena, &item,
                          &view->call->diag));
        const struct observed_claim claim = observed_claim_of(&item.event, served->time_ms);

        confirmation = confirmation_at(observed_last_of(&claim), view->checker.govern.time_ms);
    }
    return confirmation_put_json(json, confirmation) ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* Appends one artifact, and updates the endpoint's state and whether it matches the filters. */
static enum tally_err put_served(struct view *view, const struct place *place,
                                 const struct served *served, json_t *list, int *state,
                                 bool *wanted)
{
    struct eligibility_question question = {.root = served->manifest_root,
                                            .environment = text_bytes(place->environment),
                                            .endpoint = place_endpoint(place)};
    struct tally_answer answer;
    enum tally_err err =
        check_model_of(&view->entries, &place->served, served, &question.model);

    if (err == TALLY_OK) err = view_answer(view, question, &answer);
    if (err == TALLY_OK) err = warn_of_mismatch(view, place, served, &answer);
    if (err != TALLY_OK) return err;
    const char *version = served->version[0] != '\0' ? served->version : answer.check.version;

    if (*state != REFUSED) *state = answer.check.answer == TALLY_OK ? SERVING : REFUSED;
    if (version[0] != '\0' && wants_version(view, version)) *wanted = true;
    json_t *json = json_pack(
        "{s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "how",
        tally_serving_how_name((enum tally_serving_how)served->how), "name",
        resource_text(text_bytes(served->name)), "version", resource_text(text_bytes(version)),
        "manifest_root", resource_hash(&served->manifest_root), "index",
        out_json_number(served->index), "time", out_json_time(served->time_ms), "answer",
        view_brief_answer(view, &answer));

    err = put_confirmation(view, served, json);
    view_append(view, list, json);
    return err;
}

static enum tally_err describe_endpoint(struct view *view, const struct item *item)
{
    struct place place;
    int state = IDLE;
    bool wanted = view_filter(view, "model") == NULL && view_filter(view, "version") == NULL;
    enum tally_err err = place_of_endpoint(&view->entries, item->subject, &place);

    if (err != TALLY_OK || !view_wants(view, "environment", place.environment)) return err;
    json_t *list = json_array();

    for (uint32_t i = 0; i < place.served.count && err == TALLY_OK; i++)
        err = put_served(view, &place, &place.served.items[i], list, &state, &wanted);
    if (wanted && view_wants(view, "state", endpoint_states[state]))
        view_accept(view, json_pack("{s:s, s:s, s:O}", "environment", place.environment,
                                    "state", endpoint_states[state], "serving", list));
    json_decref(list);
    return err;
}

SCHEMA(served, "EndpointArtifact", "An artifact at an endpoint.",
       TEXT("how", "How the artifact is serving.", .words = ways),
       TEXT("name", "The name of the deployment, or of the observed replica.", OR_NULL),
       TEXT("version", "The subject of the version, if one is known.", OR_NULL),
       HASH("manifest_root", "The manifest root of the artifact."),
       NUMBER("index", "The record since which it is serving in this way."),
       TIME("time", "The time of that record."),
       TIME("last_confirmed", "The same time, if it is an observation.", OR_NULL),
       TIME("observation_overdue_since",
            "Since when the observation is overdue. Its replica may have stopped, or may still "
            "be running.",
            OR_NULL),
       PART("answer", &brief_answer_schema, "Whether it may run there."));
static const struct api_field endpoints_fields[] = {
    ITEM_FIELDS,
    TEXT("environment", "The name of its environment."),
    TEXT("state",
         "It is refused if one of its artifacts may not run, and idle if it has none. An "
         "overdue observation still counts.",
         .words = endpoint_states),
    LIST("serving", &served, "Its artifacts."),
};
static const struct api_field endpoints_filters[] = {
    NAME_FILTER,
    FILTER("environment", "List only the endpoints of this environment."),
    FILTER("model", "List only endpoints that serve a version of this model."),
    FILTER("version", "List only endpoints that serve this version, given as MODEL/VERSION."),
    FILTER("state", "List only endpoints in this state.", .words = endpoint_states),
    LIST_PARAMETERS,
};
RESOURCE(endpoints, "Endpoints", "Endpoint", "an endpoint", "endpoints", "chat",
         .kind = SUBJECT_ENDPOINT, .tag = 'w', .describe = describe_endpoint);
