/* tally/receipt.h - Verifies receipts offline.
 *
 * A receipt is a .tlog-proof file. It contains one record of a ledger, the record's Merkle
 * inclusion proof, and a checkpoint that the ledger's members cosigned. A trust file (.trust)
 * lists the keys that must have signed the checkpoint.
 *
 * A valid receipt does not mean that the event was allowed: a denied event is also recorded and
 * has a receipt. For this reason the verdict is a mandatory output.
 *
 * The functions do not use the network, files or the clock. They are thread-safe, and safe on
 * untrusted input. */
#ifndef TALLY_RECEIPT_H
#define TALLY_RECEIPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The ledger's decision about a record. */
enum tally_verdict {
    /* Nothing was proven, or the record is one of the ledger's own and not an event. */
    TALLY_VERDICT_NONE = 0,
    /* The rules allowed the event. */
    TALLY_VERDICT_ALLOWED = 1,
    /* The rules denied the event, and it changed nothing. */
    TALLY_VERDICT_DENIED = 2,
    /* The entry was committed but failed verification, and it changed nothing. */
    TALLY_VERDICT_VOID = 3,
};

/* A key that signed the event. */
struct tally_receipt_signer {
    uint8_t key_id[32];     /* The id of the key. */
    uint8_t public_key[32]; /* An Ed25519 key, or zeros; see `signer_keys`. */
    const char *meaning;    /* The meaning of the signature, such as "author" or "approve". */
};

/* The public key of a signer, of any type. */
struct tally_receipt_key {
    /* The type of the key: "ed25519", "p256", "passkey-es256", "passkey-ed25519" or
     * "passkey-rs256". */
    const char *type;
    /* The key as the ledger encodes it. */
    const uint8_t *data;
    /* The size of `data` in bytes. */
    size_t size;
    /* The web origin at which a passkey signed, or NULL if the key is not a passkey. */
    const char *origin;
    /* The passkey's authenticator states that it verified the user, by a PIN or a biometric. */
    bool user_verified;
    /* The passkey's authenticator states that the key may be synced to other devices. */
    bool backup_eligible;
};

/* A cosigner of the checkpoint. */
struct tally_receipt_cosigner {
    const char *name; /* The cosigner's name in the trust file. */
    uint64_t time_s;  /* When it cosigned, by its own clock, in seconds since 1970. */
};

/* The facts that a receipt proves. Strings are never NULL. The fields from `type` on describe
 * an event; for other records they are "" or zero. */
struct tally_receipt {
    /* The id of the ledger. */
    uint8_t ledger_id[32];
    /* The origin line of the ledger's checkpoints. */
    const char *origin;
    /* The number of records that the checkpoint covers. */
    uint64_t size;
    /* The root hash of the Merkle tree of those records. */
    uint8_t root[32];
    /* The cosigners of the checkpoint. */
    const struct tally_receipt_cosigner *cosigners;
    size_t cosigners_count;
    /* The number of compromised node keys that the trust file's quorum tolerates. An attacker
     * with this many keys cannot forge a checkpoint that it accepts. */
    uint32_t tolerated;
    /* When the trust file expires, in seconds since 1970; 0 if it never does. */
    uint64_t expires_s;
    /* The encoded record, which is a leaf of the Merkle tree. */
    const uint8_t *record;
    size_t record_size;
    /* The kind of record: "event", "state", "config", "term", "tick" or "void". */
    const char *kind;
    /* The index of the record. */
    uint64_t index;
    /* The ledger time of the record, in milliseconds since 1970. */
    uint64_t time_ms;
    /* The ledger's decision. */
    enum tally_verdict verdict;
    /* The event type, such as "version.registered"; "" for a denied event that was recorded
     * without its payload. */
    const char *type;
    /* The subject of the event, the principal that acted, and the principal for which it
     * acted. */
    const char *subject, *actor, *on_behalf_of;
    /* The hash of the event. */
    uint8_t event_hash[32];
    /* The time by the signer's clock, which the ledger does not vouch for. */
    uint64_t claimed_time_ms;
    /* The keys that signed the event. */
    const struct tally_receipt_signer *signers;
    size_t signers_count;
    /* The numbers of the rules that denied the event, ascending; see tally_rule(). */
    const uint16_t *failed_rules;
    size_t failed_rules_count;
    /* The version of the policy that decided, or 0 for the built-in rule. */
    uint64_t policy_version;
    /* The event has an artifact with the role "adapter". */
    bool has_manifest_root;
    /* The manifest root of that artifact. */
    uint8_t manifest_root[32];
    /* The public keys of the `signers`, in the same order. */
    const struct tally_receipt_key *signer_keys;
    /* How many of the `cosigners` are outside witnesses, and not members of the ledger. */
    uint32_t outsiders_count;
    /* The members signed the checkpoint, but the outside witnesses that the trust file requires
     * have not. tally_receipt_verify() never sets this, because it rejects such a receipt. */
    bool unwitnessed;
};

/* Verifies a receipt against a trust file. TALLY_OK means that the record is proven; the caller
 * must still check `*ret_verdict`.
 *
 * The function checks, in this order, that both files can be parsed, that the checkpoint has
 * its signature and enough cosignatures, that the record is in the checkpoint's tree at its
 * index, that the record belongs to this ledger, that the event's signatures are valid, and
 * that the record is about the expected artifact. It first follows the membership changes that
 * the receipt carries, so the trust file may be older than the receipt.
 *
 * Parameters:
 *   trust          The contents of the trust file.
 *   proof          The contents of the receipt.
 *   manifest_root  The manifest root (32 bytes) that the record's adapter must have, or NULL to
 *                  skip this comparison.
 *   ret_verdict    Receives the verdict, and must not be NULL. It is always written, and is
 *                  TALLY_VERDICT_NONE unless the result is TALLY_OK or TALLY_E_MISMATCH.
 *   ret_receipt    Receives the details on TALLY_OK and on TALLY_E_MISMATCH; free them with
 *                  tally_receipt_free(). It may be NULL.
 *
 * Errors:
 *   TALLY_E_MALFORMED     A file or the record cannot be decoded, or exceeds a limit.
 *   TALLY_E_SIGNATURE     A signature of the checkpoint or of the event is invalid.
 *   TALLY_E_QUORUM        The checkpoint has fewer cosignatures than the trust file requires.
 *   TALLY_E_SPLIT_VIEW    The checkpoint contradicts the one that is stored in the trust file.
 *   TALLY_E_PROOF         The record is not in the tree at its index.
 *   TALLY_E_WRONG_LEDGER  The receipt belongs to a different ledger.
 *   TALLY_E_MISMATCH      The record is proven, but it is about a different artifact.
 *   TALLY_E_LOST          The trust file lists a disaster recovery that dropped the record.
 *   TALLY_E_NO_MEMORY     An allocation failed. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_receipt_verify(const void *trust, size_t trust_size, const void *proof, size_t proof_size,
                     const uint8_t *manifest_root, enum tally_verdict *ret_verdict,
                     struct tally_receipt **ret_receipt, struct tally_diag *diag);

/* Works like tally_receipt_verify(), but also accepts a receipt that lacks only the
 * cosignatures of outside witnesses, and sets its `unwitnessed`. Use it to read a receipt that
 * the nodes have just issued, and never to decide whether to rely on a record. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_receipt_verify_members(const void *trust, size_t trust_size, const void *proof,
                             size_t proof_size, enum tally_verdict *ret_verdict,
                             struct tally_receipt **ret_receipt, struct tally_diag *diag);

/* Frees a receipt. NULL is accepted. */
TALLY_API void tally_receipt_free(struct tally_receipt *receipt);

#ifdef __cplusplus
}
#endif
#endif
