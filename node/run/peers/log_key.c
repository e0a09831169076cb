/* Distributes the ledger's log key from the members that have it to those that lack it.
 *   draw   while the Config names no key, the leader generates one, offers it to all, and
 *          proposes it once a quorum of voters has stored it
 *   offer  announces the key to a member that may lack it
 *   ask    requests the key with a fresh encryption key, signed with the requester's peer key,
 *          because sessions authenticate but do not encrypt
 *   give   sends the key, sealed to that fresh key
 *   held   confirms that the key is stored on disk
 * Everything runs on the event loop. This node's keys are in `log.key` in the data
 * directory, or sealed in the genesis. */
#include <string.h>

#include "crypto/secret.h"
#include "formats/record/genesis.h"
#include "ledger/read/read.h"
#include "run/run_internal.h"

enum {
    LOOK_MS = 250,
    MISSING_MS = 30 * 1000,                /* between warnings about a missing key */
    MESSAGE_BYTES = 18 + 32 + 4 + 32 + 32, /* the signed part of a request */
};
static const char domain[18] = "tally/log-key/v1\n"; /* with its NUL */

/* ---- keys that are held ---- */

static const struct sign_key *find(const struct run *run, const uint8_t *public_key)
{
    for (uint32_t i = 0; i < run->log_key.count; i++)
        if (memcmp(run->log_key.keys[i].public_key, public_key, SIGN_PUBLIC_BYTES) == 0)
            return &run->log_key.keys[i];
    return NULL;
}

static bool save(const struct run *run)
{
    return log_key_file_save(run->config->data, &run->keys.log, run->log_key.keys,
                             run->log_key.count);
}

/* A first member has the first log key in the genesis, so it needs no other copy. */
static void load_genesis(struct run *run)
{
    struct sign_key key, *keys = run->log_key.keys;
    struct arena *arena = NULL;
    struct event event;

    if (run->log_key.count == LOG_KEY_FILE_KEYS_MAX || arena_open(0, &arena) != TALLY_OK)
        return;
    if (ledger_read_event(run->store, 0, arena, &event, NULL) == TALLY_OK &&
        event.type == EVENT_LEDGER_GENESIS &&
        genesis_key_open(event.genesis.sealed_log_key, &run->keys.log,
                         run->publish.cluster.log_key, &key)) {
        memmove(keys + 1, keys, run->log_key.count++ * sizeof *keys);
        keys[0] = key; /* it is the oldest */
        sign_key_wipe(&key);
    }
    arena_close(arena);
}

void run_log_key_load(struct run *run)
{
    if (!log_key_file_protect(run->config->data, &run->keys.log))
        run_log(run, RUN_LOG_WARNING, "key_not_encrypted", "file=%s", "log.key");
    run->log_key.count =
        log_key_file_load(run->config->data, &run->keys.log, run->log_key.keys);
    if (sign_key_given(run->publish.cluster.log_key) &&
        find(run, run->publish.cluster.log_key) == NULL)
        load_genesis(run);
}

/* Store a key, evicting the oldest if there are too many. Returns false if it could not be
 * saved. */
static bool hold(struct run *run, const struct sign_key *key)
{
    struct sign_key *keys = run->log_key.keys;

    if (find(run, key->public_key) != NULL) return true;
    if (run->log_key.count == LOG_KEY_FILE_KEYS_MAX)
        memmove(keys, keys + 1, --run->log_key.count * sizeof *keys);
    keys[run->log_key.count++] = *key;
    if (save(run)) return true;
    run->log_key.count--;
    return false;
}

/* Move the key that the Config names to the front, and discard those stored before it. Later
 * ones stay, because a node that applies its log again may reach a Config that names one of
 * them. */
static void discard_older(struct run *run, const struct sign_key *key)
{
    const uint32_t older = (uint32_t)(key - run->log_key.keys);

    if (older == 0) return;
    run->log_key.count -= older;
    memmove(run->log_key.keys, key, run->log_key.count * sizeof *key);
    (void)!save(run);
}

/* ---- messages ---- */

static void send(struct run *run, uint32_t to, const struct peer_log_key *log_key)
{
    const struct peer_message message = {.kind = PEER_MESSAGE_LOG_KEY, .log_key = *log_key};

    (void)run_send_peer(run, to, &message);
}

static void send_all(struct run *run, const struct publish_config *config,
                     const struct peer_log_key *log_key)
{
    for (uint32_t i = 0; i < config->cluster.members_count; i++)
        if (config->cluster.members[i].id != run->publish.self)
            send(run, config->cluster.members[i].id, log_key);
}

/* Build the message with which a requester binds its fresh key to this log key. */
static void asked_message(const struct run *run, uint32_t requester,
                          const struct peer_log_key *log_key, uint8_t message[MESSAGE_BYTES])
{
    struct bytes_writer writer = bytes_writer(message, MESSAGE_BYTES);

    bytes_put(&writer, domain, sizeof domain);
    bytes_put(&writer, run->publish.ledger_id.bytes, 32);
    bytes_put_u32(&writer, requester);
    bytes_put(&writer, log_key->public_key, 32);
    bytes_put(&writer, log_key->fresh_key, 32);
}

static struct peer_log_key make_question(struct run *run, const uint8_t *public_key)
{
    struct peer_log_key log_key = {.kind = PEER_LOG_KEY_ASK};
    uint8_t message[MESSAGE_BYTES];

    if (!run->log_key.asking) seal_key_new(&run->log_key.fresh);
    run->log_key.asking = true;
    memcpy(log_key.public_key, public_key, sizeof log_key.public_key);
    memcpy(log_key.fresh_key, run->log_key.fresh.public_key, sizeof log_key.fresh_key);
    asked_message(run, run->publish.self, &log_key, message);
    sign_detached(&run->keys.peer, message, sizeof message, log_key.signature);
    return log_key;
}

/* Send the key to a current member, if its peer key signed the request. */
static void give(struct run *run, const struct ledger_member *requester,
                 const struct peer_log_key *question)
{
    const struct sign_key *key = find(run, question->public_key);
    struct peer_log_key answer = {.kind = PEER_LOG_KEY_GIVE};
    uint8_t message[MESSAGE_BYTES];

    asked_message(run, requester->id, question, message);
    if (key == NULL || sign_verify(requester->peer_key, message, sizeof message,
                                   question->signature, SIGN_SIGNATURE_BYTES) != TALLY_OK)
        return;
    memcpy(answer.public_key, question->public_key, sizeof answer.public_key);
    if (seal_close(key->secret, question->fresh_key, answer.sealed))
        send(run, requester->id, &answer);
}

static void take(struct run *run, const struct peer_log_key *answer)
{
    uint8_t seed[SIGN_SEED_BYTES];
    struct sign_key key;

    if (!run->log_key.asking || !seal_open(answer->sealed, &run->log_key.fresh, seed)) return;
    sign_keypair_from_seed(seed, &key);
    if (memcmp(key.public_key, answer->public_key, sizeof key.public_key) == 0 &&
        hold(run, &key)) {
        secret_wipe(&run->log_key.fresh, sizeof run->log_key.fresh);
        run->log_key.asking = false;
    }
    secret_wipe(seed, sizeof seed);
    sign_key_wipe(&key);
}

void run_on_log_key(struct run *run, uint32_t from, const struct peer_log_key *message)
{
    struct peer_log_key answer = {.kind = PEER_LOG_KEY_HELD};
    const struct ledger_member *member;
    struct node_log_key now;

    node_log_key(run->node, &now);
    member = publish_member(now.config, from);
    if (member == NULL) return;
    switch (message->kind) {
    case PEER_LOG_KEY_OFFER:
        if (!now.due) return;
        if (find(run, message->public_key) == NULL)
            answer = make_question(run, message->public_key);
        memcpy(answer.public_key, message->public_key, sizeof answer.public_key);
        send(run, from, &answer);
        return;
    case PEER_LOG_KEY_ASK:
        give(run, member, message);
        return;
    case PEER_LOG_KEY_GIVE:
        if (now.due || memcmp(message->public_key, now.config->cluster.log_key, 32) == 0)
            take(run, message);
        return;
    case PEER_LOG_KEY_HELD:
        if (memcmp(message->public_key, run->log_key.drawn.public_key, 32) != 0) return;
        run->log_key.held_by |= UINT32_C(1) << (member - now.config->cluster.members);
        return;
    }
}

/* ---- periodic work ---- */

/* Generate and offer a key while we lead and the Config names none. A key from an earlier
 * Config is not reused, because it may have been named and retired since. */
static void draw(struct run *run, const struct publish_config *config)
{
    struct peer_log_key offer = {.kind = PEER_LOG_KEY_OFFER};
    const struct sign_key *drawn = &run->log_key.drawn;
    uint32_t holders = 0;

    if (run->log_key.drawn_at != config->cluster.version) {
        sign_keypair_new(&run->log_key.drawn, NULL);
        run->log_key.drawn_at = config->cluster.version;
        run->log_key.held_by = 0;
    }
    if (!hold(run, drawn)) return;
    for (uint32_t i = 0; i < config->cluster.members_count; i++) {
        if (!config->cluster.members[i].voter) continue;
        holders += config->cluster.members[i].id == run->publish.self ||
                   (run->log_key.held_by >> i & 1);
    }
    memcpy(offer.public_key, drawn->public_key, sizeof offer.public_key);
    if (2 * holders <= ledger_config_voters(&config->cluster))
        send_all(run, config, &offer);
    else
        run_step(run, &(struct node_event){.type = NODE_LOG_KEY,
                                           .log_key = {drawn, .shared = true}});
}

/* A new member asks for the key before its log contains its own addition, so that it can sign
 * the first checkpoint that it publishes. Ids increase, so its id is above all others until
 * then. */
static bool has_left(const struct run *run, const struct publish_config *config)
{
    return publish_member(config, run->publish.self) == NULL &&
           run->publish.self < config->cluster.members[config->cluster.members_count - 1].id;
}

void run_log_key(struct run *run, uint64_t now_ms)
{
    const struct sign_key *key;
    struct peer_log_key question;
    struct node_log_key now;

    if (run->read_only) return;
    node_log_key(run->node, &now);
    key = find(run, now.config->cluster.log_key);
    /* The core gets a key that we hold at once, because checkpoints are waiting for it. */
    const bool untold = key != NULL && now.config->cluster.version != run->log_key.told_at;
    if (now_ms < run->log_key.at_ms && !untold) return;
    run->log_key.at_ms = now_ms + LOOK_MS;
    if (now.due && now.leads) draw(run, now.config);
    if (now.due || !sign_key_given(now.config->cluster.log_key)) return;
    if (key != NULL && !untold) return;
    if (key != NULL) {
        run->log_key.told_at = now.config->cluster.version;
        discard_older(run, key);
        run_step(run,
                 &(struct node_event){.type = NODE_LOG_KEY,
                                      .log_key = {&run->log_key.keys[0], .shared = false}});
        run_log(run, RUN_LOG_INFO, "log_key_held", "config=%llu",
                (unsigned long long)now.config->cluster.version);
        run->log_key.missing_ms = 0;
    } else if (!has_left(run, now.config)) {
        question = make_question(run, now.config->cluster.log_key);
        send_all(run, now.config, &question);
        if (publish_member(now.config, run->publish.self) == NULL) return;
        if (run->log_key.missing_ms == 0) run->log_key.missing_ms = now_ms;
        if (now_ms < run->log_key.missing_ms + MISSING_MS) return;
        run->log_key.missing_ms = now_ms;
        run_log(run, RUN_LOG_WARNING, "log_key_missing", "config=%llu",
                (unsigned long long)now.config->cluster.version);
    }
}
