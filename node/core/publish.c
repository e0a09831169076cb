/* Each applied boundary becomes a candidate, which collects verified cosignatures.
 * Cosignatures for a size that is not applied here yet wait in a short list for each signer.
 * Invariants:
 * - A candidate has only cosignatures of its own root.
 * - A candidate is first published only if this node applied it and it is larger than all
 *   published ones.
 * - After a change of members, the first checkpoint that covers the new Config satisfies
 *   both policies, so that it proves the change to clients that trust the old members. Only
 *   publish_let_go() ends that requirement. */
#include "core/publish.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/fail.h"
#include "crypto/hash.h"
#include "formats/event/ledger_config.h"
#include "formats/note/checkpoint.h"
#include "formats/note/cosignature.h"
#include "formats/note/note.h"
#include "formats/note/trust.h"
#include "formats/receipt/config_proof.h"
#include "formats/receipt/trust_file.h"
#include "ledger/ledger.h"
#include "program/allocated.h"
#include "program/region.h"

/* ---- the members and their policy ------------------------------------------------------ */

const struct ledger_member *publish_member(const struct publish_config *config, uint32_t id)
{
    for (uint32_t i = 0; i < config->cluster.members_count; i++) {
        if (config->cluster.members[i].id == id) return &config->cluster.members[i];
    }
    return NULL;
}

enum tally_err publish_find_self(const struct node_keys *keys, uint32_t join_as,
                                 struct publish_config *config, struct tally_diag *diag)
{
    for (uint32_t i = 0; i < config->cluster.members_count; i++) {
        const struct ledger_member *member = &config->cluster.members[i];

        if (strcmp(member->name, keys->name) != 0) continue;
        if (memcmp(member->log_key, keys->log.public_key, 32) != 0 ||
            memcmp(member->cosign_key, keys->cosign.public_key, 32) != 0 ||
            memcmp(member->peer_key, keys->peer.public_key, 32) != 0 ||
            member->incarnation != keys->incarnation)
            return fail(diag, TALLY_E_MISMATCH,
                        "the ledger already has a member named %s with different keys; give "
                        "the new node a new name",
                        keys->name);
        config->self = member->id;
        config->keys = keys;
        return TALLY_OK;
    }
    if (join_as != 0 && publish_member(config, join_as) == NULL) {
        config->self = join_as;
        config->keys = keys;
        return TALLY_OK;
    }
    return fail(diag, TALLY_E_NOT_FOUND,
                "the ledger has no member named %s; run `tally cluster add` first", keys->name);
}

/* Members and policy of an encoded Config. */
static enum tally_err decode_config(struct bytes config, struct publish_config *to,
                                    struct tally_diag *diag)
{
    struct bytes_writer policy = bytes_writer(to->trust_text, sizeof to->trust_text - 1);
    struct ledger_config ledger;
    struct arena *arena = arena_or_stop();
    enum tally_err err = ledger_config_decode(config, arena, &ledger, diag);

    arena_close(arena);
    if (config.size > sizeof to->bytes) return TALLY_E_MALFORMED;
    if (err != TALLY_OK) return err;
    to->bytes_size = (uint32_t)config.size;
    memcpy(to->bytes, config.data, config.size);
    ledger_config_digest(config, &to->digest);
    to->cluster = ledger;
    /* The publication policy as a trust file: the members' keys, and the Config's own lines. */
    err = trust_put_members(&policy, to->origin, NULL, &ledger, ledger.publication, diag);
    to->trust_text[policy.at] = '\0';
    return err;
}

enum tally_err publish_config_load(const struct ledger_identity *identity,
                                   const struct node_keys *keys, uint32_t join_as,
                                   struct publish_config *ret_config, struct tally_diag *diag)
{
    memset(ret_config, 0, sizeof *ret_config);
    ret_config->ledger_id = identity->ledger_id;
    strcpy(ret_config->origin, identity->origin);
    const enum tally_err err = decode_config(identity->config, ret_config, diag);

    if (err != TALLY_OK || keys == NULL) return err;
    return publish_find_self(keys, join_as, ret_config, diag);
}

enum tally_err publish_config_change(const struct publish_config *now, struct bytes config,
                                     struct publish_config *ret_next, struct tally_diag *diag)
{
    *ret_next = *now;
    return decode_config(config, ret_next, diag);
}

enum tally_err publish_config_follow(const struct publish_config *now, struct bytes proof,
                                     struct publish_config *ret_next, struct tally_diag *diag)
{
    struct region *region = region_open();
    struct trust *trust = region_alloc(region, sizeof *trust);
    struct config_proof *proven = region_alloc(region, sizeof *proven);
    const struct ledger_config *config = &proven->config;
    enum tally_err err = trust_parse(now->trust_text, strlen(now->trust_text), trust, diag);

    if (err == TALLY_OK)
        err = config_proof_check(trust, proof, region_arena(region), proven, diag);
    if (err == TALLY_OK &&
        (config->version != now->cluster.version + 1 ||
         memcmp(&config->previous_digest, &now->digest, sizeof now->digest) != 0))
        err =
            fail(diag, TALLY_E_STALE,
                 "cluster configuration version %llu does not follow version %llu",
                 (unsigned long long)config->version, (unsigned long long)now->cluster.version);
    if (err == TALLY_OK) err = publish_config_change(now, proven->encoded, ret_next, diag);
    region_close(region);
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

/* Format the checkpoint text that members sign, in `text_buffer` (CHECKPOINT_TEXT_MAX
 * bytes). */
static struct bytes publish_text(const struct publish_config *config, uint64_t size,
                                 const struct tally_hash *root, uint8_t *text_buffer)
{
    const struct checkpoint checkpoint = {
        .origin = text_bytes(config->origin), .size = size, .root = *root};
    struct bytes_writer writer = bytes_writer(text_buffer, CHECKPOINT_TEXT_MAX);

    checkpoint_put(&writer, &checkpoint);
    ASSERT(!writer.bad);
    return bytes_of(text_buffer, writer.at);
}

void publish_cosign(const struct publish_config *config, uint64_t size,
                    const struct tally_hash *root, uint64_t time_ms,
                    struct peer_cosignature *ret_cosignature)
{
    uint8_t text_buffer[CHECKPOINT_TEXT_MAX];

    ASSERT(config->keys != NULL);
    ret_cosignature->member = config->self;
    ret_cosignature->size = size;
    ret_cosignature->root = *root;
    cosignature_sign(&config->keys->cosign, publish_text(config, size, root, text_buffer),
                     time_ms / 1000, ret_cosignature->bytes);
}

/* ---- the state ------------------------------------------------------------------------- */

/* The number of boundaries that can still collect cosignatures. A member that lags further
 * behind cosigns a later one. */
enum { CANDIDATES = 16 };

/* A checkpoint can be cosigned by the members and by the one that was just removed. */
enum { SIGNERS_MAX = LIMIT_MEMBERS + 1 };

/* A cached signature of the checkpoint text, which does not change when the note is
 * reassembled. */
struct log_signature {
    uint8_t key[SIGN_PUBLIC_BYTES]; /* zeros: there is none yet */
    uint8_t bytes[SIGN_SIGNATURE_BYTES];
};

/* A boundary that this node applied, with its cosignatures. */
struct candidate {
    uint64_t size; /* 0: the slot is free */
    struct tally_hash root;
    bool given[SIGNERS_MAX]; /* verified; indexed like publish->signers */
    uint8_t shares[SIGNERS_MAX][PEER_COSIGNATURE_BYTES];
    uint32_t given_count;
    uint8_t log_key[32];          /* of the newest Config in this tree; zeros: none */
    struct log_signature logs[2]; /* our own key's, and the ledger's */
    struct buffer *note;          /* published: the newest note; NULL: not yet */
};

/* One member's cosignatures for sizes that are not applied here yet, in ascending order. When
 * the list is full, the oldest are kept because they are needed first, and the last slot holds
 * the newest. */
struct ahead {
    struct peer_cosignature items[CANDIDATES];
    uint32_t count;
};

/* A publication policy, and the mapping from signers to its cosigners. */
struct policy {
    struct trust trust;
    bool ours;                       /* it trusts our log key, so we are a member */
    bool voter[SIGNERS_MAX];         /* indexed like publish->signers */
    uint8_t witness_of[SIGNERS_MAX]; /* the signer's index in trust.witnesses */
};

struct signer {
    uint32_t id;
    struct vkey vkey;
};

struct publish {
    struct publish_config config; /* in force */
    struct policy now, before;    /* `before`: of the Config before, while `changing` */
    bool changing;                /* no published checkpoint covers the Config in force yet */
    uint64_t changed_size;        /* tree size including that Config */
    struct signer signers[SIGNERS_MAX];
    uint32_t signers_count;
    struct vkey log_vkey;
    struct sign_key ledger_key; /* the ledger's log key, if we hold it */
    bool key_optional;          /* publish_let_go() ended the wait for that key */
    struct candidate candidates[CANDIDATES];
    struct ahead kept[SIGNERS_MAX];
    uint64_t applied_size; /* of the newest boundary applied here */
    uint64_t published_size;
    struct buffer *change_note; /* see publish_take_change(); NULL: none, or taken */
    uint64_t change_note_size;
    struct peer_cosignature divergent; /* see publish_divergent() */
};

/* ---- queries --------------------------------------------------------------------------- */

/* Return a member's index in `signers`, or signers_count if it is not there. */
static uint32_t publish_position(const struct publish *publish, uint32_t id)
{
    uint32_t position = 0;

    while (position < publish->signers_count && publish->signers[position].id != id) position++;
    return position;
}

struct buffer *publish_take_change(struct publish *publish, uint64_t *ret_size)
{
    struct buffer *note = publish->change_note;

    *ret_size = publish->change_note_size;
    publish->change_note = NULL;
    return note;
}

bool publish_settled(const struct publish *publish)
{
    return !publish->changing;
}

uint64_t publish_signed_by(const struct publish *publish, uint32_t member)
{
    const uint32_t position = publish_position(publish, member);
    uint64_t size = 0;

    if (position == publish->signers_count) return 0;
    const struct ahead *kept = &publish->kept[position];
    if (kept->count > 0) size = kept->items[kept->count - 1].size;
    for (size_t k = 0; k < CANDIDATES; k++) {
        const struct candidate *candidate = &publish->candidates[k];

        if (candidate->given[position] && candidate->size > size) size = candidate->size;
    }
    return size;
}

const struct publish_config *publish_now(const struct publish *publish)
{
    return &publish->config;
}

uint64_t publish_size(const struct publish *publish)
{
    return publish->published_size;
}

const struct buffer *publish_find(const struct publish *publish, uint64_t index,
                                  uint32_t cosignatures_min)
{
    const struct candidate *best = NULL;

    for (size_t i = 0; i < CANDIDATES; i++) {
        const struct candidate *candidate = &publish->candidates[i];

        if (candidate->note == NULL || candidate->size <= index) continue;
        if (candidate->given_count < cosignatures_min) continue;
        if (best == NULL || candidate->size > best->size) best = candidate;
    }
    return best == NULL ? NULL : best->note;
}

/* ---- opening, and changes of members --------------------------------------------------- */

_Static_assert(PEER_COSIGNATURE_BYTES == COSIGNATURE_BYTES, "one form of cosignature");

static enum tally_err signer_add(struct publish *publish, const struct publish_config *config,
                                 const struct ledger_member *member)
{
    struct signer *signer = &publish->signers[publish->signers_count];
    char name[sizeof config->origin + 1 + LIMIT_NAME_SIZE];

    ASSERT(publish->signers_count < SIGNERS_MAX);
    (void)snprintf(name, sizeof name, "%s/%s", config->origin, member->name);
    signer->id = member->id;
    publish->signers_count++;
    return vkey_make(name, VKEY_COSIGNATURE, member->cosign_key, &signer->vkey);
}

/* Build the publication policy of a Config whose members are already in `signers`. */
static enum tally_err policy_make(const struct publish *publish,
                                  const struct publish_config *config,
                                  struct policy *ret_policy, struct tally_diag *diag)
{
    enum tally_err err;

    *ret_policy = (struct policy){.ours = publish_member(config, config->self) != NULL};
    err = trust_parse(config->trust_text, strlen(config->trust_text), &ret_policy->trust, diag);
    for (uint32_t i = 0; i < config->cluster.members_count && err == TALLY_OK; i++) {
        const uint32_t position = publish_position(publish, config->cluster.members[i].id);
        const char *name = publish->signers[position].vkey.name;
        uint32_t witness = 0;

        if (!config->cluster.members[i].voter) continue;
        while (witness < ret_policy->trust.witnesses_count &&
               strcmp(ret_policy->trust.witnesses[witness].key.name, name) != 0) {
            witness++;
        }
        if (witness == ret_policy->trust.witnesses_count)
            return fail(diag, TALLY_E_MALFORMED,
                        "the publication policy has no key for member %s",
                        config->cluster.members[i].name);
        ret_policy->voter[position] = true;
        ret_policy->witness_of[position] = (uint8_t)witness;
    }
    return err;
}

enum tally_err publish_open(const struct publish_config *config, struct publish **ret_publish,
                            struct tally_diag *diag)
{
    struct publish *publish = calloc(1, sizeof *publish);
    enum tally_err err = TALLY_OK;

    if (publish == NULL) return TALLY_E_NO_MEMORY;
    publish->config = *config;
    for (uint32_t i = 0; i < config->cluster.members_count && err == TALLY_OK; i++)
        err = signer_add(publish, config, &config->cluster.members[i]);
    if (err == TALLY_OK) err = policy_make(publish, config, &publish->now, diag);
    if (err == TALLY_OK && config->keys != NULL) {
        err = vkey_make(config->origin, VKEY_ED25519, config->keys->log.public_key,
                        &publish->log_vkey);
    }
    if (err != TALLY_OK) {
        publish_close(publish);
        return err;
    }
    *ret_publish = publish;
    return TALLY_OK;
}

/* Copy the cosignatures and policy of `old` to its signers' new positions. */
static void move_signers(const struct publish *old, struct publish *publish)
{
    for (uint32_t i = 0; i < old->signers_count; i++) {
        const uint32_t position = publish_position(publish, old->signers[i].id);

        if (position == publish->signers_count) continue;
        publish->before.voter[position] = old->now.voter[i];
        publish->before.witness_of[position] = old->now.witness_of[i];
        publish->kept[position] = old->kept[i];
        for (size_t k = 0; k < CANDIDATES; k++) {
            publish->candidates[k].given[position] = old->candidates[k].given[i];
            memcpy(publish->candidates[k].shares[position], old->candidates[k].shares[i],
                   PEER_COSIGNATURE_BYTES);
        }
    }
}

enum tally_err publish_change(struct publish *publish, const struct publish_config *config,
                              uint64_t size, struct tally_diag *diag)
{
    struct publish *old = malloc(sizeof *old);
    enum tally_err err = TALLY_OK;

    if (old == NULL) return TALLY_E_NO_MEMORY;
    *old = *publish;
    publish->signers_count = 0;
    for (uint32_t i = 0; i < config->cluster.members_count && err == TALLY_OK; i++)
        err = signer_add(publish, config, &config->cluster.members[i]);
    for (uint32_t i = 0; i < old->config.cluster.members_count && err == TALLY_OK; i++) {
        const struct ledger_member *member = &old->config.cluster.members[i];

        /* A change removes one member at most. */
        if (publish_position(publish, member->id) < publish->signers_count) continue;
        if (publish->signers_count < SIGNERS_MAX)
            err = signer_add(publish, &old->config, member);
    }
    if (err == TALLY_OK) err = policy_make(publish, config, &publish->now, diag);
    if (err != TALLY_OK) {
        *publish = *old;
        free(old);
        return err;
    }
    publish->config = *config;
    publish->before.trust = old->now.trust;
    publish->before.ours = old->now.ours;
    memset(publish->before.voter, 0, sizeof publish->before.voter);
    memset(publish->kept, 0, sizeof publish->kept);
    for (size_t k = 0; k < CANDIDATES; k++)
        memset(publish->candidates[k].given, 0, sizeof publish->candidates[k].given);
    move_signers(old, publish);
    publish->changing = true;
    publish->key_optional = false;
    publish->changed_size = size;
    publish->change_note_size = 0;
    free(old);
    return TALLY_OK;
}

void publish_close(struct publish *publish)
{
    if (publish == NULL) return;
    for (size_t i = 0; i < CANDIDATES; i++) buffer_release(publish->candidates[i].note);
    buffer_release(publish->change_note);
    sign_key_wipe(&publish->ledger_key);
    free(publish);
}

/* ---- candidates and their cosignatures ------------------------------------------------- */

/* The candidate of this size, or NULL. */
static struct candidate *candidate_find(struct publish *publish, uint64_t size)
{
    for (size_t i = 0; i < CANDIDATES; i++) {
        if (size > 0 && publish->candidates[i].size == size) return &publish->candidates[i];
    }
    return NULL;
}

/* A slot for a new size: a free one, or the smallest size's. */
static struct candidate *candidate_new(struct publish *publish, uint64_t size,
                                       const struct tally_hash *root)
{
    struct candidate *slot = &publish->candidates[0];

    for (size_t i = 1; i < CANDIDATES; i++) {
        if (publish->candidates[i].size < slot->size) slot = &publish->candidates[i];
    }
    buffer_release(slot->note);
    *slot = (struct candidate){.size = size, .root = *root};
    memcpy(slot->log_key, publish->config.cluster.log_key, sizeof slot->log_key);
    return slot;
}

enum publish_result publish_boundary(struct publish *publish, uint64_t size,
                                     const struct tally_hash *root)
{
    const struct candidate *known = candidate_find(publish, size);

    ASSERT(size > 0);
    if (known != NULL && !hash_equal(&known->root, root)) {
        publish->divergent = (struct peer_cosignature){.size = size, .root = known->root};
        return PUBLISH_DIVERGENT;
    }
    if (size <= publish->applied_size) return PUBLISH_NOTHING; /* repeated after a restart */
    publish->applied_size = size;
    if (known == NULL) candidate_new(publish, size, root);
    return PUBLISH_NOTHING;
}

/* Return true if the candidate's cosignatures satisfy this policy. */
static bool satisfied(const struct publish *publish, const struct policy *policy,
                      const struct candidate *candidate)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < publish->signers_count; i++) {
        if (policy->voter[i] && candidate->given[i]) {
            set |= UINT32_C(1) << policy->witness_of[i];
        }
    }
    return trust_satisfied(&policy->trust, set);
}

/* Return true if the candidate's Config names a log key, and we hold it or have already signed
 * the candidate with it. */
static bool has_log_key(const struct publish *publish, const struct candidate *candidate)
{
    const uint8_t *named = candidate->log_key;

    return sign_key_given(named) &&
           (memcmp(named, publish->ledger_key.public_key, SIGN_PUBLIC_BYTES) == 0 ||
            memcmp(named, candidate->logs[1].key, SIGN_PUBLIC_BYTES) == 0);
}

static bool may_publish(const struct publish *publish, const struct candidate *candidate)
{
    const bool covers = candidate->size > publish->changed_size;
    const bool old = publish->changing && !covers;

    if (!(old ? publish->before.ours : publish->now.ours)) return false;
    if (publish->changing && !satisfied(publish, &publish->before, candidate)) return false;
    if (!publish->changing && !covers && publish->changed_size > 0) return false; /* too old */
    if (sign_key_given(candidate->log_key) && !has_log_key(publish, candidate) &&
        !publish->key_optional)
        return false;
    return old || satisfied(publish, &publish->now, candidate);
}

/* Does this signer's line belong on the checkpoint of this size? A removed voter's line still
 * belongs on the checkpoint that proves its removal. */
static bool line_belongs(const struct publish *publish, uint32_t position, uint64_t size)
{
    return publish->now.voter[position] ||
           (publish->before.voter[position] &&
            (publish->changing || size == publish->change_note_size));
}

/* `key` is used only if `kept` has no signature by `vkey` yet. */
static void put_log_line(struct bytes_writer *writer, const struct vkey *vkey,
                         const struct sign_key *key, struct bytes text,
                         struct log_signature *kept)
{
    if (memcmp(kept->key, vkey->public_key, sizeof kept->key) != 0) {
        sign_detached(key, text.data, text.size, kept->bytes);
        memcpy(kept->key, key->public_key, sizeof kept->key);
    }
    note_put_line(writer, vkey, kept->bytes, sizeof kept->bytes);
}

/* Text, the voters' cosignatures, and the log signatures last. */
static struct buffer *note_assemble(const struct publish *publish, struct candidate *candidate)
{
    uint8_t text_buffer[CHECKPOINT_TEXT_MAX];
    uint8_t note[CHECKPOINT_TEXT_MAX + (LIMIT_VOTERS + 3) * 512];
    struct vkey ledger;
    const struct bytes text =
        publish_text(&publish->config, candidate->size, &candidate->root, text_buffer);
    struct bytes_writer writer = bytes_writer(note, sizeof note);

    note_put_text(&writer, text);
    for (uint32_t i = 0; i < publish->signers_count; i++) {
        if (!line_belongs(publish, i, candidate->size) || !candidate->given[i]) continue;
        note_put_line(&writer, &publish->signers[i].vkey, candidate->shares[i],
                      PEER_COSIGNATURE_BYTES);
    }
    put_log_line(&writer, &publish->log_vkey, &publish->config.keys->log, text,
                 &candidate->logs[0]);
    if (has_log_key(publish, candidate) && vkey_make(publish->config.origin, VKEY_ED25519,
                                                     candidate->log_key, &ledger) == TALLY_OK)
        put_log_line(&writer, &ledger, &publish->ledger_key, text, &candidate->logs[1]);
    ASSERT(!writer.bad);
    return allocated(buffer_copy(bytes_of(note, writer.at)));
}

/* After a new cosignature, publish the candidate if possible, or rebuild its note. */
static enum publish_result candidate_publish(struct publish *publish,
                                             struct candidate *candidate)
{
    const bool published = candidate->note != NULL;

    if (publish->config.keys == NULL) return PUBLISH_NOTHING;
    if (!may_publish(publish, candidate)) return PUBLISH_NOTHING;
    if (!published && candidate->size <= publish->published_size) return PUBLISH_NOTHING;
    ASSERT(published || candidate->size <= publish->applied_size);
    buffer_release(candidate->note);
    candidate->note = note_assemble(publish, candidate);
    if (!published) publish->published_size = candidate->size;
    if (!published && publish->changing && candidate->size > publish->changed_size) {
        publish->changing = false;
        publish->change_note_size = candidate->size;
    }
    if (candidate->size == publish->change_note_size) {
        buffer_release(publish->change_note);
        publish->change_note = buffer_hold(candidate->note);
    }
    return published ? PUBLISH_MERGED : PUBLISH_NEW;
}

/* Publish the newest candidate that qualifies, after a requirement was met or dropped. */
static enum publish_result publish_newest(struct publish *publish)
{
    struct candidate *newest = NULL;

    for (size_t i = 0; i < CANDIDATES; i++) {
        struct candidate *candidate = &publish->candidates[i];

        if (candidate->size <= publish->published_size || !may_publish(publish, candidate))
            continue;
        if (newest == NULL || candidate->size > newest->size) newest = candidate;
    }
    return newest == NULL ? PUBLISH_NOTHING : candidate_publish(publish, newest);
}

/* Publish what waited for the log key. If that completes a change, a newer candidate no longer
 * needs the previous members. */
static enum publish_result publish_withheld(struct publish *publish)
{
    const enum publish_result result = publish_newest(publish);

    if (result == PUBLISH_NEW) (void)publish_newest(publish);
    return result;
}

enum publish_result publish_let_go(struct publish *publish)
{
    if (publish->key_optional) return PUBLISH_NOTHING;
    publish->key_optional = true;
    /* This comes first, because only a checkpoint of both memberships proves the change. */
    const enum publish_result result = publish_withheld(publish);
    if (!publish->changing) return result;
    publish->changing = false;
    return publish_newest(publish) == PUBLISH_NEW ? PUBLISH_NEW : result;
}

static enum publish_result add_cosignature(struct publish *publish, struct candidate *candidate,
                                           uint32_t position,
                                           const struct peer_cosignature *cosignature)
{
    if (!hash_equal(&candidate->root, &cosignature->root)) {
        publish->divergent = *cosignature;
        return PUBLISH_DIVERGENT;
    }
    if (candidate->given[position]) return PUBLISH_NOTHING;
    candidate->given[position] = true;
    candidate->given_count++;
    memcpy(candidate->shares[position], cosignature->bytes, PEER_COSIGNATURE_BYTES);
    const bool changing = publish->changing;
    const enum publish_result result = candidate_publish(publish, candidate);
    if (changing && !publish->changing) (void)publish_newest(publish);
    return result;
}

static void keep_for_later(struct ahead *kept, const struct peer_cosignature *cosignature)
{
    const uint64_t newest = kept->count == 0 ? 0 : kept->items[kept->count - 1].size;

    if (cosignature->size < newest) return;
    if (cosignature->size > newest && kept->count < CANDIDATES) kept->count++;
    kept->items[kept->count - 1] = *cosignature;
}

static bool is_ours(const struct publish *publish, const struct signer *signer)
{
    const struct publish_config *config = &publish->config;

    return signer->id == config->self && config->keys != NULL &&
           memcmp(signer->vkey.public_key, config->keys->cosign.public_key,
                  SIGN_PUBLIC_BYTES) == 0;
}

enum publish_result publish_add(struct publish *publish,
                                const struct peer_cosignature *cosignature)
{
    const uint32_t position = publish_position(publish, cosignature->member);
    uint8_t text_buffer[CHECKPOINT_TEXT_MAX];
    struct candidate *candidate;

    if (cosignature->size == 0 || cosignature->size > INT64_MAX) return PUBLISH_REFUSED;
    if (position == publish->signers_count)
        return PUBLISH_NOTHING; /* not in an applied Config */
    if (!line_belongs(publish, position, cosignature->size))
        return PUBLISH_NOTHING; /* learners' cosignatures do not count */
    candidate = candidate_find(publish, cosignature->size);
    if (candidate == NULL && cosignature->size <= publish->applied_size) return PUBLISH_NOTHING;
    if (candidate != NULL && candidate->given[position] &&
        hash_equal(&candidate->root, &cosignature->root)) {
        return PUBLISH_NOTHING;
    }
    if (!is_ours(publish, &publish->signers[position]) &&
        cosignature_verify(
            publish->signers[position].vkey.public_key,
            publish_text(&publish->config, cosignature->size, &cosignature->root, text_buffer),
            cosignature->bytes, sizeof cosignature->bytes, NULL) != TALLY_OK) {
        return PUBLISH_REFUSED;
    }
    if (candidate != NULL) return add_cosignature(publish, candidate, position, cosignature);
    keep_for_later(&publish->kept[position], cosignature);
    return PUBLISH_NOTHING;
}

enum publish_result publish_retry(struct publish *publish)
{
    enum publish_result result = PUBLISH_NOTHING;

    for (uint32_t i = 0; i < publish->signers_count; i++) {
        struct ahead *kept = &publish->kept[i];

        while (kept->count > 0 && kept->items[0].size <= publish->applied_size) {
            struct candidate *candidate = candidate_find(publish, kept->items[0].size);
            const enum publish_result one =
                candidate == NULL ? PUBLISH_NOTHING
                                  : add_cosignature(publish, candidate, i, &kept->items[0]);

            memmove(kept->items, kept->items + 1, --kept->count * sizeof kept->items[0]);
            if (one == PUBLISH_DIVERGENT) return one;
            if (one == PUBLISH_NEW || result == PUBLISH_NOTHING) result = one;
        }
    }
    return result;
}

/* Extract the members' cosignatures from a note, so that later ones can be merged with
 * them. */
static void extract_cosignatures(struct publish *publish, const struct note *note,
                                 struct candidate *candidate)
{
    for (uint32_t i = 0; i < publish->signers_count; i++) {
        for (uint32_t line = 0; line < note->lines_count; line++) {
            if (candidate->given[i] ||
                !note_line_by(&note->lines[line], &publish->signers[i].vkey))
                continue;
            if (!note_line_signature(&note->lines[line], candidate->shares[i],
                                     PEER_COSIGNATURE_BYTES))
                continue;
            candidate->given[i] = true;
            candidate->given_count++;
        }
    }
}

void publish_restore(struct publish *publish, struct bytes note)
{
    struct trust_checkpoint found;
    struct candidate *candidate;
    struct note parsed;

    ASSERT(publish->published_size == 0);
    if (note.size == 0 ||
        trust_check_checkpoint(&publish->now.trust, note.data, note.size, &found, NULL) !=
            TALLY_OK ||
        note_parse(note.data, note.size, &parsed, NULL) != TALLY_OK) {
        return;
    }
    candidate = candidate_new(publish, found.checkpoint.size, &found.checkpoint.root);
    extract_cosignatures(publish, &parsed, candidate);
    candidate->note = allocated(buffer_copy(note));
    publish->published_size = candidate->size;
}

const struct peer_cosignature *publish_divergent(const struct publish *publish)
{
    return &publish->divergent;
}

enum publish_result publish_log_key(struct publish *publish, const struct sign_key *key)
{
    enum publish_result result = PUBLISH_NOTHING;

    publish->ledger_key = *key;
    for (size_t i = 0; i < CANDIDATES; i++) {
        struct candidate *candidate = &publish->candidates[i];

        if (candidate->note != NULL && candidate_publish(publish, candidate) == PUBLISH_MERGED)
            result = PUBLISH_MERGED;
    }
    return publish_withheld(publish) == PUBLISH_NEW ? PUBLISH_NEW : result;
}
