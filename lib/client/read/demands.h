/* demands - Tells what a version still needs before it can be promoted. Thread-safe. */
#ifndef READ_DEMANDS_H
#define READ_DEMANDS_H

struct json_t;
struct tally_approval;

/* Returns a sentence for each unmet requirement, as in "the policy still requires a passed
 * evaluation ...: none found". Votes are left out, because `approval` counts them. The caller
 * releases the list with json_decref(). NULL: out of memory. */
struct json_t *demands_unmet(const struct tally_approval *approval);

#endif
