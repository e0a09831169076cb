/* schemas - The abbreviations for the tables of schema.h, and the schemas that several files
 * share.
 *
 * A schema stands beside the code that builds or decodes its JSON. The builders that the API
 * shares with commands are in lower layers, so their schemas have one file for each subject. */
#ifndef API_SCHEMAS_H
#define API_SCHEMAS_H

#include "server/api/schema.h"

#define TEXT(name, ...)     {name, API_TEXT, .text = __VA_ARGS__}
#define HASH(name, ...)     {name, API_HASH, .text = __VA_ARGS__}
#define TIME(name, ...)     {name, API_TIME, .text = __VA_ARGS__}
#define FLAG(name, ...)     {name, API_FLAG, .text = __VA_ARGS__}
#define NUMBER(name, ...)   {name, API_NUMBER, .text = __VA_ARGS__}
#define BASE64(name, ...)   {name, API_BASE64, .text = __VA_ARGS__}
#define PART(name, of, ...) {name, API_OBJECT, .schema = (of), .text = __VA_ARGS__}
#define LIST(name, of, ...) PART(name, of, __VA_ARGS__, .list = true)
#define MAYBE               .optional = true
#define OR_NULL             .nullable = true

/* The keys of facts_json_put_demand(). */
#define DEMAND_FACT_FIELDS                                                                     \
    TEXT("kind", "The key of a clause in the policy language, such as approvals; finding or "  \
                 "proof_size for a built-in requirement; or other."),                          \
        TEXT("lack",                                                                           \
             "The kind of the shortfall: count, request, threshold, missing, failure or "      \
             "other. It is absent if the requirement is met.",                                 \
             MAYBE),                                                                           \
        NUMBER("found", "With the lack count, the approvals that count.", MAYBE),              \
        NUMBER("needed", "With the lack count, the approvals that the clause requires.",       \
               MAYBE),                                                                         \
        FLAG("by_class",                                                                       \
             "The text of the shortfall says which data class makes the rule apply.", MAYBE),  \
        NUMBER("valid_for_ms", "For valid_for, the lifetime of the approval.", MAYBE),         \
        NUMBER("record", "For a finding, the index of its record.", MAYBE),                    \
        TEXT("subject",                                                                        \
             "For a finding, the input through which it reaches the version. With the lack "   \
             "missing or failure, an input that does not meet the clause.",                    \
             MAYBE)

/* The members of a warning that come from its cause. */
#define WARNING_FACT_FIELDS                                                                    \
    TEXT("subject", "The subject of that record, such as the incident.", MAYBE),               \
        TEXT("suite", "The suite of the result that caused it.", MAYBE),                       \
        TEXT("runs_on", "The weights through which it reaches an application.", MAYBE),        \
        TEXT("unmet", "What the approval lacks under a stricter policy or tier, for people.",  \
             MAYBE),                                                                           \
        TIME("deadline", "When it ends the approval.", MAYBE),                                 \
        NUMBER("deadline_ms", "The same in milliseconds since 1970.", MAYBE)

/* Defines the schema `id` with these fields. Only SHARED_SCHEMA has external linkage. */
#define SCHEMA(id, name, text, ...)                                                            \
    static const struct api_field id##_fields[] = {__VA_ARGS__};                               \
    static const struct api_schema id = {name, text, API_FIELDS(id##_fields)}
#define SHARED_SCHEMA(id, name, text, ...)                                                     \
    static const struct api_field id##_fields[] = {__VA_ARGS__};                               \
    const struct api_schema id = {name, text, API_FIELDS(id##_fields)}

/* status_schemas.c */
extern const struct api_schema answer_schema, brief_answer_schema, environment_answer_schema,
    check_warning_schema, cause_schema, task_schema, live_schema, status_schema, effects_schema,
    rule_schema;
/* review_schemas.c, and routes_diff.c for the last one */
extern const struct api_schema pending_schema, decided_schema, document_view_schema,
    facts_schema, version_in_use_schema, diff_inputs_schema, diff_training_schema, diff_schema;
/* record_schemas.c */
extern const struct api_schema record_schema, adapter_config_schema;

#endif
