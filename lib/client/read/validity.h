/* validity - Asks a node which delegations and recipes still count, and which deadlines their
 * records have. The results are unverified responses. One thread. */
#ifndef READ_VALIDITY_H
#define READ_VALIDITY_H

#include "client/read/history.h"
#include "formats/record/validity.h"

/* An allowed event with the parts of its struct validity. */
struct validity_item {
    struct history_event record;
    struct delegation_validity delegation;
    struct recipe_validity recipe;
    struct deadline deadline;
};

struct validity_list {
    uint32_t count;
    struct validity_item *items; /* oldest first */
};

/* Reads the events of `subject` and below it (NULL: of all subjects) into the arena. `type` is
 * delegation.granted, recipe.proposed or stage.transitioned. A node judges them by its own
 * clock. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err validity_read(struct cluster cluster, enum event_type type,
                                             const char *subject, struct arena *arena,
                                             struct validity_list *ret_list,
                                             struct tally_diag *diag);

/* The item is valid only during the call. */
typedef void validity_visit(void *context, const struct validity_item *item);
/* Visits the events of all subjects that were recorded at `since_ms` or later, oldest first and
 * in constant memory. It reads no older ones. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err validity_each_since(struct cluster cluster, enum event_type type,
                                                   uint64_t since_ms, validity_visit *visit,
                                                   void *context, struct tally_diag *diag);

#endif
