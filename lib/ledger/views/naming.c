/* The index keeps facts and no conclusions, so the order of the events has no effect. A name,
 * its erasure and the revocation of a key each have the principal as their subject, so one
 * question loads two subjects at most: the principal and the actor that named it. */
#include "ledger/views/naming.h"

#include <jansson.h>

#include "base/text/out_values.h"

const enum event_type naming_types[] = {EVENT_PRINCIPAL_NAMED, EVENT_KEY_REVOKED,
                                        EVENT_ERASURE_REQUESTED, EVENT_ERASURE_EXECUTED, 0};

void naming_free(struct naming_index *index)
{
    json_decref(index->names);
    json_decref(index->compromises);
    json_decref(index->loaded);
    erasure_index_free(&index->erasures);
    arena_close(index->scratch);
}

/* Sets a member of an object that may not exist yet, and takes `value`. */
static enum tally_err set_member(json_t **object, const char *key, json_t *value)
{
    if (*object == NULL) *object = json_object();
    return json_object_set_new(*object, key, value) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

static enum tally_err add_name(struct naming_index *index, uint64_t record,
                               const struct event *event)
{
    struct event_documents named;

    if ((uint64_t)out_number_in(json_object_get(index->names, event->subject), "index") >
        record)
        return TALLY_OK;
    if (index->scratch == NULL && arena_open(0, &index->scratch) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    arena_reset(index->scratch, 0);
    if (event_documents(event, index->scratch, &named) != TALLY_OK) return TALLY_E_NO_MEMORY;
    /* Decoding has checked that this commitment exists. */
    const struct tally_hash *document = &event_document(&named, "name")->id.hash;

    return set_member(&index->names, event->subject,
                      json_pack("{s:o, s:o, s:s, s:I}", "event",
                                out_json_hex(event->hash.bytes, TALLY_HASH_BYTES), "document",
                                out_json_hex(document->bytes, TALLY_HASH_BYTES), "actor",
                                event->actor, "index", (json_int_t)record));
}

static enum tally_err add_compromise(struct naming_index *index, uint64_t record,
                                     const struct event *event)
{
    if (json_object_get(index->compromises, event->subject) == NULL &&
        set_member(&index->compromises, event->subject, json_array()) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    json_t *range =
        json_pack("[II]", (json_int_t)event->key_revoked.compromised_since, (json_int_t)record);

    return json_array_append_new(json_object_get(index->compromises, event->subject), range) ==
                   0
               ? TALLY_OK
               : TALLY_E_NO_MEMORY;
}

enum tally_err naming_add(struct naming_index *index, uint64_t record,
                          const struct event *event)
{
    if (event->type == EVENT_PRINCIPAL_NAMED) return add_name(index, record, event);
    if (event->type == EVENT_KEY_REVOKED && event->key_revoked.compromised)
        return add_compromise(index, record, event);
    return erasure_index_add(&index->erasures, record, event);
}

/* Returns false if the events about the subject are not known. The root keys are no subject. */
static bool load_subject(struct naming_index *index, const char *subject)
{
    if (index->err == TALLY_OK && index->load != NULL && subject[0] != '\0' &&
        json_object_get(index->loaded, subject) == NULL) {
        index->err = index->load(index->context, index, subject);
        if (index->err == TALLY_OK)
            index->err = set_member(&index->loaded, subject, json_true());
    }
    return index->err == TALLY_OK;
}

bool naming_is_erased(struct naming_index *index, const struct event *event,
                      const struct tally_hash *document)
{
    return !load_subject(index, event->subject) ||
           erasure_index_find(&index->erasures, &event->hash, document, NULL);
}

/* Every key of the actor is suspect until the declaration, because an attacker can rotate the
 * compromised key. */
bool naming_is_compromised(struct naming_index *index, const char *actor, uint64_t record,
                           uint64_t size)
{
    const json_t *range;
    size_t i;

    if (!load_subject(index, actor)) return true;
    json_array_foreach(json_object_get(index->compromises, actor), i, range)
    {
        const uint64_t since = (uint64_t)json_integer_value(json_array_get(range, 0));
        const uint64_t declared = (uint64_t)json_integer_value(json_array_get(range, 1));

        if (since <= record && record < declared && declared < size) return true;
    }
    return false;
}

struct naming naming_find(struct naming_index *index, const char *principal)
{
    /* A faulty node can replace the entry while the actor is loaded. */
    json_t *name = json_incref(
        load_subject(index, principal) ? json_object_get(index->names, principal) : NULL);
    const uint64_t record = (uint64_t)out_number_in(name, "index");
    struct naming found = {NAMING_RECORDED, .document.salted = true};
    struct tally_hash event;

    if (!out_hash_in(name, "event", &event) ||
        !out_hash_in(name, "document", &found.document.hash) ||
        naming_is_compromised(index, out_text_in(name, "actor"), record, UINT64_MAX))
        found.state = NAMING_NONE;
    else if (erasure_index_find(&index->erasures, &event, &found.document.hash, NULL))
        found.state = NAMING_ERASED;
    json_decref(name);
    return found;
}
