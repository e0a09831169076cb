/* review_answer - Prints the first screen of `tally pending` at a terminal.
 *
 * The review of one request has every stop and warning. A list has a line for every type of
 * warning, and counts whatever it leaves out. One thread. */
#ifndef REVIEW_REVIEW_ANSWER_H
#define REVIEW_REVIEW_ANSWER_H

#include "auditor/review/review.h"

struct output;

/* Print what a request that has `facts` lacks, its stops and its warnings. */
void review_answer_print(struct output *output, const struct review_request *request);
/* Print for whom a request waits, if its next step is another person's. */
void review_answer_print_others(struct output *output, const struct review_request *request);
/* Print a request that is the person's own, or that the person can promote. */
void review_answer_print_unlisted(struct output *output, const struct review_request *request);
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
