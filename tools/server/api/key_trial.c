#include "server/api/key_trial.h"

#include <jansson.h>

#include "base/os/clock.h"
#include "crypto/pubkey.h"
#include "formats/event/draft.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "program/allocated.h"

enum tally_err key_trial_select(struct key_trial *trial, const struct tally_hash *key_id)
{
    key_trial_end(trial);
    return tally_client_key(trial->client, key_id->bytes, &trial->key, trial->diag);
}

enum tally_err key_trial_event(struct key_trial *trial, json_t *draft)
{
    struct pubkey_wrapped key;
    const struct tally_signer signer = {.name = "caller", .public_key = key.bytes};
    const struct draft_fill fill = {.ledger_id = &trial->ledger_id,
                                    .signers = &signer,
                                    .signers_count = 1,
                                    .time_ms = clock_wall_ms()};
    struct arena *arena = arena_or_stop();
    struct bytes event = {0};

    pubkey_wrap(bytes_of(trial->key->encoded_key.data, trial->key->encoded_key.size), &key);
    enum tally_err err =
        json_object_set_new(draft, "actor", json_string(trial->key->principal)) == 0
            ? draft_encode(draft, &fill, arena, &event, trial->diag)
            : TALLY_E_NO_MEMORY;

    if (err == TALLY_OK)
        err = tally_client_ask(trial->client, event.data, event.size, &trial->dry_run,
                               trial->diag);
    arena_close(arena);
    json_decref(draft);
    return err;
}

enum tally_err key_trial_note(struct key_trial *trial)
{
    struct tally_hash digest;

    hash_sha256(trial->key->encoded_key.data, trial->key->encoded_key.size, &digest);
    return key_trial_event(trial,
                           json_pack("{s:s, s:{s:s, s:o}}", "subject", trial->key->principal,
                                     "annotation_added", "kind", "access", "digest",
                                     out_json_hex(digest.bytes, TALLY_HASH_BYTES)));
}

bool key_trial_failed(const struct key_trial *trial, uint16_t rule)
{
    if (trial->dry_run == NULL) return false;
    for (size_t i = 0; i < trial->dry_run->outcome.failed_rules_count; i++)
        if (trial->dry_run->outcome.failed_rules[i] == rule) return true;
    return false;
}

const char *key_trial_fault(const struct key_trial *trial)
{
    if (key_trial_failed(trial, RULE_KEY_REVOKED)) return "the key is revoked";
    return key_trial_failed(trial, RULE_UNCONFIRMED) ? "the key depends on a compromised key"
                                                     : NULL;
}

void key_trial_end(struct key_trial *trial)
{
    tally_client_result_free(trial->key);
    tally_client_result_free(trial->dry_run);
    trial->key = NULL;
    trial->dry_run = NULL;
}
