/* suspended_readers - Finds out from the state whether a suspension has ended a reader's
 * certificate (formats/event/suspension.h), and which batches such a reader may still send.
 *
 * A certificate belongs to the principal for whom it was issued, and to the one that has its
 * name. Thread-safe. */
#ifndef SERVE_SUSPENDED_READERS_H
#define SERVE_SUSPENDED_READERS_H

#include "crypto/hash.h"
#include "net/readers.h"

struct store;

/* *ret_why is NULL, or static text with a remedy that continues "the certificate ...". Errors:
 * those of reading the state. */
TALLY_NODISCARD enum tally_err suspended_reader_judge(struct store *store,
                                                      struct reader *reader,
                                                      const char **ret_why);
/* Does the encoded batch have only stops, whose keys may sign? Other batches would let the
 * reader fill the log with denials, and learn the state from them. */
bool suspended_reader_may_send(struct store *store, const struct tally_hash *ledger_id,
                               struct bytes encoded);

#endif
