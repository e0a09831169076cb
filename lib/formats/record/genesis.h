/* genesis - Creates, signs and seals the genesis file from which a ledger starts. It also
 * passes the ledger's first log key to the members, and encodes the event of a recovery.
 *
 * Every root key must sign the file (docs/spec/formats.md, "Genesis"). The genesis event
 * has 32 zero bytes as its ledger id. Sealing turns it into record 0, whose leaf hash is the
 * ledger id. Thread-safe: no shared state. */
#ifndef RECORD_GENESIS_H
#define RECORD_GENESIS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "crypto/sign.h"
#include "formats/event/event.h"
#include "formats/event/ledger_config.h"
#include "formats/record/batch.h"
#include "formats/record/record.h"

enum { GENESIS_ORIGIN_SIZE = LIMIT_NAME_SIZE + 1 + 32 + 1 };

/* The event's `reason` can name the site that should lead, after this prefix. */
#define GENESIS_LEADER_SITE "leader-site."
enum { GENESIS_LEADER_SITE_MAX = LIMIT_NAME_SIZE - (sizeof GENESIS_LEADER_SITE - 1) };

/* The input for a new genesis. Keys are copied; texts are borrowed for the call. */
struct genesis_spec {
    const char *name;
    uint64_t time_ms;
    uint32_t feature_level;             /* level_known() */
    const struct ledger_config *config; /* version 1 */
    struct bytes policy;                /* in force from the beginning; size 0: none */
    struct bytes sealed_log_key;        /* from genesis_key_new(); size 0: none */
    struct bytes reader_authorities;    /* PEM; size 0: anyone may read */
    const char *leader_site;            /* NULL or empty: none */
    uint32_t root_threshold, stolen_keys;
    uint32_t root_keys_count;
    const uint8_t (*root_keys)[SIGN_PUBLIC_BYTES]; /* any order, each once */
    uint32_t principals_count;
    const struct event_principal *principals; /* any order, each id once; roles in any order */
};

/* A decoded genesis file, which may still lack signatures. It borrows from the arena. */
struct genesis {
    uint64_t time_ms;
    struct bytes event_bytes;
    struct event event; /* decoded; event.genesis has the facts */
    struct ledger_config config;
    char leader_site[LIMIT_NAME_SIZE + 1]; /* empty: none */
    uint32_t signers_count;
    struct batch_signer signers[LIMIT_GENESIS_SIGNERS]; /* verified; ascending by key id */
};

/* Make an unsigned file. Errors: TALLY_E_INVALID / TALLY_E_MALFORMED (the diag names the part),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err genesis_new(const struct genesis_spec *spec, struct arena *arena,
                                           struct bytes *ret_file, struct tally_diag *diag);
/* Decode a file and verify the signatures it has; missing ones are no error. A policy in the
 * file must be valid at the file's feature level.
 * Errors: TALLY_E_TOO_LARGE, TALLY_E_MALFORMED, TALLY_E_SIGNATURE, TALLY_E_SIGNERS (by a key
 * that is no root key), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err genesis_decode(struct bytes file, struct arena *arena,
                                              struct genesis *ret_genesis,
                                              struct tally_diag *diag);
/* Copy the site that should lead from a genesis event. It is empty if the event names none. */
void genesis_leader_site(const struct event *event, char ret_site[LIMIT_NAME_SIZE + 1]);
/* Add one root key's signature. Errors: TALLY_E_SIGNERS (no root key), TALLY_E_CONFLICT (it
 * signed already), TALLY_E_NO_MEMORY, and those of the signer. */
TALLY_NODISCARD enum tally_err genesis_sign(const struct genesis *genesis,
                                            const struct tally_signer *root_key,
                                            struct arena *arena, struct bytes *ret_file,
                                            struct tally_diag *diag);
/* List the root keys that have not signed, as indexes into event.genesis.root_keys, and return
 * their number. */
uint32_t genesis_missing(const struct genesis *genesis,
                         uint32_t ret_missing[LIMIT_GENESIS_SIGNERS]);
/* The genesis record of a file that every root key signed, its ledger id, and block 1 that
 * holds it (block.h). Errors: TALLY_E_SIGNERS (a signature is missing), TALLY_E_CONFLICT (two
 * log keys have one id, a chance of 2^-32), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err genesis_seal(const struct genesis *genesis, struct arena *arena,
                                            struct bytes *ret_record,
                                            struct tally_hash *ret_ledger_id,
                                            struct bytes *ret_block, struct tally_diag *diag);
/* Reconstruct the genesis file from record 0 and its decoded event. Passing the result to
 * genesis_decode() and genesis_seal() verifies a record 0 that was sealed elsewhere. `data` is
 * NULL if out of memory. */
struct bytes genesis_unseal(const struct record *record, const struct event *event,
                            struct arena *arena);
/* `<name>/<first 32 hex digits of the ledger id>`: the origin of every checkpoint. */
void genesis_origin(const char *name, const struct tally_hash *ledger_id,
                    char ret_origin[GENESIS_ORIGIN_SIZE]);

/* ---- key ------------------------------------------------------------------------------- */

/* Passes the ledger's first log key to its first members inside the genesis.
 *
 * The trust file is written before any node runs, and must name the log key. The genesis
 * therefore contains the public key, and one copy of the seed for each member, sealed to that
 * member's own log key. Thread-safe: no shared state. */

/* Generate a log key, name it in `config`, and return the sealed copies, which are allocated in
 * the arena. No other copy of the secret remains. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err genesis_key_new(struct ledger_config *config,
                                               struct arena *arena, struct bytes *ret_sealed);
/* Find the log key with the public key `wanted` among the sealed copies, using a member's own
 * log key. Returns false if there is none. The caller wipes *ret_key. */
bool genesis_key_open(struct bytes sealed, const struct sign_key *own,
                      const uint8_t wanted[SIGN_PUBLIC_BYTES], struct sign_key *ret_key);

/* ---- recovery event -------------------------------------------------------------------- */

/* Encodes the ledger.recovered event, which the root keys sign to hand a
 * ledger over to a new cluster (docs/spec/formats.md, "Recovery"). Thread-safe. */

/* The input for a ledger.recovered event. All pointers are borrowed for the call. */
struct recovery_spec {
    struct tally_hash ledger_id;
    const char *name; /* of the ledger */
    uint64_t size, time_ms;
    struct tally_hash root;
    const struct ledger_config *config;
    uint32_t roots_threshold, roots_count;
    const uint8_t (*roots)[SIGN_PUBLIC_BYTES]; /* the current root keys, in any order */
    uint32_t signers_count;                    /* 1..LIMIT_EVENT_SIGNERS */
    const struct tally_hash *signers;          /* ids of the keys that will sign, any order */
    struct bytes reader_authorities, revoked_readers; /* as in struct event_recovery */
};
/* Encode the event, for the newest feature level. The same input gives the same event. Nothing
 * is validated; event_decode() does that. `data` is NULL if out of memory. */
struct bytes recovery_event_encode(const struct recovery_spec *spec, struct arena *arena);

#endif
