/* Fills the overview from the unverified responses of a node.
 *
 * The list of what serves is complete, or the call fails. The other parts are notices, and one
 * that cannot be read is left out, so that it never hides an artifact that may not run. */
#include "auditor/status/overview.h"

#include <string.h>

#include "auditor/log/cluster.h"
#include "auditor/status/nearness.h"
#include "auditor/status/serving_list.h"
#include "auditor/status/undeployed_reader.h"
#include "base/os/clock.h"
#include "client/read/history.h"
#include "client/read/search.h"
#include "formats/event/event_types.h"
#include "governance/eligibility/cause.h"
#include "governance/eligibility/mismatch.h"
#include "ledger/views/serving.h"

/* ---- what serves, with its mismatches (mismatch.h) ---- */

/* The entries in the node's order, in which those of one endpoint are consecutive. */
struct listing {
    struct region *region;
    struct overview_entry *entries;
    uint32_t count;
    bool strict; /* a warning makes an answer a no */
};

bool overview_may_run(const struct overview_entry *entry)
{
    return entry->item.answer->check.answer == TALLY_OK;
}

/* Copies an item, because the client's next query frees it. */
static bool add_entry(void *context, const struct tally_serving *item)
{
    struct listing *listing = context;
    struct answer_copier copier = {.arena = region_arena(listing->region)};
    struct overview_entry entry = {.item = *item};

    entry.item.subject = region_strdup(listing->region, item->subject);
    entry.item.name = region_strdup(listing->region, item->name);
    entry.item.environment = region_strdup(listing->region, item->environment);
    entry.item.version = region_strdup(listing->region, item->version);
    entry.item.answer = answer_copy(&copier, item->answer);
    entry.item.next_answer = NULL;
    REGION_APPEND(listing->region, listing->entries, listing->count, entry);
    return !copier.no_memory;
}

/* Returns the place that begins with this entry, as far as mismatch_is() reads it. */
static struct endpoint endpoint_at(const struct listing *listing, uint32_t first)
{
    const char *subject = listing->entries[first].item.subject;
    struct endpoint endpoint = {.count = 0};

    for (uint32_t i = first; i < listing->count; i++) {
        const struct tally_serving *item = &listing->entries[i].item;

        if (strcmp(item->subject, subject) != 0) break;
        struct served served = {
            .how = (enum served_how)item->how, .version = "", .name = "", .index = item->index};

        memcpy(served.manifest_root.bytes, item->manifest_root, TALLY_HASH_BYTES);
        REGION_APPEND(listing->region, endpoint.items, endpoint.count, served);
    }
    return endpoint;
}

/* Only an endpoint that has nothing but observations needs a query. */
static enum tally_err find_deployed(struct tally_client *client, const char *subject,
                                    const struct endpoint *endpoint, bool *ret_ever,
                                    struct tally_diag *diag)
{
    const struct history_search starts = {subject,
                                          .types = SEARCH_TYPES(EVENT_DEPLOYMENT_STARTED)};
    const struct history_event *started = NULL;

    *ret_ever = endpoint_count(endpoint, SERVED_OBSERVED) < endpoint->count;
    if (*ret_ever) return TALLY_OK;
    struct region *region = region_open();
    const enum tally_err err =
        search_first(cluster_of(client), &starts, region_arena(region), &started, diag);

    *ret_ever = started != NULL;
    region_close(region);
    return err;
}

static enum tally_err mark_mismatch(const struct listing *listing, const struct served *served,
                                    struct overview_entry *entry)
{
    struct region *region = listing->region;
    struct tally_answer *answer = region_alloc(region, sizeof *answer);

    *answer = *entry->item.answer;
    const enum tally_err err =
        mismatch_warn(entry->item.subject, served, region_arena(region), answer);

    if (err != TALLY_OK) return err;
    if (listing->strict && overview_may_run(entry)) {
        answer->check.answer = TALLY_E_WARNING;
        answer->check.why = region_printf(
            region, "%s is approved, but it has a warning, which fails a strict check",
            serving_version(&entry->item));
        answer->reason = "warning";
        answer->cause = cause_of_strict(&answer->warning_causes[0]);
        answer->valid_until_ms = 0;
    }
    entry->item.answer = answer;
    entry->differs = true;
    return TALLY_OK;
}

static enum tally_err mark_mismatches(struct tally_client *client,
                                      const struct listing *listing, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;
    uint32_t first = 0;

    while (first < listing->count && err == TALLY_OK) {
        struct overview_entry *entries = &listing->entries[first];
        const struct endpoint endpoint = endpoint_at(listing, first);
        bool ever_deployed = false;

        err = find_deployed(client, entries[0].item.subject, &endpoint, &ever_deployed, diag);
        for (uint32_t i = 0; i < endpoint.count && err == TALLY_OK; i++)
            if (mismatch_is(&endpoint, ever_deployed, &endpoint.items[i]))
                err = mark_mismatch(listing, &endpoint.items[i], &entries[i]);
        first += endpoint.count;
    }
    return err;
}

/* Both parts keep the node's order. */
static struct overview_serving refused_first(const struct listing *listing)
{
    struct overview_serving serving = {.count = 0};

    for (uint32_t i = 0; i < listing->count; i++)
        if (!overview_may_run(&listing->entries[i]))
            REGION_APPEND(listing->region, serving.entries, serving.count, listing->entries[i]);
    serving.refused_count = serving.count;
    for (uint32_t i = 0; i < listing->count; i++)
        if (overview_may_run(&listing->entries[i]))
            REGION_APPEND(listing->region, serving.entries, serving.count, listing->entries[i]);
    return serving;
}

/* An observation whose claim cannot be read still has the time of its record. */
static void add_claims(struct cluster cluster, struct region *region,
                       struct overview_serving *serving)
{
    struct observation_reader *reader = &serving->observations;
    struct wanted_claim *wanted = NULL;
    size_t count = 0;

    for (uint32_t i = 0; i < serving->count; i++) {
        struct overview_entry *entry = &serving->entries[i];

        if (entry->item.how != TALLY_SERVING_OBSERVED) continue;
        entry->claim.time_ms = entry->item.time_ms;
        REGION_APPEND(region, wanted, count,
                      (struct wanted_claim){entry->item.index, &entry->claim});
    }
    serving->has_claims = observations_open(cluster, reader, NULL) == TALLY_OK &&
                          observations_read_claims(reader, wanted, count) == TALLY_OK;
    for (uint32_t i = 0; i < serving->count; i++) {
        struct overview_entry *entry = &serving->entries[i];

        if (entry->item.how == TALLY_SERVING_OBSERVED)
            entry->confirmation =
                confirmation_at(observed_last_of(&entry->claim), reader->now_ms);
    }
}

enum tally_err overview_read_serving(struct output *output, struct tally_client *client,
                                     struct tally_serving_query query, struct region *region,
                                     struct overview_serving *ret_serving)
{
    struct listing listing = {.region = region, .strict = query.strict};
    struct tally_diag diag = {""};
    enum tally_err err = serving_each(output, client, query, add_entry, &listing);

    *ret_serving = (struct overview_serving){.count = 0};
    if (err != TALLY_OK) return err;
    /* A mismatch can turn a yes into a no, so the entries are ordered only afterwards. */
    err = mark_mismatches(client, &listing, &diag);
    if (err != TALLY_OK) return cluster_fail(output, err, &diag);
    *ret_serving = refused_first(&listing);
    add_claims(cluster_of(client), region, ret_serving);
    return TALLY_OK;
}

/* ---- observed stops ---- */

/* Each costs the observations of its artifact, and a wide stop must not delay the list. */
enum { STOPS_EXAMINED_MAX = 8 };

static bool is_observed(const struct overview_serving *serving,
                        const struct tally_serving *live)
{
    for (uint32_t i = 0; i < serving->count; i++) {
        const struct tally_serving *item = &serving->entries[i].item;

        if (item->how == TALLY_SERVING_OBSERVED && strcmp(item->subject, live->subject) == 0 &&
            memcmp(item->manifest_root, live->manifest_root, TALLY_HASH_BYTES) == 0)
            return true;
    }
    return false;
}

void overview_read_stops(struct overview_serving *serving, struct region *region)
{
    uint32_t examined = 0;

    if (!serving->has_claims) return;
    for (uint32_t i = 0; i < serving->refused_count && examined < STOPS_EXAMINED_MAX; i++) {
        struct overview_entry *entry = &serving->entries[i];
        const struct tally_serving *item = &entry->item;
        const struct observed_periods *observed = NULL;
        struct tally_hash root;

        if (item->how != TALLY_SERVING_LIVE || is_observed(serving, item)) continue;
        examined++;
        memcpy(root.bytes, item->manifest_root, sizeof root.bytes);
        if (undeployed_read_observed(&serving->observations, item->subject, &root, region,
                                     &observed) == TALLY_OK)
            entry->stopped_ms = undeployed_stopped_since(observed, item->subject, &root);
    }
}

/* ---- notices ---- */

/* The bytes that are read from a node. */
enum { POLICIES_SIZE_MAX = 64 * 1024 * 1024, DELEGATIONS_SIZE_MAX = 256 * 1024 * 1024 };

/* Looks for a newer installed variant of the policy, which takes effect only when someone
 * publishes it. */
static const struct newer_policy *find_newer(struct output *output, struct cluster cluster,
                                             struct region *region)
{
    const struct newer_policy *newer = NULL;
    struct history_policy policy;
    struct arena *arena = NULL;
    uint32_t level = 0;
    enum tally_err err = arena_open(POLICIES_SIZE_MAX, &arena);

    if (err == TALLY_OK) err = cluster_level(cluster, &level, NULL);
    if (err == TALLY_OK) err = history_policy_now(cluster, arena, &policy, NULL);
    if (err == TALLY_OK) newer = builtin_policy_newer(output, &policy, level, region);
    arena_close(arena);
    return newer;
}

const char *overview_duty_event(const struct overview_duty *duty)
{
    const struct event_type_info *type = event_type_info(duty->type);

    return type == NULL ? "" : type->name;
}

static void add_duty(const struct tally_duty *listed, struct region *region,
                     struct overview_notices *notices)
{
    const struct overview_duty duty = {
        .type = (enum event_type)listed->type,
        .subject = region_strdup(region, listed->subject),
        .due_ms = listed->due_ms,
        .late = listed->due_ms < clock_wall_ms(),
    };

    REGION_APPEND(region, notices->duties, notices->duties_count, duty);
}

/* Counts the open requests, and lists the duties, which come in the same responses. */
static void add_requests(struct cluster cluster, const char *person, struct region *region,
                         struct overview_notices *notices)
{
    struct pages pages = {.cluster = cluster};
    uint64_t completable = 0, waiting = 0;

    while (pages_approvals(&pages, (struct tally_approvals_query){.person = person})) {
        const struct tally_approvals_result *result = pages.approvals;

        for (size_t i = 0; i < result->approvals_count; i++) {
            if (result->approvals[i].stuck[0] == '\0') completable++;
            if (result->approvals[i].waits) waiting++;
        }
        for (size_t i = 0; i < result->duties_count; i++)
            add_duty(&result->duties[i], region, notices);
    }
    if (pages.err != TALLY_OK) return;
    notices->has_open_requests = true;
    notices->for_person = person[0] != '\0';
    notices->open_requests = notices->for_person ? waiting : completable;
}

static bool needs_renewal(const struct validity_item *item, uint64_t now_ms)
{
    const enum delegation_status status = item->delegation.status;

    if (item->delegation.renewed) return false;
    if (delegation_lacks_giver(status)) return true;
    if (status != DELEGATION_ACTIVE) return false;
    return now_ms >= nearness_begins_ms(item->record.time_ms, item->deadline.due_ms,
                                        DELEGATIONS_NOTICE_MS);
}

static void add_delegations(struct cluster cluster, struct region *region,
                            struct overview_notices *notices)
{
    const uint64_t now_ms = clock_wall_ms();
    struct validity_list *at_risk = &notices->delegations;
    struct validity_list all = {.count = 0};
    enum tally_err err = arena_open(DELEGATIONS_SIZE_MAX, &notices->delegations_arena);

    if (err == TALLY_OK)
        err = validity_read(cluster, EVENT_DELEGATION_GRANTED, NULL, notices->delegations_arena,
                            &all, NULL);
    if (err != TALLY_OK) return;
    for (uint32_t i = 0; i < all.count; i++)
        if (needs_renewal(&all.items[i], now_ms))
            REGION_APPEND(region, at_risk->items, at_risk->count, all.items[i]);
}

void overview_read_notices(struct output *output, struct tally_client *client,
                           const char *person, struct region *region,
                           struct overview_notices *ret_notices)
{
    const struct cluster cluster = cluster_of(client);

    *ret_notices =
        (struct overview_notices){.newer_policy = find_newer(output, cluster, region)};
    add_requests(cluster, person, region, ret_notices);
    ret_notices->recovery = recovery_notice_find(cluster);
    add_delegations(cluster, region, ret_notices);
}

void overview_close_notices(struct overview_notices *notices)
{
    arena_close(notices->delegations_arena);
    *notices = (struct overview_notices){.delegations_arena = NULL};
}
