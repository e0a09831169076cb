/* The index keeps facts and no conclusions, so the order of the events has no effect. A name,
 * its erasure and the revocation of a key each have the principal as their subject, so one
 * question loads two subjects at most: the principal and the actor that named it. */
#include "ledger/views/naming.h"

struct naming_compromise {
    struct naming_compromise *next;
    uint64_t since, declared; /* record indexes */
};

const enum event_type naming_types[] = {EVENT_PRINCIPAL_NAMED, EVENT_KEY_REVOKED,
                                        EVENT_ERASURE_REQUESTED, EVENT_ERASURE_EXECUTED, 0};

void naming_free(struct naming_index *index)
{
    erasure_index_free(&index->erasures);
    arena_close(index->arena);
}

/* Returns NULL without memory. */
static struct naming_facts *facts_of(struct naming_index *index, const char *subject)
{
    if (index->arena == NULL && arena_open(0, &index->arena) != TALLY_OK) return NULL;
    return MAP_PUT(index->arena, &index->subjects, subject);
}

static enum tally_err add_name(struct naming_index *index, uint64_t record,
                               const struct event *event)
{
    struct naming_facts *facts = facts_of(index, event->subject);
    struct event_documents named;

    if (facts == NULL || event_documents(event, index->arena, &named) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    if (facts->index > record) return TALLY_OK;
    facts->actor = arena_strdup(index->arena, event->actor);
    facts->index = record;
    facts->event = event->hash;
    /* Decoding has checked that this commitment exists. */
    facts->document = event_document(&named, "name")->id.hash;
    return facts->actor == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err add_compromise(struct naming_index *index, uint64_t record,
                                     const struct event *event)
{
    struct naming_facts *facts = facts_of(index, event->subject);
    struct naming_compromise *added =
        facts == NULL ? NULL : arena_alloc(index->arena, sizeof *added);

    if (added == NULL) return TALLY_E_NO_MEMORY;
    *added = (struct naming_compromise){facts->compromises,
                                        event->key_revoked.compromised_since, record};
    facts->compromises = added;
    return TALLY_OK;
}

enum tally_err naming_add(struct naming_index *index, uint64_t record,
                          const struct event *event)
{
    if (event->type == EVENT_PRINCIPAL_NAMED) return add_name(index, record, event);
    if (event->type == EVENT_KEY_REVOKED && event->key_revoked.compromised)
        return add_compromise(index, record, event);
    return erasure_index_add(&index->erasures, record, event);
}

/* Returns NULL if the events about the subject are not known. The root keys are no subject. */
static const struct naming_facts *load_subject(struct naming_index *index, const char *subject)
{
    struct naming_facts *facts = facts_of(index, subject);

    if (facts == NULL && index->err == TALLY_OK) index->err = TALLY_E_NO_MEMORY;
    if (facts == NULL || index->err != TALLY_OK) return NULL;
    if (!facts->loaded && index->load != NULL && subject[0] != '\0')
        index->err = index->load(index->context, index, subject);
    facts->loaded = true;
    return index->err == TALLY_OK ? facts : NULL;
}

bool naming_is_erased(struct naming_index *index, const struct event *event,
                      const struct tally_hash *document)
{
    return load_subject(index, event->subject) == NULL ||
           erasure_index_find(&index->erasures, &event->hash, document, NULL);
}

/* Every key of the actor is suspect until the declaration, because an attacker can rotate the
 * compromised key. The console's pages/purpose.js has the same rule. */
bool naming_is_compromised(struct naming_index *index, const char *actor, uint64_t record,
                           uint64_t size)
{
    const struct naming_facts *facts = load_subject(index, actor);

    if (facts == NULL) return true;
    for (const struct naming_compromise *each = facts->compromises; each != NULL;
         each = each->next)
        if (each->since <= record && record < each->declared && each->declared < size)
            return true;
    return false;
}

struct naming naming_find(struct naming_index *index, const char *principal)
{
    const struct naming_facts *facts = load_subject(index, principal);

    if (facts == NULL || facts->actor == NULL) return (struct naming){.state = NAMING_NONE};
    /* A faulty node can replace the name while its actor is loaded. */
    const struct naming_facts name = *facts;
    struct naming found = {NAMING_RECORDED, {.hash = name.document, .salted = true}};

    if (naming_is_compromised(index, name.actor, name.index, UINT64_MAX))
        found.state = NAMING_NONE;
    else if (erasure_index_find(&index->erasures, &name.event, &name.document, NULL))
        found.state = NAMING_ERASED;
    return found;
}
