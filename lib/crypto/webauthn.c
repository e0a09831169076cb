/* Checks everything about a WebAuthn assertion except its signature: the client data, the
 * origin and the authenticator's flags.
 *
 * These checks decide whether a record is valid, so they must give the same answer on every
 * node and in every release. Client data is accepted by a fixed prefix, or as JSON without
 * duplicate members; webauthn_form_fault() tells which a feature level allows. Nothing here
 * allocates or depends on the locale. */
#include "crypto/webauthn.h"

#include <sodium.h>
#include <string.h>

#include "base/assert.h"
#include "base/limits.h"
#include "base/text/decimal.h"
#include "base/text/json_scan.h"
#include "crypto/hash.h"

_Static_assert(JSON_SCAN_DEPTH == 64, "the format fixes the depth of client data");

/* ---- client data by its prefix --------------------------------------------------------- */

enum { FLAGS_OFFSET = TALLY_HASH_BYTES, LABEL_SIZE_MAX = 63, PORT_MAX = 65535 };

static bool skip_text(struct bytes *rest, const char *prefix)
{
    return bytes_skip(rest, text_bytes(prefix));
}

/* Takes the contents of a string that has no escapes, and its closing quote. */
static bool take_plain(struct bytes *rest, struct bytes *ret_text)
{
    size_t size = 0;

    while (size < rest->size && rest->data[size] != '"' && rest->data[size] != '\\') size++;
    *ret_text = bytes_of(rest->data, size);
    *rest = bytes_of(rest->data + size, rest->size - size);
    return skip_text(rest, "\"");
}

bool client_data_parse_prefix(struct bytes data, struct client_data *ret_members)
{
    return skip_text(&data, "{\"type\":\"webauthn.get\",\"challenge\":\"") &&
           take_plain(&data, &ret_members->challenge) && skip_text(&data, ",\"origin\":\"") &&
           take_plain(&data, &ret_members->origin) &&
           (skip_text(&data, "}") || skip_text(&data, ",\"crossOrigin\":false"));
}

/* ---- client data as JSON --------------------------------------------------------------- */

/* The decoded names of the members of all open objects, outermost first. */
struct names {
    /* A member takes at least four bytes of the data, as in "":0. */
    struct bytes items[LIMIT_CLIENT_DATA_SIZE / 4];
    uint8_t text[LIMIT_CLIENT_DATA_SIZE];
    size_t count, text_size;
    size_t first[JSON_SCAN_DEPTH + 1]; /* by depth, the first name of the open container */
};

/* Returns false if the item's object already has a member of that name. */
static bool add_name(struct names *names, const struct json_item *item)
{
    uint8_t *to = names->text + names->text_size;
    const struct bytes name = bytes_of(to, json_string_decode(item->key, to));

    for (size_t i = names->first[item->depth]; i < names->count; i++)
        if (bytes_equal(names->items[i], name)) return false;
    names->items[names->count++] = name;
    names->text_size += name.size;
    return true;
}

/* The members that are checked. The kind of an absent one is JSON_KIND_BAD. */
struct members {
    struct json_item type, challenge, origin, cross_origin, top_origin;
};

static void note_member(struct members *members, const struct json_item *item)
{
    if (json_string_is(item->key, "type")) members->type = *item;
    if (json_string_is(item->key, "challenge")) members->challenge = *item;
    if (json_string_is(item->key, "origin")) members->origin = *item;
    if (json_string_is(item->key, "crossOrigin")) members->cross_origin = *item;
    if (json_string_is(item->key, "topOrigin")) members->top_origin = *item;
}

static const char *scan_members(struct bytes data, struct members *members)
{
    static const char malformed[] = "the client data is not a valid JSON object";
    struct json_scan scan = json_scan(data);
    struct names names = {.count = 0};
    struct json_item item;

    if (json_scan_next(&scan, &item) != JSON_KIND_OBJECT) return malformed;
    while (json_scan_next(&scan, &item) != JSON_KIND_DONE) {
        if (item.kind == JSON_KIND_BAD) return malformed;
        if (item.kind == JSON_KIND_END) {
            names.count = names.first[item.depth + 1];
            continue;
        }
        if (scan.objects[item.depth - 1] && !add_name(&names, &item))
            return "the client data has two members of the same name";
        if (item.kind == JSON_KIND_OBJECT || item.kind == JSON_KIND_ARRAY)
            names.first[item.depth + 1] = names.count;
        if (item.depth == 1) note_member(members, &item);
    }
    return NULL;
}

const char *client_data_parse_json(struct bytes data, struct client_data *ret_members)
{
    struct members members = {.type.kind = JSON_KIND_BAD};

    if (data.size > LIMIT_CLIENT_DATA_SIZE) return "the client data is too long";
    (void)skip_text(&data, "\xef\xbb\xbf"); /* WebAuthn strips a byte order mark */
    const char *fault = scan_members(data, &members);
    if (fault != NULL) return fault;
    if (members.type.kind != JSON_KIND_STRING ||
        !json_string_is(members.type.text, "webauthn.get") ||
        members.challenge.kind != JSON_KIND_STRING || members.origin.kind != JSON_KIND_STRING)
        return "the client data is not that of a WebAuthn assertion";
    if (members.top_origin.kind != JSON_KIND_BAD ||
        (members.cross_origin.kind != JSON_KIND_BAD &&
         members.cross_origin.kind != JSON_KIND_FALSE))
        return "the client data does not rule out a frame inside a page of another origin";
    *ret_members = (struct client_data){members.challenge.text, members.origin.text};
    return NULL;
}

/* ---- origins --------------------------------------------------------------------------- */

static bool is_letter(uint8_t byte)
{
    return byte >= 'a' && byte <= 'z';
}

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

/* Browsers take a host that ends in a number for an IP address, and WebAuthn refuses those. */
static bool host_valid(struct bytes host)
{
    size_t label = 0; /* where the current label starts */

    for (size_t i = 0; i <= host.size; i++) {
        if (i < host.size && host.data[i] != '.') {
            const uint8_t byte = host.data[i];

            if (!is_letter(byte) && !is_digit(byte) && byte != '-') return false;
            continue;
        }
        if (i == label || i - label > LABEL_SIZE_MAX) return false;
        if (host.data[label] == '-' || host.data[i - 1] == '-') return false;
        if (i < host.size) label = i + 1;
    }
    return is_letter(host.data[label]);
}

static bool port_valid(struct bytes digits, uint32_t default_port)
{
    uint64_t port = 0;

    return decimal_parse((const char *)digits.data, digits.size, PORT_MAX, &port) &&
           port != 0 && port != default_port;
}

static struct bytes before_colon(struct bytes text)
{
    size_t size = 0;

    while (size < text.size && text.data[size] != ':') size++;
    return bytes_of(text.data, size);
}

bool webauthn_origin_valid(struct bytes origin)
{
    if (origin.size > LIMIT_PASSKEY_ORIGIN_SIZE) return false;
    if (skip_text(&origin, "http://localhost:")) return port_valid(origin, 80);
    if (!skip_text(&origin, "https://")) return false;
    const struct bytes host = before_colon(origin);
    if (!host_valid(host) || !bytes_skip(&origin, host)) return false;
    return !skip_text(&origin, ":") || port_valid(origin, 443);
}

struct bytes webauthn_rp_id(struct bytes origin)
{
    const bool known = skip_text(&origin, "https://") || skip_text(&origin, "http://");

    ASSERT(known);
    return before_colon(origin);
}

/* ---- assertions ------------------------------------------------------------------------ */

bool webauthn_sizes_valid(const struct webauthn_assertion *assertion)
{
    return assertion->authenticator_data.size >= WEBAUTHN_AUTHENTICATOR_DATA_MIN &&
           assertion->authenticator_data.size <= LIMIT_AUTHENTICATOR_DATA_SIZE &&
           assertion->client_data.size > 0 &&
           assertion->client_data.size <= LIMIT_CLIENT_DATA_SIZE &&
           (assertion->rs256_signature.size == 0 ||
            assertion->rs256_signature.size == RS256_BYTES);
}

bool webauthn_has_flag(const struct webauthn_assertion *assertion, uint8_t flag)
{
    ASSERT(webauthn_sizes_valid(assertion));
    return (assertion->authenticator_data.data[FLAGS_OFFSET] & flag) != 0;
}

const char *webauthn_flags_text(bool user_verified, bool backup_eligible)
{
    if (user_verified)
        return backup_eligible ? "user verified, may be synced" : "user verified, device-bound";
    return backup_eligible ? "user not verified, may be synced"
                           : "user not verified, device-bound";
}

const char *webauthn_text(const struct webauthn_assertion *assertion)
{
    return webauthn_flags_text(webauthn_has_flag(assertion, WEBAUTHN_USER_VERIFIED),
                               webauthn_has_flag(assertion, WEBAUTHN_BACKUP_ELIGIBLE));
}

static const char *client_data_fault(struct bytes data, struct bytes origin,
                                     const struct tally_hash *challenge)
{
    constexpr int variant = sodium_base64_VARIANT_URLSAFE_NO_PADDING;
    char text[sodium_base64_ENCODED_LEN(TALLY_HASH_BYTES, variant)];
    char origin_text[LIMIT_PASSKEY_ORIGIN_SIZE + 1];
    struct client_data members;
    const char *fault = client_data_parse_prefix(data, &members)
                            ? NULL
                            : client_data_parse_json(data, &members);

    if (fault != NULL) return fault;
    (void)sodium_bin2base64(text, sizeof text, challenge->bytes, TALLY_HASH_BYTES, variant);
    if (!json_string_is(members.challenge, text))
        return "the assertion answers a different challenge";
    ASSERT(origin.size < sizeof origin_text);
    memcpy(origin_text, origin.data, origin.size);
    origin_text[origin.size] = '\0';
    if (!json_string_is(members.origin, origin_text))
        return "the assertion was not made at the origin for which the passkey is enrolled";
    return NULL;
}

const char *webauthn_form_fault(const struct webauthn_assertion *assertion, bool json)
{
    struct client_data members;

    if (json) return client_data_parse_json(assertion->client_data, &members);
    if (client_data_parse_prefix(assertion->client_data, &members)) return NULL;
    return "the client data of this browser or device requires feature level 5; see 'tally "
           "cluster upgrade'";
}

const char *webauthn_fault(const struct webauthn_assertion *assertion, struct bytes origin,
                           const struct tally_hash *challenge)
{
    const struct bytes rp_id = webauthn_rp_id(origin);
    struct tally_hash rp_id_hash;

    if (!webauthn_sizes_valid(assertion))
        return "the authenticator data or the client data has an invalid size";
    const char *fault = client_data_fault(assertion->client_data, origin, challenge);
    if (fault != NULL) return fault;
    hash_sha256(rp_id.data, rp_id.size, &rp_id_hash);
    if (memcmp(assertion->authenticator_data.data, rp_id_hash.bytes, TALLY_HASH_BYTES) != 0)
        return "the authenticator data is for a different host";
    if (!webauthn_has_flag(assertion, WEBAUTHN_USER_PRESENT))
        return "the authenticator did not test that the user was present";
    if (!webauthn_has_flag(assertion, WEBAUTHN_USER_VERIFIED))
        return "the authenticator did not verify the user with a PIN or a biometric";
    return NULL;
}

struct bytes webauthn_signed(const struct webauthn_assertion *assertion,
                             uint8_t buffer[WEBAUTHN_SIGNED_SIZE_MAX])
{
    const struct bytes first = assertion->authenticator_data;
    struct tally_hash hash;

    ASSERT(webauthn_sizes_valid(assertion));
    hash_sha256(assertion->client_data.data, assertion->client_data.size, &hash);
    memcpy(buffer, first.data, first.size);
    memcpy(buffer + first.size, hash.bytes, TALLY_HASH_BYTES);
    return bytes_of(buffer, first.size + TALLY_HASH_BYTES);
}
