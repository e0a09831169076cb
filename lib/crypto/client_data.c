#include "crypto/client_data.h"

#include <string.h>

#include "base/limits.h"
#include "base/text/json_scan.h"

_Static_assert(JSON_SCAN_DEPTH == 64, "the format fixes the depth of client data");

static bool skip_text(struct bytes *rest, const char *prefix)
{
    const size_t size = strlen(prefix);

    if (rest->size < size || memcmp(rest->data, prefix, size) != 0) return false;
    *rest = bytes_of(rest->data + size, rest->size - size);
    return true;
}

/* ---- the prefix ---- */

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

/* ---- JSON ---- */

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
