/* concerns - Words what an approver must not overlook in a request of review_read(). The review
 * page and the table of a list both use it, so they cannot disagree.
 *
 * The caller releases each result with json_decref(). NULL: out of memory. Thread-safe. */
#ifndef REVIEW_CONCERNS_H
#define REVIEW_CONCERNS_H

struct documents_client;
struct event;
struct json_t;
struct tally_client;

/* Returns the warnings of the review page, as a list of texts. */
struct json_t *concerns_warnings(const struct json_t *request);
/* Returns {request, by, tier, warnings [text], remarks [text]} for a request with its facts.
 * These warnings also cover open questions and changed prompts. */
struct json_t *concerns_summary(const struct json_t *request);

/* Asks a node for the warnings and the open questions at a vote, a rejection or a promotion.
 * Returns a list of texts, which also reports any failure. The last two parameters are as in
 * struct review_query. One thread for each client. */
struct json_t *concerns_now(struct tally_client *client, const struct event *event,
                            const char *documents, struct documents_client *remote);
/* Returns the list that stands for those texts if they cannot be read. */
struct json_t *concerns_unknown(const char *cause);

#endif
