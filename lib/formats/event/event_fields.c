#include "formats/event/event_fields.h"

#include <string.h>

#include "base/assert.h"
#include "base/limits.h"
#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/rows/rows.h"

static const struct event_field decimal[] = {
    FIELD_NUMBER("value", 0, 0, "125", "the digits of the number, as an integer"),
    FIELD_NUMBER("exponent", 0, 0, "-3", "the power of ten; the number is value * 10^exponent"),
};
const struct event_message event_part_decimal = EVENT_MESSAGE(decimal, decimal);

static const struct event_field metric[] = {
    FIELD_TEXT("name", "accuracy",
               "the name of the metric; below feature level 4 it must be a path segment",
               .printable = true, .max = LIMIT_METRIC_NAME_SIZE),
    FIELD_PART("value", &event_part_decimal, "the measured value"),
    FIELD_TEXT("group", NULL,
               "the group that was measured, such as sex=female; absent for the overall value; "
               "needs feature level 4",
               MAYBE, .printable = true, .max = LIMIT_METRIC_NAME_SIZE),
};
const struct event_message event_part_metric = EVENT_MESSAGE(metric, metric);

/* A payload with a list of these must also check it with thresholds_fault(). */
static const struct event_field threshold[] = {
    FIELD_TEXT("name", "accuracy", "the name of the metric", .printable = true,
               .max = LIMIT_METRIC_NAME_SIZE),
    FIELD_TEXT("group", NULL, "the group whose value is limited; absent for the overall value",
               MAYBE, .printable = true, .max = LIMIT_METRIC_NAME_SIZE),
    FIELD_ENUM("kind", "how the value is compared with the limit"),
    FIELD_PART("limit", &event_part_decimal, "the limit"),
};
const struct event_message event_part_threshold = EVENT_MESSAGE(threshold, threshold);

static const struct event_field effort[] = {
    FIELD_PART("compute_flop", &event_part_decimal,
               "the number of floating-point operations in this run"),
    FIELD_NUMBER("energy_wh", 0, 0, "5200",
                 "the energy used, in watt-hours; 0 means not measured"),
    FIELD_NUMBER("duration_ms", 0, 0, "7200000", "the duration of the run, in milliseconds"),
};
const struct event_message event_part_effort = EVENT_MESSAGE(effort, effort);

static const struct event_field alias[] = {
    FIELD_SEGMENT("kind", "oci", "the kind of identifier, such as oci or git"),
    FIELD_BYTES("digest", 1, 64, "the artifact's digest under that kind of identifier"),
};
static const struct event_message part_alias = EVENT_MESSAGE(alias, alias);

static const struct event_field artifact[] = {
    FIELD_SEGMENT("role", "weights",
                  "the artifact's role for the subject; each role may appear once"),
    FIELD_HASH("manifest_root",
               "the manifest root that identifies the artifact; see 'tally adapter root'"),
    FIELD_NUMBER("size", 0, 0, "4096", "the total size of its files, in bytes"),
    FIELD_NUMBER("file_count", 0, 0, "3", "the number of files"),
    FIELD_TEXT("media_type", NULL, "the artifact's media type", MAYBE),
    FIELD_PART("aliases", &part_alias, "other identifiers of the same artifact", MAYBE),
};
const struct event_message event_part_artifact = EVENT_MESSAGE(artifact, artifact);

static const struct event_field ref[] = {
    FIELD_ENUM("rel", "the relation to the referenced event"),
    FIELD_HASH("event_hash", "the hash of the referenced event"),
};
const struct event_message event_part_ref = EVENT_MESSAGE(ref, ref);

static const struct event_field commitment[] = {
    FIELD_SEGMENT("kind", "note", "the kind of data that is committed to"),
    FIELD_HASH("hash", "H(tag || salt || data); the salt is not stored in the ledger"),
    FIELD_TIME("erase_not_before_ms", NULL, "the earliest time at which the data may be erased",
               MAYBE),
};
const struct event_message event_part_commitment = EVENT_MESSAGE(commitment, commitment);

static const struct event_field required_signer[] = {
    FIELD_HASH("key_id", "H(\"tally/key/v1\" || 0x00 || public key) for a key of 32 bytes, or "
                         "H(\"tally/key/v2\" || 0x00 || public key) for a longer, typed key"),
    FIELD_ENUM("meaning", "the meaning of this key's signature"),
};
static const struct event_message part_signer = EVENT_MESSAGE(required_signer, required_signer);

/* 'tally append' fills in the fields that are optional here but required on the wire
 * (event_check.c). */
static const struct event_field envelope[] = {
    FIELD("schema", FORM_NUMBER, "the version of the event schema, which is 1", MAYBE, .min = 1,
          .max = 1),
    FIELD_BYTES("ledger_id", 32, 32, "the id of the ledger that the event is for", MAYBE),
    FIELD_BYTES("event_id", 16, 16, "a version 7 UUID; an actor may use each id once", MAYBE),
    FIELD_SUBJECT("subject", SUBJECT_ANY, NULL, "the subject that the event is about"),
    FIELD_HASH("expected_head", "the hash of the subject's latest change", MAYBE),
    FIELD_SUBJECT("actor", SUBJECT_PRINCIPAL, NULL,
                  "the principal that acts; \"\" means the root keys acting together", MAYBE),
    FIELD_SUBJECT("on_behalf_of", SUBJECT_PRINCIPAL, NULL,
                  "the principal that the actor acts for, which must also sign", MAYBE),
    FIELD_PART("required_signers", &part_signer,
               "the 1 to 8 keys that must sign, sorted by key id", MAYBE),
    FIELD_TIME("claimed_time_ms", NULL,
               "the time on the client's clock; only the rule late_event reads it", MAYBE),
    FIELD_PART("artifacts", &event_part_artifact, "the artifacts that the event refers to",
               MAYBE),
    FIELD_PART("refs", &event_part_ref, "references to other events", MAYBE),
    FIELD_PART("commitments", &event_part_commitment,
               "salted hashes of data that is kept outside the ledger", MAYBE),
    FIELD_SEGMENT("reason", NULL, "a short code that gives the reason for the event", MAYBE),
    FIELD_ENUM("retention", "the retention class of the event", MAYBE),
    FIELD_ENUM("data_class", "the data classification of the event", MAYBE),
};
const struct event_message event_envelope = EVENT_MESSAGE(event, envelope);

const struct event_message *event_payload(enum event_type type)
{
    return event_type_info(type)->payload;
}

static const ProtobufCFieldDescriptor *descriptor_of(const struct event_message *message,
                                                     const struct event_field *field)
{
    const ProtobufCFieldDescriptor *found =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, field->name);

    ASSERT(found != NULL);
    return found;
}

/* The recursion is bounded: payloads nest a few levels and have no cycles. */
// NOLINTNEXTLINE(misc-no-recursion)
void event_fields_visit(const void *message, const struct event_message *rows,
                        event_field_fn *visit, void *context)
{
    for (size_t i = 0; message != NULL && i < rows->fields_count; i++) {
        const ProtobufCFieldDescriptor *field = &rows->descriptor->fields[i];
        const struct event_field *row = &rows->fields[i];
        size_t count;
        const uint8_t *at = canon_values(message, field, &count);

        for (; count > 0; count--, at += canon_value_size(field))
            if (row->form == FORM_PART)
                event_fields_visit(*(void *const *)at, row->part, visit, context);
            else
                visit(row, at, context);
    }
}

bool event_text_printable(const char *text)
{
    const char *at = text;

    while (*at >= ' ' && *at <= '~') at++;
    return *at == '\0' && at > text && text[0] != ' ' && at[-1] != ' ';
}

bool event_field_is_list(const struct event_message *message, const struct event_field *field)
{
    return descriptor_of(message, field)->label == PROTOBUF_C_LABEL_REPEATED;
}

/* The first value of every enum is <its name>_UNSPECIFIED. */
const char *event_field_value(const struct event_message *message,
                              const struct event_field *field, size_t n, const char **ret_word)
{
    const ProtobufCEnumDescriptor *values = descriptor_of(message, field)->descriptor;
    const size_t prefix = strlen(values->values[0].name) - strlen("UNSPECIFIED");

    ASSERT(field->form == FORM_ENUM);
    if (n + 1 >= values->n_values) return NULL;
    if (ret_word != NULL) *ret_word = values->values[n + 1].name + prefix;
    return values->values[n + 1].name;
}
