/* Implements tally_service_record(), which also records the companions of a stop
 * (client/workflow/forms/companions.h). They pass through the service like any other event, so
 * they get its outbox and its verified receipts. */
#include <jansson.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/json_tree.h"
#include "base/text/text.h"
#include "client/recorder/recorder.h"
#include "client/recorder/recorder_internal.h"
#include "client/workflow/forms/companions.h"
#include "formats/event/draft.h"
#include "formats/event/json/event_json.h"

/* The service signs every event with all of its keys. */
static enum tally_err send_companion(void *context, const struct event *event,
                                     struct companion *companion, struct tally_diag *diag)
{
    const struct tally_recorded *recorded = nullptr;

    SCOPED_ARENA(arena, diag);
    json_auto_t *draft = event_json_tree(event->bytes, arena);

    if (json_object_del(draft, "required_signers") != 0) return TALLY_E_NO_MEMORY;
    SCOPED(scoped_free) char *text = json_tree_text(draft, JSON_COMPACT);

    if (text == nullptr) return TALLY_E_NO_MEMORY;
    const enum tally_err err = recorder_record(context, text, &recorded, diag);
    const bool is_allowed = recorded != nullptr && (err == TALLY_OK || err == TALLY_E_QUORUM);

    if (is_allowed) {
        companion->index = recorded->index;
        memcpy(companion->hash.bytes, recorded->event_hash, sizeof companion->hash.bytes);
    }
    tally_recorded_free(recorded);
    return is_allowed ? TALLY_OK : err;
}

/* `diag` is short, so it gets the failures first. */
static void describe(const struct companions *companions, struct tally_diag *diag)
{
    if (diag == nullptr || companions->count == 0) return;
    const struct tally_diag earlier = *diag;
    struct text text = text_begin(diag->text, sizeof diag->text);

    for (enum companion_state state = COMPANION_FAILED; state > COMPANION_READY; state--)
        for (uint32_t i = 0; i < companions->count; i++)
            if (companions->items[i].state == state)
                text_put(&text, "%s%s", text.at == 0 ? "" : "; ", companions->items[i].text);
    if (earlier.text[0] != '\0') text_put(&text, "; %s", earlier.text);
}

/* *ret_failure is the error of the first companion that failed, which `diag` describes. */
static enum tally_err record_companions(struct tally_service *service, const char *event,
                                        const struct tally_recorded *recorded,
                                        enum tally_err *ret_failure, struct tally_diag *diag)
{
    const struct draft_fill fill = {.ledger_id = &service->ledger_id,
                                    .signers = service->signers,
                                    .signers_count = service->signers_count,
                                    .time_ms = clock_wall_ms(),
                                    .omits_job = true};
    const struct tally_outcome outcome = {.allowed = recorded->err != TALLY_E_DENIED,
                                          .failed_rules = recorded->failed_rules,
                                          .failed_rules_count = recorded->failed_rules_count};
    struct bytes encoded = {};
    struct event stop;
    struct companions companions;

    SCOPED_ARENA(arena, nullptr);
    TRY(draft_text_encode(text_bytes(event), &fill, arena, &encoded, nullptr));
    TRY(event_decode(encoded, arena, &stop, nullptr));
    const struct companions_query query = {.cluster = {&cluster_client_calls, service->reader},
                                           .stop = &stop,
                                           .outcome = &outcome,
                                           .records = true,
                                           .signers = service->signers,
                                           .signers_count = service->signers_count,
                                           .send = send_companion,
                                           .context = service};

    pthread_mutex_lock(&service->reader_lock);
    const enum tally_err err = companions_take(&query, arena, &companions);

    pthread_mutex_unlock(&service->reader_lock);
    describe(&companions, diag);
    *ret_failure = companions.err;
    return err;
}

/* Other events are not encoded a second time. */
static bool may_have_companions(const char *event)
{
    json_auto_t *draft = json_tree_of(text_bytes(event));
    const struct event_type_info *info = draft == nullptr ? nullptr : draft_type(draft);

    return info != nullptr &&
           (info->type == EVENT_VERSION_REVOKED || info->type == EVENT_VERSION_RETIRED ||
            info->type == EVENT_BASE_MODEL_STATUS);
}

enum tally_err tally_service_record(struct tally_service *service, const char *event,
                                    const struct tally_recorded **ret_recorded,
                                    struct tally_diag *diag)
{
    const struct tally_recorded *recorded = nullptr;
    const enum tally_err err = recorder_record(service, event, &recorded, diag);

    if (recorded == nullptr) return err;
    *ret_recorded = recorded;
    const bool is_decided = err == TALLY_OK || err == TALLY_E_DENIED || err == TALLY_E_QUORUM;

    if (!is_decided || !may_have_companions(event)) return err;
    enum tally_err failure = TALLY_OK;
    const enum tally_err search = record_companions(service, event, recorded, &failure, diag);

    if (search != TALLY_OK) {
        tally_diag_set(diag, "warning: the companions of this stop may be missing; repeat it");
        failure = search;
    }
    return err != TALLY_OK ? err : failure;
}
