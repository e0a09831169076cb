/* rows - Macros for defining event types. Internal to lib/formats/event.
 *
 * An event type consists of its payload in proto/event.proto, one row for each payload field,
 * and one EVENT_TYPE row. Omitted members are 0, so a row lists only what is special. */
#ifndef ROWS_ROWS_H
#define ROWS_ROWS_H

#include "base/limits.h"
#include "formats/event/event.h"
#include "formats/event/event_fields.h"
#include "formats/event/level.h"
#include "formats/event/roles.h"

/* The roles that may append a type (event_type_info.roles). */
enum {
    ANYBODY = 1 << ROLE_NONE, /* no role is needed; the type's own rules decide */
    ADMIN = 1 << ROLE_ADMIN,
    AUTHOR = 1 << ROLE_AUTHOR,
    EVALUATOR = 1 << ROLE_EVALUATOR,
    APPROVER = 1 << ROLE_APPROVER,
    DEPLOYER = 1 << ROLE_DEPLOYER,
    AUDITOR = 1 << ROLE_AUDITOR,
};

/* Every payload in proto/event.proto needs a row; a missing one is a link error. */
#define X(NAME, name, number)                                                                  \
    extern const struct event_type_info event_type_##name;                                     \
    enum { event_number_##name = (number) };
EVENT_TYPE_TABLE(X)
#undef X

/* Define a type. Its array of field rows must come first and have the payload's name. The
 * arguments after the description are members of event_type_info, such as .subject =
 * SUBJECT_MODEL. */
#define EVENT_TYPE(payload_name, type_name, says, ...)                                         \
    static const struct event_message payload_name##_rows =                                    \
        EVENT_MESSAGE(payload_name, payload_name);                                             \
    const struct event_type_info event_type_##payload_name = {                                 \
        .type = (enum event_type)event_number_##payload_name,                                  \
        .name = (type_name),                                                                   \
        .text = (says),                                                                        \
        .payload = &payload_name##_rows,                                                       \
        __VA_ARGS__}
/* Define an element of .refs. The last arguments are the allowed target types, or 0 for any. */
#define REF(relation, flags_, says, ...)                                                       \
    {                                                                                          \
        .rel = (relation), .flags = (flags_), .text = (says), .targets = { __VA_ARGS__ }       \
    }

/* Define a field: its name in proto/event.proto, an example (for most forms), its description,
 * and then modifiers such as MAYBE. */
#define FIELD(n, f, t, ...)   {.name = (n), .form = (f), .text = (t), __VA_ARGS__}
#define FIELD_HASH(n, t, ...) FIELD(n, FORM_HASH, t, __VA_ARGS__)
#define FIELD_KEY(n, t, ...)  FIELD(n, FORM_KEY, t, __VA_ARGS__)
#define FIELD_BYTES(n, low, high, t, ...)                                                      \
    FIELD(n, FORM_BYTES, t, .min = (low), .max = (high), __VA_ARGS__)
#define FIELD_ENUM(n, t, ...)       FIELD(n, FORM_ENUM, t, __VA_ARGS__)
#define FIELD_SEGMENT(n, e, t, ...) FIELD(n, FORM_SEGMENT, t, .example = (e), __VA_ARGS__)
#define FIELD_TEXT(n, e, t, ...)    FIELD(n, FORM_TEXT, t, .example = (e), __VA_ARGS__)
#define FIELD_SUBJECT(n, k, e, t, ...)                                                         \
    FIELD(n, FORM_SUBJECT, t, .kind = (k), .example = (e), __VA_ARGS__)
#define FIELD_SCOPE(n, e, t, ...) FIELD(n, FORM_SCOPE, t, .example = (e), __VA_ARGS__)
/* From `low` to `high`; 0, 0: any, and 0 is the same as absent. */
#define FIELD_NUMBER(n, low, high, e, t, ...)                                                  \
    FIELD(n, FORM_NUMBER, t, .optional = (low) == 0, .min = (low), .max = (high),              \
          .example = (e), __VA_ARGS__)
#define FIELD_TIME(n, e, t, ...) FIELD(n, FORM_TIME, t, .min = 1, .example = (e), __VA_ARGS__)
#define FIELD_FLAG(n, t, ...)    FIELD(n, FORM_FLAG, t, .optional = true, __VA_ARGS__)
#define FIELD_PART(n, m, t, ...) FIELD(n, FORM_PART, t, .part = (m), __VA_ARGS__)
#define MAYBE                    .optional = true /* it may be absent */
#define SHOWN                    .example = ""    /* included in examples although optional */
/* A list in ascending order, without duplicates. */
#define SORTED .sorted = true
/* A single hash, directly in a payload, that is the SHA-256 of a document. */
#define DOCUMENT .document = true

/* Copy the value into a member of struct event for rules to use. The member is a number or enum
 * (uint32_t, uint64_t), a string (const char *), a struct tally_hash, a key or a struct bytes.
 * A flag or sub-message becomes a bool for its presence, and a list of enums becomes a bit set
 * (uint32_t). */
#define INTO(member)                                                                           \
    .into = offsetof(struct event, member), .into_size = sizeof(((struct event *)0)->member)
/* The same for a list of hashes, keys or strings: a pointer, and a length <member>_count. */
#define INTO_LIST(member) INTO(member), .into_count = offsetof(struct event, member##_count)
/* The same for a struct with the members `items` and `count`. */
/* NOLINTNEXTLINE(bugprone-macro-parentheses): offsetof() takes no parentheses. */
#define INTO_ITEMS(list) INTO(list.items), .into_count = offsetof(struct event, list.count)

/* The fields `tool` and `samples` of a payload with metrics. */
#define FIELD_TOOL                                                                             \
    FIELD_TEXT("tool", NULL, "the measuring tool and its version; needs feature level 4",      \
               MAYBE, .printable = true, .max = LIMIT_METRIC_NAME_SIZE, INTO(tool))
#define FIELD_SAMPLES                                                                          \
    FIELD_NUMBER("samples", 0, METRIC_SAMPLES_MAX, NULL,                                       \
                 "the number of samples that were measured; needs feature level 5",            \
                 INTO(metrics.samples))

/* The rows of a message, an array of them. */
#define EVENT_MESSAGE(message, rows)                                                           \
    {&tally__##message##__descriptor, rows, sizeof(rows) / sizeof(rows)[0]}

#endif
