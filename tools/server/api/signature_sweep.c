#include "server/api/signature_sweep.h"

#include <jansson.h>
#include <poll.h>
#include <string.h>

#include "auditor/status/denial.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "client/stops.h"
#include "output/out.h"
#include "pending/waiting.h"
#include "server/api/member_words.h"
#include "server/api/routes.h"
#include "server/runtime/runtime.h"
#include "server/signatures/signature_entry.h"
#include "server/signatures/signature_requests.h"

enum {
    DENIAL_SIZE_MAX = 1000,
    PAUSE_MS = 2000,
    PAUSE_MS_MAX = 60 * 1000,
    PAUSE_FACTOR = 50, /* a pause is this many times as long as the sweep before it */
};

/* ---- one file ---- */

static const char *denial_text(struct call *call, const struct denial *denial)
{
    const struct sentences reasons = denial_words(call->client, denial, call->region).reasons;
    const char *text = "";

    for (size_t i = 0; i < reasons.count; i++)
        if (strlen(text) + strlen(reasons.items[i]) < DENIAL_SIZE_MAX)
            text = region_printf(call->region, "%s%s%s", text, text[0] == '\0' ? "" : "; ",
                                 reasons.items[i]);
    return text[0] == '\0' ? NULL : text;
}

static enum tally_err try_event(struct call *call, const struct batch_file *file, uint32_t at,
                                struct signature_prospect *ret_prospect)
{
    const struct event *event = &file->events[at];
    const struct tally_ask_result *result = NULL;
    enum tally_err err = tally_client_ask(call->client, event->bytes.data, event->bytes.size,
                                          &result, &call->diag);

    if (stop_waits_untried(event, err)) return TALLY_OK;
    if (err != TALLY_OK) return err;
    const struct tally_outcome outcome =
        batch_file_outcome(file->events, at, &result->outcome, file->region);
    const char *name = file->count == 1
                           ? "the event"
                           : region_printf(file->region, "event %u of the batch (%s)", at + 1,
                                           event_type_name(event->type));

    ret_prospect->is_recorded = outcome.repeated && result->outcome.allowed;
    if (!outcome.allowed) {
        ret_prospect->denial = denial_text(
            call, &(struct denial){
                      .event = event, .outcome = &outcome, .why = denial_why_of(result)});
        ret_prospect->rules = call_keep(
            call, member_words_rules(denial_json(call->client, call->arena, event, &outcome)));
    }
    if (outcome.repeated)
        err = call_fail(call, TALLY_E_CONFLICT, "%s is already recorded, %s", name,
                        ret_prospect->is_recorded ? "and needs no further signature"
                                                  : "and was denied");
    else if (!outcome.allowed)
        err = call_fail(call, TALLY_E_DENIED,
                        "the ledger would deny %s even with all of its signatures", name);
    tally_client_result_free(result);
    return err;
}

enum tally_err signature_sweep_try(struct call *call, const struct batch_file *file,
                                   struct signature_prospect *ret_prospect)
{
    *ret_prospect = (struct signature_prospect){};
    TRY(call_client(call));
    for (uint32_t i = 0; i < file->count; i++) TRY(try_event(call, file, i, ret_prospect));
    return TALLY_OK;
}

/* ---- all entries ---- */

/* Is this error a verdict about the event, and not a failure to reach the nodes? */
static bool is_final(enum tally_err err)
{
    return err == TALLY_E_DENIED || err == TALLY_E_CONFLICT || err == TALLY_E_UNKNOWN_KEY ||
           err == TALLY_E_WRONG_LEDGER || err == TALLY_E_MALFORMED ||
           err == TALLY_E_SIGNATURE || err == TALLY_E_SIGNERS;
}

static enum tally_err try_entry(struct call *call, const json_t *entry,
                                struct signature_prospect *ret_prospect)
{
    struct region *scratch = region_open();
    struct batch_file file;
    enum tally_err err = signature_entry_parse(entry, scratch, &file, &call->diag);

    if (err == TALLY_OK) err = signature_sweep_try(call, &file, ret_prospect);
    region_close(scratch);
    return err == TALLY_E_LEVEL ? TALLY_OK : err; /* the entry stays, and blocks no stop */
}

/* Even an expired event is tried first, because its last signer may have recorded it. */
static enum tally_err sweep_entry(struct call *call, const json_t *entry, bool *ret_waits)
{
    struct signature_requests *store = call->api->signature_requests;
    struct signature_prospect prospect = {};
    const enum tally_err err = try_entry(call, entry, &prospect);

    if (err != TALLY_OK && !is_final(err)) return err;
    *ret_waits =
        err == TALLY_OK && (uint64_t)out_number_in(entry, "expires_ms") > clock_wall_ms();
    if (prospect.is_recorded) signature_requests_remove(store, entry);
    if (*ret_waits || prospect.is_recorded) return TALLY_OK;
    json_auto_t *notice =
        err == TALLY_OK
            ? signature_entry_notice(
                  entry, DROP_EXPIRED,
                  region_printf(call->region, "it did not get its signatures within %d days",
                                SIGNATURE_REQUEST_DAYS))
            : signature_entry_notice(entry, DROP_DENIED, call->diag.text);

    out_set_text(notice, "denial", prospect.denial);
    if (signature_requests_drop(store, notice, false, &call->diag) == TALLY_OK) return TALLY_OK;
    /* A full disk must neither hide the other entries nor keep a comment from its erasure. */
    output_note(call->api->output, "cannot note that %s of %s no longer waits: %s",
                out_text_in(entry, "type"), out_text_in(entry, "subject"), call->diag.text);
    signature_requests_remove(store, entry);
    return TALLY_OK;
}

enum tally_err signature_sweep(struct call *call, json_t **ret_entries)
{
    TRY(signature_requests_list(call->api->signature_requests, ret_entries, &call->diag));
    json_t *entries = call_keep(call, *ret_entries);

    for (size_t i = json_array_size(entries); i-- > 0;) {
        bool waits = false;

        TRY(sweep_entry(call, json_array_get(entries, i), &waits));
        if (!waits) (void)json_array_remove(entries, i);
    }
    return TALLY_OK;
}

enum tally_err routes_drop_settled(struct call *call)
{
    json_t *entries = NULL;

    return signature_sweep(call, &entries);
}

bool signature_sweep_forgets(struct call *call, const json_t *notice)
{
    struct history_event found;
    struct tally_hash hash;

    if (!out_hash_in(notice, "event_hash", &hash) || call_client(call) != TALLY_OK ||
        history_event(cluster_of(call->client), &hash, call->arena, &found, NULL) != TALLY_OK)
        return false;
    signature_requests_forget(call->api->signature_requests, notice);
    return true;
}

enum tally_err signature_sweep_repeatedly(void *api)
{
    while (!*runtime_stopping()) {
        const uint64_t begin_ms = clock_monotonic_ms();
        struct call call;

        /* The route of the list reports an error to its callers. */
        if (call_begin(&call, api, &(struct caller){}, NULL) == TALLY_OK)
            (void)!routes_drop_settled(&call);
        call.response.status = 204; /* a call without a status has failed */
        (void)call_end(&call, TALLY_OK);
        const uint64_t pause_ms = PAUSE_MS + PAUSE_FACTOR * (clock_monotonic_ms() - begin_ms);

        (void)poll(NULL, 0, (int)min_u64(pause_ms, PAUSE_MS_MAX));
    }
    return TALLY_OK;
}
