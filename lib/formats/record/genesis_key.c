#include "formats/record/genesis_key.h"

#include <string.h>

#include "crypto/seal.h"
#include "crypto/secret.h"

enum tally_err genesis_key_new(struct ledger_config *config, struct arena *arena,
                               struct bytes *ret_sealed)
{
    uint8_t(*sealed)[SEAL_SEALED_BYTES] =
        arena_zalloc(arena, config->members_count, sizeof *sealed);
    uint8_t recipient[SEAL_KEY_BYTES];
    struct sign_key key;

    if (sealed == NULL) return TALLY_E_NO_MEMORY;
    sign_keypair_new(&key, NULL);
    for (uint32_t i = 0; i < config->members_count; i++) {
        /* An invalid public key has no secret key, so no node could open its copy. */
        if (!seal_public_of(config->members[i].log_key, recipient) ||
            !seal_close(key.secret, recipient, sealed[i]))
            memset(sealed[i], 0, sizeof sealed[i]);
    }
    memcpy(config->log_key, key.public_key, sizeof config->log_key);
    sign_key_wipe(&key);
    *ret_sealed = bytes_of(sealed, config->members_count * sizeof *sealed);
    return TALLY_OK;
}

bool genesis_key_open(struct bytes sealed, const struct sign_key *own,
                      const uint8_t wanted[SIGN_PUBLIC_BYTES], struct sign_key *ret_key)
{
    uint8_t seed[SIGN_SEED_BYTES];
    struct seal_key recipient;
    bool found = false;

    if (!seal_key_of(own, &recipient)) return false;
    for (size_t at = 0; at + SEAL_SEALED_BYTES <= sealed.size && !found;
         at += SEAL_SEALED_BYTES) {
        if (!seal_open(sealed.data + at, &recipient, seed)) continue;
        sign_keypair_from_seed(seed, ret_key);
        found = memcmp(ret_key->public_key, wanted, SIGN_PUBLIC_BYTES) == 0;
    }
    if (!found) sign_key_wipe(ret_key);
    secret_wipe(seed, sizeof seed);
    secret_wipe(&recipient, sizeof recipient);
    return found;
}
