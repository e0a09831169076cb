#include "run/monitor/monitor.h"

#include <string.h>

#include "base/count.h"
#include "formats/receipt/sites.h"
#include "governance/eligibility/concerns.h"

void monitor_look(struct watch *watch, const struct node_status *status, uint64_t now_ms,
                  uint64_t wall_ms)
{
    if (status->published > watch->status.published) watch->published_wall_ms = wall_ms;
    watch->status = *status;
    watch->looked_ms = now_ms;
    if (now_ms >= watch->sampled_ms + MONITOR_BEHIND_MS) {
        watch->sampled_ms = now_ms;
        watch->older_commit = watch->sampled_commit;
        watch->sampled_commit = status->commit;
    }
    if (status->leader == RAFT_NOBODY) return;
    if (status->term != watch->led_term) {
        watch->led_term = status->term;
        watch->led_since_ms = now_ms;
        watch->leader_changes++;
    }
    if (watch->caught_ms == 0 && status->role != RAFT_LEADER &&
        now_ms < watch->led_since_ms + MONITOR_SETTLE_MS)
        return;
    /* A busy leader is always slightly ahead, so compare with a size that it had earlier. */
    if (watch->goal == 0) watch->goal = status->leader_size;
    if (status->size < watch->goal) return;
    watch->caught_ms = now_ms;
    watch->goal = status->leader_size;
}

bool monitor_lives(const struct watch *watch, uint64_t now_ms, struct text *to)
{
    const bool lives = now_ms < watch->looked_ms + MONITOR_DEAD_MS;

    if (lives)
        text_put(to, "the node is alive\n");
    else
        text_put(to, "the node's event loop has not responded for %llu s\n",
                 (unsigned long long)(now_ms - watch->looked_ms) / 1000);
    return lives;
}

bool monitor_ready(const struct watch *watch, uint64_t now_ms, struct text *to)
{
    const struct node_status *status = &watch->status;

    if (now_ms >= watch->looked_ms + MONITOR_DEAD_MS) return monitor_lives(watch, now_ms, to);
    if (status->trouble == TALLY_TROUBLE_APPLY_FAILED) {
        text_put(to,
                 "the node cannot apply block %llu; 'tally cluster status' names the event\n",
                 (unsigned long long)status->applied + 1);
    } else if (status->leader == RAFT_NOBODY) {
        text_put(to, "the node has no leader\n");
    } else if (status->trouble == TALLY_TROUBLE_READS) {
        text_put(to, "the node is still loading the ledger's state\n");
    } else if (watch->caught_ms == 0 && watch->goal == 0) {
        text_put(to, "the node has just started and has not yet learned how many records the "
                     "leader has\n");
    } else if (watch->caught_ms == 0 || now_ms >= watch->caught_ms + MONITOR_BEHIND_MS) {
        text_put(to,
                 "the node is behind: it has %llu records and the leader has at least %llu\n",
                 (unsigned long long)status->size, (unsigned long long)watch->goal);
    } else {
        text_put(to, "the node is ready\n");
        return true;
    }
    return false;
}

size_t monitor_sync_bucket(uint64_t us)
{
    size_t bucket = 0;

    while (bucket < MONITOR_SYNC_BOUNDS && us > UINT64_C(1000) << bucket) bucket++;
    return bucket;
}

_Static_assert(MONITOR_CHECK_SERIES == REASON_NONE + 1, "each reason has a series");

size_t monitor_check_series(const struct tally_answer *answer)
{
    if (answer->check.answer == TALLY_OK) return REASON_NONE;
    for (enum reason reason = 0; reason < REASON_NONE; reason++)
        if (strcmp(answer->reason, reason_word(reason)) == 0) return reason;
    return REASON_UNKNOWN;
}

/* ---- the text format: prometheus.io/docs/instrumenting/exposition_formats ---- */

static void put_head(struct text *to, const char *name, const char *type, const char *help)
{
    text_put(to, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void put_one(struct text *to, const char *name, const char *type, uint64_t value,
                    const char *help)
{
    put_head(to, name, type, help);
    text_put(to, "%s %llu\n", name, (unsigned long long)value);
}

static void put_series(struct text *to, const char *name, const char *label,
                       const char *label_value)
{
    text_put(to, "%s{%s=\"", name, label);
    for (const char *c = label_value; *c != '\0'; c++) {
        if (*c == '\n')
            text_put(to, "\\n");
        else
            text_put(to, *c == '"' || *c == '\\' ? "\\%c" : "%c", *c);
    }
    text_put(to, "\"} ");
}

static void put_labelled(struct text *to, const char *name, const char *label,
                         const char *label_value, uint64_t value)
{
    put_series(to, name, label, label_value);
    text_put(to, "%llu\n", (unsigned long long)value);
}

static void put_syncs(struct text *to, const struct monitor_values *metrics)
{
    static const char name[] = "tally_disk_wal_fsync_duration_seconds";
    uint64_t count = 0;

    put_head(to, name, "histogram",
             "Time taken to write blocks to disk, including the sync, in seconds.");
    for (size_t i = 0; i < MONITOR_SYNC_BOUNDS; i++) {
        count += metrics->syncs[i];
        text_put(to, "%s_bucket{le=\"%u.%03u\"} %llu\n", name, (1U << i) / 1000,
                 (1U << i) % 1000, (unsigned long long)count);
    }
    count += metrics->syncs[MONITOR_SYNC_BOUNDS];
    text_put(to, "%s_bucket{le=\"+Inf\"} %llu\n", name, (unsigned long long)count);
    text_put(to, "%s_sum %llu.%06llu\n%s_count %llu\n", name,
             (unsigned long long)metrics->syncs_us / 1000000,
             (unsigned long long)metrics->syncs_us % 1000000, name, (unsigned long long)count);
}

static void put_ledger(struct text *to, const struct watch *watch,
                       const struct monitor_values *metrics)
{
    static const char *const verdicts[MONITOR_VERDICTS] = {"allow", "deny", "void"};
    static const char events[] = "tally_server_events_total";
    const struct node_status *status = &watch->status;

    put_one(to, "tally_server_has_leader", "gauge", status->leader != RAFT_NOBODY,
            "1 if this node has a leader, otherwise 0.");
    put_one(to, "tally_server_is_leader", "gauge", status->role == RAFT_LEADER,
            "1 if this node is the leader, otherwise 0.");
    put_one(to, "tally_server_leader_changes_seen_total", "counter", watch->leader_changes,
            "Number of leader changes that this node has seen since it started.");
    put_one(to, "tally_server_blocks_committed_total", "counter", status->commit,
            "Number of log blocks that are committed, according to this node.");
    put_one(to, "tally_server_blocks_applied_total", "counter", status->applied,
            "Number of log blocks that this node has applied.");
    put_one(to, "tally_server_records_applied_total", "counter", status->size,
            "Number of records that this node has applied.");
    put_one(to, "tally_server_records_published_total", "counter", status->published,
            "Number of records covered by the newest checkpoint, for which receipts are "
            "available.");
    put_head(to, events, "counter",
             "Number of events that this node has applied since it started, by verdict.");
    for (size_t i = 0; i < MONITOR_VERDICTS; i++)
        put_labelled(to, events, "verdict", verdicts[i], metrics->verdicts[i]);
    put_one(to, "tally_server_appends_forwarded_total", "counter", status->forwarded_appends,
            "Number of appends that this node has forwarded to a leader since it started.");
    put_one(to, "tally_server_follower_reads_total", "counter", status->follower_reads,
            "Number of linearizable reads that this node has served with a leader's read index "
            "since it started.");
    put_one(to, "tally_server_checkpoint_age_seconds", "gauge", metrics->checkpoint_age_s,
            "Seconds since the newest checkpoint was published. It grows while the ledger is "
            "idle.");
    put_one(to, "tally_server_scrub_age_seconds", "gauge", metrics->scrub_age_s,
            "Seconds since the last successful scrub (a check of all stored data), or since "
            "startup if none has finished.");
}

static void put_machine(struct text *to, const struct watch *watch,
                        const struct monitor_values *metrics)
{
    static const char *const queues[MONITOR_QUEUES] = {"loop", "writes", "applies", "checks",
                                                       "asks", "reads",  "queries"};
    static const char reachable[] = "tally_network_member_reachable";
    static const char waiting[] = "tally_server_queue_length";

    put_head(to, reachable, "gauge",
             "1 if the member is this node or is reachable from it, otherwise 0.");
    for (uint32_t i = 0; i < watch->status.members_count; i++)
        put_labelled(to, reachable, "member", watch->status.members[i].name,
                     metrics->reachable[i]);
    put_one(to, "tally_server_requests_in_work", "gauge", metrics->requests,
            "Number of client requests that have not been answered yet.");
    put_head(to, waiting, "gauge", "Number of items waiting in each internal work queue.");
    for (size_t i = 0; i < MONITOR_QUEUES; i++)
        put_labelled(to, waiting, "queue", queues[i], metrics->queues[i]);
    put_one(to, "tally_disk_free_bytes", "gauge", metrics->free_size,
            "Bytes available to unprivileged users on the file system of the data directory.");
    if (metrics->certificate_end_s > 0)
        put_one(to, "tally_network_certificate_expiry_timestamp_seconds", "gauge",
                metrics->certificate_end_s,
                "Earliest expiry time of the configured certificates, in seconds since the "
                "Unix epoch.");
    put_one(to, "process_start_time_seconds", "gauge", metrics->started_s,
            "Start time of the process, in seconds since the Unix epoch.");
    put_one(to, "process_resident_memory_bytes", "gauge", metrics->memory_size,
            "Resident memory of the process, in bytes.");
}

static void put_refusals(struct text *to, const struct node_status *status)
{
    static const char name[] = "tally_server_appends_refused_total";

    put_head(to, name, "counter",
             "Number of append requests that this node has refused as the leader since it "
             "started, by the limit that they exceeded.");
    put_labelled(to, name, "limit", "denials", status->refused[ADMISSION_DENIALS]);
    put_labelled(to, name, "limit", "rate", status->refused[ADMISSION_RATE]);
}

static void put_faults(struct text *to, const struct monitor_values *metrics)
{
    static const char name[] = "tally_server_rule_faults_total";

    put_head(to, name, "counter",
             "Number of requests that this node has refused since it started, because the "
             "rules failed on them or exceeded their work budget.");
    put_labelled(to, name, "request", "append", metrics->faults[MONITOR_FAULT_APPEND]);
    put_labelled(to, name, "request", "query", metrics->faults[MONITOR_FAULT_QUERY]);
}

/* Every series exists from the start, or Prometheus would miss its first increase. */
static void put_checks(struct text *to, const struct monitor_values *metrics)
{
    static const char name[] = "tally_server_checks_total";

    put_head(
        to, name, "counter",
        "Number of checks that this node has answered since it started, by answer and reason.");
    for (size_t i = 0; i < MONITOR_CHECK_SERIES; i++)
        text_put(to, "%s{answer=\"%s\",reason=\"%s\"} %llu\n", name,
                 i == REASON_NONE ? "yes" : "no", reason_word((enum reason)i),
                 (unsigned long long)metrics->checks[i]);
    put_one(to, "tally_server_access_faults_total", "counter", metrics->unchecked,
            "Number of requests that this node has not served since it started, because it "
            "could not tell whether a valid reader certificate is revoked.");
}

static void put_memory(struct text *to, const struct monitor_values *metrics)
{
    static const char used[] = "tally_memory_used_bytes";

    put_one(to, "tally_memory_budget_bytes", "gauge", metrics->budget_size,
            "The memory budget from the configuration file, in bytes.");
    put_head(to, used, "gauge", "Memory in use by each large part of the node, in bytes.");
    put_labelled(to, used, "part", "block_cache", metrics->block_cache_size);
    put_labelled(to, used, "part", "write_buffers", metrics->write_buffers_size);
    put_labelled(to, used, "part", "state_tree", metrics->state_tree_size);
}

static void put_round_trips(struct text *to, const struct node_status *status,
                            const struct link_set *links)
{
    static const char name[] = "tally_network_member_round_trip_seconds";

    put_head(to, name, "gauge", "Shortest recent round-trip time to the member, in seconds.");
    for (uint32_t i = 0; i < status->members_count; i++) {
        const struct tally_link_status *link =
            links_end(links, links->reports[0].member, status->members[i].id);

        if (link == NULL || link->round_trip_us == 0) continue;
        put_series(to, name, "member", status->members[i].name);
        text_put(to, "%u.%06u\n", link->round_trip_us / 1000000, link->round_trip_us % 1000000);
    }
}

/* `at_best` is the outcome if everything that no member has reported on works. */
static const char *survival(enum site_outcome outcome, enum site_outcome at_best)
{
    return outcome == SITE_CONTINUE ? "1" : at_best == SITE_CONTINUE ? "NaN" : "0";
}

static void put_predictions(struct text *to, const struct watch *watch,
                            const struct topology *topology)
{
    static const char name[] = "tally_node_site_loss_survived";
    static const char tolerated[] = "tally_node_failure_tolerated";
    const struct topology best = topology_at_best(topology);
    struct sites sites, at_best;

    put_head(to, tolerated, "gauge",
             "1 if events continue after any one voter fails, 0 if they can stop, and NaN if "
             "that depends on a member that sends no report.");
    text_put(to, "%s %s\n", tolerated,
             survival(topology_failures(topology) > 0 ? SITE_CONTINUE : SITE_STOP,
                      topology_failures(&best) > 0 ? SITE_CONTINUE : SITE_STOP));
    sites_judge(&watch->config, watch->stolen_keys, topology, &sites);
    sites_judge(&watch->config, watch->stolen_keys, &best, &at_best);
    put_head(to, name, "gauge",
             "1 if the service continues without the site, 0 if it can stop, and NaN if that "
             "depends on a member that sends no report.");
    /* A site's name has no character that needs escaping. */
    for (uint32_t i = 0; i < sites.count; i++) {
        const struct site_loss *loss = &sites.losses[i];

        text_put(to, "%s{site=\"%s\",service=\"events\"} %s\n", name, loss->site,
                 survival(loss->events, at_best.losses[i].events));
        text_put(to, "%s{site=\"%s\",service=\"proofs\"} %s\n", name, loss->site,
                 survival(loss->proofs, at_best.losses[i].proofs));
    }
}

/* Only a leader knows how far the logs of the others reach. */
static void put_voters(struct text *to, const struct watch *watch, const struct link_set *links)
{
    const struct node_status *status = &watch->status;
    struct topology topology = {.count = 0};

    for (uint32_t i = 0; i < status->members_count; i++)
        topology_add(&topology, status->members[i].id, status->members[i].voter);
    put_one(to, "tally_node_voters", "gauge", (uint64_t)__builtin_popcount(topology.voters),
            "Number of members that vote.");
    if (status->role != RAFT_LEADER) return;
    topology.leader = topology_member(&topology, status->leader);
    topology_observe(&topology, links);
    for (uint32_t i = 0; i < status->members_count; i++) {
        const uint32_t id = status->members[i].id;

        /* A member without a link to the leader is behind for that reason alone. */
        if (id != status->leader && status->members[i].match < watch->older_commit &&
            links_state(links, status->leader, id) != LINKS_DOWN)
            topology.down |= 1U << i;
    }
    put_one(to, "tally_node_voters_available", "gauge",
            (uint64_t)__builtin_popcount(topology_available(&topology)),
            "Number of voters that have a link to this leader, accept its blocks and keep up.");
    put_predictions(to, watch, &topology);
}

static void put_health(struct text *to, const struct watch *watch,
                       const struct monitor_values *metrics)
{
    static const char *const troubles[] = {[TALLY_TROUBLE_READ_ONLY] = "read_only",
                                           [TALLY_TROUBLE_DISK_FULL] = "disk_full",
                                           [TALLY_TROUBLE_LOG_LOST] = "log_rolled_back",
                                           [TALLY_TROUBLE_CLOCK_LATE] = "clock_behind",
                                           [TALLY_TROUBLE_DISK_LOW] = "disk_low",
                                           [TALLY_TROUBLE_CLOCK_WRONG] = "clock_differs",
                                           [TALLY_TROUBLE_BLOCK_EARLY] = "block_in_future",
                                           [TALLY_TROUBLE_READS] = "loading",
                                           [TALLY_TROUBLE_ASKS] = "confirming_log",
                                           [TALLY_TROUBLE_APPLY_FAILED] = "apply_failed"};
    static const char trouble[] = "tally_node_trouble";
    char reason[256];
    struct text unused = text_begin(reason, sizeof reason);

    put_one(to, "tally_node_ready", "gauge", monitor_ready(watch, metrics->now_ms, &unused),
            "1 if /readyz succeeds, otherwise 0.");
    put_head(to, trouble, "gauge",
             "1 for the main reason why this node rejects blocks or cannot lead, otherwise 0.");
    for (size_t i = TALLY_TROUBLE_READ_ONLY; i < COUNT(troubles); i++)
        put_labelled(to, trouble, "reason", troubles[i], (size_t)watch->status.trouble == i);
    put_one(to, "tally_node_clock_timestamp_seconds", "gauge", metrics->wall_ms / 1000,
            "The time on this node's clock, in seconds since the Unix epoch.");
}

static void put_expiries(struct text *to, const struct monitor_values *metrics)
{
    static const char *const kinds[MONITOR_EXPIRIES] = {"reader_in_use", "readers_authority",
                                                        "revocation_list"};
    static const char end[] = "tally_expiry_timestamp_seconds", due[] = "tally_expiry_due";
    const struct expiry *expiries = metrics->expiries;

    put_head(to, end, "gauge", "Next expiry of each kind, in seconds since the Unix epoch.");
    for (size_t i = 0; i < MONITOR_EXPIRIES; i++)
        if (expiries[i].end_s != 0) put_labelled(to, end, "kind", kinds[i], expiries[i].end_s);
    put_head(to, due, "gauge", "1 if that expiry is near or has passed, otherwise 0.");
    for (size_t i = 0; i < MONITOR_EXPIRIES; i++)
        put_labelled(to, due, "kind", kinds[i],
                     expiry_due(expiries[i], metrics->wall_ms / 1000));
}

void monitor_metrics(const struct watch *watch, const struct monitor_values *metrics,
                     struct text *to)
{
    put_ledger(to, watch, metrics);
    put_voters(to, watch, &metrics->links);
    put_round_trips(to, &watch->status, &metrics->links);
    put_health(to, watch, metrics);
    put_expiries(to, metrics);
    put_refusals(to, &watch->status);
    put_syncs(to, metrics);
    put_machine(to, watch, metrics);
    put_faults(to, metrics);
    put_checks(to, metrics);
    put_memory(to, metrics);
}
