#include "formats/event/event_registration.h"

#include <string.h>

#include "base/text/text.h"
#include "event.pb-c.h"
#include "formats/event/canon.h"

static enum tally_err take_config(const Tally__ConfigView *view, struct arena *arena,
                                  struct event_registration *registration)
{
    if (view->raw_digest.len != TALLY_HASH_BYTES) return TALLY_E_MALFORMED;
    struct event_config *config = arena_alloc(arena, sizeof *config);

    if (config == NULL) return TALLY_E_NO_MEMORY;
    *config = (struct event_config){
        .schema = text_or_null(view->schema),
        .method = text_or_null(view->method),
        .base_name = text_or_null(view->base_name),
        .base_revision = text_or_null(view->base_revision),
        .rank = view->rank,
        .target_modules = (const char *const *)view->target_modules,
        .target_modules_count = view->n_target_modules,
        .target_pattern = text_or_null(view->target_pattern),
    };
    memcpy(config->raw_digest.bytes, view->raw_digest.data, TALLY_HASH_BYTES);
    if (view->alpha != NULL) {
        config->has_alpha = true;
        config->alpha.value = view->alpha->value;
        config->alpha.exponent = view->alpha->exponent;
    }
    registration->config = config;
    return TALLY_OK;
}

/* The media type of an artifact can name its location (RFC 2017). */
static enum tally_err take_location(const char *media_type, struct arena *arena,
                                    struct event_registration *registration)
{
    static const char external[] = "message/external-body; access-type=URL; URL=\"";

    if (!text_begins(media_type, external)) return TALLY_OK;
    const char *url = media_type + strlen(external);

    registration->location = arena_printf(arena, "%.*s", (int)strcspn(url, "\""), url);
    return registration->location == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err event_registration(const struct event *event, struct arena *arena,
                                  struct event_registration *ret_registration)
{
    ProtobufCMessage *message = NULL;

    *ret_registration = (struct event_registration){0};
    if (event->type != EVENT_VERSION_REGISTERED) return TALLY_E_MALFORMED;
    enum tally_err err =
        canon_unpack(&tally__event__descriptor, event->bytes, arena, &message, NULL);

    if (err != TALLY_OK) return err;
    const Tally__Event *decoded = (const Tally__Event *)message;
    const Tally__ConfigView *config = decoded->version_registered->config;

    if (config != NULL) err = take_config(config, arena, ret_registration);
    if (err == TALLY_OK && decoded->n_artifacts > 0)
        err = take_location(decoded->artifacts[0]->media_type, arena, ret_registration);
    return err;
}
