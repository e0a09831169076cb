#include "governance/state/governance.h"

#include "base/assert.h"
#include "formats/event/level.h"

enum {
    GOVERNANCE_SIZE = 1 + 10 * 4 + 5 * 8 + 2 * 32,
    RECOVERY_SIZE = 8 + 32, /* follows only while a recovery is unacknowledged */
    NOTE_SIZE = 8 + 32 + 8,
};

/* Every status proof contains this entry. A verifier that does not know the ledger's level must
 * fail to decode it, or it would answer by the rules of an older level. Verifiers for level 4
 * accept any format that equals the level, so later formats have the high bit set. */
static uint8_t version_at(uint32_t level)
{
    if (level < LEVEL_STATUS_PROOFS) return LEVEL_STATUS_PROOFS;
    if (level < LEVEL_ENDPOINTS) return (uint8_t)level;
    return (uint8_t)(0x80 | (level_known(level) ? level : LEVEL_NEWEST));
}

static bool decode_governance(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint8_t version = bytes_get_u8(&reader);
    struct governance *governance = ret;

    governance->level = bytes_get_u32(&reader);
    for (int i = 0; i < 5; i++) governance->incidents[i] = bytes_get_u32(&reader);
    governance->lines = bytes_get_u32(&reader);
    governance->key_compromises = bytes_get_u32(&reader);
    governance->compromised_from = bytes_get_u64(&reader);
    governance->unreviewed = bytes_get_u32(&reader);
    governance->holds = bytes_get_u32(&reader);
    governance->newest = bytes_get_u64(&reader);
    governance->effective_ms = bytes_get_u64(&reader);
    governance->config = bytes_get_u64(&reader);
    governance->members = bytes_get_u64(&reader);
    bytes_get_copy(&reader, governance->digest.bytes, 32);
    bytes_get_copy(&reader, governance->previous.bytes, 32);
    memset(&governance->recovery, 0, sizeof governance->recovery);
    if (value.size > GOVERNANCE_SIZE) {
        governance->recovery.index = bytes_get_u64(&reader);
        bytes_get_copy(&reader, governance->recovery.event.bytes, 32);
        if (governance->recovery.index == 0 || governance->level < LEVEL_ELIGIBILITY)
            return false;
    }
    return bytes_reader_done(&reader) && version == version_at(governance->level);
}

enum tally_err governance_get(const struct entries *entries, struct governance *ret_governance)
{
    struct entry_key key;

    entry_key_make('g', NULL, 0, &key);
    return entry_require(entries, &key, "ledger-wide governance state", decode_governance,
                         ret_governance);
}

enum tally_err governance_put(const struct entries *entries,
                              const struct governance *governance)
{
    uint8_t value[GOVERNANCE_SIZE + RECOVERY_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    bytes_put_u8(&writer, version_at(governance->level));
    bytes_put_u32(&writer, governance->level);
    for (int i = 0; i < 5; i++) bytes_put_u32(&writer, governance->incidents[i]);
    bytes_put_u32(&writer, governance->lines);
    bytes_put_u32(&writer, governance->key_compromises);
    bytes_put_u64(&writer, governance->compromised_from);
    bytes_put_u32(&writer, governance->unreviewed);
    bytes_put_u32(&writer, governance->holds);
    bytes_put_u64(&writer, governance->newest);
    bytes_put_u64(&writer, governance->effective_ms);
    bytes_put_u64(&writer, governance->config);
    bytes_put_u64(&writer, governance->members);
    bytes_put(&writer, governance->digest.bytes, 32);
    bytes_put(&writer, governance->previous.bytes, 32);
    ASSERT(!writer.bad && writer.at == GOVERNANCE_SIZE);
    if (governance->recovery.index != 0) {
        bytes_put_u64(&writer, governance->recovery.index);
        bytes_put(&writer, governance->recovery.event.bytes, 32);
    }
    return entry_put(entries, KEY_OF_TEXT('g', ""), bytes_of(value, writer.at));
}

/* ---- policies ---- */

enum tally_err policy_get(const struct entries *entries, uint64_t version,
                          struct tally_hash *ret_digest, struct bytes *ret_policy)
{
    const size_t head = sizeof ret_digest->bytes;
    struct bytes value;
    const enum tally_err err = entry_get(entries, KEY_OF_NUMBER('g', "", version, 8), &value);

    if (err != TALLY_OK) return err;
    if (value.size < head) return entry_damaged(entries, "policy");
    memcpy(ret_digest->bytes, value.data, head);
    *ret_policy = bytes_of(value.data + head, value.size - head);
    return TALLY_OK;
}

#define NOTE_KEY(version) KEY_OF_NUMBER('y', "p", version, 8)

enum tally_err policy_put(const struct entries *entries, uint64_t version,
                          const struct policy_note *note, struct bytes policy)
{
    const size_t size = sizeof note->digest + policy.size;
    uint8_t *value = arena_alloc(entries->arena, size), noted[NOTE_SIZE];
    struct bytes_writer writer = bytes_writer(value, size);
    struct bytes_writer noter = bytes_writer(noted, sizeof noted);
    enum tally_err err;

    if (value == NULL) return TALLY_E_NO_MEMORY;
    bytes_put(&writer, note->digest.bytes, sizeof note->digest.bytes);
    bytes_put(&writer, policy.data, policy.size);
    err = entry_put(entries, KEY_OF_NUMBER('g', "", version, 8), bytes_of(value, size));
    bytes_put_u64(&noter, note->index);
    bytes_put(&noter, note->digest.bytes, sizeof note->digest.bytes);
    bytes_put_u64(&noter, note->keep_withdrawn_ms);
    return err == TALLY_OK
               ? entry_put(entries, NOTE_KEY(version), bytes_of(noted, sizeof noted))
               : err;
}

static bool decode_note(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct policy_note *note = ret;

    note->index = bytes_get_u64(&reader);
    bytes_get_copy(&reader, note->digest.bytes, sizeof note->digest.bytes);
    note->keep_withdrawn_ms = bytes_get_u64(&reader);
    return bytes_reader_done(&reader);
}

enum tally_err policy_note_get(const struct entries *entries, uint64_t version,
                               struct policy_note *ret_note)
{
    return entry_require(entries, NOTE_KEY(version), "summary of a policy", decode_note,
                         ret_note);
}
