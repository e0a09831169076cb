#include "submit/companion_stops.h"

#include <jansson.h>

#include "base/os/clock.h"
#include "base/scoped.h"
#include "crypto/hash.h"
#include "formats/event/json/event_json.h"
#include "formats/event/outcome.h"
#include "output/out.h"
#include "submit/submit_receipt.h"

/* A node's response alone must not make the command say that something is stopped. */
static enum tally_err verify(struct submit *submit, const struct companion *companion)
{
    enum { PROOF_WAIT_MS = 10 * 1000 };
    const uint64_t deadline_ms = clock_monotonic_ms() + submit->options.cluster.timeout_ms;
    const struct tally_prove_result *proved = nullptr;
    struct tally_diag diag = {""};
    bool unwitnessed = false;
    enum tally_err err = cluster_calls->prove(submit->client, companion->index, 0,
                                              PROOF_WAIT_MS, &proved, &diag);

    if (err != TALLY_OK) return cluster_fail(submit->output, err, &diag);
    struct bytes proof = bytes_of(proved->proof.data, proved->proof.size);

    err = submit_check(submit->output, submit->client, submit->trust, companion->index,
                       &(struct submit_claim){&companion->hash, true}, deadline_ms,
                       submit->arena, &proof, &unwitnessed);
    cluster_calls->free_result(proved);
    return err;
}

static void verify_all(struct submit *submit)
{
    struct companions *companions = &submit->companions;

    if (!submit->has_trust || submit->ack == TALLY_ACK_COMMITTED) return;
    for (uint32_t i = 0; i < companions->count; i++) {
        struct companion *companion = &companions->items[i];
        const enum tally_err err =
            companion->state == COMPANION_RECORDED ? verify(submit, companion) : TALLY_OK;

        if (err == TALLY_OK) continue;
        const char *text = arena_printf(
            submit->arena,
            "warning: a node reports the %s of %s as record %llu, but has not proved it; check "
            "'tally status'",
            event_type_name(companion->type), companion->subject,
            (unsigned long long)companion->index);

        companion->state = COMPANION_FAILED;
        companion->text = text != nullptr ? text : "warning: a further stop is not proved";
        companions->err = err;
    }
}

/* Will a signature still be missing once these keys have signed? */
static bool lacks_signer(const struct submit *submit, const struct tally_signer *signers,
                         uint32_t count)
{
    struct event_signer missing[LIMIT_EVENT_SIGNERS];
    struct tally_hash at_hand[LIMIT_EVENT_SIGNERS];
    const uint32_t missing_count = pending_missing(&submit->pending, missing);

    for (uint32_t i = 0; i < count; i++)
        pubkey_id(pubkey_unwrap(signers[i].public_key), &at_hand[i]);
    for (uint32_t i = 0; i < missing_count; i++)
        if (!hash_among(&missing[i].key_id, at_hand, count)) return true;
    return false;
}

/* No companion is retired before its source, and a cosigner cannot sign for the actor. */
static void warn_of_deferral(struct submit *submit)
{
    for (uint32_t i = 0; i < submit->companions.count; i++) {
        struct companion *companion = &submit->companions.items[i];

        if (companion->state != COMPANION_READY) continue;
        const char *text = arena_printf(
            submit->arena,
            "warning: this retirement waits for a signature, so it does not include its "
            "conversion %s; after the last signature, its first signer must run the command "
            "again",
            companion->subject);

        companion->text = text != nullptr ? text : "warning: a conversion is not included";
    }
}

/* `may_wait`: the event is a retirement that the ledger has neither recorded nor would deny. */
static void take(struct submit *submit, const struct tally_outcome *outcome, bool keeps_head,
                 bool may_wait)
{
    struct tally_signer signers[LIMIT_EVENT_SIGNERS] = {submit->key.signer};
    uint32_t count = submit->has_key ? 1 : 0;

    if (submit->companions.count > 0 || !companions_are_possible(&submit->pending.event))
        return;
    signers[0].name = submit->key.name;
    for (uint32_t i = 0; i < submit->signers_count; i++)
        if (submit->signers[i].signs_now) {
            signers[count] = submit->signers[i].key.signer;
            signers[count++].name = submit->signers[i].key.name;
        }
    const bool is_waiting = lacks_signer(submit, signers, count);
    const bool is_deferred = may_wait && is_waiting;

    /* The search for conversions must not delay a retirement that is about to be sent. */
    if (may_wait && !is_waiting && !submit->options.dry_run) return;
    const struct companions_query query = {.cluster = cluster_of(submit->client),
                                           .stop = &submit->pending.event,
                                           .outcome = outcome,
                                           .is_waiting = is_waiting,
                                           .keeps_head = keeps_head,
                                           .records = !submit->options.dry_run && !is_deferred,
                                           .signers = signers,
                                           .signers_count = count};
    const enum tally_err err = companions_take(&query, submit->arena, &submit->companions);

    if (err != TALLY_OK) submit->companions.err = output_fail(submit->output, err, nullptr);
    if (is_deferred) warn_of_deferral(submit);
    verify_all(submit);
}

/* Below feature level 8, the ledger would deny a revocation that names the earlier head. */
static enum tally_err follow_quarantine(struct submit *submit, const struct tally_hash *head)
{
    json_auto_t *tree = event_json_tree(submit->pending.event.bytes, submit->arena);
    struct bytes event = {};
    struct pending pending;

    if (json_object_set_new(tree, "expected_head", out_json_hash(head->bytes)) != 0)
        return TALLY_E_NO_MEMORY;
    TRY(event_json_decode(tree, submit->arena, &event, nullptr));
    TRY(pending_new(event, submit->arena, &pending, nullptr));
    submit->pending = pending;
    return TALLY_OK;
}

void companion_stops_before(struct submit *submit, const struct tally_outcome *foreseen)
{
    const struct event *stop = &submit->pending.event;
    const bool is_new = submit->run != nullptr && !submit->has_pending;
    const bool is_denied = foreseen != nullptr && !foreseen->allowed;
    const bool is_recorded = foreseen != nullptr && foreseen->repeated;

    take(submit, foreseen, !is_new, event_retires(stop) && !is_denied && !is_recorded);
    if (!is_new || stop->type != EVENT_VERSION_REVOKED || submit->companions.count == 0 ||
        submit->companions.items[0].index == 0)
        return;
    const enum tally_err err = follow_quarantine(submit, &submit->companions.items[0].hash);

    if (err != TALLY_OK) (void)output_fail(submit->output, err, nullptr);
}

static bool has_recorded(const struct companions *companions)
{
    for (uint32_t i = 0; i < companions->count; i++)
        if (companions->items[i].index != 0) return true;
    return false;
}

void companion_stops_after(struct submit *submit, const struct tally_outcome *outcome)
{
    const bool retires = event_retires(&submit->pending.event);

    /* Another signer may have sent the event, which then lacks no signature. */
    if (retires && !has_recorded(&submit->companions))
        submit->companions = (struct companions){};
    if (!outcome->allowed || retires) take(submit, outcome, true, false);
}

json_t *companion_stops_json(const struct submit *submit, json_t *object)
{
    if (submit->companions.count == 0) return object;
    return out_extended(object,
                        json_pack("{s:o}", "companions", companions_json(&submit->companions)));
}

void companion_stops_tell(const struct submit *submit)
{
    for (uint32_t i = 0; i < submit->companions.count; i++)
        output_note(submit->output, "%s", submit->companions.items[i].text);
}
