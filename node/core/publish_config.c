/* Derives the membership and publication policy from a ledger's identity. */
#include <string.h>

#include "base/arena.h"
#include "base/assert.h"
#include "core/publish.h"
#include "formats/event/ledger_config.h"
#include "formats/note/checkpoint.h"
#include "formats/note/cosignature.h"
#include "formats/note/note.h"
#include "formats/note/trust.h"
#include "formats/receipt/config_proof.h"
#include "ledger/ledger.h"

const struct publish_member *publish_member(const struct publish_config *config, uint32_t id)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (config->members[i].id == id) return &config->members[i];
    }
    return NULL;
}

static void take_member(const struct ledger_member *from, struct publish_member *to)
{
    to->id = from->id;
    to->voter = from->voter;
    to->incarnation = from->incarnation;
    strcpy(to->name, from->name);
    strcpy(to->peer_url, from->peer_url);
    strcpy(to->client_url, from->client_url);
    strcpy(to->site, from->site);
    memcpy(to->log_key, from->log_key, sizeof to->log_key);
    memcpy(to->cosign_key, from->cosign_key, sizeof to->cosign_key);
    memcpy(to->peer_key, from->peer_key, sizeof to->peer_key);
    memcpy(to->tls_key, from->tls_key, sizeof to->tls_key);
}

static enum tally_err find_self(const struct node_keys *keys, uint32_t join_as,
                                struct publish_config *config, struct tally_diag *diag)
{
    struct node_public own;

    keyfile_node_public(keys, &own);
    for (uint32_t i = 0; i < config->members_count; i++) {
        const struct publish_member *member = &config->members[i];

        if (strcmp(member->name, own.name) != 0) continue;
        if (memcmp(member->log_key, own.log, 32) != 0 ||
            memcmp(member->cosign_key, own.cosign, 32) != 0 ||
            memcmp(member->peer_key, own.peer, 32) != 0 ||
            member->incarnation != own.incarnation) {
            tally_diag_set(diag,
                           "the ledger already has a member named %s with different keys; give "
                           "the new node a new name",
                           own.name);
            return TALLY_E_MISMATCH;
        }
        config->self = member->id;
        config->keys = keys;
        return TALLY_OK;
    }
    if (join_as != 0 && publish_member(config, join_as) == NULL) {
        config->self = join_as;
        config->keys = keys;
        return TALLY_OK;
    }
    tally_diag_set(diag, "the ledger has no member named %s", own.name);
    return TALLY_E_NOT_FOUND;
}

/* The publication policy as a trust file: the members' keys, and the Config's own lines. */
static enum tally_err write_policy(const struct ledger_config *ledger,
                                   struct publish_config *config, struct tally_diag *diag)
{
    struct bytes_writer writer =
        bytes_writer(config->trust_text, sizeof config->trust_text - 1);
    struct trust_member members[LIMIT_MEMBERS];
    enum tally_err err;

    for (uint32_t i = 0; i < ledger->members_count; i++) {
        const struct ledger_member *member = &ledger->members[i];

        members[i] = (struct trust_member){member->name, member->log_key, member->cosign_key,
                                           member->voter};
    }
    err = trust_put_members(&writer, config->origin, NULL, members, ledger->members_count,
                            ledger->publication, diag);
    if (err == TALLY_OK) config->trust_text[writer.at] = '\0';
    return err;
}

/* Members and policy of an encoded Config. */
static enum tally_err take_config(struct bytes config, struct publish_config *to,
                                  struct tally_diag *diag)
{
    struct ledger_config ledger;
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err != TALLY_OK) return err;
    err = ledger_config_decode(config, arena, &ledger, diag);
    if (config.size > sizeof to->bytes) err = TALLY_E_MALFORMED;
    to->bytes_size = err == TALLY_OK ? (uint32_t)config.size : 0;
    memcpy(to->bytes, config.data, to->bytes_size);
    if (err == TALLY_OK) memcpy(to->log_key, ledger.log_key, sizeof to->log_key);
    ledger_config_digest(config, &to->digest);
    to->version = err == TALLY_OK ? ledger.version : 0;
    to->members_count = 0;
    for (uint32_t i = 0; err == TALLY_OK && i < ledger.members_count; i++) {
        take_member(&ledger.members[i], &to->members[to->members_count++]);
    }
    if (err == TALLY_OK) err = write_policy(&ledger, to, diag);
    arena_close(arena);
    return err;
}

enum tally_err publish_config_load(const struct ledger_identity *identity,
                                   const struct node_keys *keys, uint32_t join_as,
                                   struct publish_config *ret_config, struct tally_diag *diag)
{
    static const struct publish_config empty;
    enum tally_err err;

    *ret_config = empty;
    ret_config->ledger_id = identity->ledger_id;
    strcpy(ret_config->origin, identity->origin);
    err = take_config(identity->config, ret_config, diag);
    if (err == TALLY_OK && keys != NULL) err = find_self(keys, join_as, ret_config, diag);
    return err;
}

enum tally_err publish_config_change(const struct publish_config *now, struct bytes config,
                                     struct publish_config *ret_next, struct tally_diag *diag)
{
    *ret_next = *now;
    return take_config(config, ret_next, diag);
}

static enum tally_err follow(const struct publish_config *now, struct bytes proof,
                             struct arena *arena, struct publish_config *ret_next,
                             struct tally_diag *diag)
{
    struct trust *trust = arena_alloc(arena, sizeof *trust);
    struct ledger_config *config = arena_alloc(arena, sizeof *config);
    struct bytes encoded;
    enum tally_err err;

    if (trust == NULL || config == NULL) return TALLY_E_NO_MEMORY;
    err = trust_parse(now->trust_text, strlen(now->trust_text), trust, diag);
    if (err == TALLY_OK) err = config_proof_check(trust, proof, arena, &encoded, config, diag);
    if (err != TALLY_OK) return err;
    if (config->version != now->version + 1 ||
        memcmp(&config->previous_digest, &now->digest, sizeof now->digest) != 0) {
        tally_diag_set(diag, "cluster configuration version %llu does not follow version %llu",
                       (unsigned long long)config->version, (unsigned long long)now->version);
        return TALLY_E_STALE;
    }
    return publish_config_change(now, encoded, ret_next, diag);
}

enum tally_err publish_config_follow(const struct publish_config *now, struct bytes proof,
                                     struct publish_config *ret_next, struct tally_diag *diag)
{
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err != TALLY_OK) return err;
    err = follow(now, proof, arena, ret_next, diag);
    arena_close(arena);
    return err;
}

uint32_t publish_proof_rank(const struct trust *former, struct bytes checkpoint)
{
    uint32_t cosigners = 0;
    struct note note;

    if (note_parse(checkpoint.data, checkpoint.size, &note, NULL) != TALLY_OK) return 1;
    for (uint32_t i = 0; i < former->witnesses_count; i++)
        for (uint32_t line = 0; line < note.lines_count; line++)
            if (note_line_by(&note.lines[line], &former->witnesses[i].key))
                cosigners |= UINT32_C(1) << i;
    const uint32_t count = (uint32_t)__builtin_popcount(cosigners);
    if (count == former->witnesses_count) return UINT32_MAX;
    return 1 + count + (trust_satisfied(former, cosigners) ? TRUST_WITNESSES_MAX : 0);
}

struct bytes publish_text(const struct publish_config *config, uint64_t size,
                          const struct tally_hash *root, uint8_t *text_buffer)
{
    const struct checkpoint checkpoint = {.origin =
                                              bytes_of(config->origin, strlen(config->origin)),
                                          .size = size,
                                          .root = *root};
    struct bytes_writer writer = bytes_writer(text_buffer, CHECKPOINT_TEXT_MAX);

    checkpoint_put(&writer, &checkpoint);
    ASSERT(!writer.bad);
    return bytes_of(text_buffer, writer.at);
}

void publish_cosign(const struct publish_config *config, uint64_t size,
                    const struct tally_hash *root, uint64_t time_ms,
                    struct publish_cosignature *ret_cosignature)
{
    uint8_t text_buffer[CHECKPOINT_TEXT_MAX];

    ASSERT(config->keys != NULL);
    ret_cosignature->member = config->self;
    ret_cosignature->size = size;
    ret_cosignature->root = *root;
    cosignature_sign(&config->keys->cosign, publish_text(config, size, root, text_buffer),
                     time_ms / 1000, ret_cosignature->bytes);
}
