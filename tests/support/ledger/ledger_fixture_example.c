#include "support/ledger/ledger_fixture_example.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "support/event_text.h"

/* The payload that the spec gives, or the example, as a message; its envelope is not complete.
 */
static Tally__Event *example_of(struct fixture *fixture, const struct fixture_spec *spec)
{
    ProtobufCMessage *message = NULL;
    struct bytes json = {0}, bytes = {0};
    struct tally_diag diag = {""};

    if (spec->payload != NULL)
        json = bytes_of(spec->payload, strlen(spec->payload));
    else
        ASSERT(message_json_text(event_example(spec->type), true, fixture->arena, &json) ==
               TALLY_OK);
    if (event_text_encode(json, fixture->arena, &bytes, &diag) != TALLY_OK) {
        fprintf(stderr, "%.*s: %s\n", (int)json.size, (const char *)json.data, diag.text);
        UNREACHABLE("a wrong payload in a test");
    }
    ASSERT(canon_unpack(&tally__event__descriptor, bytes, fixture->arena, &message, NULL) ==
           TALLY_OK);
    return (Tally__Event *)message;
}

static void adjust(const struct fixture_spec *spec, Tally__Event *event)
{
    static struct tally_hash output;
    ProtobufCBinaryData root = {0};

    if (spec->manifest_root != NULL) {
        root = canon_data(spec->manifest_root->bytes, sizeof spec->manifest_root->bytes);
    }
    switch (spec->type) {
    case EVENT_RUN_COMPLETED: /* what version.registered registers */
        output = fixture_hash(1);
        event->run_completed->output_root =
            root.len > 0 ? root : canon_data(output.bytes, sizeof output.bytes);
        return;
    case EVENT_RISK_ASSESSED:
        if (root.len > 0) event->risk_assessed->manifest_root = root;
        return;
    case EVENT_ATTESTATION_ATTACHED:
        event->attestation_attached->manifest_root = root;
        return;
    case EVENT_ORGANISATION_REGISTERED:
        if (event_subject_kind(event->subject, NULL) == SUBJECT_UNIT) {
            event->organisation_registered->kind =
                TALLY__ORGANISATION_KIND__ORGANISATION_KIND_UNIT;
        }
        if (event_subject_kind(event->subject, NULL) == SUBJECT_SITE) {
            event->organisation_registered->kind =
                TALLY__ORGANISATION_KIND__ORGANISATION_KIND_SITE;
        }
        return;
    case EVENT_ENVIRONMENT_REGISTERED:
        if (spec->parent != NULL) event->environment_registered->site = (char *)spec->parent;
        return;
    case EVENT_ENDPOINT_REGISTERED:
        if (spec->parent != NULL)
            event->endpoint_registered->environment = (char *)spec->parent;
        return;
    case EVENT_CHANGE_REQUESTED:
        event->change_requested->model =
            (char *)(spec->parent != NULL ? spec->parent : "model/m");
        return;
    case EVENT_AUDIT_EXPORTED:
        event->audit_exported->recipient = (char *)(spec->parent != NULL ? spec->parent : "");
        if (spec->to_size > 0) event->audit_exported->to_size = spec->to_size;
        return;
    case EVENT_POLICY_PUBLISHED:
        if (spec->policy.size == 0) return;
        event->policy_published->policy = canon_data(spec->policy.data, spec->policy.size);
        event->policy_published->version = spec->version;
        event->policy_published->delay_ms = spec->delay_ms;
        event->policy_published->previous_digest = spec->previous == NULL
                                                       ? (ProtobufCBinaryData){0}
                                                       : canon_data(spec->previous->bytes, 32);
        return;
    case EVENT_PRINCIPAL_UPDATED:
        event->principal_updated->unit = (char *)(spec->unit != NULL ? spec->unit : "");
        event->principal_updated->site = (char *)(spec->site != NULL ? spec->site : "");
        event->principal_updated->responsible =
            (char *)(spec->responsible != NULL ? spec->responsible : "");
        return;
    case EVENT_MODEL_UPDATED:
        if (spec->owner != NULL) event->model_updated->owner = (char *)spec->owner;
        return;
    default:
        return;
    }
}

void fixture_example_put(struct fixture *fixture, const struct fixture_spec *spec,
                         struct Tally__Event *event)
{
    const Tally__Event *example = example_of(fixture, spec);

    event->payload_case = example->payload_case;
    event->ledger_genesis = example->ledger_genesis; /* whichever member of the union it is */
    if (event->n_commitments == 0) {                 /* principal.named needs one */
        event->n_commitments = example->n_commitments;
        event->commitments = example->commitments;
    }
    if (spec->payload == NULL) adjust(spec, event);
}

const char *fixture_payload_of(struct fixture *fixture, const char *format, va_list arguments)
{
    enum { SIZE = 4096 };
    char *text = arena_zalloc(fixture->arena, 1, SIZE);
    size_t at = 0;

    ASSERT(text != NULL);
    for (; *format != '\0'; format++) {
        ASSERT(at + 256 < SIZE);
        if (*format != '%') {
            text[at++] = *format;
            continue;
        }
        format++;
        if (*format == 'H') {
            const struct tally_hash *hash = va_arg(arguments, const struct tally_hash *);

            bytes_hex(hash->bytes, sizeof hash->bytes, text + at);
        } else if (*format == 's') {
            snprintf(text + at, SIZE - at, "%s", va_arg(arguments, const char *));
        } else {
            ASSERT(*format == 'u');
            snprintf(text + at, SIZE - at, "%llu",
                     (unsigned long long)va_arg(arguments, uint64_t));
        }
        at += strlen(text + at);
    }
    return text;
}

const char *fixture_payload(struct fixture *fixture, const char *format, ...)
{
    const char *text;
    va_list arguments;

    va_start(arguments, format);
    text = fixture_payload_of(fixture, format, arguments);
    va_end(arguments);
    return text;
}
