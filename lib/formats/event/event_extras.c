#include "formats/event/event_extras.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/text/out_values.h"
#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/event_fields.h"

/* Returns the event's message in a new arena, which the caller closes in any case. The bytes
 * were decoded before, so NULL means that there is no memory. */
static const Tally__Event *unpack(const struct event *event, struct arena **ret_arena)
{
    ProtobufCMessage *message = NULL;
    enum tally_err err = arena_open(0, ret_arena);

    if (err == TALLY_OK)
        err = canon_unpack(&tally__event__descriptor, event->bytes, *ret_arena, &message, NULL);
    return err == TALLY_OK ? (const Tally__Event *)message : NULL;
}

/* ---- fields ---- */

static void copy_effort(const Tally__Effort *from, struct event_effort *to)
{
    if (from == NULL) return;
    to->energy_wh = from->energy_wh;
    to->duration_ms = from->duration_ms;
    if (from->compute_flop == NULL) return;
    to->compute_flop.value = from->compute_flop->value;
    to->compute_flop.exponent = from->compute_flop->exponent;
}

static void copy_extras(enum event_type type, const Tally__Event *from, struct event_extras *to)
{
    switch (type) {
    case EVENT_RUN_COMPLETED:
        copy_effort(from->run_completed->effort, &to->effort);
        break;
    case EVENT_RUN_FAILED:
        copy_effort(from->run_failed->effort, &to->effort);
        break;
    case EVENT_RISK_ASSESSED:
        to->cumulative_ratio_ppm = from->risk_assessed->cumulative_ratio_ppm;
        break;
    case EVENT_DEPLOYMENT_OBSERVED:
        (void)snprintf(to->claimed_version, sizeof to->claimed_version, "%s",
                       from->deployment_observed->claimed_version);
        break;
    default:
        break;
    }
}

enum tally_err event_extras_read(const struct event *event, struct event_extras *ret_extras)
{
    struct arena *arena = NULL;
    const Tally__Event *message = unpack(event, &arena);
    const enum tally_err err = message == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    *ret_extras = (struct event_extras){.claimed_version = ""};
    if (message != NULL) copy_extras(event->type, message, ret_extras);
    arena_close(arena);
    return err;
}

/* ---- texts ---- */

struct text_visitor {
    event_text_fn *visit;
    void *context;
};

/* Returns NULL for a value that is not visited. */
static const char *value_text(enum field_form form, const void *value, char hex[OUT_HEX_SIZE])
{
    switch (form) {
    case FORM_HASH:
    case FORM_KEY:
    case FORM_BYTES: {
        const ProtobufCBinaryData *bytes = value;

        return bytes->len == TALLY_HASH_BYTES ? out_hex(bytes->data, hex) : NULL;
    }
    case FORM_SEGMENT:
    case FORM_TEXT:
    case FORM_SUBJECT:
    case FORM_SCOPE:
        return *(const char *const *)value;
    default:
        return NULL;
    }
}

static void visit_value(const struct event_field *field, const void *value, void *context)
{
    const struct text_visitor *visitor = context;
    char hex[OUT_HEX_SIZE];
    const char *text = value_text(field->form, value, hex);

    if (text != NULL && text[0] != '\0') visitor->visit(visitor->context, text);
}

enum tally_err event_payload_texts(const struct event *event, event_text_fn *visit,
                                   void *context)
{
    struct text_visitor visitor = {visit, context};
    struct arena *arena = NULL;

    if (event_type_info(event->type) == NULL) return TALLY_OK;
    const Tally__Event *message = unpack(event, &arena);
    const enum tally_err err = message == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    if (message != NULL) /* the payloads share one pointer */
        event_fields_visit(message->ledger_genesis, event_payload(event->type), visit_value,
                           &visitor);
    arena_close(arena);
    return err;
}

/* ---- names ---- */

static const char *enum_name(const ProtobufCEnumDescriptor *descriptor, uint32_t number)
{
    const ProtobufCEnumValue *value =
        protobuf_c_enum_descriptor_get_value(descriptor, (int)number);

    ASSERT(value != NULL);
    return value->name;
}

const char *event_breakglass_action_name(uint32_t action)
{
    return enum_name(&tally__breakglass_action__descriptor, action);
}

const char *event_finding_name(uint32_t finding)
{
    return enum_name(&tally__finding__descriptor, finding);
}

const char *event_monitoring_kind_name(uint32_t kind)
{
    return enum_name(&tally__monitoring_kind__descriptor, kind);
}
