/* signature_entry - Converts between a .pending file and the SignatureRequest that holds it.
 *
 * The file has one event or a batch (pending/batch_file.h). The functions use no shared state,
 * and the process stops if memory runs out. */
#ifndef SIGNATURES_SIGNATURE_ENTRY_H
#define SIGNATURES_SIGNATURE_ENTRY_H

#include "pending/batch_file.h"

/* What `signed_by` and `waiting_for` have for each root key. */
#define SIGNATURE_ENTRY_ROOT "root"

struct json_t;

/* The owners of an event's required signers, in their order. NULL: the key has no owner. */
struct signature_owners {
    const char *of[LIMIT_EVENT_SIGNERS];
};

/* Decodes the member `pending` of an entry or a request into the region, and verifies its
 * signatures. Errors: those of batch_file_parse(). */
TALLY_NODISCARD enum tally_err signature_entry_parse(const struct json_t *entry,
                                                     struct region *region,
                                                     struct batch_file *ret_file,
                                                     struct tally_diag *diag);
/* Returns a new entry without a comment. */
struct json_t *signature_entry_new(const struct batch_file *file,
                                   const struct signature_owners *owners);
/* Sets the members `pending`, `signed_by` and `waiting_for`. */
void signature_entry_update(struct json_t *entry, const struct batch_file *file,
                            const struct signature_owners *owners);

/* Returns a new DroppedSignatureRequest about the entry, which is dropped now. */
struct json_t *signature_entry_notice(const struct json_t *entry, const char *cause,
                                      const char *reason);

#endif
