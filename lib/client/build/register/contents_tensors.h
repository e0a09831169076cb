/* contents_tensors - Parses a stored list of tensors for contents.c, and compares it with the
 * weight digests of the event. One thread. */
#ifndef REGISTER_CONTENTS_TENSORS_H
#define REGISTER_CONTENTS_TENSORS_H

#include "client/build/register/contents.h"

/* The member `state` of an object, if a registrant may state it; otherwise CONTENT_DAMAGED. */
enum content_state contents_stated(const struct json_t *object);

/* Parse the member `files` of the document. The result borrows from it, from `manifest` and
 * from the arena, and is valid only with CONTENT_PRESENT. */
enum content_state contents_tensors_parse(const struct json_t *files,
                                          const struct tally_manifest *manifest,
                                          const struct event_artifact *artifact,
                                          struct arena *arena,
                                          struct content_tensors *ret_tensors);

#endif
