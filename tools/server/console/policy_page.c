#include "server/console/policy_page.h"

#include <jansson.h>

#include "auditor/explain/policy_history.h"
#include "auditor/explain/policy_json.h"
#include "auditor/log/cluster.h"
#include "auditor/status/policy_outlook.h"
#include "base/os/clock.h"
#include "client/read/history.h"
#include "formats/record/record.h"
#include "output/out.h"
#include "server/api/api_mirror.h"

enum tally_err policy_page_describe(struct call *call)
{
    struct history_policy now;
    const enum tally_err err =
        history_policy_now(cluster_of(call->client), call->arena, &now, &call->diag);

    if (err != TALLY_OK) return err;
    json_t *object = json_pack("{s:I}", "version", (json_int_t)now.version);

    if (!now.is_any) return call_json(call, object);
    out_put(object, "digest", out_json_hash(now.digest.bytes));
    return call_json(call, out_extended(object, policy_json(&now.policy)));
}

static enum tally_err send_rules(struct call *call, const struct event *event)
{
    struct policy policy;

    if (policy_decode(event_policy(event), call->arena, &policy, NULL) != TALLY_OK)
        return call_fail(call, TALLY_E_NOT_FOUND, "the record contains no valid policy");
    return call_json(call, policy_json(&policy));
}

enum tally_err policy_page_record(struct call *call)
{
    const struct tally_get_result *found = NULL;
    struct event event = {0};
    struct record record;
    enum tally_err err =
        tally_client_get(call->client, call_number(call, "index", 0), &found, &call->diag);

    if (err != TALLY_OK) return err;
    err = record_decode(bytes_of(found->record.data, found->record.size), call->arena, &record,
                        &call->diag);
    if (err == TALLY_OK && record.kind == RECORD_EVENT)
        err = record_event(&record, call->arena, &event, &call->diag);
    err = err == TALLY_OK ? send_rules(call, &event) : call_blame_node(err);
    tally_client_result_free(found);
    return err;
}

static enum tally_err read_history(struct call *call, struct policy_history *ret_history)
{
    const uint64_t now_ms = clock_wall_ms();
    const enum tally_err err = api_mirror_current(call, &call->reader);

    if (err != TALLY_OK) return err;
    return policy_history_read(call->reader, now_ms, call->region, ret_history, &call->diag);
}

enum tally_err policy_page_history(struct call *call)
{
    struct policy_history history;
    const enum tally_err err = read_history(call, &history);

    return err == TALLY_OK ? call_json(call, policy_history_json(&history)) : err;
}

enum tally_err policy_page_version(struct call *call)
{
    struct policy_history history;
    json_t *object = NULL;
    enum tally_err err = read_history(call, &history);

    if (err == TALLY_OK)
        err = policy_history_describe(&history, call_number(call, "version", 0),
                                      call_number(call, "against", 0), &object, &call->diag);
    return call_result(call, err, object);
}

enum tally_err policy_page_outlook(struct call *call)
{
    const struct policy_outlook outlook =
        policy_outlook_read(cluster_of(call->client), call->region);
    json_t *object = json_pack("{s:b}", "known", outlook.is_known);

    policy_outlook_json(&outlook, object);
    return call_json(call, object);
}
