/* concerns - Words what an approver must not overlook in a request of review_read(). The review
 * page and the table of a list both use it, so they cannot disagree.
 *
 * The caller releases each result with json_decref(). NULL: out of memory. Thread-safe. */
#ifndef REVIEW_CONCERNS_H
#define REVIEW_CONCERNS_H

struct json_t;

/* Returns the warnings of the review page, as a list of texts. */
struct json_t *concerns_warnings(const struct json_t *request);
/* Returns {request, by, tier, warnings [text], remarks [text]} for a request with its facts.
 * These warnings also cover open questions and changed prompts. */
struct json_t *concerns_summary(const struct json_t *request);

#endif
