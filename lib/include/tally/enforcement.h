/* tally/enforcement.h - Decides what a gate does after a no, or without an answer.
 *
 * A mode changes what a gate does, and never the answer. A gate that supports modes calls
 * tally_gate_assess() in place of tally_gate_check(), and passes the assessment to
 * tally_enforcement_decide(). It follows a yes with a watch. Without a yes, it assesses the
 * artifact again every TALLY_ASSESS_REPEAT_MS. docs/reference/enforcement.md has the rules.
 *
 * The rules for threads of a client and of a watch apply. The other functions are thread-safe.
 * Times are in milliseconds. */
#ifndef TALLY_ENFORCEMENT_H
#define TALLY_ENFORCEMENT_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>
#include <tally/gate.h>
#include <tally/watch.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The enforcement modes, from the strictest to the most tolerant. */
enum tally_enforcement {
    TALLY_ENFORCE = 0,   /* Only a yes runs. */
    TALLY_FAIL_OPEN = 1, /* An artifact also runs in an outage, unless a no is known. */
    TALLY_REPORT = 2,    /* Everything runs. */
};

/* What a gate knows about an artifact. */
enum tally_gate_outcome {
    TALLY_OUTCOME_FAILURE = 0, /* There is no answer, and the cause is not an outage. */
    TALLY_OUTCOME_OUTAGE = 1,  /* There is no answer because of an outage. */
    TALLY_OUTCOME_NO = 2,      /* The last answer was no, or a yes that has expired. */
    TALLY_OUTCOME_YES = 3,     /* There is a yes within its maximum age. */
};

/* What a gate does with an artifact. */
enum tally_action {
    TALLY_ACTION_BLOCK = 0,    /* It must not run. */
    TALLY_ACTION_TOLERATE = 1, /* It runs without a yes. Log that; it is not approved. */
    TALLY_ACTION_RUN = 2,      /* It runs with a yes. */
};

/* The pause between two assessments of an artifact that has no yes. */
enum { TALLY_ASSESS_REPEAT_MS = 2000 };

/* An outcome with its cause. It owns nothing, and may be copied. A zeroed one is a failure. */
struct tally_assessment {
    /* What the gate knows. */
    enum tally_gate_outcome outcome;
    /* TALLY_OK for a yes, the code of a no, or else the error. */
    enum tally_err code;
    /* The reason of a no, such as "revoked"; otherwise "". */
    char reason[32];
    /* Why there is no yes, for a log; or "". */
    struct tally_diag why;
    /* True if only an outage prevented an answer, and the gate has a writable cache. It can be
     * true with a no that the gate remembers. A caller that accepts such a no, such as
     * "unknown" for a base model, may then change `outcome` to TALLY_OUTCOME_OUTAGE. */
    bool may_fail_open;
    /* True for a no because an approval was withdrawn, which has the same code and reason as
     * one for a version that was never approved. A result has the whole cause. */
    bool withdrawn;
    /* True if the gate asked through a server's address. An unreachable server does not show
     * that the ledger is down, so TALLY_FAIL_OPEN then tolerates nothing. */
    bool through_server;
    /* True for the gate's own no for a stop that a recovery of the ledger has lost. */
    bool lost_stop;
    /* The number of records that the answer reflects, or 0. */
    uint64_t size;
    /* When the last yes was confirmed, and when it expires, since 1970; 0 if unknown. */
    uint64_t confirmed_ms, valid_until_ms;
    /* Private. When the outcome was established. */
    uint64_t assessed_ms;
};

/* Works like tally_gate_check(), with the same result and errors, and always fills in
 * `ret_assessment`. After an error, that is a no if the cache has stored one or a reachable
 * node has one in its own state. The question may name a version without a root even if the
 * gate has a cache, which then stores the version's root. */
TALLY_API TALLY_NODISCARD enum tally_err tally_gate_assess(
    struct tally_client *client, const struct tally_gate *gate,
    const struct tally_question *question, struct tally_assessment *ret_assessment,
    struct tally_gate_result **ret_result, struct tally_diag *diag);

/* Describes a watch as of the last tally_watch_next(): its yes, or why it has ended. It waits
 * for no node and no file. After the end, call tally_gate_assess() without a pause. */
TALLY_API void tally_watch_assess(struct tally_watch *watch,
                                  struct tally_assessment *ret_assessment);

/* Updates what a running gate knows with a later assessment of the same artifact. `known`
 * begins zeroed. A no lasts until a yes that reflects at least as many records, and the expiry
 * of the last yes is kept. Just after an outage, nodes are often busy, and proofs are old or
 * lack cosignatures. TALLY_E_BUSY, TALLY_E_STALE, TALLY_E_QUORUM and TALLY_E_TIMEOUT therefore
 * count as part of the outage for `max_age_ms`, but at most for a minute. */
TALLY_API void tally_assessment_update(struct tally_assessment *known,
                                       const struct tally_assessment *latest,
                                       uint64_t max_age_ms);

/* Decides what a gate does now. The caller limits the age of a yes, as a watch does.
 * TALLY_FAIL_OPEN tolerates an outage only with `may_fail_open`, before the expiry of the last
 * yes, and for at most 10 minutes after it was assessed, so a gate that stops asking blocks. */
TALLY_API enum tally_action tally_enforcement_decide(enum tally_enforcement mode,
                                                     const struct tally_assessment *assessment);

/* Returns "enforce", "fail-open" or "report". */
TALLY_API const char *tally_enforcement_name(enum tally_enforcement mode);

/* The mode of a running gate, which an enforcement file can change. */
struct tally_switch;

/* Opens a switch. It copies the strings, and reads the file only when it is asked.
 *
 * Parameters:
 *   mode   The name of the starting mode; or NULL for `$TALLY_ENFORCEMENT`, or else "enforce".
 *   file   The enforcement file; or NULL for `$TALLY_ENFORCEMENT_FILE`, or else none.
 *   cache  The directory of the gate's cache, or NULL.
 *
 * Errors:
 *   TALLY_E_INVALID  The mode is unknown, or it is "fail-open" and there is no cache.
 *   TALLY_E_IO       The mode is "fail-open", and the cache cannot be written. */
TALLY_API TALLY_NODISCARD enum tally_err tally_switch_open(const char *mode, const char *file,
                                                           const char *cache,
                                                           struct tally_switch **ret_switch,
                                                           struct tally_diag *diag);

/* Works like tally_switch_open(), for a gate whose client has these `urls`, which may be NULL.
 * With a server's address, the starting mode "fail-open" is TALLY_E_INVALID, and the switch
 * gives TALLY_ENFORCE whenever the enforcement file asks for that mode. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_switch_open_for(const char *urls, const char *mode, const char *file, const char *cache,
                      struct tally_switch **ret_switch, struct tally_diag *diag);

/* The state of a switch at one moment. */
struct tally_switch_state {
    /* The mode in effect. */
    enum tally_enforcement mode;
    /* The end of a temporary mode, since 1970; or 0. */
    uint64_t until_ms;
    /* True if the file exists, but cannot be read or is invalid. */
    bool file_unusable;
    /* "" or a sentence to log, such as a change of the mode. Only one caller gets each. */
    struct tally_diag note;
};

/* Returns the mode in effect, and may be called for each request. It reads the file at most
 * twice a second, on another thread. If the file system hangs, calls wait only during the first
 * second. */
TALLY_API void tally_switch_read(struct tally_switch *mode_switch,
                                 struct tally_switch_state *ret_state);

/* Frees a switch. NULL is accepted. */
TALLY_API void tally_switch_close(struct tally_switch *mode_switch);

#ifdef __cplusplus
}
#endif
#endif
