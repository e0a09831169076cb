/* driver - a ledger over the memory store, controlled line by line by tests/eligibility/run.
 *
 * Each request is one line of words on the standard input and gets one line in reply. Replies
 * are buffered until `flush`, so that a whole history costs one round trip.
 *
 *   policy YAML                    compile a policy: "HEX DIGEST"
 *   types                          the description of each event type, followed by a tab
 *   caps                           "real" or "small", and " NAME=VALUE" for each cap
 *   key NAME                       the id of this person's key
 *   public NAME                    this person's public key
 *   open LEVEL HEX NAME:ROLE,...   start a new ledger with this policy and these people
 *   support LEVEL                  the member's signature for an upgrade
 *   clock MS                       set the time of the following events and questions
 *   event STEP NAME,... JSON       apply an event with these signers: "allowed" or "denied ..."
 *   dry STEP NAME,... JSON         the same, but only ask what the decision would be
 *   try STEP NAME,... JSON         as `dry`, but reply "refused" if no node would record it
 *   effects STEP NAME,... JSON     the same, but list the immediate effects as `status` does
 *   answer|check|proof|replay Q    answer a question through one surface (surfaces.c)
 *   approvers Q                    the approvers in the answer, each followed by a space
 *   entries Q                      the number of entries in the status proof for a question
 *   results VERSION                the steps of the results in its list, in any order
 *   lineage SUBJECT                its inputs, licences, tier, class and open findings
 *   class SUBJECT                  the number of its highest stated data class, and its class
 *   impact SUBJECT                 list the versions that use it
 *   stops VERSION                  list its stops, as /v1/stops does
 *   status                         list everything that is serving, with its answer
 *   preview                        the same, with the answer after an upgrade
 *   notices                        what the notifier has detected since the last such request
 *   checkpoint                     end a checkpoint, and add the state to the transcript
 *   sign                           sign the events of this ledger, so that it passes an audit
 *   export                         write the folder `log` and the file `trust`, once per ledger
 *   tally ARGUMENTS                after `export`, run a command: "EXIT_STATUS OUTPUT"
 *   http METHOD PATH [JSON]        after `export`, call the HTTP API: "STATUS BODY"
 *
 * A principal whose name begins with "job" is a service. NAME.1 stands for another key of NAME.
 * In a dry run, the single signer ROOT stands for the root key.
 * In an event, "@STEP" stands for the hash of an earlier event and "#STEP" for its index.
 * Events are applied as verified. Any error ends the process with a message on the standard
 * error. One thread. */
#ifndef ELIGIBILITY_DRIVER_H
#define ELIGIBILITY_DRIVER_H

#include "support/ledger/ledger_run.h"

struct driver {
    struct ledger_run run;        /* its chain has the clock; its store is NULL before `open` */
    struct arena *scratch;        /* is reset before each request */
    struct ledger_replay *replay; /* of all records; NULL until a question needs it */
    struct bytes trust;           /* the trust file; empty until a proof needs it */
    struct ledger_replay *followed; /* the notifier's replay; NULL before `notices` */
    struct answers *answers;        /* its detection */
    bool signs;                     /* events get valid signatures */
    struct tally_diag diag;
};

/* End the process if `err` is an error. */
void driver_must(const struct driver *driver, enum tally_err err);
/* Cut the next word from a request. */
char *driver_word(char **request);
/* End a checkpoint. driver->run.result describes the newest one. */
void driver_checkpoint(struct driver *driver);

/* Reply to a request for an answer or for the status. False: `verb` names no surface. */
bool surfaces_reply(struct driver *driver, const char *verb, char *request);
/* Print "SUBJECT HOW ENVIRONMENT VERSION ROOT REPLICA|ANSWER;". A NULL answer is empty. */
void surfaces_put_item(const struct tally_serving *item, const struct tally_answer *answer);

/* Print the items that the event would change, each with its new answer. */
void disclosure_put_effects(struct driver *driver, struct bytes event);
/* Print "ENDPOINT_OR_ALIAS ENVIRONMENT ROOT REASON;" for each new no. */
void disclosure_put_notices(struct driver *driver);
/* The remarks of the event's dry run, each followed by a tab. */
void disclosure_put_remarks(struct driver *driver, struct bytes event);
/* Each request that can still succeed, as "VERSION for ENVIRONMENT|LOST VOTES|UNMET DEMAND|..."
 * and a tab. */
void disclosure_put_requests(struct driver *driver);
void disclosure_close(struct driver *driver);

/* End the process unless the causes of an answer agree with the log and with its text. */
void causes_check(struct driver *driver, const struct tally_answer *answer);

/* Reply to `caps`. */
void caps_put(void);

/* Reply to `export`, `tally` or `http`. False: `verb` is none of them. */
bool programs_reply(struct driver *driver, const char *verb, char *request);
/* Remove the exported files, if there are any. */
void programs_close(void);

#endif
