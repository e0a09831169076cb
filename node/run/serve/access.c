/* Decides for each request whether its client may make it.
 *
 * The rules come from the configuration's files and from the ledger's state. Those in force are
 * never older than the state from which a response was read: while apply may have changed them,
 * a worker takes them again before it responds. A node that has not caught up may lack a
 * restriction, so it serves no records. A state that cannot be read admits nobody. A suspension
 * leaves a reader the requests of a gate, which therefore never look for one, and its stops. */
#include "run/serve/access.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/rpc/relayed.h"
#include "crypto/sign.h"
#include "formats/event/ledger_config.h"
#include "governance/state/reading.h"
#include "ledger/apply/drill.h"
#include "ledger/read/read.h"
#include "ledger/storage/entries.h"
#include "ledger/views/records.h"
#include "program/allocated.h"
#include "run/run_internal.h"
#include "run/serve/suspended_readers.h"
#include "wire/timer.h"
#include "wire/tls/session.h"

/* ---- member keys ---- */

/* The set of TLS keys of all present and former members of the ledger.
 *
 * A member that was away asks the others' client ports for the membership changes that it
 * missed. A former member does so too, to learn that a recovery has replaced its cluster. The
 * set is read from the log when it is needed. Thread-safe. */

struct member_keys {
    pthread_mutex_t lock; /* guards the fields below */
    uint8_t (*keys)[SIGN_PUBLIC_BYTES];
    size_t count, capacity;
    uint64_t next, next_recovery; /* the first records that were not read yet */
};

static bool contains(const struct member_keys *keys, const uint8_t key[SIGN_PUBLIC_BYTES])
{
    for (size_t i = 0; i < keys->count; i++)
        if (memcmp(keys->keys[i], key, SIGN_PUBLIC_BYTES) == 0) return true;
    return false;
}

static void add_member(struct member_keys *keys, const struct ledger_member *member)
{
    if (!sign_key_given(member->tls_key) || contains(keys, member->tls_key)) return;
    ALLOCATED(ARRAY_RESERVE(keys->keys, keys->capacity, keys->count + 1));
    memcpy(keys->keys[keys->count++], member->tls_key, SIGN_PUBLIC_BYTES);
}

static bool add_config(struct member_keys *keys, struct bytes encoded, struct arena *arena)
{
    struct ledger_config config;

    if (ledger_config_decode(encoded, arena, &config, NULL) != TALLY_OK) return false;
    for (uint32_t i = 0; i < config.members_count; i++) add_member(keys, &config.members[i]);
    return true;
}

/* Adds the members of the stored Config, of the genesis, and of each recovery and allowed
 * membership change that was not read yet. After an error, the next call continues at the same
 * record. */
static void read_on(struct member_keys *keys, struct store *store, struct arena *arena)
{
    struct records records = {"", EVENT_LEDGER_MEMBER_CHANGED, keys->next, store,
                              .scratch = arena};
    struct records recoveries = {"", EVENT_LEDGER_RECOVERED, keys->next_recovery, store,
                                 .scratch = arena};
    struct ledger_identity identity;
    struct event genesis;
    enum tally_err err = TALLY_OK;

    if (ledger_read_identity(store, arena, &identity, NULL) == TALLY_OK)
        (void)add_config(keys, identity.config, arena);
    if (keys->next == 0) {
        if (ledger_read_event(store, 0, arena, &genesis, NULL) != TALLY_OK ||
            genesis.type != EVENT_LEDGER_GENESIS ||
            !add_config(keys, genesis.genesis.config, arena))
            return;
        keys->next = 1;
    }
    while (records_next(&records, &err)) {
        if (records.allowed && records.event.member_changed->action == MEMBER_ADD)
            add_member(keys, &records.event.member_changed->member);
        keys->next = records.index + 1;
    }
    while (records_next(&recoveries, &err)) {
        if (recoveries.allowed && !add_config(keys, recoveries.event.recovered.config, arena))
            return;
        keys->next_recovery = recoveries.index + 1;
    }
}

/* ---- access levels ---- */

enum { RELOAD_MS = 1000, KINDS = 32, KINDS_SIZE = 256 };

struct access {
    struct run *run;
    struct readers *readers;
    struct timer *reloading;
    struct member_keys members;
    pthread_mutex_t taking; /* guards `arena` and `changes` */
    struct arena *arena;
    uint64_t changes;         /* of the ledger's rules that are in force */
    atomic_bool applying;     /* the state may have newer rules than those in force */
    _Atomic uint64_t applies; /* that have begun */
    atomic_bool joined;       /* the record that added this member is applied */
    atomic_bool behind;
    uint64_t goal_block;  /* the commit index at the start */
    uint64_t goal_size;   /* the first known size of the leader's log, while `follows` */
    bool follows;         /* the log was incomplete, so only the leader knows the goal */
    pthread_mutex_t lock; /* guards `limit` */
    struct log_limit limit;
};

enum reader_access access_needed(enum rpc_kind kind)
{
    return rpc_is_open_to_gates(kind) ? READER_GATE : READER_FULL;
}

/* ---- the log ---- */

static const char *kind_names(unsigned kinds, char ret_text[KINDS_SIZE])
{
    struct text text = text_begin(ret_text, KINDS_SIZE);

    for (unsigned kind = 0; kind < KINDS; kind++)
        if ((kinds >> kind & 1) != 0)
            text_put(&text, "%s%s", text.at == 0 ? "" : ",", rpc_kind_name(kind));
    return kinds == 0 ? "-" : ret_text;
}

static bool may_log(struct access *access, enum run_log_level level, const char *event)
{
    uint64_t left_out = 0;

    pthread_mutex_lock(&access->lock);
    const bool pass = log_limit_pass(&access->limit, event, clock_monotonic_ms(), &left_out);
    pthread_mutex_unlock(&access->lock);
    if (left_out > 0)
        run_log(access->run, level, event, "left_out=%llu", (unsigned long long)left_out);
    return pass;
}

void access_left(struct access *access, const struct reader *reader)
{
    char served[KINDS_SIZE], refused[KINDS_SIZE];

    if (reader->served == 0 || !may_log(access, RUN_LOG_INFO, "reader_left")) return;
    run_log(access->run, RUN_LOG_INFO, "reader_left",
            "reader=%s from=\"%s\" served=%s refused=%s", reader->name, reader->address,
            kind_names(reader->served, served), kind_names(reader->refused, refused));
}

/* ---- opening, reloading and closing ---- */

static void tell_reload(void *context, uint32_t rule, const char *error)
{
    const struct access *access = context;

    if (error == NULL)
        run_log(access->run, RUN_LOG_INFO, "readers_reloaded", "rule=%u", (unsigned)rule);
    else
        run_log(access->run, RUN_LOG_ERROR, "readers_not_reloaded",
                "rule=%u why=\"%s; the previous files stay in force\"", (unsigned)rule, error);
}

static void reload(void *context)
{
    struct access *access = context;

    readers_reload(access->readers, tell_reload, access);
    timer_set(access->reloading, RELOAD_MS);
}

static enum tally_err find_revocation(void *context, uint64_t serial)
{
    const struct access *access = context;
    bool revoked = false;
    const enum tally_err err =
        ledger_read_reader_revoked(access->run->store, serial, &revoked, NULL);

    return err == TALLY_OK && revoked ? TALLY_E_REVOKED : err;
}

static enum tally_err take_rules(struct access *access, struct tally_diag *diag)
{
    struct run *run = access->run;
    struct reading_state reading;

    pthread_mutex_lock(&access->taking);
    arena_reset(access->arena);
    const struct entries entries = entries_stored(run->store, access->arena, diag);
    const enum tally_err err = reading_get(&entries, &reading);

    /* The node of a drill admits only the reader that its configuration names. */
    if (err == TALLY_OK && reading.changes != access->changes && !drill_is_running()) {
        access->changes = reading.changes;
        readers_record(access->readers, reading.authorities, find_revocation, access);
        run_log(run, RUN_LOG_INFO, "readers_recorded", "reading=%s",
                reading.authorities.size > 0 ? "restricted" : "open");
    }
    pthread_mutex_unlock(&access->taking);
    return err;
}

void access_applying(struct access *access)
{
    atomic_store(&access->applying, true);
    atomic_fetch_add(&access->applies, 1);
}

enum tally_err access_applied(struct access *access, struct tally_diag *diag)
{
    struct run *run = access->run;
    uint32_t next_member = 0;
    uint64_t changes = 0;
    enum tally_err err = ledger_reading_changes(run->ledger, &changes, diag);

    pthread_mutex_lock(&access->taking);
    const bool changed = changes != access->changes;
    pthread_mutex_unlock(&access->taking);
    if (err == TALLY_OK && changed) err = take_rules(access, diag);
    atomic_store(&access->applying, err != TALLY_OK);
    if (err != TALLY_OK || atomic_load(&access->joined) || ledger_size(run->ledger) == 0)
        return err;
    err = ledger_read_next_member(run->store, &next_member, diag);
    atomic_store(&access->joined, err == TALLY_OK && run->publish.self < next_member);
    return err;
}

void access_look(struct access *access)
{
    const struct run *run = access->run;
    const bool incomplete =
        !atomic_load(&access->joined) || raft_lost(node_raft(run->node)).index > 0;
    struct node_status status;

    if (!incomplete && !atomic_load(&access->behind)) return;
    node_status(run->node, clock_monotonic_ms(), &status);
    access->follows |= incomplete;
    if (access->follows && access->goal_size == 0) access->goal_size = status.leader_size;
    const bool goal_unknown = access->follows && access->goal_size == 0;

    atomic_store(&access->behind, incomplete || goal_unknown ||
                                      status.applied < access->goal_block ||
                                      status.size < access->goal_size);
}

enum tally_err access_open(struct run *run, struct access **ret_access, struct tally_diag *diag)
{
    struct access *access = calloc(1, sizeof *access);

    if (access == NULL) return TALLY_E_NO_MEMORY;
    access->run = run;
    atomic_init(&access->applies, 1);
    (void)pthread_mutex_init(&access->lock, NULL);
    (void)pthread_mutex_init(&access->taking, NULL);
    (void)pthread_mutex_init(&access->members.lock, NULL);
    access->reloading = timer_open(reload, access);
    enum tally_err err =
        access->reloading == NULL ? TALLY_E_NO_MEMORY : arena_open(0, &access->arena);

    if (err == TALLY_OK) err = readers_open(&run->config->readers, &access->readers, diag);
    if (err == TALLY_OK) err = access_applied(access, diag);
    if (err != TALLY_OK) {
        access_close(access);
        return err;
    }
    /* A read-only node applies nothing more. */
    access->goal_block = run->read_only ? 0 : raft_commit(node_raft(run->node));
    if (run->stuck.block != 0) {
        /* Nor does a stuck one. After a rebuild it may lack a restriction that it once had. */
        access->goal_block = 0;
        access->goal_size = safety_file_data(run->safety_file).signed_size;
    }
    atomic_store(&access->behind, true);
    access_look(access);
    if (run->config->readers.count > 0) timer_set(access->reloading, RELOAD_MS);
    *ret_access = access;
    return TALLY_OK;
}

void access_close(struct access *access)
{
    if (access == NULL) return;
    timer_close(access->reloading);
    readers_close(access->readers);
    arena_close(access->arena);
    free(access->members.keys);
    (void)pthread_mutex_destroy(&access->members.lock);
    (void)pthread_mutex_destroy(&access->lock);
    (void)pthread_mutex_destroy(&access->taking);
    free(access);
}

struct expiry access_expiry(struct access *access)
{
    return readers_summary(access->readers).expiry;
}

void access_describe(struct access *access, struct tally_status_result *status)
{
    /* Read first, because a node takes the rules before it stops being behind. */
    status->reading_flags = atomic_load(&access->behind) ? TALLY_READING_BEHIND : 0;
    const struct readers_summary summary = readers_summary(access->readers);
    status->reading_flags |= summary.flags;
    if (run_reading_expires(access->run)) status->reading_flags |= TALLY_READING_EXPIRES;
    status->readers = summary.checksum;
}

/* ---- requests ---- */

/* Return false if the reader's key is not a member's, or if the log cannot be read. */
static bool is_member(struct access *access, const struct reader *reader)
{
    struct member_keys *keys = &access->members;
    uint8_t key[TLS_PUBLIC_BYTES];
    struct arena *arena = NULL;

    if (reader->chain == NULL ||
        !tls_public_bytes(X509_get0_pubkey(sk_X509_value(reader->chain, 0)), key))
        return false;
    pthread_mutex_lock(&keys->lock);
    if (!contains(keys, key) && arena_open(0, &arena) == TALLY_OK)
        read_on(keys, access->run->store, arena);
    const bool found = contains(keys, key);
    pthread_mutex_unlock(&keys->lock);
    arena_close(arena);
    return found;
}

/* Add a kind to a set. Returns true if it is new there. */
static bool is_first(atomic_uint *kinds, enum rpc_kind kind)
{
    const unsigned bit = 1U << ((unsigned)kind % KINDS);

    return (atomic_fetch_or(kinds, bit) & bit) == 0;
}

#define UNCHECKED "this node cannot check the certificate, because "

static void log_refusal(struct access *access, struct reader *reader, enum rpc_kind kind,
                        const char *start, const char *why)
{
    if (is_first(&reader->refused, kind) && may_log(access, RUN_LOG_WARNING, "reader_refused"))
        run_log(access->run, RUN_LOG_WARNING, "reader_refused",
                "reader=%s from=\"%s\" request=%s why=\"%s%s\"", reader->name, reader->address,
                rpc_kind_name(kind), start, why);
}

/* After TALLY_E_NOT_LEADER, a client knows that nothing was recorded, tries the
 * other nodes, and then times out as in an outage. */
static enum tally_err report_own_fault(struct access *access, struct reader *reader,
                                       enum rpc_kind kind, const char *fault,
                                       struct tally_diag *diag)
{
    atomic_fetch_add(&access->run->counted.unchecked, 1);
    log_refusal(access, reader, kind, UNCHECKED, fault);
    return fail(diag, TALLY_E_NOT_LEADER, UNCHECKED "%s; tell the node's operator", fault);
}

/* The state is read once for each connection until the next block is applied. */
static enum tally_err check_holder(struct access *access, struct reader *reader,
                                   const struct rpc_request *request, struct tally_diag *diag)
{
    const struct run *run = access->run;
    const uint64_t applies = atomic_load(&access->applies);
    const bool settled = !atomic_load(&access->applying);
    const char *why = NULL;

    if (rpc_is_open_to_gates(request->kind) || rpc_drafts_stop(request) ||
        atomic_load(&reader->spared_in) == applies)
        return TALLY_OK;
    const enum tally_err err = suspended_reader_judge(run->store, reader, &why);

    if (err == TALLY_OK && why == NULL) {
        if (settled) atomic_store(&reader->spared_in, applies);
        return TALLY_OK;
    }
    if (request->kind == RPC_APPEND &&
        suspended_reader_may_send(run->store, &run->publish.ledger_id, request->append.batch))
        return TALLY_OK;
    if (why == NULL)
        return report_own_fault(access, reader, request->kind,
                                "it cannot read the ledger's state", diag);
    log_refusal(access, reader, request->kind, "the certificate ", why);
    return fail(diag, TALLY_E_ACCESS, "access refused: the certificate of '%.40s' %s",
                reader->name, why);
}

enum tally_err access_check(struct access *access, const struct client_request *client,
                            const struct rpc_request *request, struct tally_diag *diag)
{
    if (!readers_restricted(access->readers) || client_request_injected(client))
        return TALLY_OK;
    const enum rpc_kind kind = request->kind;
    struct reader *reader = client_request_reader(client);
    const struct reader_verdict verdict =
        readers_judge(access->readers, reader, clock_wall_ms() / 1000);

    if (verdict.access != READER_NONE) run_reader_admitted(access->run, reader);
    if (verdict.access >= access_needed(kind) ||
        (kind == RPC_CONFIGS && is_member(access, reader))) {
        TRY(check_holder(access, reader, request, diag));
        if (is_first(&reader->served, kind) && may_log(access, RUN_LOG_INFO, "reader_served"))
            run_log(access->run, RUN_LOG_INFO, "reader_served",
                    "reader=%s from=\"%s\" request=%s", reader->name, reader->address,
                    rpc_kind_name(kind));
        return TALLY_OK;
    }
    const enum reader_access level = reader_verdict_level(verdict);

    if (level >= access_needed(kind))
        return report_own_fault(access, reader, kind, verdict.fault, diag);
    log_refusal(access, reader, kind, "the certificate ",
                level == READER_NONE ? verdict.why : "has the access level gate");
    if (reader->chain == NULL)
        return fail(diag, TALLY_E_ACCESS,
                    "access refused: this ledger requires a reader certificate; get "
                    "one from its operator and set TALLY_CERT to the file");
    if (level == READER_NONE)
        return fail(diag, TALLY_E_ACCESS,
                    "access refused: the certificate of '%.40s' %s; set TALLY_CERT to a "
                    "valid reader certificate",
                    reader->name, verdict.why);
    return fail(diag, TALLY_E_ACCESS,
                "access refused: the certificate of '%.40s' has the access level "
                "'gate', which does not permit the request '%s'; set TALLY_CERT to a "
                "certificate with the level 'full'",
                reader->name, rpc_kind_name(kind));
}

/* The rules are at least as new as any state that the response was read from. */
enum tally_err access_check_answer(struct access *access, const struct client_request *client,
                                   const struct rpc_request *request, struct tally_diag *diag)
{
    if (request->kind == RPC_APPEND || request->kind == RPC_TRANSFER) return TALLY_OK;
    const enum tally_err err =
        atomic_load(&access->applying) ? take_rules(access, diag) : TALLY_OK;

    return err == TALLY_OK ? access_check(access, client, request, diag) : err;
}

/* Operators need the status, and members need the Configs. Appends and transfers reveal no
 * other records. For all four, only this node checks the reader, by the rules that it has so
 * far; the leader does not check the reader of a forwarded request. */
enum tally_err access_check_caught_up(struct access *access, enum rpc_kind kind,
                                      struct tally_diag *diag)
{
    if (!atomic_load(&access->behind) || kind == RPC_STATUS || kind == RPC_CONFIGS ||
        kind == RPC_APPEND || kind == RPC_TRANSFER)
        return TALLY_OK;
    /* Without a quorum this lasts, and a gate must not take it for an overload. */
    return fail(diag, kind == RPC_CHECK ? TALLY_E_NOT_LEADER : TALLY_E_BUSY,
                "this node is new, rebuilt or rolled back, and serves no records until "
                "it has caught up; use another node, or wait");
}
