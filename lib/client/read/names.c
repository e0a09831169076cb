#include "client/read/names.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/inert.h"
#include "base/text/out_values.h"

static const char *id_of(const char *principal)
{
    const char *slash = strchr(principal, '/');

    return slash == NULL ? principal : slash + 1;
}

/* Could the character imitate the "(id)" that follows a name, or "principal/id"? */
static bool imitates_id(uint32_t c)
{
    static const uint32_t ranges[][2] = {
        {'(', ')'},       {'/', '/'},       {'[', '['},       {']', ']'},
        {'{', '{'},       {'}', '}'},       {0x2044, 0x2046}, {0x207d, 0x207e},
        {0x208d, 0x208e}, {0x2215, 0x2215}, {0x239b, 0x23ad}, {0x2474, 0x2487},
        {0x249c, 0x24b5}, {0x2768, 0x2775}, {0x27e6, 0x27ef}, {0x2983, 0x2998},
        {0x29f8, 0x29f8}, {0x2e28, 0x2e29}, {0x3014, 0x301b}, {0xfd3e, 0xfd3f},
        {0xfe59, 0xfe5e}, {0xff08, 0xff09}, {0xff0f, 0xff0f}, {0xff3b, 0xff3d},
        {0xff5b, 0xff60}};

    for (size_t i = 0; i < COUNT(ranges); i++)
        if (c >= ranges[i][0] && c <= ranges[i][1]) return true;
    return false;
}

const char *names_fault(const char *principal, struct bytes name)
{
    char text[NAMES_SIZE_MAX + 1];

    if (name.size == 0 || name.size > NAMES_SIZE_MAX) return "it must have 1 to 200 bytes";
    for (struct bytes rest = name; rest.size > 0;) {
        const uint32_t c = inert_take(&rest);

        if (inert_is_active(c))
            return "it must be one line of UTF-8 without control characters";
        if (imitates_id(c))
            return "it must not contain brackets or a slash, which are reserved for ids";
    }
    memcpy(text, name.data, name.size);
    text[name.size] = '\0';
    if (text[0] == ' ' || text[name.size - 1] == ' ' || strstr(text, "  ") != NULL)
        return "it must not have spaces at either end, or two in a row";
    if (event_segment_valid(text) && strcmp(text, id_of(principal)) != 0)
        return "it could be the id of another principal; use a capital letter or a space";
    return NULL;
}

const char *names_actor(const struct name_directory *names, const char *principal)
{
    return out_text_or_null(json_object_get(names->newest, principal), "actor");
}

/* Every key of the actor is suspect until the declaration, because an attacker can rotate the
 * compromised key. */
static void forget_compromised(struct name_directory *names, const struct event *revocation,
                               uint64_t index)
{
    const char *principal;
    json_t *name;
    void *next;

    json_object_foreach_safe(names->newest, next, principal, name)
    {
        const uint64_t named = (uint64_t)out_number_in(name, "index");

        if (named >= revocation->key_revoked.compromised_since && named < index &&
            strcmp(names_actor(names, principal), revocation->subject) == 0)
            (void)json_object_del(names->newest, principal);
    }
}

enum tally_err names_learn(struct name_directory *names, const struct event *event,
                           uint64_t index, struct arena *arena)
{
    char hex[2 * TALLY_HASH_BYTES + 1], event_hex[sizeof hex];
    struct event_documents named;

    if (event->type == EVENT_KEY_REVOKED && event->key_revoked.compromised)
        forget_compromised(names, event, index);
    if (event->type != EVENT_PRINCIPAL_NAMED) return TALLY_OK;
    if (event_documents(event, arena, &named) != TALLY_OK) return TALLY_E_NO_MEMORY;
    /* Decoding has checked that this commitment exists. */
    bytes_hex(event_document(&named, NAMES_KIND)->id.hash.bytes, TALLY_HASH_BYTES, hex);
    bytes_hex(event->hash.bytes, TALLY_HASH_BYTES, event_hex);
    if (names->newest == NULL) names->newest = json_object();
    json_t *name = json_pack("{s:s, s:s, s:s, s:I}", "event", event_hex, "document", hex,
                             "actor", event->actor, "index", (json_int_t)index);
    return json_object_set_new(names->newest, event->subject, name) == 0 ? TALLY_OK
                                                                         : TALLY_E_NO_MEMORY;
}

bool names_find(const struct name_directory *names, const struct erasure_index *erasures,
                const struct documents *store, const char *principal,
                char ret_name[NAMES_SIZE_MAX + 1])
{
    const json_t *newest = json_object_get(names->newest, principal);
    struct document_id id = {.salted = true};
    struct tally_hash event;
    struct document document;

    if (store == NULL || !out_hash_in(newest, "event", &event) ||
        !out_hash_in(newest, "document", &id.hash) ||
        erasure_index_find(erasures, &event, &id.hash, NULL) ||
        documents_get(store, &id, &document, NULL) != TALLY_OK)
        return false;
    /* The ledger cannot check a name, and `tally append` can commit to any file. */
    const bool valid =
        names_fault(principal, bytes_of(document.data, (size_t)document.size)) == NULL;
    if (valid) memcpy(ret_name, document.data, (size_t)document.size + 1);
    document_free(&document);
    return valid;
}

const char *names_show(const char *principal, const char *name, char to[NAMES_SHOWN_SIZE])
{
    if (name == NULL)
        (void)snprintf(to, NAMES_SHOWN_SIZE, "%s", principal);
    else
        (void)snprintf(to, NAMES_SHOWN_SIZE, "%s (%s)", name, id_of(principal));
    return to;
}

void names_free(struct name_directory *names)
{
    json_decref(names->newest);
    names->newest = NULL;
}
