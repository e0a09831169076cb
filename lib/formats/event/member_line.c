#include "formats/event/member_line.h"

#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "crypto/hash.h"

enum { KEYS_BYTES = 8 + 4 * SIGN_PUBLIC_BYTES, CHECK_BYTES = 2 };
enum { KEYS_TEXT = BASE64_TEXT_SIZE(KEYS_BYTES + CHECK_BYTES) };

_Static_assert((KEYS_BYTES + CHECK_BYTES) % 3 == 0, "no padding at the end of a line");
_Static_assert(2 * (LIMIT_NAME_SIZE + LIMIT_URL_SIZE) + KEYS_TEXT + 5 <= MEMBER_LINE_SIZE,
               "the longest line fits");

void member_line_name(struct ledger_member *member, const struct node_public *keys)
{
    strcpy(member->name, keys->name);
    member->incarnation = keys->incarnation;
    memcpy(member->log_key, keys->log, SIGN_PUBLIC_BYTES);
    memcpy(member->cosign_key, keys->cosign, SIGN_PUBLIC_BYTES);
    memcpy(member->peer_key, keys->peer, SIGN_PUBLIC_BYTES);
    memcpy(member->tls_key, keys->tls, SIGN_PUBLIC_BYTES);
}

/* Compute the line's checksum: the first bytes of the hash of all its fields. */
static void checksum_of(const struct ledger_member *member, const uint8_t keys[KEYS_BYTES],
                        uint8_t ret_check[CHECK_BYTES])
{
    const char *const texts[] = {member->name, member->site, member->peer_url,
                                 member->client_url};
    struct hash_state state;
    struct tally_hash hash;

    hash_begin(&state);
    for (size_t i = 0; i < 4; i++) hash_update(&state, texts[i], strlen(texts[i]) + 1);
    hash_update(&state, keys, KEYS_BYTES);
    hash_finish(&state, &hash);
    memcpy(ret_check, hash.bytes, CHECK_BYTES);
}

void member_line_put(const struct ledger_member *member, char ret_line[MEMBER_LINE_SIZE])
{
    uint8_t keys[KEYS_BYTES + CHECK_BYTES];
    struct bytes_writer writer = bytes_writer(keys, KEYS_BYTES);
    struct text text = text_begin(ret_line, MEMBER_LINE_SIZE);
    char encoded[KEYS_TEXT + 1] = "";

    bytes_put_u64(&writer, member->incarnation);
    bytes_put(&writer, member->log_key, SIGN_PUBLIC_BYTES);
    bytes_put(&writer, member->cosign_key, SIGN_PUBLIC_BYTES);
    bytes_put(&writer, member->peer_key, SIGN_PUBLIC_BYTES);
    bytes_put(&writer, member->tls_key, SIGN_PUBLIC_BYTES);
    ASSERT(!writer.bad && writer.at == KEYS_BYTES);
    checksum_of(member, keys, keys + KEYS_BYTES);
    base64_encode(keys, sizeof keys, encoded);
    text_put(&text, "%s,%s,%s,%s,%s", member->name, member->site, member->peer_url,
             member->client_url, encoded);
}

static enum tally_err malformed(const char *line, struct tally_diag *diag)
{
    return fail(
        diag, TALLY_E_MALFORMED,
        "'%.40s%s' is not a complete member line from `tallyd setup`; copy the line again",
        line, strlen(line) > 40 ? "..." : "");
}

enum tally_err member_line_take(const char *line, struct ledger_member *ret_member,
                                struct tally_diag *diag)
{
    struct ledger_member member = {0};
    uint8_t keys[KEYS_BYTES + CHECK_BYTES] = {0}, check[CHECK_BYTES];
    struct bytes_reader reader = bytes_reader(keys, KEYS_BYTES);
    char *const parts[] = {member.name, member.site, member.peer_url, member.client_url};
    const size_t capacities[] = {sizeof member.name, sizeof member.site, sizeof member.peer_url,
                                 sizeof member.client_url};
    const char *at = line;

    for (size_t i = 0; i < 4; i++) {
        const char *end = strchr(at, ',');

        if (end == NULL || (size_t)(end - at) >= capacities[i]) return malformed(line, diag);
        memcpy(parts[i], at, (size_t)(end - at));
        at = end + 1;
    }
    if (strlen(at) != KEYS_TEXT || !base64_decode(at, KEYS_TEXT, keys))
        return malformed(line, diag);
    checksum_of(&member, keys, check);
    if (memcmp(check, keys + KEYS_BYTES, CHECK_BYTES) != 0) return malformed(line, diag);
    member.incarnation = bytes_get_u64(&reader);
    bytes_get_copy(&reader, member.log_key, SIGN_PUBLIC_BYTES);
    bytes_get_copy(&reader, member.cosign_key, SIGN_PUBLIC_BYTES);
    bytes_get_copy(&reader, member.peer_key, SIGN_PUBLIC_BYTES);
    bytes_get_copy(&reader, member.tls_key, SIGN_PUBLIC_BYTES);
    *ret_member = member;
    return TALLY_OK;
}
