/* review_answer - Prints the first screen of `tally pending` at a terminal.
 *
 * Whatever it leaves out, it counts. Every type of warning has a line, and so has a finding
 * that stops a version. One thread. */
#ifndef REVIEW_REVIEW_ANSWER_H
#define REVIEW_REVIEW_ANSWER_H

#include "auditor/review/review.h"

struct output;

/* Print what a request that has `facts` lacks, its stops and its warnings. */
void review_answer_print(struct output *output, const struct review_request *request);
/* Print the number of runs and misses of each suite that ran more than once. */
void review_answer_print_runs(struct output *output, const struct dossier *facts);
/* Print the totals of a review. */
void review_answer_print_totals(struct output *output, const struct review *review);
/* Print the heading of the group that begins with `first`, and its commands. */
void review_answer_print_group(struct output *output, const struct review_request *first);
/* Print a short entry for each request, first for those with a stop or a warning. A group stays
 * together. */
void review_answer_print_list(struct output *output, const struct review *review);

#endif
