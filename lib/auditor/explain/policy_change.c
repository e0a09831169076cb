#include "auditor/explain/policy_change.h"

#include <jansson.h>

#include "auditor/explain/policy_current.h"
#include "auditor/explain/policy_lines.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"
#include "output/out.h"

#define SAY(lines, region, ...) policy_lines_add(lines, region_printf(region, __VA_ARGS__))

static void say_raw(json_t *lines, struct bytes encoded, const char *why, struct region *region)
{
    json_auto_t *hex = allocated(out_json_hex(encoded.data, encoded.size));

    SAY(lines, region, "This program cannot read the new policy: %s. Its bytes are:", why);
    policy_lines_add(lines, json_string_value(hex));
}

static void say_difference(json_t *lines, const struct policy_current *current,
                           const struct policy *policy, bool knows_file, struct region *region)
{
    const struct history_policy *old = &current->in_force;
    const char *doubt = current->unverified == NULL
                            ? ""
                            : region_printf(region, " (unverified: %s)", current->unverified);

    if (!old->is_any && knows_file) {
        SAY(lines, region, "No policy is in force%s, so every rule is new.", doubt);
        return;
    }
    json_auto_t *rest =
        old->is_any ? policy_lines_changes(&old->policy, policy) : policy_lines_whole(policy);

    if (!old->is_any)
        SAY(lines, region, "No policy is in force%s, so every rule is new:", doubt);
    else if (json_array_size(rest) == 0)
        SAY(lines, region, "The policy equals version %llu, which is in force%s.",
            (unsigned long long)old->version, doubt);
    else
        SAY(lines, region, "Compared with version %llu, which is in force%s:",
            (unsigned long long)old->version, doubt);
    (void)json_array_extend(lines, rest);
}

/* The ledger allows only an event that follows its newest version, so the signed bytes show
 * whether that is another one than the version in force. `old` is NULL if that is unknown. */
static void say_predecessor(json_t *lines, const struct event *event,
                            const struct history_policy *old, struct region *region)
{
    const struct tally_hash *digest = &event->policy_published.previous_digest;
    const uint64_t version = event->policy_published.version;

    if (old != NULL && version > old->version + 1)
        SAY(lines, region, "It cancels version %llu, which is published but not in force.",
            (unsigned long long)version - 1);
    else if (!hash_is_zero(digest) && (old == NULL || !hash_equal(digest, &old->digest)))
        SAY(lines, region, "It replaces the policy with the digest %s.",
            OUT_HEX(digest->bytes));
}

/* The node judges each request without and with the event, by the rules that decide. */
static void say_requests(json_t *lines, struct cluster cluster, const struct event *event,
                         struct region *region)
{
    const struct tally_ask_result *result = NULL;
    const char *ended = NULL;
    bool is_partial = false;
    size_t count = 0;

    if (cluster_foresee(cluster, event->bytes, false, &result, NULL) != TALLY_OK ||
        !result->outcome.allowed) {
        policy_lines_add(lines, "The open requests that it ends are unknown.");
        cluster.calls->free_result(result);
        return;
    }
    for (size_t i = 0; i < result->remarks_count; i++) {
        const struct tally_remark_facts *facts = &result->remark_facts[i];

        is_partial |= facts->stops && facts->subject[0] == '\0';
        if (!facts->stops || !text_same(facts->kind, REMARK_REQUEST_CHANGE)) continue;
        ended = region_printf(region, "%s%s%.*s%s for %s", count == 0 ? "" : ended,
                              count == 0 ? "" : ", ", CATALOG_SHORT(facts->subject),
                              facts->environment);
        count++;
    }
    cluster.calls->free_result(result);
    if (count > 0)
        SAY(lines, region,
            "When it takes effect, it ends the open request%s of %s (unverified).",
            count == 1 ? "" : "s", ended);
    if (is_partial) policy_lines_add(lines, "It may end open requests that are not listed.");
}

json_t *policy_change_lines(const struct policy_change_query *query, const struct event *event)
{
    const struct bytes encoded = event->policy_published.policy;
    json_t *lines = allocated(json_array());
    struct region *region = region_open();
    struct tally_diag why = {"there is no connection to the ledger"};
    struct policy_current current;
    struct policy policy;

    if (query->why_unconnected != NULL) tally_diag_set(&why, "%s", query->why_unconnected);
    if (policy_decode(encoded, region_arena(region), &policy, &why) != TALLY_OK) {
        say_raw(lines, encoded, why.text, region);
        say_predecessor(lines, event, NULL, region);
    } else if (query->cluster.client == NULL ||
               policy_current_read(query->cluster, query->trust_file, region, &current, &why) !=
                   TALLY_OK) {
        json_auto_t *whole = policy_lines_whole(&policy);

        SAY(lines, region,
            "The difference from the policy in force is unknown (%s). The whole policy is:",
            why.text);
        (void)json_array_extend(lines, whole);
        say_predecessor(lines, event, NULL, region);
    } else {
        say_difference(lines, &current, &policy, query->knows_file, region);
        say_predecessor(lines, event, &current.in_force, region);
        if (query->with_requests) say_requests(lines, query->cluster, event, region);
    }
    region_close(region);
    return lines;
}
