/* standing - may these bytes run in this environment, now?
 *
 * What it is    One question to the entries of a ledger, with one answer: yes, as which
 *               version; or the first reason why not. Deploy scripts and people ask it.
 * Never does    look at a log, a clock or a name that nobody gave: the bytes are enough.
 * Order         What is said of the bytes themselves comes before what is said of that which
 *               they are built on, and both before the approval: whoever hears "not approved"
 *               would ask for an approval that these bytes cannot get.
 * Levels        From feature level 3 on what was approved before stays so, unless something is
 *               said against it at home (words.h); everything else is a warning. Data that are
 *               withdrawn end an approval after 30 days, or as the policy says: until then two
 *               persons decide.
 * Errors        as entries. Events are decided by it, so nothing that they name is an error.
 *
 * The entries are only read. Thread-safe, with an arena of one's own. */
#ifndef STANDING_STANDING_H
#define STANDING_STANDING_H

#include <tally/client.h>

#include "governance/eligibility/legacy/inputs.h"
#include "governance/state/legacy/mark.h"
#include "governance/state/stage.h"

enum standing_answer {
    STANDING_APPROVED,
    STANDING_UNKNOWN,     /* no version with these bytes was ever registered */
    STANDING_REVOKED,     /* whatever name they have */
    STANDING_QUARANTINED, /* the same */
    STANDING_TAINTED,     /* something that they are built on is revoked */
    STANDING_DATA,        /* data that they learned from are withdrawn or in quarantine */
    STANDING_FAILED,      /* the newest test of some suite failed */
    STANDING_RETRACTED,   /* a result that its approvers relied on was taken back */
    STANDING_ENDED,       /* the version is retired */
    STANDING_NOT_HERE,    /* not approved for this environment, or not as this version */
    STANDING_IN_DOUBT,    /* a vote for it was signed with a stolen key */
    STANDING_ANSWERS,
};

struct standing_question {
    struct tally_hash root;
    struct bytes environment; /* its name */
    const char *version; /* as model/<m>/version/<v> alone; NULL: as whatever it is approved */
    const char *model;   /* as a version of model/<m> alone, or of this one's; NULL: of any */
    uint64_t time_ms;    /* now, as the ledger's records tell time */
    bool
        back; /* to what was approved before, from level 3 on: tests, withdrawn data and the end
                * of the version are no reason against it */
};

struct standing {
    enum standing_answer answer;
    const char *version;     /* that is approved, or was asked for; NULL: none is known */
    struct stage stage;      /* how it was approved; zeros: it is not */
    struct tally_hash cause; /* TAINTED, DATA: the bytes; zeros otherwise */
    struct result result;    /* FAILED: the test */
    uint32_t approvers_count;
    struct bytes approvers[REQUEST_APPROVALS_MAX]; /* principal/<id> */
    uint64_t end_ms;   /* APPROVED: data that are withdrawn end it then; 0: none do */
    char warning[160]; /* APPROVED: what speaks against it without ending it; "": nothing */
};

/* The answer as a code: TALLY_OK is yes. */
enum tally_err standing_code(enum standing_answer answer);
/* The same in words: "approved as model/m/version/1", "the newest safety test failed". Cut at
 * the size of `ret_text`. */
enum { STANDING_TEXT_SIZE = 512 };
void standing_text(const struct standing *standing, char ret_text[STANDING_TEXT_SIZE]);

/* The same for clients; all of it lives in the entries' arena, and `size` stays 0. */
TALLY_NODISCARD enum tally_err standing_tell(const struct entries *entries,
                                             const struct standing_question *question,
                                             const struct standing *standing,
                                             struct tally_check_result *ret_result);

/* Did a test of these weights fail, under any name, and no newer one pass? This stops every new
 * approval from feature level 3 on. */
TALLY_NODISCARD enum tally_err standing_failed(const struct entries *entries,
                                               const struct tally_hash *root, bool *ret_failed);

/* What stops a new approval of these bytes, whoever said it; STANDING_APPROVED: nothing. From
 * feature level 3 on. */
TALLY_NODISCARD enum tally_err standing_obstacle(const struct entries *entries,
                                                 const struct tally_hash *root,
                                                 struct standing *ret_standing);

/* What `ret_standing` borrows lives in the entries' arena. */
TALLY_NODISCARD enum tally_err standing_find(const struct entries *entries,
                                             const struct standing_question *question,
                                             struct standing *ret_standing);

#endif
