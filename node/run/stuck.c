/* Tells a fault of the program from damage, and decides what a stuck node serves.
 *
 * Invariant: a stuck node gives no yes, no status proof and no confirmation that it is current,
 * because the blocks that it has not applied may contain a revocation. */
#include "run/stuck.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/out_values.h"
#include "base/trap.h"
#include "formats/event/event.h"
#include "run/run_internal.h"

/* ---- the file -------------------------------------------------------------------------- */

enum { FILE_SIZE_MAX = 128 };

static const char file_name[] = "stuck";

/* The hash is needed because a log that was rolled back may have another block at the index. */
static enum tally_err file_text(struct run *run, uint64_t block, char ret_text[FILE_SIZE_MAX],
                                struct tally_diag *diag)
{
    struct tally_hash hash;
    const enum tally_err err = job_block_hash(run->store, block, &hash, diag);

    if (err != TALLY_OK) return err;
    (void)snprintf(ret_text, FILE_SIZE_MAX, "%" PRIu64 " %s\n", block, OUT_HEX(hash.bytes));
    return TALLY_OK;
}

static enum tally_err record_block(struct run *run, uint64_t block, struct tally_diag *diag)
{
    char text[FILE_SIZE_MAX];
    const enum tally_err err = file_text(run, block, text, diag);

    if (err != TALLY_OK) return err;
    return file_write(RUN_PATH(run->config->data, file_name), text_bytes(text), 0644, diag);
}

uint64_t stuck_recorded(struct run *run)
{
    const char *path = RUN_PATH(run->config->data, file_name);
    char expected[FILE_SIZE_MAX];
    uint8_t *text = NULL;
    size_t size = 0;

    if (file_read(path, FILE_SIZE_MAX, &text, &size, NULL) != TALLY_OK) return 0;
    const uint64_t block = strtoull((const char *)text, NULL, 10);
    const bool matches = file_text(run, block, expected, NULL) == TALLY_OK &&
                         strcmp((const char *)text, expected) == 0;

    free(text);
    return matches ? block : 0;
}

enum tally_err stuck_end(struct run *run, struct tally_diag *diag)
{
    const char *path = RUN_PATH(run->config->data, file_name);

    if (!disk_exists(path)) return TALLY_OK;
    run_log(run, RUN_LOG_INFO, "apply_resumed", "blocks=%" PRIu64, ledger_applied(run->ledger));
    return disk_remove(path, diag);
}

/* ---- applying -------------------------------------------------------------------------- */

struct attempt {
    struct run *run;
    uint64_t from, to;
    bool verified;
    struct job_applied *applied;
    struct tally_diag *diag;
};

static enum tally_err attempt_apply(void *context)
{
    const struct attempt *attempt = context;

    return job_apply(attempt->run->store, attempt->run->ledger, attempt->from, attempt->to,
                     attempt->verified, attempt->applied, attempt->diag);
}

/* For an error that did not come from the store. TALLY_E_CORRUPT then means that a value has a
 * valid checksum, so the program itself has stored what it cannot read. */
static bool is_suspect(const struct ledger *ledger, enum tally_err err)
{
    switch (err) {
    case TALLY_OK:
    case TALLY_E_LEVEL:
        return false;
    case TALLY_E_IO: /* between events, these come from the state tree's files or the machine */
    case TALLY_E_BUSY:
    case TALLY_E_NO_MEMORY:
        return ledger_failed_event(ledger) != NULL;
    default:
        return true;
    }
}

enum tally_err stuck_try_apply(struct run *run, uint64_t from, uint64_t to, bool verified,
                               struct job_applied *ret_applied, bool *ret_suspect,
                               struct tally_diag *diag)
{
    struct attempt attempt = {run, from, to, verified, ret_applied, diag};
    const uint64_t failures = store_failures();
    /* A state that does not match its root is damaged, whatever the block contains. */
    enum tally_err err = ledger_wait(run->ledger, diag);

    *ret_suspect = false;
    if (err != TALLY_OK) return err;
    err = trap_run(attempt_apply, &attempt, diag);
    /* After an upgrade, other threads read the store to extend the state tree. */
    *ret_suspect = store_failures() == failures && is_suspect(run->ledger, err) &&
                   ledger_wait(run->ledger, NULL) == TALLY_OK;
    if (*ret_suspect && diag->text[0] == '\0') tally_diag_set(diag, "%s", tally_err_text(err));
    return err;
}

_Noreturn void stuck_restart(struct run *run, uint64_t last, enum tally_err err,
                             const struct tally_diag *diag)
{
    struct tally_diag why = {{0}};

    run_log(run, RUN_LOG_ERROR, "apply_failed", "error=%s why=\"%s\"", tally_err_name(err),
            diag->text);
    const enum tally_err written = record_block(run, last, &why);

    if (written != TALLY_OK) run_fatal(run, "write_failed", written, &why);
    run_again(run);
    _exit((int)err);
}

/* ---- becoming stuck -------------------------------------------------------------------- */

/* `event` is NULL if the failure was outside an event, or if the event is unknown. */
static void become_stuck(struct run *run, uint64_t block, const struct event *event,
                         const char *error, const char *why)
{
    struct tally_diag what;

    if (event == NULL) {
        tally_diag_set(&what, "block %" PRIu64, block);
        run_log(run, RUN_LOG_ERROR, "stuck", "block=%" PRIu64 " error=%s why=\"%s\"", block,
                error, why);
    } else {
        const char *type = event_type_name(event->type), *hash = OUT_HEX(event->hash.bytes);

        tally_diag_set(&what, "the %s event %s in block %" PRIu64, type, hash, block);
        run_log(run, RUN_LOG_ERROR, "stuck",
                "block=%" PRIu64 " event=%s type=%s subject=%s actor=%s error=%s why=\"%s\"",
                block, hash, type, event->subject,
                event->actor[0] != '\0' ? event->actor : "root", error, why);
    }
    run->stuck.block = block;
    tally_diag_set(&run->stuck.trouble,
                   "it is stuck: its program cannot apply %s, so it answers no check with yes",
                   what.text);
}

enum tally_err stuck_begin(struct run *run, uint64_t block, enum tally_err failure,
                           struct tally_diag *diag)
{
    become_stuck(run, block, ledger_failed_event(run->ledger), tally_err_name(failure),
                 diag->text);
    return stuck_recorded(run) < block ? record_block(run, block, diag) : TALLY_OK;
}

void stuck_resume(struct run *run)
{
    const uint64_t applied = ledger_applied(run->ledger);

    if (stuck_recorded(run) > applied)
        become_stuck(run, applied + 1, NULL, tally_err_name(TALLY_E_IO),
                     "apply failed in an earlier run, and the disk is too full to try again");
}

/* ---- requests -------------------------------------------------------------------------- */

static uint32_t other_leader(const struct run *run)
{
    const uint32_t leader = atomic_load(&run->stuck.leader);

    return leader == run->publish.self ? RAFT_NOBODY : leader;
}

bool stuck_refuses(const struct run *run, const struct served_request *request)
{
    const struct rpc_request *rpc = &request->rpc;

    if (run->stuck.block == 0) return false;
    if (request->reading) return true;
    switch (rpc->kind) {
    case RPC_STATUS:
    case RPC_CONFIGS:
    case RPC_TRANSFER:
        return false;
    case RPC_CHECK:
        return rpc->question.check.proof;
    case RPC_SUBJECT:
        return rpc->proof || other_leader(run) != RAFT_NOBODY;
    case RPC_LOG:
    case RPC_GET:
    case RPC_KEY:
    case RPC_PROVE:
        /* If the ledger continues elsewhere, a client that stayed here would never see more. */
        return other_leader(run) != RAFT_NOBODY;
    default:
        return true;
    }
}

/* With this code a client tries the other nodes and then times out, as in an outage. After most
 * other codes, a gate does not use its cache. */
void stuck_refuse(struct run *run, struct served_request *request)
{
    const uint32_t leader = other_leader(run);
    struct tally_diag why;
    struct rpc_response response = {.code = TALLY_E_NOT_LEADER, .message = why.text};
    char url[LIMIT_URL_SIZE + 1] = "";

    tally_diag_set(&why, "this node cannot apply block %" PRIu64 "; see 'tally cluster status'",
                   run->stuck.block);
    if (leader != RAFT_NOBODY && run_client_url(run, leader, url)) response.leader_url = url;
    serve_answer(request, &response);
}
