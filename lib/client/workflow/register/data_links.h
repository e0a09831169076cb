/* data_links - What the registration of a data set says about other subjects.
 *
 * A command reads the links from the payload, completes them, and writes them back once. They
 * live in the run's arena. A list is never changed in place, so a copy of the structure is an
 * independent draft. One thread. */
#ifndef REGISTER_DATA_LINKS_H
#define REGISTER_DATA_LINKS_H

#include "client/workflow/workflow.h"

struct data_links {
    struct event_subjects sources; /* `derived_from` */
    struct event_subjects shares;  /* `shares_files_with` */
    const char *licence;           /* NULL if none is stated */
};

/* Errors of both, reported: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err data_links_read(struct workflow_run *run,
                                               struct data_links *ret_links);
TALLY_NODISCARD enum tally_err data_links_write(struct workflow_run *run,
                                                const struct data_links *links);

/* Add a copy of a subject to a sorted list, unless the list has it. Errors, not reported:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err data_links_add(struct arena *arena, struct event_subjects *list,
                                              const char *subject);
/* Return the list as a JSON array, or null without memory. */
struct json_t *data_links_json(struct event_subjects list);

#endif
