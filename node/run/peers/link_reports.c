/* A report or a round-trip time is used for FRESH_MS after it arrived, and then counts as
 * unknown. Only current members have a slot, so no other peer can displace their reports. */
#include "run/peers/link_reports.h"

#include <string.h>

#include "base/os/clock.h"
#include "run/run_internal.h"

enum { LOOK_MS = 100, SEND_MS = 1000, FRESH_MS = 3000 };

static struct link_reports_peer *find_peer(struct link_reports *links, uint32_t id)
{
    for (size_t i = 0; i < LIMIT_MEMBERS; i++)
        if (links->peers[i].report.member == id) return &links->peers[i];
    return NULL;
}

static bool is_fresh(uint64_t at_ms, uint64_t now_ms)
{
    return at_ms != 0 && now_ms < at_ms + FRESH_MS;
}

/* The shortest sample has waited least for a processor. */
static uint32_t round_trip_us(const struct link_reports_peer *peer, uint64_t now_ms)
{
    if (peer == NULL || !is_fresh(peer->echoed_ms, now_ms)) return 0;
    uint32_t shortest = peer->samples_us[0];

    for (size_t i = 1; i < LINK_REPORTS_SAMPLES; i++)
        if (peer->samples_us[i] != 0 && peer->samples_us[i] < shortest)
            shortest = peer->samples_us[i];
    return shortest;
}

void link_reports_collect(struct run *run, const struct node_status *status,
                          struct link_set *ret_links)
{
    const uint64_t now_ms = clock_monotonic_ms();
    struct links_report *own = &ret_links->reports[0];

    ret_links->count = 1;
    *own = (struct links_report){.member = run->publish.self,
                                 .trouble_kind = status->trouble,
                                 .election_ms = run->election_ms};
    for (uint32_t i = 0; i < status->members_count; i++) {
        const uint32_t id = status->members[i].id;

        if (id == own->member) continue;
        own->links[own->count++] = (struct tally_link_status){
            .member = id,
            .heard = serve_reachable(run, id),
            .connected = !run->read_only && peer_net_dialled(run->peers, id)};
    }
    pthread_mutex_lock(&run->links.lock);
    for (uint32_t i = 0; i < own->count; i++) {
        const struct link_reports_peer *peer = find_peer(&run->links, own->links[i].member);

        own->links[i].round_trip_us = round_trip_us(peer, now_ms);
        if (peer != NULL && is_fresh(peer->reported_ms, now_ms))
            links_add(ret_links, &peer->report);
    }
    pthread_mutex_unlock(&run->links.lock);
}

/* Give each of the members in `own` a slot, and free the others. */
static void follow_members(struct link_reports *links, const struct links_report *own)
{
    struct link_reports_peer peers[LIMIT_MEMBERS] = {0};

    pthread_mutex_lock(&links->lock);
    for (uint32_t i = 0; i < own->count; i++) {
        const struct link_reports_peer *known = find_peer(links, own->links[i].member);

        if (known != NULL) peers[i] = *known;
        peers[i].report.member = own->links[i].member;
    }
    memcpy(links->peers, peers, sizeof peers);
    pthread_mutex_unlock(&links->lock);
}

/* Round-trip times always vary, so they are not compared. */
static bool has_changed(const struct links_report *old, const struct links_report *new)
{
    bool changed = old->trouble_kind != new->trouble_kind || old->count != new->count;

    for (uint32_t i = 0; i < new->count && !changed; i++)
        changed = old->links[i].member != new->links[i].member ||
                  old->links[i].heard != new->links[i].heard ||
                  old->links[i].connected != new->links[i].connected;
    return changed;
}

static void send_own(struct run *run, uint32_t to, uint64_t ping_us, uint64_t echo_us)
{
    const struct peer_message message = {.kind = PEER_MESSAGE_LINKS,
                                         .links = {ping_us, echo_us, run->links.own}};

    (void)run_send_peer(run, to, &message);
}

void link_reports_send(struct run *run, uint64_t now_ms)
{
    struct link_reports *links = &run->links;

    if (now_ms < links->look_at_ms) return;
    struct node_status status;
    struct link_set now;

    links->look_at_ms = now_ms + LOOK_MS;
    node_status(run->node, now_ms, &status);
    link_reports_collect(run, &status, &now);
    const bool changed = has_changed(&links->own, &now.reports[0]);

    links->own = now.reports[0];
    if (changed) follow_members(links, &links->own);
    if (!changed && now_ms < links->send_at_ms) return;
    links->send_at_ms = now_ms + SEND_MS;
    for (uint32_t i = 0; i < links->own.count; i++)
        send_own(run, links->own.links[i].member, clock_monotonic_us(), 0);
}

static void add_sample(struct link_reports_peer *peer, uint64_t took_us, uint64_t now_ms)
{
    uint32_t *samples = peer->samples_us;

    if (!is_fresh(peer->echoed_ms, now_ms)) memset(samples, 0, sizeof peer->samples_us);
    for (size_t i = LINK_REPORTS_SAMPLES - 1; i > 0; i--) samples[i] = samples[i - 1];
    samples[0] = (uint32_t)min_u64(took_us, UINT32_MAX);
    peer->echoed_ms = now_ms;
}

void link_reports_receive(struct run *run, const struct peer_links *message)
{
    const uint64_t now_ms = clock_monotonic_ms(), now_us = clock_monotonic_us();

    if (message->ping_us != 0) send_own(run, message->report.member, 0, message->ping_us);
    pthread_mutex_lock(&run->links.lock);
    struct link_reports_peer *peer = find_peer(&run->links, message->report.member);

    if (peer != NULL) {
        peer->report = message->report;
        peer->reported_ms = now_ms;
        if (message->echo_us != 0 && message->echo_us < now_us)
            add_sample(peer, now_us - message->echo_us, now_ms);
    }
    pthread_mutex_unlock(&run->links.lock);
}
