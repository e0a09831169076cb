/* denial - Explains which rules a denied event failed, and the remedy for each. */
#ifndef STATUS_DENIAL_H
#define STATUS_DENIAL_H

#include <tally/client.h>

#include "base/arena.h"
#include "client/read/history.h"
#include "formats/record/record.h"
#include "output/output.h"

struct json_t;
struct region;

/* Format a decision as "allowed", or with the names of the rules that failed: "denied
 * (role_missing: ...; production_approved)". A rule about one subject names it. Returns
 * `to`. */
const char *denial_decision(struct tally_client *client, struct arena *arena,
                            const struct event *event, const struct tally_outcome *outcome,
                            char *to, size_t size);
/* If a promotion is denied without an open request, and the version gets a yes, another
 * promotion came first. Return a sentence in the arena that says so, or else NULL. */
const char *denial_overtaken(struct tally_client *client, struct arena *arena,
                             const struct event *event, const struct tally_outcome *outcome);
/* The cache of denial_recorded(), which formats the decisions of consecutive records and
 * fetches a policy again only when the version changes. */
struct denial_names {
    struct tally_client *client;
    struct arena *arena; /* holds only the policy */
    uint64_t asked;      /* the cached policy version; 0: none yet */
    struct history_policy policy;
};
const char *denial_recorded(struct denial_names *names, const struct record *record, char *to,
                            size_t size);
/* The parts of a dry run's `why`. There are none if no dry run explains the outcome. */
struct denial_why {
    const struct tally_why_part *parts;
    size_t count;
};
/* Return the parts of a dry run, which they borrow from. */
struct denial_why denial_why_of(const struct tally_ask_result *dry_run);
/* Return a copy of them in the arena. It has no parts if memory runs out. */
struct denial_why denial_why_copy(const struct tally_ask_result *dry_run, struct arena *arena);
/* All members are borrowed. */
struct denial {
    const struct event *event;
    const struct tally_outcome *outcome; /* with the index 0, that of a dry run */
    struct denial_why why;               /* of the dry run for this outcome */
    const char *remedy;                  /* replaces the remedies of the rules; or NULL */
};
/* Print as notes why the event is denied, what to do, and which rules failed. The policy is
 * fetched from the node; if that fails, its rules are not described. */
void denial_tell(struct output *output, struct tally_client *client,
                 const struct denial *denial);
struct sentences {
    const char **items;
    size_t count;
};
struct denial_words {
    struct sentences reasons, remedies;
};
/* Return the sentences of denial_tell() in the region, and print nothing. */
struct denial_words denial_words(struct tally_client *client, const struct denial *denial,
                                 struct region *region);
/* Return the failed rules as a JSON list of {id, name, text, remedy, details}. NULL: out of
 * memory. */
struct json_t *denial_json(struct tally_client *client, struct arena *arena,
                           const struct event *event, const struct tally_outcome *outcome);
/* The same for a dry run. A rule of the policy also has its `effect` and its `clauses`. */
struct json_t *denial_json_of_dry_run(struct tally_client *client, struct arena *arena,
                                      const struct event *event,
                                      const struct tally_ask_result *dry_run);

#endif
