#include "formats/event/draft.h"

#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/text/json_tree.h"
#include "base/text/lines.h"
#include "base/text/out_values.h"
#include "crypto/pubkey.h"
#include "crypto/secret.h"
#include "formats/event/draft_job.h"
#include "formats/event/event_leaks.h"
#include "formats/event/event_types.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"

enum tally_err draft_parse(struct bytes text, struct json_t **ret_draft,
                           struct tally_diag *diag)
{
    json_t *draft = NULL;

    if (lines_utf8(&text, diag) != TALLY_OK) return TALLY_E_MALFORMED;
    const enum tally_err err = json_tree_parse(text, &draft, diag);

    if (err != TALLY_OK) return err;
    if (!json_is_object(draft)) {
        json_decref(draft);
        return fail(diag, TALLY_E_MALFORMED, "the event must be a JSON object");
    }
    *ret_draft = draft;
    return TALLY_OK;
}

const struct event_type_info *draft_type(struct json_t *draft)
{
    for (size_t i = 0; i < EVENT_TYPES_COUNT; i++) {
        if (json_object_get(draft, event_payload_name(event_types[i]->type)) != NULL)
            return event_types[i];
    }
    return NULL;
}

static bool absent(json_t *draft, const char *key)
{
    return json_object_get(draft, key) == NULL;
}

static json_t *signer_json(const uint8_t *public_key, uint8_t meaning)
{
    struct tally_hash key_id;
    char text[64];

    pubkey_id(pubkey_unwrap(public_key), &key_id);
    /* The JSON form writes "author" as "MEANING_AUTHOR". */
    (void)snprintf(text, sizeof text, "MEANING_%s", event_meaning_name(meaning));
    for (char *c = text; *c != '\0'; c++) *c = (char)toupper((unsigned char)*c);
    return json_pack("{s:o, s:s}", "key_id", out_json_hex(key_id.bytes, TALLY_HASH_BYTES),
                     "meaning", text);
}

enum tally_err draft_signers(struct json_t *draft, enum event_type type,
                             const struct tally_signer *signers, uint32_t signers_count)
{
    const char *actor = json_string_value(json_object_get(draft, "actor"));
    const bool by_root = actor != NULL && actor[0] == '\0';
    json_t *list = json_array();

    for (uint32_t i = 0; i < signers_count; i++) {
        uint8_t meaning = i == 0 || by_root ? event_actor_meaning(type) : MEANING_APPROVE;

        if (signers[i].meaning != NULL) meaning = event_meaning_named(signers[i].meaning);
        (void)json_array_append_new(list, signer_json(signers[i].public_key, meaning));
    }
    if (json_array_size(list) != signers_count) {
        json_decref(list);
        return TALLY_E_NO_MEMORY;
    }
    return json_object_set_new(draft, "required_signers", list) == 0 ? TALLY_OK
                                                                     : TALLY_E_NO_MEMORY;
}

static int compare_signers(const void *a, const void *b)
{
    return strcmp(out_text_in(*(json_t *const *)a, "key_id"),
                  out_text_in(*(json_t *const *)b, "key_id"));
}

/* The format requires signers sorted by key id, but users list them in any order. Returns a
 * new reference, or NULL without memory. */
static json_t *sorted_signers(json_t *signers)
{
    json_t *items[LIMIT_EVENT_SIGNERS];
    const size_t count = json_array_size(signers);

    if (count > LIMIT_EVENT_SIGNERS) return json_incref(signers); /* a later error names it */
    json_t *sorted = json_array();

    for (size_t i = 0; i < count; i++) items[i] = json_array_get(signers, i);
    qsort(items, count, sizeof items[0], compare_signers);
    for (size_t i = 0; i < count; i++) (void)json_array_append(sorted, items[i]);
    if (json_array_size(sorted) == count) return sorted;
    json_decref(sorted);
    return NULL;
}

static int fill_signers(json_t *draft, const struct draft_fill *fill,
                        const struct event_type_info *type)
{
    if (absent(draft, "required_signers") &&
        draft_signers(draft, type->type, fill->signers, fill->signers_count) != TALLY_OK)
        return -1;
    json_t *signers = json_object_get(draft, "required_signers");
    if (!json_is_array(signers)) return 0; /* the decoder rejects it */
    return json_object_set_new(draft, "required_signers", sorted_signers(signers));
}

static int fill_identity(json_t *draft, const struct draft_fill *fill)
{
    uint8_t random[10], id[EVENT_ID_BYTES];
    uint64_t time_ms = fill->time_ms;
    int status = 0;

    secret_random(random, sizeof random);
    event_id_make(fill->time_ms, random, id);
    if (fill->earlier != NULL) {
        memcpy(id, fill->earlier->id, sizeof id);
        time_ms = fill->earlier->claimed_time_ms;
    }
    if (absent(draft, "event_id"))
        status |= json_object_set_new(draft, "event_id", out_json_hex(id, sizeof id));
    if (absent(draft, "claimed_time_ms"))
        status |=
            json_object_set_new(draft, "claimed_time_ms", json_integer((json_int_t)time_ms));
    return status;
}

static enum tally_err fill_envelope(json_t *draft, const struct draft_fill *fill,
                                    const struct event_type_info *type, struct tally_diag *diag)
{
    char actor[LIMIT_NAME_SIZE + 16];
    int status = 0;

    if (absent(draft, "ledger_id") && fill->ledger_id == NULL)
        return fail(diag, TALLY_E_INVALID,
                    "the event has no ledger_id, and no trust file was given to supply it");
    if (fill->signers_count == 0 &&
        (absent(draft, "actor") || absent(draft, "required_signers")))
        return fail(
            diag, TALLY_E_INVALID,
            "the event has no actor or required_signers, and no key was given to supply them");
    if (absent(draft, "schema"))
        status |= json_object_set_new(draft, "schema", json_integer(1));
    if (absent(draft, "ledger_id"))
        status |= json_object_set_new(draft, "ledger_id",
                                      out_json_hex(fill->ledger_id->bytes, TALLY_HASH_BYTES));
    if (absent(draft, "actor")) {
        (void)snprintf(actor, sizeof actor, "principal/%s", fill->signers[0].name);
        status |= json_object_set_new(draft, "actor", json_string(actor));
    }
    status |= fill_signers(draft, fill, type);
    status |= fill_identity(draft, fill);
    return status == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

enum tally_err draft_encode(struct json_t *draft, const struct draft_fill *fill,
                            struct arena *arena, struct bytes *ret_event,
                            struct tally_diag *diag)
{
    const struct event_type_info *type = draft_type(draft);

    if (type == NULL)
        return fail(
            diag, TALLY_E_MALFORMED,
            "the event has no payload of a known type, such as \"model_created\"; 'tally "
            "events' lists them");
    const struct job_key *job = fill->signers_count == 0 ? NULL : job_key_of(fill->signers);
    enum tally_err err = fill_envelope(draft, fill, type, diag);

    if (err == TALLY_OK && job != NULL && !fill->omits_job)
        err = draft_job_add(draft, type->type, job, fill->earlier, arena, diag);
    return err == TALLY_OK ? event_json_decode(draft, arena, ret_event, diag) : err;
}

enum tally_err draft_text_encode(struct bytes text, const struct draft_fill *fill,
                                 struct arena *arena, struct bytes *ret_event,
                                 struct tally_diag *diag)
{
    json_t *draft = NULL;
    enum tally_err err = draft_parse(text, &draft, diag);

    if (err != TALLY_OK) return err;
    err = draft_encode(draft, fill, arena, ret_event, diag);
    json_decref(draft);
    return err == TALLY_OK ? event_screen(ret_event, arena, diag) : err;
}
