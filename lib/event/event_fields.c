#include "event/event_fields.h"

#include <string.h>

#include "base/assert.h"
#include "base/limits.h"
#include "event.pb-c.h"
#include "event/rows/rows.h"

static const struct event_field decimal[] = {
    FIELD_NUMBER("value", 0, 0, "125", "digits"),
    FIELD_NUMBER("exponent", 0, 0, "-3", "the number is value * 10^exponent"),
};
const struct event_message event_part_decimal = EVENT_MESSAGE(decimal, decimal);

static const struct event_field metric[] = {
    FIELD_TEXT("name", "accuracy", "what was measured; a path segment below feature level 4",
               .printable = true, .max = LIMIT_METRIC_NAME_SIZE),
    FIELD_PART("value", &event_part_decimal, "the measured value"),
};
const struct event_message event_part_metric = EVENT_MESSAGE(metric, metric);

static const struct event_field effort[] = {
    FIELD_PART("compute_flop", &event_part_decimal, "floating-point operations of this run"),
    FIELD_NUMBER("energy_wh", 0, 0, "5200", "energy in watt-hours; 0: not measured"),
    FIELD_NUMBER("duration_ms", 0, 0, "7200000", "how long it ran"),
};
const struct event_message event_part_effort = EVENT_MESSAGE(effort, effort);

static const struct event_field alias[] = {
    FIELD_SEGMENT("kind", "oci", "what kind of name: oci, git"),
    FIELD_BYTES("digest", 1, 64, "the digest it has there"),
};
static const struct event_message part_alias = EVENT_MESSAGE(alias, alias);

static const struct event_field artifact[] = {
    FIELD_SEGMENT("role", "weights", "what these bytes are to the subject; each role once"),
    FIELD_HASH("manifest_root", "the identity of the bytes: see 'tally adapter root'"),
    FIELD_NUMBER("size", 0, 0, "4096", "bytes of all files"),
    FIELD_NUMBER("file_count", 0, 0, "3", "files"),
    FIELD_TEXT("media_type", NULL, "their media type", MAYBE),
    FIELD_PART("aliases", &part_alias, "other names of the same bytes", MAYBE),
};
const struct event_message event_part_artifact = EVENT_MESSAGE(artifact, artifact);

static const struct event_field ref[] = {
    FIELD_ENUM("rel", "how it relates to that event"),
    FIELD_HASH("event_hash", "the event"),
};
const struct event_message event_part_ref = EVENT_MESSAGE(ref, ref);

static const struct event_field commitment[] = {
    FIELD_SEGMENT("kind", "note", "what it is"),
    FIELD_HASH("hash", "H(tag || salt || bytes); the salt stays off the ledger"),
    FIELD_TIME("erase_not_before_ms", NULL, "it is kept at least so long", MAYBE),
};
const struct event_message event_part_commitment = EVENT_MESSAGE(commitment, commitment);

static const struct event_field required_signer[] = {
    FIELD_HASH("key_id", "H(\"tally/key/v1\" || 0x00 || public key)"),
    FIELD_ENUM("meaning", "in which sense it signs"),
};
static const struct event_message part_signer = EVENT_MESSAGE(required_signer, required_signer);

/* 'tally append' fills in what is optional here and required on the wire (event_check.c). */
static const struct event_field envelope[] = {
    FIELD("schema", FORM_NUMBER, "1", MAYBE, .min = 1, .max = 1),
    FIELD_BYTES("ledger_id", 32, 32, "the ledger it is made for", MAYBE),
    FIELD_BYTES("event_id", 16, 16, "a UUID of version 7; an actor uses it once", MAYBE),
    FIELD_SUBJECT("subject", SUBJECT_ANY, NULL, "what it is about"),
    FIELD_HASH("expected_head", "the hash of the subject's newest change", MAYBE),
    FIELD_SUBJECT("actor", SUBJECT_PRINCIPAL, NULL,
                  "who does it; \"\": the root keys, together", MAYBE),
    FIELD_SUBJECT("on_behalf_of", SUBJECT_PRINCIPAL, NULL, "for whom; who signs, too", MAYBE),
    FIELD_PART("required_signers", &part_signer,
               "the keys that sign, 1 to 8, ascending by key id", MAYBE),
    FIELD_TIME("claimed_time_ms", NULL, "the client's clock; decides nothing", MAYBE),
    FIELD_PART("artifacts", &event_part_artifact, "bytes that it speaks of", MAYBE),
    FIELD_PART("refs", &event_part_ref, "events that it refers to", MAYBE),
    FIELD_PART("commitments", &event_part_commitment,
               "salted hashes of what is kept off the ledger", MAYBE),
    FIELD_SEGMENT("reason", NULL, "a code for why", MAYBE),
    FIELD_ENUM("retention", "how long it has to be kept", MAYBE),
    FIELD_ENUM("data_class", "what its facts may be used for", MAYBE),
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
