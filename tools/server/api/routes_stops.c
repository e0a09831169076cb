/* The route that lists the stopped versions (report/stopped.h).
 *
 * All pages read the state of the first one, so a position is an offset into the sorted keys of
 * the registrations. */
#include <jansson.h>
#include <string.h>

#include "auditor/report/stopped.h"
#include "base/text/text.h"
#include "governance/state/subject.h"
#include "ledger/views/keys.h"
#include "output/out.h"
#include "program/region.h"
#include "server/api/list_cursor.h"
#include "server/api/schemas.h"

enum { EXAMINED_MAX = 10000 }; /* registrations for one page */

SCHEMA(stop_schema, "Stop", "A no for a version that says more than that it lacks an approval.",
       TEXT("environment",
            "An environment in which the version has or had an approval. Null stands for all "
            "other environments, and for a new approval.",
            OR_NULL),
       TEXT("reason", "The reason that a check gives there."),
       PART("cause", &cause_schema, "The cause that a check gives there."),
       TIME("from",
            "When a withdrawal of data will take effect there; null if the no has begun.",
            OR_NULL));
SCHEMA(version_schema, "StoppedVersion", "A version that is stopped, or will be.",
       TEXT("version", "Its subject."), LIST("stops", &stop_schema, "At least one stop."));
SCHEMA(page_schema, "StoppedVersions", "A page of the stopped versions.",
       LIST_FIELDS(&version_schema), TIME("time", "The moment that all pages describe."));

/* Lists the keys of the registrations that the filter selects. An empty list for a mistyped
 * name would look as if nothing were stopped. */
static enum tally_err read_keys(struct call *call, struct state_keys *ret_keys)
{
    const char *model = NULL, *prefix = "model/";
    enum tally_err err = call_subject(call, "model", SUBJECT_MODEL, &model);

    if (err != TALLY_OK) return err;
    if (model != NULL) {
        struct subject_state state;
        bool found = false;

        err = subject_state_find(replay_entries(call->replay, &call->diag), model,
                                 strlen(model), &found, &state);
        if (err != TALLY_OK) return err;
        if (!found || !state.registered)
            return call_fail(call, TALLY_E_NOT_FOUND, "%s is not registered", model);
        prefix = region_printf(call->region, "%s/version/", model);
    }
    return state_keys_read(call->replay, 'O', text_bytes(prefix), region_arena(call->region),
                           ret_keys, &call->diag);
}

static enum tally_err get_stops(struct call *call)
{
    struct list_cursor cursor;
    struct state_keys keys = {.count = 0};
    enum tally_err err = list_open(call, &cursor);

    if (err == TALLY_OK) err = read_keys(call, &keys);
    if (err != TALLY_OK) return err;
    struct region *scratch = region_open();
    json_t *items = call_keep(call, json_array());
    const uint64_t end = min_u64(keys.count, cursor.position + EXAMINED_MAX);
    uint64_t at = cursor.position;

    for (; at < end && json_array_size(items) < cursor.limit && err == TALLY_OK; at++) {
        const char *subject = (const char *)keys.items[at].data;

        if (event_subject_kind(subject, NULL) != SUBJECT_VERSION) continue;
        region_reset(scratch);
        err = stopped_append(call->replay, subject, cursor.time_ms, region_arena(scratch),
                             items, &call->diag);
    }
    region_close(scratch);
    if (err != TALLY_OK) return err;
    return list_respond(
        call, &cursor, at < keys.count ? at : 0,
        json_pack("{s:O, s:o}", "items", items, "time", out_json_time(cursor.time_ms)));
}

static const struct api_field parameters[] = {
    TEXT("model", "List only the versions of this model.", MAYBE),
    LIST_PARAMETERS,
};
READ_ROUTE(route_stops, get_stops, "/v1/stops", "listStops", "List the stopped versions",
           "Lists, in the order of their names, the versions that a stop has reached by any "
           "path, whether or not they are approved or deployed. The list ends when `next` is "
           "null. An earlier page can be short or empty.",
           ROUTE_PARAMETERS(parameters), .response = &page_schema,
           ROUTE_ERRORS({404, .text = "The model is not registered."}, LIST_ERROR));
