/* event_fields - The table of all payload fields.
 *
 * Each row gives a field's form, whether it is required, its limits, an example and a
 * description. The table drives validation (event_check.c), descriptions, examples and JSON
 * Schemas (event_describe.c), the commands that build events from options
 * (lib/client/workflow/workflow.h), and thus the docs. A message has one row per field, in
 * field number order, which a test enforces. Thread-safe; static data. */
#ifndef EVENT_EVENT_FIELDS_H
#define EVENT_EVENT_FIELDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#include "formats/event/event_types.h"

struct ProtobufCMessageDescriptor;

enum field_form {
    FORM_HASH,    /* 32 bytes, no placeholder */
    FORM_KEY,     /* a public key: Ed25519, or with `any_key` of any type */
    FORM_BYTES,   /* min..max bytes */
    FORM_ENUM,    /* a defined enum value other than UNSPECIFIED */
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
    bool sorted;    /* a list in ascending order, without duplicates */
    bool document;  /* a hash that is the SHA-256 of a document (event_documents.h) */
    bool any_key;   /* a key that may be a typed one (crypto/pubkey.h) */
    bool duration;  /* a number that is a length of time, which commands take as such */
    bool no_policy; /* event_values() omits it, so no policy can test it */
    /* The size and offsets of the value's copy in struct event; 0 if no rule uses it. */
    uint8_t into_size;
    uint16_t into, into_count;
    enum event_subject_kind kind;
    uint64_t min, max;
    const struct event_message *part;
    const char *example; /* NULL: an optional field is left out of examples */
    const char *text;    /* the description shown to users */
};

struct event_message {
    const struct ProtobufCMessageDescriptor *descriptor;
    const struct event_field *fields;
    size_t fields_count;
};

/* The payload of a registered type. */
const struct event_message *event_payload(enum event_type type);
/* The envelope: the fields of Event with numbers below 100. */
extern const struct event_message event_envelope;

/* Is it a text that a `printable` field accepts, apart from its length? */
bool event_text_printable(const char *text);
/* Check one value of a FORM_SEGMENT, FORM_TEXT, FORM_SUBJECT or FORM_SCOPE field. Errors:
 * TALLY_E_MALFORMED, with a sentence in `diag` that begins with "the value". */
TALLY_NODISCARD enum tally_err event_field_check_text(const struct event_field *field,
                                                      const char *value,
                                                      struct tally_diag *diag);
/* Validate a canonical event. `cut` means a denied event that was truncated, without payload
 * and lists. Errors: TALLY_E_MALFORMED; the diag names the field and the remedy. */
TALLY_NODISCARD enum tally_err event_check(const struct Tally__Event *event, bool cut,
                                           struct tally_diag *diag);
/* Visit the values of a generated struct, which may be NULL, at any depth. Absent values are
 * visited too, but parts are only entered. */
typedef void event_field_fn(const struct event_field *row, const void *value, void *context);
void event_fields_visit(const void *message, const struct event_message *rows,
                        event_field_fn *visit, void *context);
/* Does the field hold a list? */
bool event_field_is_list(const struct event_message *message, const struct event_field *field);
/* Return value number `n` of an enum field, in numerical order, by its JSON name, such as
 * "BASE_STATUS_REVOKED"; NULL past the last one. *ret_word (NULL is accepted) gets the name
 * without the enum's prefix, such as "REVOKED". */
const char *event_field_value(const struct event_message *message,
                              const struct event_field *field, size_t n, const char **ret_word);

/* Messages that several payloads have. */
extern const struct event_message event_part_decimal, event_part_metric, event_part_effort,
    event_part_artifact, event_part_ref, event_part_commitment, event_part_threshold;

#endif
