/* request_discussion - Adds the questions and answers about an open request to its JSON, and
 * prints them. Their texts are added by review_documents.h. One thread. */
#ifndef REVIEW_REQUEST_DISCUSSION_H
#define REVIEW_REQUEST_DISCUSSION_H

#include "client/read/cluster.h"
#include "output/output.h"

struct arena;
struct json_t;

/* If the request has a discussion, add these members to its row:
 *
 *   discussion  [{event, index, by, time, file, answers, answered}], oldest first. An answer
 * has               `answers`, the hash of its question, and a question has `answered`.
 * unanswered  the number of questions that nobody but their writer has answered   to_answer
 * true if `me` made the request or registered the version, and somebody else's
 * question is unanswered; otherwise absent
 *
 * The ledger must have feature level 5. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err request_discussion_add(struct cluster cluster, const char *me,
                                                      struct arena *arena, struct json_t *row,
                                                      struct tally_diag *diag);
/* Print the whole discussion, or with `brief` only the number of unanswered questions. */
void request_discussion_print(struct output *output, const struct json_t *row, bool brief);

#endif
