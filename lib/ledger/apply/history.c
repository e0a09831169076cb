/* Applies the records that a recovered ledger takes over from a snapshot, and the recovery
 * itself. Every record is derived again and must equal the given one. The signatures of earlier
 * events are not verified here: `tally cluster recover` has audited them, and the root keys
 * have signed the Merkle root over all of them. */
#include "base/fail.h"
#include "ledger/apply/apply.h"

#include <inttypes.h>
#include <string.h>

#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "formats/record/recovered_genesis.h"
#include "governance/state/member.h"
#include "ledger/apply/drill.h"

/* ---- signers ---- */

enum tally_err apply_find_signers(const struct entries *entries, const struct record *record,
                                  const struct event *event, struct batch_signer *ret_signers,
                                  struct ledger_key *ret_keys)
{
    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const struct record_signer *from = &record->event.signers[i];
        struct ledger_key *key = &ret_keys[i];
        bool found = false;

        *key = (struct ledger_key){0};
        const enum tally_err err =
            event->actor[0] != '\0'
                ? key_get(entries, from->key_id.bytes, &found, key)
                : roots_find_key(entries, event, &from->key_id, &found, &key->public_key);

        if (err != TALLY_OK) return err;
        if (!found)
            return fail(entries->diag, TALLY_E_UNKNOWN_KEY,
                        "key %s was not enrolled, so the record should be void",
                        OUT_HEX(from->key_id.bytes));
        ret_signers[i] = batch_signer_of(from, pubkey_bytes(&key->public_key));
    }
    return TALLY_OK;
}

/* ---- events ---- */

static enum tally_err check_position(const struct ledger *ledger, const struct batch *batch,
                                     struct tally_diag *diag)
{
    const struct event_recovery *recovered = &batch->events[0].recovered;
    const struct ledger_boundary *boundary = &ledger->applied.boundary;

    if (batch->events_count == 1 && recovered->size == ledger->applied.size &&
        recovered->size == boundary->size && hash_equal(&recovered->root, &boundary->root) &&
        recovered->time_ms == ledger->applied.time_ms && recovered->level >= ledger->level &&
        hash_equal(&batch->events[0].ledger_id, &ledger->govern.ledger_id))
        return TALLY_OK;
    return fail(diag, TALLY_E_MISMATCH,
                "the recovery does not continue from this ledger's preceding records: "
                "it names another size, root, time or feature level");
}

static enum tally_err take_drill_key(const struct entries *entries, const struct event *event)
{
    struct root_keys root = {.threshold = 1, .count = 1, .set_by = event->hash};

    memcpy(root.keys[0], event->recovered.keys[0], sizeof root.keys[0]);
    return root_keys_put(entries, &root);
}

enum tally_err apply_recovery(struct apply *apply, const struct batch *batch, uint16_t position,
                              struct facts *facts)
{
    struct ledger *ledger = apply->ledger;
    struct govern *govern = ledger_govern(ledger, apply->diag);
    const struct event *event = &batch->events[0];
    struct record record = {.index = ledger->applied.size,
                            .time_ms = ledger->applied.time_ms,
                            .kind = RECORD_EVENT};
    enum tally_err err = check_position(ledger, batch, apply->diag);

    if (err == TALLY_OK) err = roots_authorise_recovery(&govern->entries, event, batch);
    if (err == TALLY_OK) err = batch_verify(batch, &govern->ledger_id, apply->diag);
    if (err == TALLY_OK) err = members_recover(govern, event);
    if (err == TALLY_OK) err = level_need(ledger, event->recovered.level, apply->diag);
    if (err == TALLY_OK) err = govern_gather(govern, batch, event, facts);
    if (err != TALLY_OK) return err;
    apply_signers(batch, &record);
    record.event.event = event->bytes;
    record.event.decision.allowed = true;
    const struct bytes leaf = record_encode(&record, ledger->scratch);
    if (leaf.data == NULL) return TALLY_E_NO_MEMORY;
    return apply_add_event(apply, leaf, 0, position, &record.event.decision, event, facts);
}

static enum tally_err import_event(struct apply *apply, struct bytes leaf, uint16_t position,
                                   const struct record *record, struct facts *facts)
{
    struct govern *govern = ledger_govern(apply->ledger, apply->diag);
    struct batch_signer signers[LIMIT_GENESIS_SIGNERS];
    struct ledger_key keys[LIMIT_GENESIS_SIGNERS];
    struct decide_verdict verdict = {.allowed = false};
    struct event event;
    const struct batch batch = {.events = &event,
                                .events_count = 1,
                                .signers = signers,
                                .signers_count = record->event.signers_count};
    enum tally_err err = record_event(record, apply->ledger->block, &event, apply->diag);

    if (err == TALLY_OK && drill_is_recovery(&event))
        err = take_drill_key(&govern->entries, &event);
    if (err == TALLY_OK)
        err = apply_find_signers(&govern->entries, record, &event, signers, keys);
    if (err == TALLY_E_UNKNOWN_KEY)
        return fail(apply->diag, err, "an event is signed by a key that was not enrolled");
    if (err != TALLY_OK) return err;
    if (event.type == EVENT_LEDGER_RECOVERED)
        return apply_recovery(apply, &batch, position, facts);
    err = govern_gather(govern, &batch, &event, facts);
    if (err != TALLY_OK) return err;
    if (!record->event.cut) decide(&facts->facts, &event, &verdict);
    if (verdict.allowed == record->event.decision.allowed)
        return apply_add_event(apply, leaf, 0, position, &record->event.decision, &event,
                               facts);
    return fail(apply->diag, TALLY_E_MISMATCH,
                "the rules decide record %" PRIu64 " of the snapshot differently",
                record->index);
}

/* ---- blocks ---- */

static enum tally_err import_record(struct apply *apply, struct bytes leaf, uint16_t position,
                                    struct facts *facts)
{
    struct ledger *ledger = apply->ledger;
    const uint64_t index = ledger->applied.size;
    struct tally_hash hash;
    struct record record;
    enum tally_err err = record_decode(leaf, ledger->block, &record, apply->diag);

    if (err != TALLY_OK) return err;
    arena_reset(ledger->scratch);
    if (record.time_ms > ledger->applied.time_ms) ledger->applied.time_ms = record.time_ms;
    const bool in_order = record.index == index && record.time_ms == ledger->applied.time_ms;
    if (record.kind == RECORD_EVENT) {
        err = import_event(apply, leaf, position, &record, facts);
    } else if (record.kind == RECORD_STATE) {
        err = apply_boundary(apply);
    } else if (record.kind == RECORD_CONFIG) {
        apply->body = record.config;
        err = apply_config(apply);
    } else {
        err = ledger_add_record(ledger, &record);
    }
    if (err != TALLY_OK) return err;
    hash_leaf(leaf.data, leaf.size, &hash);
    if (in_order && hash_equal(&hash, &ledger->leaf)) return TALLY_OK;
    return fail(apply->diag, TALLY_E_MISMATCH,
                "record %" PRIu64 " of the snapshot does not follow from the records before it",
                index);
}

enum tally_err apply_history(struct apply *apply)
{
    struct bytes_reader body = bytes_reader(apply->body.data, apply->body.size);
    struct facts *facts = arena_alloc(apply->ledger->block, sizeof *facts);
    enum tally_err err = facts == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (uint16_t position = 0; err == TALLY_OK && position < UINT16_MAX; position++) {
        const struct bytes leaf = history_next(&body);

        if (leaf.data == NULL) break;
        err = import_record(apply, leaf, position, facts);
    }
    if (err != TALLY_OK || bytes_reader_done(&body)) return err;
    return fail(apply->diag, TALLY_E_MALFORMED, "block %" PRIu64 " is not a list of records",
                apply->header.index);
}
