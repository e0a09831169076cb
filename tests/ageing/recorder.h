/* recorder - The organisation's ledger, with a virtual clock.
 *
 * Each event gets a block of its own, as on a node that is not busy, and passes through
 * ledger_apply(). The organisation is entitled to all its events, so every denial is reported
 * to faults.h. Any other error ends the process. There is one ledger. Not thread-safe. */
#ifndef AGEING_RECORDER_H
#define AGEING_RECORDER_H

#include "support/ledger/ledger_run.h"

enum { NAME_SIZE = 80, HEX_SIZE = 2 * TALLY_HASH_BYTES + 1 };
#define DAY_MS UINT64_C(86400000)

/* A person or a service. */
struct actor {
    char name[NAME_SIZE];
    struct sign_key key;
    char key_id[HEX_SIZE];
};

/* The outcome of an event. */
struct recorded {
    bool allowed;
    char hash[HEX_SIZE];
};

struct recorder_start {
    uint32_t level;
    uint64_t time_ms;   /* at which day 0 begins */
    const char *policy; /* in YAML */
    const struct actor *admins[2];
    /* The path of a new database. If it is NULL, the ledger is in memory, and nothing is
     * signed, because ledger_apply() is told that the signatures are verified. */
    const char *database;
};
void recorder_open(const struct recorder_start *start);
void recorder_close(void);
/* Leave FOLDER/db as it is, and go on with a copy. Each further event becomes a line "TEAM
 * BATCH" of FOLDER/withheld.txt, with the signed batch in hex, for a benchmark to send to real
 * nodes. */
void recorder_withhold(const char *folder);
/* Teams from 1 on work concurrently. An event of team 0 follows all earlier events. */
void recorder_set_team(unsigned number);
/* The ledger. The arena of its fixture is reset before each event and each checkpoint. */
struct ledger_run *recorder_run(void);
uint32_t recorder_level(void);

/* Record an event. The format gives its payload as a JSON object with single quotes, which
 * further members of the envelope may follow, such as ", 'refs': []". */
struct recorded record(const char *type, const struct actor *actor, const char *subject,
                       const char *format, ...) __attribute__((format(printf, 4, 5)));
/* The same with the signatures of pair[0], who is the actor, and pair[1]. */
struct recorded record_by_two(const char *type, const struct actor pair[2], const char *subject,
                              const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Make the next event one that was drafted this long ago, before a restriction that it would
 * undo. It only gets a dry run, which must deny it as late. */
void recorder_delay_next(uint64_t delay_ms);
/* Make the next event one that was drafted directly after this change of its subject. */
void recorder_overtake_next(const struct recorded *known);
/* Put the authorised membership change in force, and return the index of its record. */
uint64_t recorder_complete_change(void);
/* End a checkpoint, unless the newest block has just done so. */
void recorder_checkpoint(void);

/* ---- the clock, which also advances by a second with each event ---- */

unsigned today(void); /* from 0 */
uint64_t now_ms(void);
void recorder_end_day(void);

/* ---- strings that live until the end of the day; they need no open ledger ---- */

const char *text(const char *format, ...) __attribute__((format(printf, 1, 2)));
const char *hex(const void *data, size_t size);
/* The SHA-256 of a name, which stands for the hash of the content with that name. */
struct tally_hash hash_of(const char *name);
const char *digest(const char *name); /* the same in hex */
/* A JSON list of `count` hashes, in ascending order. */
const char *sorted_hashes(const char **hashes, size_t count);

/* End the process if `err` is an error. The call may have written to `last_diag`. */
extern struct tally_diag last_diag;
void must(enum tally_err err);

#endif
