#include "server/api/write_schemas.h"

#include <ctype.h>
#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "server/api/read_schemas.h"
#include "server/api/write_request.h"

/* ---- command --------------------------------------------------------------------------- */

const char *command_identifier(const char *prefix, const struct workflow *row,
                               const char *suffix, char to[COMMAND_IDENTIFIER_SIZE])
{
    struct text text = text_begin(to, COMMAND_IDENTIFIER_SIZE);

    text_put(&text, "%s", prefix);
    for (const char *c = row->name; *c != '\0'; c++)
        if (*c != ' ')
            text_put(&text, "%c",
                     c == row->name || c[-1] == ' ' ? toupper((unsigned char)*c) : *c);
    text_put(&text, "%s", suffix);
    return to;
}

/* ---- options ------------------------------------------------------------------------- */

static json_t *describe_words(const struct workflow *row, const struct event_field *field)
{
    char words[WORKFLOW_WORDS_SIZE], word[WORKFLOW_WORDS_SIZE];
    const char *rest = workflow_words(event_payload(row->type), field, words);
    json_t *list = json_array();

    while (text_part(&rest, word, sizeof word))
        (void)json_array_append_new(list, json_string(word + strspn(word, " ")));
    if (workflow_is_none(row, field, "none") && !workflow_word_in(words, "none"))
        (void)json_array_append_new(list, json_string("none"));
    return json_pack("{s:s, s:o}", "type", "string", "enum", list);
}

/* The gateway accepts a string or an integer for each of these options. If `exact` is set, the
 * schema has only the type that suits the option. */
static json_t *describe_plain(const struct workflow *row, const struct workflow_option *option,
                              bool exact)
{
    const struct event_field *field = option->field;

    if (exact && option->max > 0)
        return json_pack("{s:s, s:s, s:I, s:o*}", "type", "integer", "format", "int64",
                         "minimum", (json_int_t)option->min, "maximum",
                         option->max >= INT64_MAX ? NULL
                                                  : json_integer((json_int_t)option->max));
    if (exact && field != NULL && field->form == FORM_ENUM &&
        !event_field_is_list(event_payload(row->type), field))
        return describe_words(row, field);
    json_t *text = json_pack("{s:s, s:i}", "type", "string", "minLength", 1);

    return exact ? text : json_pack("{s:[o, {s:s}]}", "anyOf", text, "type", "integer");
}

static json_t *describe_value(const struct workflow *row, const struct workflow_option *option,
                              bool exact)
{
    const struct event_field *field = option->field;
    const enum remote_form form = remote_form(row, option);

    if (option->flag) return json_pack("{s:s}", "type", "boolean");
    if (form == REMOTE_PLAIN) return describe_plain(row, option, exact);
    const char *pattern = "^[0-9a-f]{64}$";

    if (form == REMOTE_KEY)
        pattern = "^[0-9a-f,]+$";
    else if (field != NULL && event_field_is_list(event_payload(row->type), field))
        pattern = "^([0-9a-f]{64}(,[0-9a-f]{64})*|none)$";
    else if (field != NULL && workflow_is_none(row, field, "none"))
        pattern = "^([0-9a-f]{64}|none)$";
    return json_pack("{s:s, s:s}", "type", "string", "pattern", pattern);
}

static json_t *describe_option(const struct workflow *row, const struct workflow_option *option,
                               bool exact)
{
    const struct event_field *field = option->field;
    const enum remote_form form = remote_form(row, option);
    const char *what = field != NULL ? field->text : option->text;
    char line[2 * WORKFLOW_WORDS_SIZE], words[WORKFLOW_WORDS_SIZE];
    struct text text = text_begin(line, sizeof line);
    json_t *schema = describe_value(row, option, exact);

    text_put(&text, "%s: %s.", option->name, what == NULL ? "the subject of the event" : what);
    if (field != NULL && field->form == FORM_ENUM && json_object_get(schema, "enum") == NULL)
        text_put(&text, " Values: %s.", workflow_words(event_payload(row->type), field, words));
    if (field != NULL && event_field_is_list(event_payload(row->type), field))
        text_put(&text, " Separate several values with commas.");
    if (form == REMOTE_DOCUMENT) text_put(&text, " Give the SHA-256 of an uploaded document.");
    if (form == REMOTE_REPORT) text_put(&text, " The gateway reads it if it was uploaded.");
    (void)json_object_set_new(schema, "description", json_string(line));
    return schema;
}

/* Adds the schema of a command's options to `components`, and returns a reference. */
static json_t *describe_command(const struct workflow *row, bool exact, json_t *components)
{
    json_t *properties = json_object(), *required = json_array();
    char name[WRITE_NAME_SIZE], component[COMMAND_IDENTIFIER_SIZE];
    struct workflow_option option;

    for (size_t n = 0; workflow_option_at(row, n, &option); n++) {
        if (remote_form(row, &option) == REMOTE_REFUSED) continue;
        (void)json_object_set_new(properties, option.name,
                                  describe_option(row, &option, exact));
        if (option.required) (void)json_array_append_new(required, json_string(option.name));
    }
    (void)json_object_set_new(
        components, command_identifier("", row, exact ? "Arguments" : "Options", component),
        json_pack("{s:s, s:s, s:s++, s:o, s:o, s:b}", "type", "object", "x-tally-command",
                  write_command_name(row, name), "description",
                  "The options of the command to ", write_command_summary(row), ".",
                  "properties", properties, "required", required, "additionalProperties", 0));
    return schema_reference(component);
}

static json_t *describe_options(json_t *components)
{
    json_t *choices = json_array();
    const struct workflow *row;

    for (size_t n = 0; (row = write_command_at(n)) != NULL; n++)
        (void)json_array_append_new(choices, describe_command(row, false, components));
    return json_pack("{s:o}", "anyOf", choices);
}

/* The options of any command, in every form that the gateway accepts. */
static const struct api_schema options_schema = {
    "Options",
    "The options of the command, which must match the schema with that x-tally-command. No "
    "option names a file.",
    .build = describe_options};

/* ---- requests ------------------------------------------------------------------------ */

static json_t *narrow(const struct workflow *row, json_t *request, json_t *components)
{
    json_t *properties = json_object_get(request, "properties");
    json_t *options = describe_command(row, true, components);
    const json_t *own =
        json_object_get(components, strrchr(out_text_or_null(options, "$ref"), '/') + 1);

    (void)json_object_set_new(properties, "options", options);
    if (event_type_info(row->type)->artifact == NULL)
        (void)json_object_del(properties, "artifact");
    else if (json_object_get(json_object_get(own, "properties"), "hosted") == NULL)
        (void)json_array_append_new(json_object_get(request, "required"),
                                    json_string("artifact"));
    (void)json_object_set_new(request, "description",
                              json_sprintf("A request to %s.", write_command_summary(row)));
    return request;
}

json_t *command_request_describe(const struct workflow *row, const struct api_schema *general,
                                 const char *suffix, json_t *components)
{
    char name[COMMAND_IDENTIFIER_SIZE];

    json_decref(schema_describe(general, true, components));
    if (json_object_get(components, command_identifier("", row, suffix, name)) == NULL)
        (void)json_object_set_new(
            components, name,
            narrow(row, json_deep_copy(json_object_get(components, general->name)),
                   components));
    return schema_reference(name);
}

/* ---- requests ------------------------------------------------------------------------ */

static const struct api_field file_fields[] = {
    {"path", API_TEXT, .text = "The path below the folder, with / as the separator."},
    {"size", API_NUMBER, .text = "The size in bytes."},
    {"sha256", API_HASH, .text = "The SHA-256 of the content."},
};
static const struct api_schema file_schema = {"ArtifactFile", "One file of an artifact.",
                                              API_FIELDS(file_fields)};

static const struct api_field weights_fields[] = {
    {"primary", API_HASH, .text = "The digests of the weights that a loader would use.",
     .list = true, .min = 1, .max = WEIGHTS_DIGESTS_MAX},
    {"secondary", API_HASH, .text = "The digests of other weights in the folder.",
     .optional = true, .list = true, .max = WEIGHTS_DIGESTS_MAX - 1},
};
static const struct api_schema weights_schema = {
    "WeightDigests",
    "At most 64 distinct digests, by which findings follow repackaged weights.",
    API_FIELDS(weights_fields)};

static const struct api_field artifact_fields[] = {
    {"files", API_OBJECT, .text = "The files, in any order.", .optional = true, .list = true,
     .min = 1, .schema = &file_schema},
    {"manifest_root", API_HASH, .text = "The root, which must agree with `files`.",
     .optional = true},
    {"weights", API_OBJECT,
     .text = "The weight digests of a version or a base, as `tally adapter root --json` prints "
             "them.",
     .optional = true, .schema = &weights_schema},
    {"behaviour", API_HASH,
     .text = "The behaviour digest of a version or a base, as `tally adapter root --json` "
             "prints it. It needs `weights`.",
     .optional = true},
    {"pickle", API_FLAG, .text = "A file of the version can run code when it is loaded.",
     .optional = true},
};
static const struct api_schema artifact_schema = {
    "Artifact", "The folder that a command registers. It needs `files` or `manifest_root`.",
    API_FIELDS(artifact_fields)};

#define EVENT_ID(...)                                                                          \
    {"event_id", API_TEXT, .text = "A UUID of version 7, with or without hyphens.",            \
     .example = "019b7a3e-5c00-7d41-8a55-0c6f2b9e1d37", __VA_ARGS__}
#define OPTIONS                                                                                \
    {"options", API_OBJECT, .text = "The command's options.", .schema = &options_schema}
#define ARTIFACT                                                                               \
    {"artifact", API_OBJECT, .text = "The folder, if the command registers one.",              \
     .optional = true, .schema = &artifact_schema}
#define PUBLIC_KEY                                                                             \
    {"public_key", API_TEXT,                                                                   \
     .text = "The key in hex: 32 bytes of Ed25519, 01 and a P-256 point, or a passkey as it "  \
             "was enrolled."}
#define SKIP_EFFECTS                                                                           \
    {"skip_effects", API_FLAG, .text = "Leave the effects unknown, which is faster.",          \
     .optional = true}

static const struct api_field command_fields[] = {
    EVENT_ID(.optional = false),
    OPTIONS,
    ARTIFACT,
    {"record_denial", API_FLAG, .text = "Record a denial even if only a precondition fails.",
     .optional = true},
    SKIP_EFFECTS,
};
const struct api_schema command_request_schema = {
    "CommandRequest", "An event for the sidecar to sign and record.",
    API_FIELDS(command_fields)};

static const struct api_field signer_fields[] = {
    PUBLIC_KEY,
    {"meaning", API_TEXT, .text = "The meaning of its signature, if it is not the default.",
     .optional = true, .example = "approve"},
};
static const struct api_schema signer_schema = {
    "DraftSigner", "A key that must sign the event.", API_FIELDS(signer_fields)};

/* If the path names the command, the body has all of these members but the first. */
static const struct api_field draft_fields[] = {
    {"command", API_TEXT, .text = "The command, with a hyphen for a space.",
     .example = "model-create"},
    OPTIONS,
    ARTIFACT,
    {"actor", API_TEXT, .text = "The id of the principal that acts.", .example = "ci"},
    {"signers", API_OBJECT, .text = "The keys that must sign. The first is the actor's.",
     .list = true, .min = 1, .max = LIMIT_EVENT_SIGNERS, .schema = &signer_schema},
    EVENT_ID(.optional = true),
};
const struct api_schema draft_request_schema = {
    "DraftRequest", "An event for the gateway to build.", API_FIELDS(draft_fields)};
const struct api_schema named_draft_request_schema = {
    "NamedDraftRequest", "An event for the gateway to build. The path names the command.",
    .fields = draft_fields + 1, .fields_count = COUNT(draft_fields) - 1};

static const struct api_field dry_run_fields[] = {
    {"event", API_BASE64, .text = "The encoded event."},
    SKIP_EFFECTS,
};
const struct api_schema dry_run_request_schema = {"DryRunRequest", "An event to evaluate.",
                                                  API_FIELDS(dry_run_fields)};

static const struct api_field signature_fields[] = {
    PUBLIC_KEY,
    {"signature", API_TEXT,
     .text = "The signature in hex: 64 bytes, DER for ECDSA, or 256 bytes for RS256."},
    {"authenticator_data", API_BASE64, .optional = true,
     .text = "For a passkey: the authenticator data of its assertion."},
    {"client_data", API_BASE64, .optional = true,
     .text = "For a passkey: the client data JSON of its assertion, whose challenge is the "
             "SHA-256 of the message to sign."},
};
static const struct api_schema signature_schema = {
    "BatchSignature", "One signature of a batch.", API_FIELDS(signature_fields)};

static const struct api_field attached_fields[] = {
    {"salt", API_HASH, .text = "The salt of the commitment."},
    {"content", API_BASE64, .text = "The content of the document."},
};
const struct api_schema attached_schema = {
    "BatchDocument", "A document that an event commits to.", API_FIELDS(attached_fields)};

static const struct api_field batch_fields[] = {
    {"events", API_BASE64, .text = "Encoded events that require the same signers.",
     .list = true, .min = 1, .max = WRITE_BATCH_EVENTS_MAX},
    {"signatures", API_OBJECT, .text = "One signature by each required signer.", .list = true,
     .min = 1, .max = LIMIT_EVENT_SIGNERS, .schema = &signature_schema},
    {"documents", API_OBJECT, .text = "Documents to store once their event is allowed.",
     .optional = true, .list = true, .max = WRITE_BATCH_EVENTS_MAX, .schema = &attached_schema},
    SKIP_EFFECTS,
};
const struct api_schema batch_request_schema = {"BatchRequest", "A signed batch.",
                                                API_FIELDS(batch_fields)};

/* ---- responses ----------------------------------------------------------------------- */

#define NOTES   {"notes", API_TEXT, .text = "Notes and warnings for people.", .list = true}
#define VERDICT {"verdict", API_TEXT, .text = "This is allow or deny."}
#define RULES                                                                                  \
    {"failed_rules", API_OBJECT, .text = "The rules that deny the event.", .list = true,       \
     .schema = &rule_schema}
#define UNWITNESSED                                                                            \
    {"unwitnessed", API_FLAG,                                                                  \
     .text = "The receipt still lacks the outside witnesses that the trust file requires. "    \
             "Get it later from `/v1/receipts/{index}?witnessed=true`.",                       \
     .optional = true}
#define EFFECTS(...)                                                                           \
    {"effects", API_OBJECT,                                                                    \
     .text = "What the event changes for the artifacts that are serving.",                     \
     .schema = &effects_schema, __VA_ARGS__}
#define EXPECTED                                                                               \
    {"expected", API_OBJECT, .text = "The result of a dry run.", .schema = &expected_schema}
#define RECEIPT "The text of a .tlog-proof file, which the gateway has verified."

static const struct api_field salt_fields[] = {
    {"kind", API_TEXT, .text = "The kind of the event's commitment."},
    {"hash", API_HASH, .text = "The commitment."},
    {"salt", API_HASH, .text = "Its salt, which is as secret as the content."},
};
static const struct api_schema salt_schema = {"Salt", "The salt of a commitment.",
                                              API_FIELDS(salt_fields)};

/* An outcome has all of these members but the last two. */
static const struct api_field result_fields[] = {
    {"index", API_NUMBER, .text = "The index of the event's record."},
    {"time_ms", API_NUMBER, .text = "The time of the record, in milliseconds since 1970."},
    {"time", API_TIME, .text = "The same time as text."},
    VERDICT,
    RULES,
    {"event_hash", API_HASH, .text = "The hash of the recorded event."},
    {"receipt", API_TEXT, .text = RECEIPT},
    UNWITNESSED,
    EFFECTS(.optional = false),
    NOTES,
    {"salts", API_OBJECT, .text = "The salts of a stop's documents, if they were not stored.",
     .optional = true, .list = true, .schema = &salt_schema},
};
const struct api_schema command_result_schema = {"CommandResult", "The record of a command.",
                                                 API_FIELDS(result_fields)};
static const struct api_schema outcome_schema = {"Outcome", "The record of one event.",
                                                 .fields = result_fields,
                                                 .fields_count = COUNT(result_fields) - 2};

static const struct api_field outcomes_fields[] = {
    {"outcomes", API_OBJECT, .text = "The records, in the order of the events.", .list = true,
     .schema = &outcome_schema},
    NOTES,
};
const struct api_schema batch_result_schema = {"BatchResult", "The records of a batch.",
                                               API_FIELDS(outcomes_fields)};

static const struct api_field denial_fields[] = {
    {"recorded", API_FLAG, .text = "The ledger has recorded the denial."},
    {"index", API_NUMBER, .text = "The index of a command's recorded denial.",
     .optional = true},
    {"time", API_TIME, .text = "The time of that record.", .optional = true},
    {"time_ms", API_NUMBER, .text = "The same in milliseconds since 1970.", .optional = true},
    {"event_hash", API_HASH, .text = "The hash of its event.", .optional = true},
    {"verdict", API_TEXT, .text = "Its verdict, which is deny.", .optional = true},
    {"receipt", API_TEXT, .text = RECEIPT, .optional = true},
    UNWITNESSED,
    {"outcomes", API_OBJECT, .text = "The records of a batch.", .optional = true, .list = true,
     .schema = &outcome_schema},
    {"why", API_TEXT, .text = "The facts behind the denial, if they are known.",
     .optional = true},
    EFFECTS(.optional = true),
};
const struct api_schema denial_schema = {"Denial", "Further members of a denial.",
                                         API_FIELDS(denial_fields)};

static const struct api_field expected_fields[] = {
    {"verdict", API_TEXT,
     .text = "This is allow or deny, or unknown for the draft of a stop whose dry run failed."},
    RULES,
    {"precondition", API_FLAG, .text = "Only preconditions fail, which the caller can fix."},
    {"why", API_TEXT, .text = "The facts behind the decision, or an empty string."},
    EFFECTS(.optional = false),
    {"remarks", API_TEXT, .text = "How an allowed event misses its purpose, for people.",
     .list = true},
};
const struct api_schema expected_schema = {
    "ExpectedDecision", "The decision that the event would get now. It is not a promise.",
    API_FIELDS(expected_fields)};

static const struct api_field command_dry_run_fields[] = {EXPECTED, NOTES};
const struct api_schema command_dry_run_schema = {"CommandDryRun", "The dry run of a command.",
                                                  API_FIELDS(command_dry_run_fields)};

static const struct api_field batch_dry_run_fields[] = {
    {"expected", API_OBJECT, .text = "The results, in the order of the events.", .list = true,
     .schema = &expected_schema},
};
const struct api_schema batch_dry_run_schema = {"BatchDryRun", "The dry run of a batch.",
                                                API_FIELDS(batch_dry_run_fields)};

static const struct api_field drafted_fields[] = {
    {"event", API_BASE64, .text = "The encoded event. Decode and check it before you sign."},
    EXPECTED,
    {"salts", API_OBJECT, .text = "The salts of the commitments that the gateway added.",
     .list = true, .schema = &salt_schema},
    NOTES,
};
const struct api_schema draft_result_schema = {"Draft", "An unsigned event.",
                                               API_FIELDS(drafted_fields)};
