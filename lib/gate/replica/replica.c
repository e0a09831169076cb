/* Implements tally/replica.h, which names a replica and records what it serves.
 *
 * A call compares the replica's artifacts with its recorded observations, and appends the
 * differences as one batch, so repeating it is harmless. A process with a memory stops only the
 * observations that it recorded itself, apart from its first call, which takes over the name.
 * A server that ends late therefore cannot end the observations of its successor.
 *
 * A gate's change of mode repeats an observation that is open, or that the same batch opens for
 * an artifact that runs. Otherwise it is recorded as a stop, so that it reopens nothing. Only
 * `claimed_time_ms` has the time of the change: rules and service periods read `observed_ms`.
 *
 * A default name is claimed by binding an abstract socket, which ends with the process. */
#include "gate/replica/replica.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <tally/eligibility.h>
#include <tally/err.h>
#include <tally/record.h>
#include <tally/replica.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_types.h"
#include "formats/event/feature.h"
#include "formats/event/json/observation.h"
#include "formats/event/observations.h"
#include "gate/replica/mode_log.h"

/* ---- names ----------------------------------------------------------------------------- */

enum {
    CLAIMS_MAX = 1024,
    HOST_SIZE_MAX = LIMIT_NAME_SIZE - 5, /* leaves space for "_1024" */
    HOST_HASH_BYTES = 4,
};

/* Expand a bare name or a full subject (NULL is accepted) to endpoint/<name>. Errors:
 * TALLY_E_INVALID. */
static enum tally_err expand_endpoint(const char *text,
                                      char ret_subject[LIMIT_SUBJECT_SIZE + 1],
                                      struct tally_diag *diag)
{
    static const char prefix[] = "endpoint/";
    const char *name = text == NULL ? "" : text;

    if (text_begins(name, prefix)) name += strlen(prefix);
    const int size = snprintf(ret_subject, LIMIT_SUBJECT_SIZE + 1, "%s%s", prefix, name);
    if (size <= LIMIT_SUBJECT_SIZE && event_subject_kind(ret_subject, NULL) == SUBJECT_ENDPOINT)
        return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "invalid endpoint '%.80s': give its name, or endpoint/<name>", name);
}

/* The host name in lower case. The end of a long one is replaced by a hash of the whole. */
static enum tally_err host_name(char ret_host[LIMIT_NAME_SIZE + 1], struct tally_diag *diag)
{
    char host[256] = "";
    struct tally_hash hash;

    if (gethostname(host, sizeof host - 1) != 0) host[0] = '\0';
    for (char *c = host; *c != '\0'; c++)
        if (*c >= 'A' && *c <= 'Z') *c = (char)(*c - 'A' + 'a');
    if (strlen(host) > HOST_SIZE_MAX) {
        hash_sha256(host, strlen(host), &hash);
        bytes_hex(hash.bytes, HOST_HASH_BYTES, &host[HOST_SIZE_MAX - 2 * HOST_HASH_BYTES]);
    }
    if (!event_segment_valid(host) || strcmp(host, "localhost") == 0 ||
        text_begins(host, "localhost."))
        return fail(diag, TALLY_E_INVALID,
                    "the host name '%s' does not identify this host; give the replica a "
                    "name that is unique at its endpoint",
                    host);
    memcpy(ret_host, host, strlen(host) + 1);
    return TALLY_OK;
}

/* Returns 0, or the errno of bind(). */
static int bind_name(int fd, const char *endpoint, const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char both[LIMIT_SUBJECT_SIZE + LIMIT_NAME_SIZE + 2];
    struct tally_hash hash;

    (void)snprintf(both, sizeof both, "%s %s", endpoint, name);
    hash_sha256(both, strlen(both), &hash);
    bytes_hex(hash.bytes, sizeof hash.bytes, stpcpy(&address.sun_path[1], "tally-replica/"));
    return bind(fd, (const struct sockaddr *)&address, sizeof address) == 0 ? 0 : errno;
}

enum tally_err tally_replica_name_claim(const char *endpoint,
                                        struct tally_replica_name *ret_name,
                                        struct tally_diag *diag)
{
    char subject[LIMIT_SUBJECT_SIZE + 1], host[LIMIT_NAME_SIZE + 1];
    struct tally_replica_name name = {.claim = 0};
    enum tally_err err = expand_endpoint(endpoint, subject, diag);

    *ret_name = name;
    if (err == TALLY_OK) err = host_name(host, diag);
    if (err != TALLY_OK) return err;
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int error = fd < 0 ? errno : EADDRINUSE;

    for (uint16_t n = 1; n <= CLAIMS_MAX && error == EADDRINUSE; n++) {
        char suffix[sizeof "_4294967295"] = "";

        if (n > 1) (void)snprintf(suffix, sizeof suffix, "_%u", (unsigned)n);
        (void)snprintf(name.text, sizeof name.text, "%.*s%.5s", HOST_SIZE_MAX, host, suffix);
        error = bind_name(fd, subject, name.text);
    }
    if (error == 0) {
        name.claim = fd + 1;
        *ret_name = name;
        return TALLY_OK;
    }
    if (fd >= 0) (void)close(fd);
    tally_diag_set(diag,
                   "cannot claim a default name for a replica of %s: %s; give the replica a "
                   "name that is unique at its endpoint",
                   subject, strerror(error));
    return error == EADDRINUSE ? TALLY_E_BUSY : TALLY_E_IO;
}

void tally_replica_name_release(struct tally_replica_name *name)
{
    if (name->claim > 0) (void)close(name->claim - 1);
    name->claim = 0;
}

/* ---- the plan -------------------------------------------------------------------------- */

/* The events that bring the ledger up to date. */
struct plan {
    const struct tally_replica *replica;
    struct tally_replica_memory *memory; /* may be NULL */
    struct replica_answers answers;
    char endpoint[LIMIT_SUBJECT_SIZE + 1];
    const struct tally_serving_result *recorded;
    uint32_t level;
    char ledger_id[2 * TALLY_HASH_BYTES + 1];
    struct arena *arena;
    const char **events; /* JSON, in the arena */
    size_t count;
    size_t first_start; /* the events from here on are the observations that remain */
    struct mode_statement gate;
    bool states_mode; /* there is a gate, and the level has its fields */
    bool restates;    /* every observation is repeated, for a renewal or a change of mode */
    size_t settled;   /* the number of the gate's changes that the events cover */
    bool no_memory;
    struct tally_replica_result result;
};

static enum tally_err check_arguments(struct plan *plan, struct tally_diag *diag)
{
    const struct tally_replica *replica = plan->replica;

    if (replica->name == NULL || !event_segment_valid(replica->name))
        tally_diag_set(diag,
                       "invalid replica name '%.80s': use 1 to 64 characters of [a-z0-9._-]%s",
                       replica->name == NULL ? "" : replica->name, NAME_REMEDY(replica->name));
    else if (replica->signer == NULL)
        tally_diag_set(diag, "no signer was given; a replica needs a key to record with");
    else if (replica->roots_count > TALLY_REPLICA_ROOTS_MAX)
        tally_diag_set(diag, "replica %s has %zu artifacts, but at most %d can be recorded",
                       replica->name, replica->roots_count, TALLY_REPLICA_ROOTS_MAX);
    else
        return expand_endpoint(replica->endpoint, plan->endpoint, diag);
    return TALLY_E_INVALID;
}

/* ---- reading --------------------------------------------------------------------------- */

/* The fresh read comes first, so that the node's level is not older than this call. */
static enum tally_err read_ledger(struct tally_client *client, struct plan *plan,
                                  struct tally_diag *diag)
{
    const struct tally_serving_query query = {.endpoint = plan->endpoint,
                                              .without_answers = true};
    const struct tally_status_result *status = NULL;
    enum tally_err err = tally_client_serving(client, &query, &plan->recorded, diag);

    if (err == TALLY_OK) err = tally_client_status(client, &status, diag);
    if (err != TALLY_OK) return err;
    plan->level = status->feature_level;
    bytes_hex(status->ledger_id, TALLY_HASH_BYTES, plan->ledger_id);
    tally_client_result_free(status);
    return TALLY_OK;
}

/* Call it after read_ledger(), which can take long in an outage. */
static void read_gate(struct plan *plan)
{
    const struct mode_statement *gate = &plan->gate;

    if (plan->answers.modes == NULL) return;
    mode_log_read(plan->answers.modes, &plan->gate);
    plan->states_mode = level_has(plan->level, FEATURE_OBSERVED_GATE_MODE);
    plan->restates = plan->states_mode && plan->replica->roots_count > 0 &&
                     (gate->is_due || gate->count > 0);
    /* Without artifacts, a change that has not ended belongs to the next call's set. */
    plan->settled = plan->restates || !plan->states_mode ? gate->count : gate->ended_count;
}

/* Is it an observation of this replica? Below level 5, every observation may be. */
static bool is_own(const struct plan *plan, const struct tally_serving *item)
{
    return item->how == TALLY_SERVING_OBSERVED &&
           (!level_has(plan->level, FEATURE_REPLICA_OBSERVATIONS) ||
            strcmp(item->name, plan->replica->name) == 0);
}

/* Does the replica have an observation of this root (NULL: of any)? */
static bool is_recorded(const struct plan *plan, const struct tally_hash *root)
{
    for (size_t i = 0; i < plan->recorded->items_count; i++) {
        const struct tally_serving *item = &plan->recorded->items[i];

        if (is_own(plan, item) &&
            (root == NULL || memcmp(item->manifest_root, root->bytes, TALLY_HASH_BYTES) == 0))
            return true;
    }
    return false;
}

/* Is the endpoint full, and does a displaced observation stand for this artifact? */
static bool is_displaced(const struct plan *plan, const struct tally_hash *root)
{
    uint32_t others = 0;
    bool found = false;

    for (size_t i = 0; i < plan->recorded->items_count; i++) {
        const struct tally_serving *item = &plan->recorded->items[i];

        if (item->how != TALLY_SERVING_OBSERVED) continue;
        if (strcmp(item->name, REPLICA_DISPLACED) != 0)
            others++;
        else if (memcmp(item->manifest_root, root->bytes, TALLY_HASH_BYTES) == 0)
            found = true;
    }
    return found && others >= ENDPOINT_SERVED_MAX;
}

/* ---- the memory ------------------------------------------------------------------------ */

/* A server that stops before its start was recorded must not take the name from a successor. */
static bool takes_over(const struct plan *plan)
{
    return plan->memory != NULL && !plan->memory->began &&
           level_has(plan->level, FEATURE_REPLICA_OBSERVATIONS) &&
           (plan->replica->roots_count > 0 || !plan->memory->served);
}

/* Must the artifacts that are already observed be recorded again? */
static bool renews(const struct plan *plan)
{
    return takes_over(plan) ||
           (plan->memory != NULL && plan->memory->tolerated && !plan->answers.tolerated);
}

/* Did this process record the observation? */
static bool is_remembered(const struct tally_replica_memory *memory,
                          const struct tally_serving *item)
{
    for (size_t i = 0; i < memory->count; i++)
        if (memory->records[i] == item->index) return true;
    return memory->unsure_from != 0 && item->index >= memory->unsure_from;
}

/* Keeps the observations that remain, and adds the starts of `appended`, which may be NULL. */
static void remember(const struct plan *plan, const struct tally_append_result *appended)
{
    const struct tally_replica *replica = plan->replica;
    struct tally_replica_memory next = {.began = true, .tolerated = plan->answers.tolerated};

    for (size_t i = 0; i < plan->recorded->items_count && !renews(plan) && !plan->restates;
         i++) {
        const struct tally_serving *item = &plan->recorded->items[i];

        if (is_own(plan, item) && is_remembered(plan->memory, item) &&
            hash_among((const void *)item->manifest_root, replica->roots,
                       replica->roots_count) &&
            next.count < TALLY_REPLICA_ROOTS_MAX)
            next.records[next.count++] = item->index;
    }
    for (size_t i = plan->first_start; appended != NULL && i < appended->outcomes_count &&
                                       next.count < TALLY_REPLICA_ROOTS_MAX;
         i++)
        next.records[next.count++] = appended->outcomes[i].index;
    *plan->memory = next;
}

/* ---- the differences ------------------------------------------------------------------- */

/* `claim` is the mode that the event states, or NULL. */
static void add_event(struct plan *plan, const uint8_t *root, bool stopped,
                      const struct mode_change *claim)
{
    static const char *const modes[] = {[TALLY_ENFORCE] = "GATE_MODE_ENFORCE",
                                        [TALLY_FAIL_OPEN] = "GATE_MODE_FAIL_OPEN",
                                        [TALLY_REPORT] = "GATE_MODE_REPORT"};
    const struct observation_change change = {
        .ledger_id = plan->ledger_id,
        .manifest_root = OUT_HEX(root),
        .endpoint = plan->endpoint,
        .replica = plan->replica->name,
        .observed_ms = clock_wall_ms(),
        .stopped = stopped,
        .from_files = true,
        .gate_mode = claim == NULL ? NULL : modes[claim->mode],
        .renew_within_ms = stopped ? 0 : plan->gate.renew_within_ms,
        .claimed_time_ms = claim == NULL ? 0 : claim->time_ms};
    const char *text = observation_event(&change, plan->level, plan->arena);

    plan->no_memory |= text == NULL;
    plan->events[plan->count++] = text;
}

static bool is_served(const struct plan *plan, const struct tally_serving *item)
{
    return hash_among((const void *)item->manifest_root, plan->replica->roots,
                      plan->replica->roots_count);
}

static void add_stops(struct plan *plan)
{
    if (!level_has(plan->level, FEATURE_REPLICA_OBSERVATIONS)) return;
    for (size_t i = 0; i < plan->recorded->items_count; i++) {
        const struct tally_serving *item = &plan->recorded->items[i];

        if (!is_own(plan, item) || is_served(plan, item)) continue;
        if (plan->memory != NULL && !takes_over(plan) && !is_remembered(plan->memory, item))
            continue;
        add_event(plan, item->manifest_root, true, NULL);
        plan->result.stopped++;
    }
}

/* Returns the root of an open observation that may be repeated, or NULL. A repetition counts as
 * service if the artifact may run by now, so the artifact must run, or have run with a yes. */
static const uint8_t *find_repeatable(const struct plan *plan)
{
    const struct tally_replica_memory *memory = plan->memory;

    for (size_t i = 0; i < plan->recorded->items_count; i++) {
        const struct tally_serving *item = &plan->recorded->items[i];

        if (!is_own(plan, item)) continue;
        if (is_served(plan, item) ||
            (memory != NULL && !memory->tolerated && is_remembered(memory, item)))
            return item->manifest_root;
    }
    return NULL;
}

/* Adds the stops, and the changes of mode after which the replica has stopped. */
static void add_endings(struct plan *plan)
{
    const struct mode_change *changes = plan->gate.changes;
    const size_t count = plan->states_mode ? plan->gate.ended_count : 0;
    const uint8_t *open = find_repeatable(plan);

    for (size_t i = 0; i < count && open != NULL; i++)
        add_event(plan, open, false, &changes[i]);
    add_stops(plan);
    for (size_t i = 0; i < count && open == NULL; i++)
        add_event(plan, changes[i].root.bytes, true, &changes[i]);
}

/* The first observation carries the changes of mode that precede the present mode. */
static void add_start(struct plan *plan, const struct tally_hash *root)
{
    const struct mode_statement *gate = &plan->gate;
    struct mode_change present = {.mode = gate->mode};

    if (plan->states_mode && gate->count > gate->ended_count) {
        const bool is_first = plan->count == plan->first_start;

        present = gate->changes[gate->count - 1];
        for (size_t i = gate->ended_count; is_first && i + 1 < gate->count; i++)
            add_event(plan, root->bytes, false, &gate->changes[i]);
        if (is_first) plan->first_start = plan->count;
    }
    add_event(plan, root->bytes, false, plan->states_mode ? &present : NULL);
}

static void add_starts(struct plan *plan)
{
    const struct tally_replica *replica = plan->replica;

    plan->first_start = plan->count;
    for (size_t i = 0; i < replica->roots_count; i++) {
        const struct tally_hash *root = &replica->roots[i];
        const bool again =
            renews(plan) ||
            (level_has(plan->level, FEATURE_REPLICA_OBSERVATIONS) &&
             hash_among(root, plan->answers.approved, plan->answers.approved_count));
        const bool recorded = is_recorded(plan, root), starts = again || !recorded;

        /* Below level 4 an observation replaces the others. */
        if (!level_has(plan->level, FEATURE_SEVERAL_LIVE_VERSIONS) &&
            (plan->count > 0 || is_recorded(plan, NULL)))
            break;
        /* Running servers would otherwise displace each other's observations without end. */
        if (plan->memory != NULL && !again && !recorded && is_displaced(plan, root)) continue;
        if (hash_among(root, replica->roots, i) || !(starts || plan->restates)) continue;
        add_start(plan, root);
        if (starts) plan->result.started++;
    }
}

/* Stops come first, because they make space for the starts. */
static enum tally_err add_differences(struct plan *plan)
{
    const size_t capacity =
        plan->recorded->items_count + plan->replica->roots_count + plan->gate.count;

    if (plan->answers.tolerated && !level_has(plan->level, FEATURE_REPLICA_OBSERVATIONS))
        return TALLY_OK;
    plan->events = arena_zalloc(plan->arena, capacity, sizeof *plan->events);
    if (plan->events == NULL) return TALLY_E_NO_MEMORY;
    add_endings(plan);
    add_starts(plan);
    return plan->no_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static void note_level(struct plan *plan)
{
    if (level_has(plan->level, FEATURE_REPLICA_OBSERVATIONS)) return;
    (void)snprintf(plan->result.note, sizeof plan->result.note,
                   "the ledger is at feature level %u, so it records neither replicas nor "
                   "stops%s; an admin can raise the level to %d with 'tally cluster upgrade'",
                   (unsigned)plan->level,
                   plan->answers.tolerated ? ", and nothing while an artifact is tolerated"
                   : !level_has(plan->level, FEATURE_SEVERAL_LIVE_VERSIONS)
                       ? ", and a start only at an endpoint without an observation"
                       : "",
                   FEATURE_LEVEL(FEATURE_REPLICA_OBSERVATIONS));
}

/* ---- appending ------------------------------------------------------------------------- */

static enum tally_err find_denial(const struct plan *plan,
                                  const struct tally_append_result *appended,
                                  struct tally_diag *diag)
{
    for (size_t i = 0; i < appended->outcomes_count; i++) {
        const struct tally_outcome *outcome = &appended->outcomes[i];

        if (outcome->allowed) continue;
        const struct tally_rule rule =
            tally_rule(outcome->failed_rules_count == 0 ? 0 : outcome->failed_rules[0]);
        return fail(diag, TALLY_E_DENIED,
                    "the observation of %s was denied in record %llu (%s): %s%s%s",
                    plan->endpoint, (unsigned long long)outcome->index, rule.name, rule.text,
                    rule.remedy[0] == '\0' ? "" : "; ", rule.remedy);
    }
    return TALLY_OK;
}

static enum tally_err append_plan(struct tally_client *client, const struct plan *plan,
                                  const struct tally_append_result **ret_appended,
                                  struct tally_diag *diag)
{
    const struct tally_replica *replica = plan->replica;
    struct tally_batch *batch = NULL;
    enum tally_err err = tally_batch_sign(replica->trust, replica->trust_size, plan->events,
                                          plan->count, replica->signer, 1, &batch, diag);

    if (err == TALLY_OK)
        err = tally_client_append(client, batch->data, batch->size, TALLY_ACK_COMMITTED,
                                  ret_appended, diag);
    if (err == TALLY_OK) err = find_denial(plan, *ret_appended, diag);
    if (err != TALLY_OK && plan->memory != NULL && plan->memory->unsure_from == 0)
        plan->memory->unsure_from = plan->recorded->size;
    tally_batch_free(batch);
    return err;
}

static enum tally_err record(struct tally_client *client, struct plan *plan,
                             struct tally_replica_result *ret_result, struct tally_diag *diag)
{
    struct tally_replica_memory *memory = plan->memory;
    const struct tally_append_result *appended = NULL;
    enum tally_err err = check_arguments(plan, diag);

    *ret_result = plan->result;
    if (memory != NULL && plan->replica->roots_count > 0) memory->served = true;
    if (err == TALLY_OK) err = read_ledger(client, plan, diag);
    if (err == TALLY_OK) read_gate(plan);
    if (err == TALLY_OK) err = arena_open(0, &plan->arena);
    if (err == TALLY_OK) err = add_differences(plan);
    if (err == TALLY_OK && plan->count > 0) err = append_plan(client, plan, &appended, diag);
    if (err == TALLY_OK) {
        if (memory != NULL && level_has(plan->level, FEATURE_REPLICA_OBSERVATIONS))
            remember(plan, appended);
        if (plan->answers.modes != NULL)
            mode_log_settle(plan->answers.modes, &plan->gate, plan->settled, plan->restates);
        note_level(plan);
        *ret_result = plan->result;
    }
    arena_close(plan->arena);
    tally_client_result_free(appended);
    tally_client_result_free(plan->recorded);
    return err;
}

enum tally_err replica_record(struct tally_client *client, const struct tally_replica *replica,
                              struct tally_replica_memory *memory,
                              struct replica_answers answers,
                              struct tally_replica_result *ret_result, struct tally_diag *diag)
{
    struct plan plan = {.replica = replica, .memory = memory, .answers = answers};

    return record(client, &plan, ret_result, diag);
}

enum tally_err tally_replica_record_own(struct tally_client *client,
                                        const struct tally_replica *replica,
                                        struct tally_replica_memory *memory,
                                        struct tally_replica_result *ret_result,
                                        struct tally_diag *diag)
{
    struct plan plan = {.replica = replica, .memory = memory};

    return record(client, &plan, ret_result, diag);
}

enum tally_err tally_replica_record_tolerated(struct tally_client *client,
                                              const struct tally_replica *replica,
                                              struct tally_replica_memory *memory,
                                              struct tally_replica_result *ret_result,
                                              struct tally_diag *diag)
{
    struct plan plan = {.replica = replica, .memory = memory, .answers.tolerated = true};

    return record(client, &plan, ret_result, diag);
}

enum tally_err tally_replica_record_gated(struct tally_client *client,
                                          const struct tally_replica *replica,
                                          struct tally_replica_memory *memory,
                                          struct tally_replica_modes *modes, bool tolerated,
                                          struct tally_replica_result *ret_result,
                                          struct tally_diag *diag)
{
    const struct replica_answers answers = {.tolerated = tolerated, .modes = modes};

    return replica_record(client, replica, memory, answers, ret_result, diag);
}

enum tally_err tally_replica_record(struct tally_client *client,
                                    const struct tally_replica *replica,
                                    struct tally_replica_result *ret_result,
                                    struct tally_diag *diag)
{
    return tally_replica_record_own(client, replica, NULL, ret_result, diag);
}
