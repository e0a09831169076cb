/* Serves requests about the node itself: its status, and leadership transfer. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/build_id.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "crypto/sign.h"
#include "formats/event/level.h"
#include "program/region.h"
#include "run/run_internal.h"
#include "run/serve/access.h"

enum { TRANSFER_MS = 60 * 1000 }; /* validity of a signed transfer request */

/* Bytes that this process has written, from /proc/self/io; 0 if unavailable. */
static uint64_t disk_written(void)
{
    FILE *file = fopen("/proc/self/io", "re");
    static const char name[] = "write_bytes: ";
    uint64_t value = 0;
    char line[128];

    if (file == NULL) return 0;
    while (fgets(line, sizeof line, file) != NULL)
        if (text_begins(line, name)) value = strtoull(line + strlen(name), NULL, 10);
    fclose(file);
    return value;
}

const char *serve_trouble(enum tally_trouble trouble)
{
    switch (trouble) {
    case TALLY_TROUBLE_NONE:
        return "";
    case TALLY_TROUBLE_READ_ONLY:
        return "its disk was full at startup, so it serves only reads until space is freed";
    case TALLY_TROUBLE_DISK_FULL:
        return "its disk is full, so it accepts no blocks until space is freed";
    case TALLY_TROUBLE_LOG_LOST:
        return "its log was rolled back (an old copy of its data was restored, or its disk "
               "lost blocks); it is fetching the missing blocks from the other members";
    case TALLY_TROUBLE_CLOCK_LATE:
        return "its clock is behind the leader's, so it rejects blocks until its clock reaches "
               "their timestamps";
    case TALLY_TROUBLE_DISK_LOW:
        return "its disk is nearly full, so it cannot be the leader until space is freed";
    case TALLY_TROUBLE_CLOCK_WRONG:
        return "its clock differs from the clocks of the other members";
    case TALLY_TROUBLE_BLOCK_EARLY:
        return "its newest block has a timestamp in the future";
    case TALLY_TROUBLE_APPLY_FAILED:
        return "it cannot apply a committed block";
    case TALLY_TROUBLE_ASKS:
        return "it is waiting for the other members to confirm that its log was not rolled "
               "back";
    case TALLY_TROUBLE_READS:
        return "it has just started and is still loading the ledger's state";
    }
    UNREACHABLE("trouble");
}

bool serve_reachable(const struct run *run, uint32_t member)
{
    return member == run->publish.self ||
           (!run->read_only && peer_net_heard(run->peers, member));
}

/* Sign a statement that this node supports the feature level after `level`. The result is empty
 * if it does not. */
static struct tally_bytes support_next(const struct run *run, uint32_t level,
                                       uint8_t buffer[SIGN_SIGNATURE_BYTES])
{
    uint8_t message[LEVEL_MESSAGE_BYTES];

    if (level >= LEVEL_NEWEST) return (struct tally_bytes){0};
    level_message(&run->publish.ledger_id, level + 1, message);
    sign_detached(&run->keys.peer, message, sizeof message, buffer);
    return (struct tally_bytes){buffer, SIGN_SIGNATURE_BYTES};
}

/* The result borrows from the region. */
static void put_reports(struct run *run, struct served_request *request,
                        struct tally_status_result *to)
{
    struct link_set *links = region_alloc(request->region, sizeof *links);
    struct tally_link_report *reports =
        region_zalloc(request->region, LIMIT_MEMBERS, sizeof *reports);

    link_reports_collect(run, &request->status, links);
    for (uint32_t i = 0; i < links->count; i++)
        reports[i] = (struct tally_link_report){.member = links->reports[i].member,
                                                .trouble_kind = links->reports[i].trouble_kind,
                                                .election_ms = links->reports[i].election_ms,
                                                .links = links->reports[i].links,
                                                .links_count = links->reports[i].count};
    to->reports = reports;
    to->reports_count = links->count;
}

void serve_status(struct run *run, struct served_request *request)
{
    const struct node_status *status = &request->status;
    struct tally_member_status members[LIMIT_MEMBERS] = {{0}};
    struct rpc_response response = {.kind = RPC_STATUS};
    struct tally_status_result *to = &response.status;
    struct bytes checkpoint;
    struct ledger_identity identity;
    const uint64_t now_ms = clock_wall_ms();
    uint8_t support[SIGN_SIGNATURE_BYTES];

    for (uint32_t i = 0; i < status->members_count; i++) {
        const uint32_t id = status->members[i].id;

        members[i] = (struct tally_member_status){
            .id = id,
            .name = status->members[i].name,
            .site = status->members[i].site,
            .voter = status->members[i].voter,
            .match = status->members[i].match,
            .reachable = serve_reachable(run, id),
            .heard_ms_ago = status->members[i].heard_ms_ago == UINT64_MAX
                                ? 0
                                : status->members[i].heard_ms_ago,
        };
    }
    if (job_checkpoint(run->store, region_arena(request->region), &checkpoint) == TALLY_OK)
        to->checkpoint = serve_lend(checkpoint);
    to->ledger = run->ledger_name;
    memcpy(to->ledger_id, run->publish.ledger_id.bytes, 32);
    to->origin = run->publish.origin;
    to->node_id = run->publish.self;
    to->node_name = run->keys.name;
    to->role = status->role == RAFT_LEADER     ? "leader"
               : status->role == RAFT_FOLLOWER ? "follower"
                                               : "candidate";
    to->term = status->term;
    to->leader_id = status->leader;
    to->blocks_last = status->last;
    to->blocks_committed = status->commit;
    to->blocks_applied = status->applied;
    to->records = status->size;
    to->published = status->published;
    to->members = members;
    to->members_count = status->members_count;
    to->time_ms = atomic_load(&run->time_ms);
    to->disk_written = disk_written();
    to->clock_ms = clock_wall_ms();
    to->uptime_ms = clock_monotonic_ms() - run->started_ms;
    to->version = build_id();
    to->trouble =
        run->stuck.block != 0 ? run->stuck.trouble.text : serve_trouble(status->trouble);
    to->trouble_kind = status->trouble;
    access_describe(run->access, to);
    put_reports(run, request, to);
    to->scrubbed_ms = atomic_load(&run->scrubbed.ended_ms);
    to->scrubbed_records = atomic_load(&run->scrubbed.records);
    if (ledger_read_identity(run->store, region_arena(request->region), &identity, NULL) ==
        TALLY_OK) {
        to->config = serve_lend(identity.config);
    }
    if (ledger_read_next_member(run->store, &to->next_member, NULL) != TALLY_OK) {
        to->next_member = 0;
    }
    if (ledger_read_policy(run->store, to->time_ms > now_ms ? to->time_ms : now_ms,
                           &to->policy_version, NULL) != TALLY_OK) {
        to->policy_version = 0;
    }
    if (ledger_read_level(run->store, &to->feature_level, NULL) == TALLY_OK) {
        to->level_support = support_next(run, to->feature_level, support);
    }
    serve_answer(request, &response);
}

void serve_transfer(struct run *run, struct served_request *request)
{
    const struct rpc_transfer *transfer = &request->rpc.transfer;
    struct rpc_response response = {.kind = RPC_TRANSFER};
    const uint64_t now_ms = clock_wall_ms();
    char text[RPC_TRANSFER_TEXT_MAX];
    struct tally_diag diag = {{0}};
    struct tally_hash key_id;
    struct inbox *inbox;
    bool may = false;
    enum tally_err err;

    sign_key_id(transfer->public_key, &key_id);
    err = ledger_read_may(run->store, key_id.bytes, "admin", atomic_load(&run->time_ms), &may,
                          &diag);
    if (err == TALLY_OK && may) {
        err = sign_verify(
            transfer->public_key, text,
            rpc_transfer_text(run->publish.origin, transfer->member, transfer->time_ms, text),
            transfer->signature, sizeof transfer->signature);
    }
    if (err == TALLY_OK && (!may || transfer->time_ms > now_ms + TRANSFER_MS ||
                            transfer->time_ms + TRANSFER_MS < now_ms))
        err = fail(&diag, TALLY_E_SIGNERS,
                   may ? "the leadership transfer request was signed more than a minute "
                         "before or after this node's time; check the clocks"
                       : "the key does not belong to a principal with the admin role");
    if (serve_if_error(run, request, err, &diag)) return;
    /* A follower forwards the signed request, so the leader checks it too. */
    inbox = run_inbox_new(NODE_TRANSFER);
    inbox->event.transfer.to = transfer->member;
    inbox->batch = buffer_copy(serve_forward_payload(request));
    if (inbox->batch != NULL) inbox->event.transfer.request = buffer_bytes(inbox->batch);
    run_post(run, inbox);
    serve_answer(request, &response);
}
