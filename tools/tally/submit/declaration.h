/* declaration - Tells the signer of a compromise declaration what it leaves in force.
 *
 * Both functions ignore other events, and never fail: they report a list that cannot be read as
 * unknown. They read the log, so call them only after the event is recorded, or if it will not
 * be sent. One thread. */
#ifndef SUBMIT_DECLARATION_H
#define SUBMIT_DECLARATION_H

#include <tally/client.h>

#include "formats/event/event.h"
#include "output/output.h"

struct json_t;

void declaration_print(struct output *output, struct tally_client *client,
                       const struct event *event);
/* Add the member `compromise` to a command's JSON. */
void declaration_add_json(struct json_t *object, struct tally_client *client,
                          const struct event *event);

#endif
