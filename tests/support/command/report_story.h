/* report_story - Fixture for report tests: a ledger with a fixed history, exported to "log".
 *
 * The history has a base model, a data set, a training run, model versions with their
 * evaluations and approvals, a denied event, an export, a compromised key, and roles that
 * are granted and revoked. The fixture uses ledger_run, log_dir and cli_run, opens the
 * directory of cli_run, and asserts every step. Only one can be open at a time. Not
 * thread-safe. */
#ifndef SUPPORT_REPORT_STORY_H
#define SUPPORT_REPORT_STORY_H

#include "support/ledger/ledger_run.h"
#include "support/ledger/log_dir.h"

/* The story. Record number i has the time FIXTURE_TIME_MS + i seconds: 22:13:20 and i. */
enum report_record {
    GENESIS,
    BASE,
    OTHER_BASE,
    DATASET,
    MODEL,
    RUN,
    RUN_END,
    VERSION,
    EVALUATION,
    APPROVAL,
    ATTESTATION,
    CORRECTION,
    SECOND,
    THIRD,
    DENIED,
    EXPORT,
    PRINCIPAL,
    KEY,
    ROLE,
    ROLE_AGAIN,
    COMPROMISED,
    INCIDENT,
    REVOKED,
    ROLE_END,
    STATE,
    RECORDS,
};

struct report_story {
    struct ledger_run run;
    struct log_dir log;
    struct tally_hash hashes[RECORDS]; /* of events, by record */
};
extern struct report_story report_story;

/* The story in a folder of its own, as "log", with the file "trust". */
void report_story_open(void);
void report_story_close(void);
/* A folder with a new ledger in report_story.run, whose story the caller tells, and then the
 * same files of it. */
void report_story_begin(void);
void report_story_export(void);

#endif
