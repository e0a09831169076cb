/* event_fields - every field of every payload: its form, whether it must be there, its limits,
 * an example and what it means.
 *
 * One table, read by validation (rows/check.c), by the descriptions, examples and JSON
 * Schemas that tools print (event_describe.c), by the commands that make events of options
 * (lib/workflow/workflow.h), and so by the docs. A message's rows stand in the order of
 * its field numbers, one for each field: a test demands it. Thread-safe; static data. */
#ifndef EVENT_EVENT_FIELDS_H
#define EVENT_EVENT_FIELDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "event/event_types.h"

struct ProtobufCMessageDescriptor;

enum field_form {
    FORM_HASH,    /* 32 bytes, no placeholder */
    FORM_KEY,     /* an Ed25519 public key: 32 bytes */
    FORM_BYTES,   /* min..max bytes */
    FORM_ENUM,    /* one of the values of the vocabulary, not UNSPECIFIED */
    FORM_SEGMENT, /* a path segment */
    FORM_TEXT,    /* at most max bytes (0: LIMIT_TEXT_SIZE) */
    FORM_SUBJECT, /* a subject that fits `kind` */
    FORM_SCOPE,   /* the first segments of subjects */
    FORM_NUMBER,  /* min..max (0: as large as its type) */
    FORM_TIME,    /* milliseconds since 1970 */
    FORM_FLAG,    /* true or absent */
    FORM_PART,    /* a message; its rows are `part` */
};

struct event_field {
    const char *name;
    enum field_form form;
    bool optional;  /* may be absent: empty, zero */
    bool printable; /* a text of printable ASCII, without a space at either end */
    bool sorted;    /* a list that ascends, each value once */
    /* Where in struct event decisions find it: places and size; 0: they do not ask. */
    uint8_t into_size;
    uint16_t into, into_count;
    enum event_subject_kind kind;
    uint64_t min, max;
    const struct event_message *part;
    const char *example; /* NULL: an optional field is left out of examples */
    const char *text;    /* what it means, for people */
};

struct event_message {
    const struct ProtobufCMessageDescriptor *descriptor;
    const struct event_field *fields;
    size_t fields_count;
};

/* The payload of a registered type. */
const struct event_message *event_payload(enum event_type type);
/* What stands around it: the fields of Event below number 100. */
extern const struct event_message event_envelope;

/* Is it a text that a `printable` field accepts, apart from its length? */
bool event_text_printable(const char *text);
/* Does the field hold a list? */
bool event_field_is_list(const struct event_message *message, const struct event_field *field);
/* The n-th value of an ENUM field, in the order of their numbers, as JSON writes it:
 * "BASE_STATUS_REVOKED". NULL behind the last one. *ret_word (NULL is accepted): the part of it
 * behind the enum's own name, "REVOKED". */
const char *event_field_value(const struct event_message *message,
                              const struct event_field *field, size_t n, const char **ret_word);

/* Messages that several payloads have. */
extern const struct event_message event_part_decimal, event_part_metric, event_part_effort,
    event_part_artifact, event_part_ref, event_part_commitment;

#endif
