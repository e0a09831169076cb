/* Creates, checks, signs and seals a genesis file (genesis.h).
 *
 * The file holds the first event and the signatures of the root keys so far. Lists are sorted
 * and nothing is random, so the same specification gives the same event. Every file passes
 * genesis_decode() before it is signed or sealed. Sealing needs the signature of every root
 * key and yields record 0, whose leaf hash is the ledger id; the event itself therefore has a
 * ledger id of zeros. */
#include "formats/record/genesis.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/seal.h"
#include "crypto/secret.h"
#include "crypto/vkey.h"
#include "formats/event/canon.h"
#include "formats/event/level.h"
#include "formats/record/block.h"
#include "governance/policy/policy.h"
#include "ledger.pb-c.h"

/* ---- the log key of the ledger --------------------------------------------------------- */

enum tally_err genesis_key_new(struct ledger_config *config, struct arena *arena,
                               struct bytes *ret_sealed)
{
    uint8_t(*sealed)[SEAL_SEALED_BYTES] =
        arena_zalloc(arena, config->members_count, sizeof *sealed);
    uint8_t recipient[SEAL_KEY_BYTES];
    struct sign_key key;

    if (sealed == NULL) return TALLY_E_NO_MEMORY;
    sign_keypair_new(&key, NULL);
    for (uint32_t i = 0; i < config->members_count; i++) {
        /* An invalid public key has no secret key, so no node could open its copy. */
        if (!seal_public_of(config->members[i].log_key, recipient) ||
            !seal_close(key.secret, recipient, sealed[i]))
            memset(sealed[i], 0, sizeof sealed[i]);
    }
    memcpy(config->log_key, key.public_key, sizeof config->log_key);
    sign_key_wipe(&key);
    *ret_sealed = bytes_of(sealed, config->members_count * sizeof *sealed);
    return TALLY_OK;
}

bool genesis_key_open(struct bytes sealed, const struct sign_key *own,
                      const uint8_t wanted[SIGN_PUBLIC_BYTES], struct sign_key *ret_key)
{
    uint8_t seed[SIGN_SEED_BYTES];
    struct seal_key recipient;
    bool found = false;

    if (!seal_key_of(own, &recipient)) return false;
    for (size_t at = 0; at + SEAL_SEALED_BYTES <= sealed.size && !found;
         at += SEAL_SEALED_BYTES) {
        if (!seal_open(sealed.data + at, &recipient, seed)) continue;
        sign_keypair_from_seed(seed, ret_key);
        found = memcmp(ret_key->public_key, wanted, SIGN_PUBLIC_BYTES) == 0;
    }
    if (!found) sign_key_wipe(ret_key);
    secret_wipe(seed, sizeof seed);
    secret_wipe(&recipient, sizeof recipient);
    return found;
}

/* ---- creating -------------------------------------------------------------------------- */

static const struct tally_hash no_ledger; /* 32 zero bytes: there is none yet */

void genesis_origin(const char *name, const struct tally_hash *ledger_id,
                    char ret_origin[GENESIS_ORIGIN_SIZE])
{
    snprintf(ret_origin, GENESIS_ORIGIN_SIZE, "%s/%.32s", name, OUT_HEX(ledger_id->bytes));
}

static int compare_principals(const void *a, const void *b)
{
    return strcmp((*(Tally__GenesisPrincipal *const *)a)->id,
                  (*(Tally__GenesisPrincipal *const *)b)->id);
}

static ProtobufCBinaryData *sorted_keys(const uint8_t (*keys)[SIGN_PUBLIC_BYTES],
                                        uint32_t count, struct arena *arena)
{
    ProtobufCBinaryData *sorted = arena_zalloc(arena, count, sizeof *sorted);

    if (sorted == NULL) return NULL;
    for (uint32_t i = 0; i < count; i++) sorted[i] = canon_data(keys[i], SIGN_PUBLIC_BYTES);
    qsort(sorted, count, sizeof *sorted, canon_compare);
    return sorted;
}

static Tally__GenesisPrincipal **encode_principals(const struct genesis_spec *spec,
                                                   struct arena *arena)
{
    Tally__GenesisPrincipal **sorted =
        arena_zalloc(arena, spec->principals_count, sizeof(void *));

    if (sorted == NULL) return NULL;
    for (uint32_t i = 0; i < spec->principals_count; i++) {
        const struct event_principal *from = &spec->principals[i];
        Tally__GenesisPrincipal *to = arena_alloc(arena, sizeof *to);

        if (to == NULL) return NULL;
        tally__genesis_principal__init(to);
        to->id = (char *)from->id;
        to->kind = (Tally__PrincipalKind)from->kind;
        to->n_public_keys = from->keys_count;
        to->public_keys = sorted_keys(from->public_keys, from->keys_count, arena);
        to->n_roles = from->roles_count;
        to->roles = arena_zalloc(arena, from->roles_count, sizeof(char *));
        if (to->public_keys == NULL || to->roles == NULL) return NULL;
        for (uint32_t k = 0; k < from->roles_count; k++) to->roles[k] = (char *)from->roles[k];
        qsort(to->roles, to->n_roles, sizeof(char *), text_compare);
        sorted[i] = to;
    }
    qsort(sorted, spec->principals_count, sizeof(void *), compare_principals);
    return sorted;
}

/* Complete and encode an event of the root keys, which has its payload, its time and its ledger
 * id. The keys with the ids in `signers` sign as authors. `data` is NULL if out of memory. */
static struct bytes encode_event(Tally__Event event, const char *name, const uint8_t random[10],
                                 const struct tally_hash *signers, uint32_t count,
                                 struct arena *arena)
{
    Tally__RequiredSigner items[LIMIT_GENESIS_SIGNERS], *required[LIMIT_GENESIS_SIGNERS];
    struct tally_hash sorted[LIMIT_GENESIS_SIGNERS];
    char subject[LIMIT_SUBJECT_SIZE + 1];
    uint8_t id[EVENT_ID_BYTES];

    for (uint32_t i = 0; i < count; i++) sorted[i] = signers[i];
    qsort(sorted, count, sizeof *sorted, hash_compare);
    for (uint32_t i = 0; i < count; i++) {
        tally__required_signer__init(&items[i]);
        items[i].key_id = canon_data(sorted[i].bytes, TALLY_HASH_BYTES);
        items[i].meaning = TALLY__MEANING__MEANING_AUTHOR;
        required[i] = &items[i];
    }
    event_id_make(event.claimed_time_ms, random, id);
    (void)snprintf(subject, sizeof subject, "ledger/%s", name);
    event.schema = 1;
    event.event_id = canon_data(id, sizeof id);
    event.subject = subject;
    event.n_required_signers = count;
    event.required_signers = required;
    return canon_pack(&event, arena);
}

static struct bytes encode_file(uint64_t time_ms, struct bytes event,
                                const struct batch_signer *signers, uint32_t signers_count,
                                struct arena *arena)
{
    Tally__GenesisFile file = TALLY__GENESIS_FILE__INIT;
    Tally__BatchSigner encoded[LIMIT_GENESIS_SIGNERS];
    Tally__BatchSigner *pointers[LIMIT_GENESIS_SIGNERS];

    for (uint32_t i = 0; i < signers_count; i++) {
        tally__batch_signer__init(&encoded[i]);
        encoded[i].public_key =
            canon_data(signers[i].public_key.data, signers[i].public_key.size);
        encoded[i].meaning = (Tally__Meaning)signers[i].meaning;
        encoded[i].signature = canon_data(signers[i].signature, SIGN_SIGNATURE_BYTES);
        pointers[i] = &encoded[i];
    }
    file.time_ms = time_ms;
    file.event = canon_data(event.data, event.size);
    file.n_signers = signers_count;
    file.signers = pointers;
    return canon_pack(&file, arena);
}

void genesis_leader_site(const struct event *event, char ret_site[LIMIT_NAME_SIZE + 1])
{
    enum { REASON_FIELD = 13, PREFIX_SIZE = sizeof GENESIS_LEADER_SITE - 1 };
    const struct bytes reason = canon_find(event->bytes, REASON_FIELD);

    ret_site[0] = '\0';
    if (reason.size > PREFIX_SIZE && memcmp(reason.data, GENESIS_LEADER_SITE, PREFIX_SIZE) == 0)
        (void)snprintf(ret_site, LIMIT_NAME_SIZE + 1, "%.*s", (int)(reason.size - PREFIX_SIZE),
                       (const char *)reason.data + PREFIX_SIZE);
}

enum tally_err genesis_new(const struct genesis_spec *spec, struct arena *arena,
                           struct bytes *ret_file, struct tally_diag *diag)
{
    Tally__Event event = TALLY__EVENT__INIT;
    Tally__LedgerGenesis payload = TALLY__LEDGER_GENESIS__INIT;
    ProtobufCMessage *config = NULL;
    struct tally_hash signers[LIMIT_GENESIS_SIGNERS];
    const struct bytes config_bytes = ledger_config_encode(spec->config, arena);
    char reason[sizeof GENESIS_LEADER_SITE + LIMIT_NAME_SIZE];
    struct genesis checked;
    struct bytes encoded, file = {0};
    enum tally_err err;

    if (config_bytes.data == NULL) return TALLY_E_NO_MEMORY;
    err = canon_unpack(&tally__config__descriptor, config_bytes, arena, &config, diag);
    if (err != TALLY_OK) return err;
    if (spec->root_keys_count == 0 || spec->root_keys_count > LIMIT_GENESIS_SIGNERS)
        return fail(diag, TALLY_E_INVALID, "a ledger must have 1 to %d root keys",
                    (int)LIMIT_GENESIS_SIGNERS);
    payload.name = (char *)spec->name;
    payload.feature_level = spec->feature_level;
    payload.config = (Tally__Config *)config;
    payload.root_threshold = spec->root_threshold;
    payload.stolen_keys = spec->stolen_keys;
    payload.policy = canon_data(spec->policy.data, spec->policy.size);
    payload.sealed_log_key = canon_data(spec->sealed_log_key.data, spec->sealed_log_key.size);
    payload.reader_authorities =
        canon_data(spec->reader_authorities.data, spec->reader_authorities.size);
    payload.n_root_keys = spec->root_keys_count;
    payload.root_keys = sorted_keys(spec->root_keys, spec->root_keys_count, arena);
    payload.n_principals = spec->principals_count;
    payload.principals = encode_principals(spec, arena);
    if (payload.root_keys == NULL || payload.principals == NULL) return TALLY_E_NO_MEMORY;

    for (uint32_t i = 0; i < spec->root_keys_count; i++)
        sign_key_id(spec->root_keys[i], &signers[i]);
    event.ledger_id = canon_data(no_ledger.bytes, 32);
    event.claimed_time_ms = spec->time_ms;
    event.payload_case = TALLY__EVENT__PAYLOAD_LEDGER_GENESIS;
    event.ledger_genesis = &payload;
    if (spec->leader_site != NULL && spec->leader_site[0] != '\0') {
        (void)snprintf(reason, sizeof reason, GENESIS_LEADER_SITE "%s", spec->leader_site);
        event.reason = reason;
    }
    /* No randomness: the same input gives the same genesis. */
    encoded =
        encode_event(event, spec->name, no_ledger.bytes, signers, spec->root_keys_count, arena);
    if (encoded.data != NULL) file = encode_file(spec->time_ms, encoded, NULL, 0, arena);
    if (file.data == NULL) return TALLY_E_NO_MEMORY;
    err = genesis_decode(file, arena, &checked, diag);
    if (err == TALLY_OK) *ret_file = file;
    return err;
}

struct bytes recovery_event_encode(const struct recovery_spec *spec, struct arena *arena)
{
    const struct bytes config = ledger_config_encode(spec->config, arena);
    Tally__LedgerRecovered payload = TALLY__LEDGER_RECOVERED__INIT;
    Tally__Event event = TALLY__EVENT__INIT;
    ProtobufCMessage *unpacked = NULL;

    ASSERT(spec->roots_count <= LIMIT_GENESIS_SIGNERS);
    ASSERT(spec->signers_count <= LIMIT_EVENT_SIGNERS);
    if (config.data == NULL ||
        canon_unpack(&tally__config__descriptor, config, arena, &unpacked, NULL) != TALLY_OK)
        return (struct bytes){0};
    payload.size = spec->size;
    payload.root = canon_data(spec->root.bytes, TALLY_HASH_BYTES);
    payload.time_ms = spec->time_ms;
    payload.config = (Tally__Config *)unpacked;
    payload.feature_level = LEVEL_NEWEST;
    payload.n_root_keys = spec->roots_count;
    payload.root_keys = sorted_keys(spec->roots, spec->roots_count, arena);
    if (payload.root_keys == NULL) return (struct bytes){0};
    payload.root_threshold = spec->roots_threshold;
    payload.reader_authorities =
        canon_data(spec->reader_authorities.data, spec->reader_authorities.size);
    payload.revoked_readers =
        canon_data(spec->revoked_readers.data, spec->revoked_readers.size);
    event.ledger_id = canon_data(spec->ledger_id.bytes, TALLY_HASH_BYTES);
    event.claimed_time_ms = spec->time_ms;
    event.payload_case = TALLY__EVENT__PAYLOAD_LEDGER_RECOVERED;
    event.ledger_recovered = &payload;
    /* No earlier event can have an id that is derived from the root over all of them. */
    return encode_event(event, spec->name, spec->root.bytes, spec->signers, spec->signers_count,
                        arena);
}

/* ---- checking -------------------------------------------------------------------------- */

/* Keys must be ascending and unique, so that none counts twice. */
static enum tally_err check_keys(const struct event_genesis *facts, struct tally_diag *diag)
{
    for (uint32_t i = 1; i < facts->root_keys_count; i++) {
        if (memcmp(facts->root_keys[i - 1], facts->root_keys[i], SIGN_PUBLIC_BYTES) >= 0)
            return fail(diag, TALLY_E_MALFORMED,
                        "the root keys must be sorted, without duplicates");
    }
    for (uint32_t p = 0; p < facts->principals_count; p++) {
        for (uint32_t k = 0; k < facts->principals[p].keys_count; k++) {
            for (uint32_t q = 0; q <= p; q++) {
                for (uint32_t l = 0; l < facts->principals[q].keys_count; l++) {
                    if (q == p && l >= k) break;
                    if (memcmp(facts->principals[p].public_keys[k],
                               facts->principals[q].public_keys[l], SIGN_PUBLIC_BYTES) == 0)
                        return fail(diag, TALLY_E_MALFORMED, "principals %s and %s share a key",
                                    facts->principals[q].id, facts->principals[p].id);
                }
            }
        }
    }
    return TALLY_OK;
}

/* The envelope must agree with the payload and the file, because the root keys sign only the
 * event. */
static enum tally_err check_envelope(const struct genesis *genesis, struct tally_diag *diag)
{
    const struct event *event = &genesis->event;

    if (event->type != EVENT_LEDGER_GENESIS || !hash_equal(&event->ledger_id, &no_ledger) ||
        event->actor[0] != '\0' || event->on_behalf_of[0] != '\0' ||
        event->signers_count != event->genesis.root_keys_count)
        return fail(
            diag, TALLY_E_MALFORMED,
            "the event is not a ledger.genesis that requires the signature of every root key");
    if (strcmp(strchr(event->subject, '/') + 1, event->genesis.name) != 0)
        return fail(diag, TALLY_E_MALFORMED, "the subject %s does not name the ledger %s",
                    event->subject, event->genesis.name);
    if (event->claimed_time_ms != genesis->time_ms)
        return fail(diag, TALLY_E_MALFORMED,
                    "the genesis file's time differs from the time in its signed event");
    /* The required signers must be the root keys, as authors, or the record could not be
     * verified. Both lists hold each key once and are equally long. */
    for (uint32_t i = 0; i < event->genesis.root_keys_count; i++) {
        struct tally_hash key_id;
        bool required = false;

        sign_key_id(event->genesis.root_keys[i], &key_id);
        for (uint32_t k = 0; k < event->signers_count && !required; k++) {
            required = event->signers[k].meaning == MEANING_AUTHOR &&
                       hash_equal(&event->signers[k].key_id, &key_id);
        }
        if (!required)
            return fail(diag, TALLY_E_MALFORMED,
                        "root key %u is not a required signer of the event", (unsigned)i);
    }
    return TALLY_OK;
}

static bool is_root_key(const struct genesis *genesis, const uint8_t key[SIGN_PUBLIC_BYTES])
{
    for (uint32_t i = 0; i < genesis->event.genesis.root_keys_count; i++)
        if (memcmp(genesis->event.genesis.root_keys[i], key, SIGN_PUBLIC_BYTES) == 0)
            return true;
    return false;
}

static enum tally_err check_signers(const Tally__GenesisFile *file, struct genesis *genesis,
                                    struct tally_diag *diag)
{
    uint8_t message[BATCH_MESSAGE_BYTES];

    batch_message(&no_ledger, MEANING_AUTHOR, 1, &genesis->event.hash, message);
    for (uint32_t i = 0; i < file->n_signers; i++) {
        const Tally__BatchSigner *from = file->signers[i];
        struct batch_signer *to = &genesis->signers[i];

        if (from->public_key.len != SIGN_PUBLIC_BYTES ||
            from->signature.len != SIGN_SIGNATURE_BYTES || from->authenticator_data.len > 0 ||
            from->client_data.len > 0 || from->meaning != TALLY__MEANING__MEANING_AUTHOR)
            return fail(diag, TALLY_E_MALFORMED, "signer %u is malformed", (unsigned)i);
        to->public_key = canon_bytes(from->public_key);
        memcpy(to->signature, from->signature.data, SIGN_SIGNATURE_BYTES);
        to->meaning = MEANING_AUTHOR;
        pubkey_id(to->public_key, &to->key_id);
        if (i > 0 && memcmp(genesis->signers[i - 1].key_id.bytes, to->key_id.bytes, 32) >= 0)
            return fail(diag, TALLY_E_MALFORMED, "the signers are not sorted by key id");
        if (!is_root_key(genesis, to->public_key.data))
            return fail(diag, TALLY_E_SIGNERS,
                        "the genesis file is signed by a key that is not a root key");
        if (batch_signer_verify(to, message, NULL) != TALLY_OK)
            return fail(diag, TALLY_E_SIGNATURE, "the signature of root key %u does not verify",
                        (unsigned)i);
        genesis->signers_count = i + 1;
    }
    return TALLY_OK;
}

enum tally_err genesis_decode(struct bytes file, struct arena *arena,
                              struct genesis *ret_genesis, struct tally_diag *diag)
{
    ProtobufCMessage *message = NULL;
    struct genesis *genesis = arena_zalloc(arena, 1, sizeof *genesis);
    const Tally__GenesisFile *from;
    enum tally_err err;

    if (file.size > LIMIT_GENESIS_SIZE)
        return fail(diag, TALLY_E_TOO_LARGE, "the genesis file is larger than %d bytes",
                    (int)LIMIT_GENESIS_SIZE);
    if (genesis == NULL) return TALLY_E_NO_MEMORY;
    err = canon_unpack(&tally__genesis_file__descriptor, file, arena, &message, diag);
    if (err != TALLY_OK) return err;
    from = (const Tally__GenesisFile *)message;
    if (from->n_signers > LIMIT_GENESIS_SIGNERS || from->time_ms == 0 ||
        from->time_ms > INT64_MAX)
        return fail(diag, TALLY_E_MALFORMED,
                    "a genesis file must have a valid time and at most %d signers",
                    (int)LIMIT_GENESIS_SIGNERS);
    genesis->time_ms = from->time_ms;
    genesis->event_bytes = canon_bytes(from->event);
    err = event_decode(genesis->event_bytes, arena, &genesis->event, diag);
    if (err != TALLY_OK) return err;
    const struct event_genesis *facts = &genesis->event.genesis;
    struct policy policy;

    genesis_leader_site(&genesis->event, genesis->leader_site);
    err = check_envelope(genesis, diag);
    if (err == TALLY_OK) err = check_keys(facts, diag);
    /* Every node that supports the ledger's level must be able to apply its first policy. */
    if (err == TALLY_OK && facts->policy.size > 0)
        err = policy_decode_at(facts->policy, facts->feature_level, arena, &policy, diag);
    if (err == TALLY_OK)
        err = ledger_config_decode(facts->config, arena, &genesis->config, diag);
    if (err == TALLY_OK &&
        (genesis->config.version != 1 || genesis->config.authorising_index != 0))
        err = fail(
            diag, TALLY_E_MALFORMED,
            "the first membership configuration must have version 1 and no authorising record");
    if (err == TALLY_OK) err = check_signers(from, genesis, diag);
    if (err == TALLY_OK) *ret_genesis = *genesis;
    return err;
}

/* ---- signing --------------------------------------------------------------------------- */

enum tally_err genesis_sign(const struct genesis *genesis, const struct tally_signer *root_key,
                            struct arena *arena, struct bytes *ret_file,
                            struct tally_diag *diag)
{
    struct batch_signer signers[LIMIT_GENESIS_SIGNERS + 1], own;
    uint32_t count = genesis->signers_count, at = 0;

    if (!is_root_key(genesis, root_key->public_key))
        return fail(diag, TALLY_E_SIGNERS, "this key is not one of the root keys");
    const enum tally_err err = batch_sign_by(&genesis->event_bytes, 1, &no_ledger,
                                             MEANING_AUTHOR, root_key, &own, diag);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < count; i++) {
        const int order = hash_compare(&own.key_id, &genesis->signers[i].key_id);

        if (order == 0)
            return fail(diag, TALLY_E_CONFLICT, "this key has already signed the genesis file");
        signers[order > 0 ? at++ : i + 1] = genesis->signers[i];
    }
    signers[at] = own;
    *ret_file = encode_file(genesis->time_ms, genesis->event_bytes, signers, count + 1, arena);
    return ret_file->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

uint32_t genesis_missing(const struct genesis *genesis,
                         uint32_t ret_missing[LIMIT_GENESIS_SIGNERS])
{
    uint32_t missing = 0;

    for (uint32_t k = 0; k < genesis->event.genesis.root_keys_count; k++) {
        uint32_t i = 0;

        while (i < genesis->signers_count &&
               memcmp(genesis->signers[i].public_key.data, genesis->event.genesis.root_keys[k],
                      SIGN_PUBLIC_BYTES) != 0)
            i++;
        if (i == genesis->signers_count) ret_missing[missing++] = k;
    }
    return missing;
}

struct bytes genesis_unseal(const struct record *record, const struct event *event,
                            struct arena *arena)
{
    struct batch_signer signers[LIMIT_GENESIS_SIGNERS] = {0};

    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const struct record_signer *from = &record->event.signers[i];

        signers[i] = batch_signer_of(from, (struct bytes){0});
        for (uint32_t k = 0; k < event->genesis.root_keys_count; k++) {
            struct tally_hash key_id;

            sign_key_id(event->genesis.root_keys[k], &key_id);
            if (!hash_equal(&key_id, &from->key_id)) continue;
            signers[i].public_key = bytes_of(event->genesis.root_keys[k], SIGN_PUBLIC_BYTES);
        }
    }
    return encode_file(record->time_ms, record->event.event, signers,
                       record->event.signers_count, arena);
}

/* ---- sealing --------------------------------------------------------------------------- */

/* All log keys have the origin as their name, and a verifier finds a key by name and a
 * four-byte id: two members with one id could not be told apart. (Cosignature keys have their
 * members' names.) */
static enum tally_err check_log_ids(const struct genesis *genesis,
                                    const struct tally_hash *ledger_id, struct tally_diag *diag)
{
    struct vkey keys[LIMIT_MEMBERS];
    char origin[GENESIS_ORIGIN_SIZE];

    genesis_origin(genesis->event.genesis.name, ledger_id, origin);
    for (uint32_t i = 0; i < genesis->config.members_count; i++) {
        const struct ledger_member *member = &genesis->config.members[i];
        const enum tally_err err = vkey_make(origin, VKEY_ED25519, member->log_key, &keys[i]);

        if (err != TALLY_OK) return err;
        for (uint32_t k = 0; k < i; k++) {
            if (keys[k].id != keys[i].id) continue;
            return fail(diag, TALLY_E_CONFLICT,
                        "the log keys of %s and %s have the same key id; generate a new key "
                        "for one of them",
                        genesis->config.members[k].name, member->name);
        }
    }
    return TALLY_OK;
}

static struct bytes genesis_block(const struct genesis *genesis, struct bytes record,
                                  struct arena *arena)
{
    struct block_header header = {
        .kind = BLOCK_GENESIS,
        .index = 1,
        .time_ms = genesis->time_ms,
        .body_size = (uint32_t)record.size,
    };
    uint8_t *block = arena_alloc(arena, BLOCK_HEADER_SIZE + record.size);

    if (block == NULL) return (struct bytes){0};
    hash_sha256(record.data, record.size, &header.body_hash);
    block_header_encode(&header, block);
    memcpy(block + BLOCK_HEADER_SIZE, record.data, record.size);
    return bytes_of(block, BLOCK_HEADER_SIZE + record.size);
}

enum tally_err genesis_seal(const struct genesis *genesis, struct arena *arena,
                            struct bytes *ret_record, struct tally_hash *ret_ledger_id,
                            struct bytes *ret_block, struct tally_diag *diag)
{
    struct record record = {.time_ms = genesis->time_ms, .kind = RECORD_EVENT};
    uint32_t missing[LIMIT_GENESIS_SIGNERS];
    const uint32_t missing_count = genesis_missing(genesis, missing);
    struct tally_hash ledger_id;
    struct bytes bytes, block;
    enum tally_err err;

    if (missing_count > 0)
        return fail(diag, TALLY_E_SIGNERS, "%u of %u root signatures are missing",
                    (unsigned)missing_count, (unsigned)genesis->event.genesis.root_keys_count);
    record.event.event = genesis->event_bytes;
    record.event.decision.allowed = true;
    record.event.signers_count = genesis->signers_count;
    for (uint32_t i = 0; i < genesis->signers_count; i++)
        record.event.signers[i] = batch_signer_record(&genesis->signers[i], 1, 0);
    bytes = record_encode(&record, arena);
    block = bytes.data == NULL ? bytes : genesis_block(genesis, bytes, arena);
    if (block.data == NULL) return TALLY_E_NO_MEMORY;
    hash_leaf(bytes.data, bytes.size, &ledger_id);
    err = check_log_ids(genesis, &ledger_id, diag);
    if (err != TALLY_OK) return err;
    *ret_record = bytes;
    *ret_block = block;
    *ret_ledger_id = ledger_id;
    return TALLY_OK;
}
