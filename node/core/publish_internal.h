/* The state of a publication: publish.c changes it, publish_read.c answers from it. */
#ifndef CORE_PUBLISH_INTERNAL_H
#define CORE_PUBLISH_INTERNAL_H

#include "core/publish.h"
#include "note/trust.h"

/* Boundaries that may still gain cosignatures. A member that is slower than so many boundaries
 * adds its cosignature to a later one. */
enum { CANDIDATES = 16 };

/* Whose cosignatures may be on a checkpoint: the members, and the one that was just removed. */
enum { SIGNERS_MAX = LIMIT_MEMBERS + 1 };

/* Over the text of a checkpoint, which is the same however often its note is renewed. */
struct log_signature {
    uint8_t key[SIGN_PUBLIC_BYTES]; /* zeros: there is none yet */
    uint8_t bytes[SIGN_SIGNATURE_BYTES];
};

/* A boundary that this node applied, and what the members say of it. */
struct candidate {
    uint64_t size; /* 0: the slot is free */
    struct tally_hash root;
    bool given[SIGNERS_MAX]; /* by place in publish->signers; verified */
    uint8_t shares[SIGNERS_MAX][PUBLISH_COSIGNATURE_BYTES];
    uint32_t given_count;
    struct log_signature logs[2]; /* our own key's, and the ledger's */
    struct buffer *note;          /* published: the newest note; NULL: not yet */
};

/* One member's cosignatures of sizes that are not applied here yet, ascending. The oldest ones
 * are needed first, also while newer ones keep coming; the last one is the newest of all. */
struct ahead {
    struct publish_cosignature items[CANDIDATES];
    uint32_t count;
};

/* A publication policy, and who is who in it. */
struct policy {
    struct trust trust;
    bool ours;                       /* it believes our log key: we are a member */
    bool voter[SIGNERS_MAX];         /* by place in publish->signers */
    uint8_t witness_of[SIGNERS_MAX]; /* number of its witness in `trust` */
};

struct signer {
    uint32_t id;
    uint8_t cosign_key[32];
    struct vkey vkey;
};

struct publish {
    struct publish_config config; /* in force */
    struct policy now, before;    /* `before`: of the Config before, while `changing` */
    bool changing;                /* no published checkpoint covers the Config in force yet */
    uint64_t changed_size;        /* records up to and with that Config */
    struct signer signers[SIGNERS_MAX];
    uint32_t signers_count;
    struct vkey log_vkey;
    struct sign_key ledger_key; /* the ledger's log key, if we hold it */
    struct candidate candidates[CANDIDATES];
    struct ahead kept[SIGNERS_MAX];
    uint64_t applied_size; /* of the newest boundary applied here */
    uint64_t published_size;
    struct buffer *change_note; /* see publish_take_change(); NULL: none, or taken */
    uint64_t change_note_size;
    struct publish_cosignature divergent; /* see publish_divergent() */
};

/* The place of a member among the signers; signers_count: it is none. */
uint32_t publish_place(const struct publish *publish, uint32_t id);

#endif
