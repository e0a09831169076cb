/* still_running - Tells the signer of a stop which forms of the model it leaves running.
 *
 * Both functions ignore other events, and never fail. As with client/workflow/forms/running.h,
 * call them only after the event is recorded, or if it will not be sent. `foreseen` is the
 * result of --dry-run, and NULL for a recorded event. One thread. */
#ifndef SUBMIT_STILL_RUNNING_H
#define SUBMIT_STILL_RUNNING_H

#include "submit/submit.h"

/* Prints a warning for each form. */
void still_running_print(const struct submit *submit, const struct tally_ask_result *foreseen);
/* Prints the same, and adds the member `forms` to a command's JSON. */
void still_running_add_json(struct json_t *object, const struct submit *submit,
                            const struct tally_ask_result *foreseen);

#endif
