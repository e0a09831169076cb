#include "ledger/remarks/remarks.h"

#include <stdarg.h>
#include <stdio.h>

#include "governance/eligibility/corrected.h"
#include "ledger/effects/overlay.h"
#include "ledger/storage/codec.h"

enum { REMARK_SIZE = 960, TRIES = 8 };
enum { STATUS_REVOKED = 3, OUTCOME_BREACH = 3 }; /* BaseStatus, MonitoringOutcome */

void remarks_add(struct remarks *remarks, const char *format, ...)
{
    char text[REMARK_SIZE];
    va_list arguments;

    if (remarks->count++ >= REMARKS_MAX) return;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    struct bytes whole = text_bytes(text);

    while (!bytes_utf8(whole.data, whole.size)) whole.size--; /* a character was cut */
    const char *copy = (const char *)arena_copy(remarks->govern->entries.arena, whole).data;

    remarks->items[remarks->count - 1] = copy;
    if (copy == NULL) remarks->out_of_memory = true;
}

enum tally_err remarks_scan(const struct remarks *remarks, char tag, struct bytes prefix,
                            store_visit *visit, void *context)
{
    struct entry_key key;

    entry_key_make(tag, prefix.data, prefix.size, &key);
    return store_scan(remarks->store, STORE_STATE, codec_bytes(&key), codec_bytes(&key), visit,
                      context, remarks->before.diag);
}

/* A correction that makes an environment less strict. */
static enum tally_err judge_kind(struct remarks *remarks)
{
    const char *subject = remarks->event->subject;
    const uint8_t after = (uint8_t)remarks->event->correction_recorded.kind;
    struct setting setting;
    uint8_t before = 0;
    enum tally_err err = setting_get(&remarks->before, subject, &setting);

    if (err == TALLY_OK) err = corrected_kind(&remarks->before, &setting, UINT64_MAX, &before);
    if (err == TALLY_OK && after < before)
        remarks_add(
            remarks,
            "the correction lowers the kind of %s from %s to %s, so new approvals there "
            "are no longer subject to the rules that match it only by its former kind",
            subject, environment_kind_word(before), environment_kind_word(after));
    return err;
}

typedef enum tally_err remarks_of(struct remarks *remarks);

/* The function that judges an event by the state after it, or NULL. */
static remarks_of *judge_of(const struct event *event)
{
    switch (event->type) {
    case EVENT_APPROVAL_REQUESTED:
    case EVENT_APPROVAL_GRANTED:
        return remarks_of_request;
    case EVENT_STAGE_TRANSITIONED:
    case EVENT_ALIAS_SET:
    case EVENT_DEPLOYMENT_STARTED:
    case EVENT_DEPLOYMENT_ACTIVATED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return remarks_of_start;
    case EVENT_CORRECTION_RECORDED:
        if (event->correction_recorded.kind != 0) return judge_kind;
        if (!bytes_begin_with(text_bytes(event->correction_recorded.field),
                              text_bytes(EVENT_OVERRIDE)))
            return NULL;
        return remarks_of_clearing;
    case EVENT_VERSION_RELEASED:
    case EVENT_DATASET_RELEASED:
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_EVALUATION_RECORDED:
    case EVENT_ATTESTATION_ATTACHED:
        return remarks_of_clearing;
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
    case EVENT_VERSION_QUARANTINED:
    case EVENT_VERSION_REVOKED:
    case EVENT_VERSION_RETIRED:
    case EVENT_DATASET_QUARANTINED:
        return remarks_of_stop;
    case EVENT_DATASET_REGISTERED:
        return remarks_of_data_set;
    case EVENT_VERSION_REGISTERED:
        return remarks_of_version;
    case EVENT_BASE_MODEL_STATUS:
        return event->bytes_changed.status == STATUS_REVOKED ? remarks_of_stop : NULL;
    case EVENT_MONITORING_REPORTED:
        return event->monitoring.outcome != OUTCOME_BREACH ? remarks_of_report : NULL;
    default:
        return NULL;
    }
}

static enum tally_err find(struct remarks *remarks, const struct batch *batch)
{
    const struct entries *before = &remarks->before;
    remarks_of *judge = judge_of(remarks->event);
    struct overlay overlay = {.count = 0};
    enum tally_err err = remarks_of_names(remarks);

    if (err == TALLY_OK) err = remarks_of_grant(remarks);
    if (err == TALLY_OK && remarks->event->type == EVENT_POLICY_PUBLISHED)
        err = remarks_of_policy(remarks);
    if (err != TALLY_OK || judge == NULL) return err;
    err = TALLY_E_BUSY;
    for (int i = 0; i < TRIES && err == TALLY_E_BUSY; i++)
        err = overlay_build(remarks->store, batch, remarks->govern->time_ms, before->arena,
                            &overlay, before->diag);
    if (err != TALLY_OK || overlay.count == 0) return err; /* it may be denied by now */
    struct overlay_view *view = arena_zalloc(before->arena, 1, sizeof *view);

    if (view == NULL) return TALLY_E_NO_MEMORY;
    view->overlay = &overlay;
    view->stored = before;
    view->after = true;
    remarks->after = overlay_entries(view);
    err = judge(remarks);
    return err == TALLY_OK ? remarks_of_own_version(remarks) : err;
}

enum tally_err remarks_find(struct store *store, const struct govern *govern,
                            const struct batch *batch, const struct facts *facts,
                            struct ledger_event_result *result)
{
    struct remarks *remarks = arena_alloc(govern->entries.arena, sizeof *remarks);

    if (remarks == NULL) return TALLY_E_NO_MEMORY;
    *remarks = (struct remarks){.store = store,
                                .govern = govern,
                                .event = batch->events,
                                .facts = facts,
                                .before = govern->entries};
    enum tally_err err = arena_open(0, &remarks->before.arena);

    if (err != TALLY_OK) return err;
    err = find(remarks, batch);
    arena_close(remarks->before.arena);
    if (err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK) /* the decision is still valid */
        remarks_add(remarks,
                    "the node could not determine whether the event achieves its purpose: %s",
                    tally_err_text(err));
    if (remarks->count > REMARKS_MAX) {
        const uint32_t more = remarks->count - (REMARKS_MAX - 1);

        remarks->count = REMARKS_MAX - 1;
        remarks_add(remarks, "%u more remarks are left out", more);
    }
    if (remarks->out_of_memory) return TALLY_E_NO_MEMORY;
    result->remarks = remarks->items;
    result->remarks_count = remarks->count;
    return TALLY_OK;
}
