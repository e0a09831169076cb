/* confirmation_output - The words and the released JSON with which every view says when an
 * artifact was last confirmed (formats/event/observed_claim.h). Thread-safe. */
#ifndef READ_CONFIRMATION_OUTPUT_H
#define READ_CONFIRMATION_OUTPUT_H

#include "formats/event/observed_claim.h"

struct json_t;

enum { CONFIRMATION_TEXT_SIZE = 128 };
/* Writes a phrase such as "last confirmed 2026-03-01T12:00:00Z; 2 overdue". There must be an
 * observation. Returns `to`. */
const char *confirmation_text(struct confirmation confirmation,
                              char to[CONFIRMATION_TEXT_SIZE]);
#define CONFIRMATION_TEXT(confirmation)                                                        \
    confirmation_text(confirmation, (char[CONFIRMATION_TEXT_SIZE]){""})

/* Sets `last_confirmed` and `observation_overdue_since` in an object. Returns false without
 * memory. */
bool confirmation_put_json(struct json_t *object, struct confirmation confirmation);

#endif
