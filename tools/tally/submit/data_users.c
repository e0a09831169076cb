/* An input is registered before whatever names it, so one pass over each type of record, from
 * the oldest to the newest, finds the indirect users too. */
#include "submit/data_users.h"

#include <jansson.h>

#include "base/count.h"
#include "base/map.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/read/search.h"
#include "crypto/hash.h"
#include "formats/event/outcome.h"
#include "governance/rules/subjects.h"
#include "output/out.h"
#include "program/region.h"

enum { SEARCH_MS = 10 * 1000, PRINTED_MAX = 20 };

/* The registrations that a run names as its inputs. */
struct run_inputs {
    struct tally_hash *items;
    size_t count;
};

struct users {
    const struct event *check;
    struct region *region;
    uint64_t deadline_ms;
    uint64_t first;       /* the index of the oldest registration of the data; 0: none yet */
    MAP_OF(bool) reached; /* the data and their users, by subject and by registration hash */
    MAP_OF(struct run_inputs) runs;
    const char **versions; /* the oldest first */
    size_t versions_count;
    bool is_cut; /* the search failed or ran out of time */
};

/* ---- the search ---- */

static bool is_reached(const struct users *users, const char *key)
{
    return MAP_GET(&users->reached, key) != NULL;
}

static void reach(struct users *users, const struct event *registration)
{
    *REGION_MAP_PUT(users->region, &users->reached, registration->subject) = true;
    *REGION_MAP_PUT(users->region, &users->reached, OUT_HEX(registration->hash.bytes)) = true;
}

static bool is_input(const struct event_ref *ref)
{
    return ref->rel == REL_TRAINED_ON || ref->rel == REL_BASE || ref->rel == REL_MERGES;
}

static void learn_data_set(struct users *users, const struct history_event *item)
{
    const struct event *event = &item->event;
    const struct event_artifact *data = event_own_artifact(event);
    bool has_data =
        text_same(event->subject, users->check->subject) ||
        (data != NULL && hash_equal(&data->manifest_root, &users->check->judged.manifest_root));

    for (uint32_t i = 0; i < event->derived_from.count; i++)
        has_data |= is_reached(users, event->derived_from.items[i]);
    if (!has_data) return;
    if (users->first == 0) users->first = item->index;
    reach(users, event);
}

static void learn_run(struct users *users, const struct event *event)
{
    struct run_inputs *inputs = REGION_MAP_PUT(users->region, &users->runs, event->subject);

    for (uint32_t i = 0; i < event->refs_count; i++)
        if (is_input(&event->refs[i]))
            REGION_APPEND(users->region, inputs->items, inputs->count,
                          event->refs[i].event_hash);
}

static bool run_uses_data(const struct users *users, const struct event *version)
{
    char run[LIMIT_SUBJECT_SIZE + 1];
    const struct run_inputs *inputs =
        subject_run(version, run) ? MAP_GET(&users->runs, run) : NULL;

    for (size_t i = 0; inputs != NULL && i < inputs->count; i++)
        if (is_reached(users, OUT_HEX(inputs->items[i].bytes))) return true;
    return false;
}

static void learn_version(struct users *users, const struct event *event)
{
    bool uses_data =
        run_uses_data(users, event) || is_reached(users, event->version_registered.base);

    for (uint32_t i = 0; i < event->refs_count; i++)
        uses_data |= is_input(&event->refs[i]) &&
                     is_reached(users, OUT_HEX(event->refs[i].event_hash.bytes));
    for (uint32_t i = 0; i < event->version_registered.merged_count; i++)
        uses_data |= is_reached(users, event->version_registered.merged[i].version);
    if (!uses_data) return;
    reach(users, event);
    REGION_APPEND(users->region, users->versions, users->versions_count,
                  region_strdup(users->region, event->subject));
}

static enum tally_err visit(void *context, const struct history_event *item, bool *ret_stop)
{
    struct users *users = context;

    if (item->event.type == EVENT_DATASET_REGISTERED)
        learn_data_set(users, item);
    else if (item->event.type == EVENT_RUN_STARTED)
        learn_run(users, &item->event);
    else
        learn_version(users, &item->event);
    users->is_cut = clock_monotonic_ms() >= users->deadline_ms;
    *ret_stop = users->is_cut;
    return TALLY_OK;
}

static struct users find_users(const struct submit *submit, struct region *region)
{
    static const enum event_type types[] = {EVENT_DATASET_REGISTERED, EVENT_RUN_STARTED,
                                            EVENT_VERSION_REGISTERED};
    struct users users = {.check = &submit->pending.event,
                          .region = region,
                          .deadline_ms = clock_monotonic_ms() + SEARCH_MS};
    struct tally_diag diag = {""};

    (void)fflush(submit->output->out); /* the outcome must not wait for the search */
    for (size_t i = 0; i < COUNT(types) && !users.is_cut; i++) {
        const struct history_search search = {.types = SEARCH_TYPES(types[i]),
                                              .from = users.first,
                                              .oldest_first = true,
                                              .context = &users};

        if (search_each(cluster_of(submit->client), &search, visit, &diag) != TALLY_OK)
            users.is_cut = true;
    }
    return users;
}

/* ---- output ---- */

static bool is_failed_check(const struct event *event)
{
    return event_checks_data(event) && event_attestation_failed(event);
}

void data_users_print(const struct submit *submit)
{
    struct output *output = submit->output;

    if (!is_failed_check(&submit->pending.event)) return;
    struct region *region = region_open();
    const struct users users = find_users(submit, region);

    for (size_t i = 0; i < users.versions_count && i < PRINTED_MAX; i++)
        out_line(output, "used by", "%s", users.versions[users.versions_count - 1 - i]);
    if (users.versions_count > PRINTED_MAX)
        out_line(output, "used by", "%zu older versions", users.versions_count - PRINTED_MAX);
    if (users.is_cut)
        out_line(output, "used by", "possibly further versions; the search did not finish");
    else if (users.versions_count == 0)
        out_line(output, "used by", "no version names these data");
    out_line(output, "",
             "'tally report derived --dataset=%s' also follows shared files and weights, and "
             "shows where each version is serving",
             text_last_segment(users.check->subject));
    region_close(region);
}

void data_users_add_json(json_t *object, const struct submit *submit)
{
    if (!is_failed_check(&submit->pending.event)) return;
    struct region *region = region_open();
    const struct users users = find_users(submit, region);
    json_t *versions = json_array();

    for (size_t i = users.versions_count; i > 0; i--)
        out_push(versions, json_string(users.versions[i - 1]));
    out_put_pack(object, "used_by", "{s:o, s:b}", "versions", versions, "cut", users.is_cut);
    region_close(region);
}
