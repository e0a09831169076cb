/* fates - The table of what a key compromise does to each type of event, and of the repairs.
 *
 * Its texts are patterns (pattern.h). Thread-safe; static data. */
#ifndef COMPROMISE_FATES_H
#define COMPROMISE_FATES_H

#include "formats/event/event_types.h"

enum fate_kind {
    FATE_STAYS,     /* its effect stays in force */
    FATE_CANCELLED, /* the rules cancel it, except at the older levels that survivors.c tests */
    FATE_INERT,     /* it leaves nothing in force, or only the root keys can sign it */
};

/* Which events of its type a row is about. Only a model's events can match two rows. */
enum fate_case {
    CASE_ANY,
    CASE_TIER,          /* it sets a model's tier */
    CASE_OWNER,         /* it sets a model's owner */
    CASE_FAILURE,       /* a failure or a breach, or the retraction of a failure */
    CASE_FIRST,         /* the first policy */
    CASE_NEW_MEMBER,    /* it adds or promotes a member */
    CASE_RESPONSIBLE,   /* it names a responsible person */
    CASE_OWN_KEY,       /* its actor's key is the compromised one */
    CASE_BESIDE,        /* the artifact serves beside the others */
    CASE_STOPPED,       /* the artifact was observed to have stopped */
    CASE_ROLLBACK_STOP, /* the rollback stops its artifact */
    CASE_QUARANTINE,    /* it puts a base in quarantine */
    CASE_RELEASE,       /* it releases a base */
    CASE_VALUE,         /* it corrects a licence, a data class or a kind */
    CASE_RETRACTION,    /* it retracts a registration */
    CASE_ENDS_FORGERY,  /* undoing it would restore what the attacker had granted */
    CASE_LOWERED_TIER,  /* it is sound itself, but a surviving record had lowered the tier */
};

enum { FATE_ENDS_MAX = 4 };

struct fate {
    enum event_type type;
    enum fate_kind kind;
    enum fate_case when;
    uint32_t level; /* from which the rules cancel it */
    /* What stays in force, as a clause. */
    const char *effect;
    /* The command that ends the effect. NULL: none can, so it can only be confirmed. */
    const char *repair;
    /* Replaces `repair` once the ledger would deny that, as for a registration in use. */
    const char *late_repair;
    /* The part of the subject's state that the event sets. The next event with the same slot
     * supersedes it. So does an event that names its hash, such as a release or an override. */
    const char *slot;
    const char
        *ends[FATE_ENDS_MAX]; /* further slots that it supersedes; a final * is a prefix */
    /* An event of fates_earlier_types is stored under this name, for the {old.FIELD} of later
     * events with the same subject and topic. */
    const char *topic;
    bool has_successor; /* the registration of {successor} supersedes it */
};

/* The rows of a type are adjacent. The first that matches applies. */
extern const struct fate fates[];
extern const size_t fates_count;
/* The types that have values to restore, in an order in which they can be read one type at a
 * time. They end with 0. */
extern const enum event_type fates_earlier_types[];

/* The pattern of the repair that a ledger of this feature level accepts, or NULL. */
const char *fate_repair(const struct fate *fate, uint32_t level);

/* The kind of the note that confirms a record is this prefix and the record's index. */
#define FATE_CONFIRMS "confirms-"
#define FATE_CONFIRMATION                                                                      \
    "tally annotate --subject={subject} --kind=" FATE_CONFIRMS "{index} --file=FILE"

#endif
