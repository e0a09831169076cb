/* deadlines - Decides which deadlines a ledger has, for the notifier, the overdue report and
 * the console.
 *
 * deadline_of_record() reads a replayed state. deadlines_ask() applies the same rules to the
 * unverified responses of a node, so that the console's start page needs no copy of the log.
 * Times are in milliseconds since 1970. Thread-safe if the threads share no argument. */
#ifndef STATUS_DEADLINES_H
#define STATUS_DEADLINES_H

#include "status/delegations.h"

enum deadline_kind {
    DEADLINE_NONE,
    DEADLINE_APPROVAL,   /* an approval expires */
    DEADLINE_GRACE,      /* it ends earlier, because training data were withdrawn */
    DEADLINE_DELEGATION, /* a delegation that was not renewed expires */
    DEADLINE_LAPSE,      /* it has lapsed before that */
    DEADLINE_RECIPE,     /* a recipe expires that somebody has approved */
    DEADLINE_REVIEW,     /* of an emergency */
    DEADLINE_ERASURE,
    /* Only deadlines_ask() finds these. */
    DEADLINE_EVIDENCE, /* the evidence of an approval becomes too old */
    DEADLINE_REQUEST,  /* an approval request expires */
    DEADLINE_PROPOSAL, /* a recipe expires that still lacks an approval */
};
/* Returns the value of `what` in messages and reports, such as "grace_period". */
const char *deadline_name(enum deadline_kind kind);

struct deadline {
    enum deadline_kind kind; /* DEADLINE_NONE: there is none at present */
    uint64_t due_ms;         /* 0: it has passed, and its time is not known */
    uint64_t latest_ms;      /* the record has no later deadline than this; 0: not known */
    bool over;               /* the record can never have a deadline again */
    const char *lapse;       /* of DEADLINE_LAPSE: its cause, as delegation_lapse_text() */
    uint32_t files_left;     /* of DEADLINE_ERASURE: that have not been destroyed */
};

/* The only types of events that set a deadline, followed by 0: stage.transitioned,
 * delegation.granted, recipe.proposed, breakglass.opened and erasure.requested. A reader of a
 * log needs only their allowed records, because the state shows what became of them. */
extern const enum event_type deadline_event_types[];
bool deadline_is_set_by(enum event_type type);

/* Finds the deadline of the allowed event in record `index`. `now_ms` must not be earlier than
 * the state's newest record. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err deadline_of_record(const struct entries *entries,
                                                  const struct event *event, uint64_t index,
                                                  uint64_t now_ms,
                                                  struct deadline *ret_deadline);
/* Does a list still show it? No record needs to follow the expiry of a delegation or a recipe,
 * so these leave the lists DELEGATIONS_NOTICE_MS after it. */
bool deadline_is_listed(const struct deadline *deadline, uint64_t now_ms);

/* It is longer than the grace period of 30 days in the built-in policies. */
enum { DEADLINES_HORIZON_DAYS = 45 };

/* Returns a new JSON list of {what, subject, environment, due_ms}, the earliest first, with the
 * deadlines that have passed or lie within the horizon. It has the approvals of serving
 * versions only, and the delegations of delegations_need_notice() that are active. Errors:
 * those of the client, and TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err deadlines_ask(struct tally_client *client, uint64_t now_ms,
                                             struct json_t **ret_list, struct tally_diag *diag);

#endif
