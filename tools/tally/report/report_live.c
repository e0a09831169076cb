/* report live: one row for everything that is serving, and whether it may run. */
#include <jansson.h>

#include "base/count.h"
#include "base/map.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "governance/eligibility/mismatch.h"
#include "output/out.h"
#include "report/serving.h"
#include "status/answer.h"

/* What the state lacks. */
struct live {
    text_set deployed; /* the endpoints at which a deployment was ever started */
    MAP_OF(const char *)
    claims; /* claim_key() -> the version that its newest observation names */
};

enum { CLAIM_KEY_SIZE = LIMIT_SUBJECT_SIZE + 1 + OUT_HEX_SIZE };

static const char *claim_key(const char *endpoint, const struct tally_hash *root,
                             char to[CLAIM_KEY_SIZE])
{
    (void)snprintf(to, CLAIM_KEY_SIZE, "%s %s", endpoint, OUT_HEX(root->bytes));
    return to;
}

static enum tally_err live_record(struct report *report, const struct replay_item *item)
{
    struct live *live = report->state;
    const struct event *event = &item->event;
    char key[CLAIM_KEY_SIZE];

    if (!report_inside(report, item->record.time_ms) || event->deployment.stopped)
        return TALLY_OK;
    if (event->type == EVENT_DEPLOYMENT_STARTED) {
        (void)text_set_add(report->region, &live->deployed, event->subject);
        return TALLY_OK;
    }
    const char **claim =
        MAP_PUT(report->arena, &live->claims,
                claim_key(event->subject, &event->deployment.manifest_root, key));
    json_t *payload = claim == NULL ? NULL : report_payload(item);

    if (payload == NULL) return TALLY_E_NO_MEMORY;
    if (*claim == NULL || !out_is(payload, "claimed_version", *claim))
        *claim = arena_strdup(report->arena, out_text_in(payload, "claimed_version"));
    json_decref(payload);
    return *claim == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Columns that later releases added come last, because programs may count them. */
static const char *const live_columns[] = {"endpoint",    "environment",   "state",
                                           "version",     "manifest_root", "since",
                                           "deployment",  "observed_root", "observed_version",
                                           "observed",    "under_way",     "may_run",
                                           "why",         "warning",       "alias",
                                           "serving",     "checked_root",  "reason",
                                           "valid_until", "warnings",      "replicas",
                                           NULL};

/* What one row shows. Each of the items may be NULL. */
struct line {
    const char *state;
    const struct served *deployed; /* live, being rolled out, or the target of the alias */
    const struct served *seen;
    const struct served *checked; /* the one of the two that the answer is about */
};

static void set_deployed(json_t *row, const struct served *item)
{
    out_set_text(row, "version", item->version);
    out_set_text(row, "deployment", item->name);
    out_put(row, "manifest_root", out_json_hash(item->manifest_root.bytes));
    out_put(row, "since", out_json_time(item->time_ms));
}

static void set_seen(const struct report *report, json_t *row, const char *endpoint,
                     const struct served *item)
{
    const struct live *live = report->state;
    char key[CLAIM_KEY_SIZE];
    const char **claim = MAP_GET(&live->claims, claim_key(endpoint, &item->manifest_root, key));

    if (claim != NULL) out_set_text(row, "observed_version", *claim);
    out_put(row, "observed_root", out_json_hash(item->manifest_root.bytes));
    out_put(row, "observed", out_json_time(item->time_ms));
}

/* Lists the replicas that serve the artifact. */
static void set_replicas(json_t *row, const struct endpoint *served,
                         const struct tally_hash *root)
{
    for (uint32_t i = 0; i < served->count; i++) {
        const struct served *item = &served->items[i];
        const char *earlier = out_text_in(row, "replicas");

        if (item->how == SERVED_OBSERVED && item->name[0] != '\0' &&
            hash_equal(&item->manifest_root, root))
            out_putf(row, "replicas", "%s%s%s", earlier, earlier[0] == '\0' ? "" : " ",
                     item->name);
    }
}

/* Returns false if the answer is not valid text. */
static bool set_answer(json_t *row, const struct served *item,
                       const struct tally_answer *answer)
{
    json_t *members = answer_add_json(json_object(), answer);

    if (members == NULL) return false;
    if (answer->valid_until_ms == 0) (void)json_object_del(members, "valid_until");
    (void)json_object_update_existing_new(row, members); /* those that are columns */
    out_set_text(row, "may_run", answer->check.answer == TALLY_OK ? "yes" : "no");
    out_set_text(row, "serving", tally_serving_how_name((enum tally_serving_how)item->how));
    out_put(row, "checked_root", out_json_hash(item->manifest_root.bytes));
    return true;
}

static enum tally_err add_line(struct report *report, const struct report_target *target,
                               struct line line)
{
    const struct served *rollout = endpoint_find(&target->served, SERVED_ROLLOUT, NULL);
    struct eligibility eligibility;
    const enum tally_err err =
        line.checked == NULL
            ? TALLY_OK
            : report_serving_answer(report, target, line.checked, &eligibility);

    if (err != TALLY_OK) return err;
    json_t *row = json_object();
    for (size_t i = 0; live_columns[i] != NULL; i++)
        out_put(row, live_columns[i], json_string(""));
    out_put(row, "warnings", json_array());
    out_set_text(row, "endpoint", target->endpoint);
    out_set_text(row, "alias", target->alias);
    out_set_text(row, "environment", target->environment);
    out_set_text(row, "state", line.state);
    if (rollout != NULL) out_set_text(row, "under_way", rollout->version);
    if (line.deployed != NULL) set_deployed(row, line.deployed);
    if (line.seen != NULL) {
        set_seen(report, row, target->endpoint, line.seen);
        set_replicas(row, &target->served, &line.seen->manifest_root);
    }
    if (line.checked == NULL || set_answer(row, line.checked, &eligibility.answer))
        return report_add(report, row);
    json_decref(row);
    return TALLY_E_NO_MEMORY;
}

/* An artifact has one row for all its observations, which is that of its deployment if it has
 * one. */
static struct line line_of(const struct live *live, const struct report_target *target,
                           const struct served *item)
{
    const struct endpoint *served = &target->served;
    struct line line = {.checked = item,
                        .seen = endpoint_find(served, SERVED_OBSERVED, &item->manifest_root)};

    if (item->how == SERVED_OBSERVED) {
        const bool ever_deployed = MAP_GET(&live->deployed, target->endpoint) != NULL;

        if (endpoint_count(served, SERVED_LIVE) == 1)
            line.deployed = endpoint_find(served, SERVED_LIVE, NULL);
        line.state = mismatch_is(served, ever_deployed, item) ? "differs" : "only observed";
        return line;
    }
    line.deployed = item;
    if (item->how == SERVED_LIVE)
        line.state = line.seen == NULL ? "deployed" : "observed";
    else
        line.state = item->how == SERVED_ROLLOUT ? "rolling out" : "alias";
    return line;
}

/* Observations come first, because they are the best evidence of what the endpoint serves. */
static enum tally_err add_target(struct report *report, const struct report_target *target)
{
    static const enum served_how order[] = {SERVED_OBSERVED, SERVED_LIVE, SERVED_ROLLOUT,
                                            SERVED_ALIAS};
    const struct endpoint *served = &target->served;
    enum tally_err err = TALLY_OK;

    if (served->count == endpoint_count(served, SERVED_ROLLOUT))
        err = add_line(report, target, (struct line){.state = "nothing"});
    for (size_t k = 0; k < COUNT(order); k++) {
        for (uint32_t i = 0; i < served->count && err == TALLY_OK; i++) {
            const struct served *item = &served->items[i];

            if (item->how == order[k] && !served_is_repeat(served, item))
                err = add_line(report, target, line_of(report->state, target, item));
        }
    }
    return err;
}

static enum tally_err live_state(struct report *report)
{
    return report_serving_visit(report, add_target);
}

static const enum event_type types[] = {EVENT_DEPLOYMENT_STARTED, EVENT_DEPLOYMENT_OBSERVED, 0};
const struct report_kind report_live = {.command = "report live",
                                        .columns = live_columns,
                                        .head = 6,
                                        .state_size = sizeof(struct live),
                                        .types = types,
                                        .record = live_record,
                                        .state = live_state,
                                        .state_of_moment = true};
