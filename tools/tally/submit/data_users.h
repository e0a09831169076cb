/* data_users - Tells the recorder of a failed check which versions use the data.
 *
 * It searches a node's unverified records for the versions that name the data set, a copy of it
 * or data that are derived from it, and for the versions that are made from those. It does not
 * follow shared files or weights, so it refers to `tally report derived`, which does.
 *
 * Both functions ignore other events, and never fail. The search takes up to ten seconds, so
 * call them only after the event is recorded, or if it will not be sent. One thread. */
#ifndef SUBMIT_DATA_USERS_H
#define SUBMIT_DATA_USERS_H

#include "submit/submit.h"

/* Prints the newest versions. */
void data_users_print(const struct submit *submit);
/* Adds the member `used_by` to a command's JSON. */
void data_users_add_json(struct json_t *object, const struct submit *submit);

#endif
