#include "base/assert.h"
#include "formats/event/level.h"
#include "ledger/apply/apply.h"
#include "ledger/apply/level5_indexes.h"

enum tally_err effects_subject_state_put(struct ledger *ledger, const struct entry_key *key,
                                         const struct subject_state *subject_state)
{
    struct state_subject *now = NULL;
    const enum tally_err err = state_subject(ledger->state, codec_bytes(key), &now, NULL);

    if (err != TALLY_OK) return err;
    now->subject_state = *subject_state;
    state_subject_changed(ledger->state, now, true);
    state_report(ledger->state, codec_bytes(key));
    return TALLY_OK;
}

/* ---- lists ---- */

enum tally_err effects_list(struct ledger *ledger, struct subject_state *subject_state,
                            bool found, uint64_t index, uint32_t type)
{
    const struct list_entry entry = {.index = index, .type = (uint16_t)type};
    struct entry_key key;

    if (!found) subject_state->list = ledger->applied.lists++;
    codec_entry_put(&entry, subject_state->count % LIST_CHUNK, subject_state->tail);
    subject_state->count++;
    if (subject_state->count % LIST_CHUNK != 0) return TALLY_OK;
    codec_key_chunk(subject_state->list, subject_state->count / LIST_CHUNK - 1, &key);
    return state_add(ledger->state, STORE_INDEX, codec_bytes(&key),
                     bytes_of(subject_state->tail, sizeof subject_state->tail));
}

/* Append a record to the list of `key`. `list` is the list's number; with 0, a new list gets
 * the next free number. */
static enum tally_err list_in(struct ledger *ledger, const struct entry_key *key, uint64_t list,
                              uint64_t index, uint32_t type, struct tally_diag *diag)
{
    struct state_subject *now = NULL;
    enum tally_err err = state_subject(ledger->state, codec_bytes(key), &now, diag);

    if (err == TALLY_OK && list > 0) now->subject_state.list = list;
    if (err == TALLY_OK)
        err = effects_list(ledger, &now->subject_state, now->found || list > 0, index, type);
    if (err == TALLY_OK) state_subject_changed(ledger->state, now, false);
    return err;
}

/* Append the event to the lists of its type and of every path above its subject. A record does
 * not always reveal its event's type, but the list numbers that rules use (owning_subject_of())
 * must follow from the records. Type lists therefore have a separate range of numbers. */
static enum tally_err list_above(struct ledger *ledger, const struct event *event,
                                 uint64_t index, struct tally_diag *diag)
{
    struct entry_key key;
    enum tally_err err;

    subject_state_key_type(event->type, &key);
    err = list_in(ledger, &key, UINT64_MAX - event->type, index, event->type, diag);
    for (const char *end = strchr(event->subject, '/'); end != NULL && err == TALLY_OK;
         end = strchr(end + 1, '/')) {
        subject_state_key(event->subject, (size_t)(end - event->subject), &key);
        err = list_in(ledger, &key, 0, index, event->type, diag);
    }
    return err;
}

/* ---- one event ---- */

/* A dry run repeats the steps that answers depend on, in ledger/effects/overlay.c. */
enum tally_err effects_put(struct ledger *ledger, const struct event *event,
                           struct facts *facts, bool allowed, struct tally_diag *diag)
{
    const uint64_t index = ledger->applied.size - 1;
    struct govern *govern = &ledger->govern; /* still at this record */
    const struct entries *entries = &govern->entries;
    struct event_position position = {
        .index = index, .allowed = allowed, .type = (uint16_t)event->type};
    struct entry_key key;
    enum tally_err err = list_above(ledger, event, index, diag);

    ASSERT(govern->index == index);
    if (err == TALLY_OK)
        err = effects_list(ledger, &facts->subject, facts->subject_found, index, event->type);
    position.list = facts->subject.list;
    subject_state_add_leaf(&facts->subject, &ledger->leaf);
    if (err == TALLY_OK) err = event_id_put(entries, event->id, event->actor, index);
    if (err == TALLY_OK) err = event_position_put(entries, &event->hash, &position);
    if (err != TALLY_OK) return err;
    if (allowed) subjects_change_state(event, index, &facts->subject);
    subject_state_key(event->subject, strlen(event->subject), &key);
    err = effects_subject_state_put(ledger, &key, &facts->subject);
    if (err != TALLY_OK || !allowed) return err;
    if (event->type == EVENT_LEDGER_UPGRADED)
        err = level_need(ledger, event->upgraded.level, diag);
    const bool indexed = facts->governance.level >= LEVEL_ENDPOINTS;

    if (err == TALLY_OK) err = govern_change(govern, event, facts);
    /* An upgrade or a recovery may have raised the level. */
    if (err == TALLY_OK && !indexed && facts->governance.level >= LEVEL_ENDPOINTS)
        err = level5_indexes_build(ledger, diag);
    return err;
}
