/* key_codes - Gives a signer the codes of the keys that an event introduces.
 *
 * Anybody can make a key with any name, so only a comparison with its owner shows whose it is.
 * The codes are computed from the event's bytes. One thread. */
#ifndef SUBMIT_KEY_CODES_H
#define SUBMIT_KEY_CODES_H

#include "formats/event/event.h"
#include "output/out.h"

/* Prints a line for each key, or with --json appends its code to `key_codes` of `object`. */
void key_codes_tell(struct output *output, const struct event *event, struct json_t *object);

#endif
