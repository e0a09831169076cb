/* concerns - Words what an approver must not overlook in a request of review_read(). The review
 * page and the table of a list both use it, so they cannot disagree.
 *
 * The caller releases each result with json_decref(). NULL: out of memory. Thread-safe. */
#ifndef REVIEW_CONCERNS_H
#define REVIEW_CONCERNS_H

#include <stdbool.h>

struct command_context;
struct event;
struct json_t;
struct tally_client;

/* Returns the warnings of the review page, as a list of texts. */
struct json_t *concerns_warnings(const struct json_t *request);
/* Returns {request, by, tier, warnings [text], remarks [text]} for a request with its facts.
 * These warnings also cover open questions and changed prompts. */
struct json_t *concerns_summary(const struct json_t *request);

/* Is the event a vote, a rejection or a promotion? */
bool concerns_apply(const struct event *event);
/* Asks a node for the warnings and the open questions that the signer of such an event must see,
 * and returns them as a list of texts. A failure to read them becomes one of the texts. The
 * context names the document store, for which a rejection does not wait. One thread for each
 * client. */
struct json_t *concerns_now(struct tally_client *client, const struct event *event,
                            const struct command_context *context);
/* Returns the list for a signer who cannot reach a node. */
struct json_t *concerns_unknown(const char *why);

#endif
