#include "server/api/write_draft.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <tally/effects.h>
#include <unistd.h>

#include "auditor/log/cluster.h"
#include "auditor/review/concerns.h"
#include "auditor/status/effects.h"
#include "base/os/clock.h"
#include "base/text/inert.h"
#include "base/text/leak.h"
#include "base/text/out_values.h"
#include "client/read/history.h"
#include "client/workflow/notes.h"
#include "client/workflow/workflow_documents.h"
#include "formats/event/draft.h"
#include "formats/event/event_leaks.h"
#include "output/out.h"
#include "program/allocated.h"
#include "program/region.h"
#include "server/api/call.h"
#include "server/api/erased.h"
#include "server/api/member_words.h"
#include "server/api/uploads.h"
#include "server/api/writer.h"

static void take_message(void *context, enum tally_err err, const char *text)
{
    struct write_draft *draft = context;
    char line[1024];

    if (err != TALLY_OK) tally_diag_set(&draft->call->diag, "%s", text);
    if (err != TALLY_OK && strlen(text) < sizeof draft->call->diag.text) return;
    (void)snprintf(line, sizeof line, "%s", text);
    (void)inert_copy(bytes_of(line, strlen(line)), false, line);
    out_push(draft->notes, json_string(line));
}

/* A store can still hold a document that the ledger has erased. */
static enum tally_err hide_erased(void *context, const struct document_id *id)
{
    struct write_draft *draft = context;
    bool erased = false;
    const enum tally_err err = erased_find(draft->call, id, &erased);

    return err == TALLY_OK && erased ? TALLY_E_NOT_FOUND : err;
}

static enum tally_err encode_event(struct write_draft *draft,
                                   const struct write_request *request)
{
    const struct draft_fill fill = {.ledger_id = &draft->call->ledger_id,
                                    .signers = request->signers,
                                    .signers_count = request->signers_count,
                                    .time_ms = draft->run.now_ms};
    struct tally_diag said = {""};
    struct bytes bytes = {0};

    if (json_object_get(draft->run.event, "event_id") == NULL)
        out_put(draft->run.event, "event_id", out_json_hex(request->id, sizeof request->id));
    enum tally_err err =
        draft_encode(draft->run.event, &fill, draft->call->arena, &bytes, &said);

    if (err == TALLY_OK) err = event_screen(&bytes, draft->call->arena, &said);
    if (err != TALLY_OK) return call_fail(draft->call, err, "%s", said.text);
    if (said.text[0] != '\0') take_message(draft, TALLY_OK, said.text);
    return event_decode(bytes, draft->call->arena, &draft->event, &draft->call->diag);
}

/* Limits how long the next step of a stop's draft waits for the store. */
static void limit_wait(struct write_draft *draft)
{
    draft->limited = uploads_store(draft->store, true, 0);
    draft->remote.store = &draft->limited;
}

/* Prepares a run for the request, which may have no command. */
static struct workflow_run *open_run(struct write_draft *draft,
                                     const struct write_request *request)
{
    draft->remote = (struct command_remote){.store = draft->store,
                                            .artifact = request->artifact,
                                            .vet = hide_erased,
                                            .context = draft,
                                            .refused = request->refused};
    draft->context = (struct command_context){.options = request->options,
                                              .options_count = request->options_count,
                                              .say = take_message,
                                              .context = draft,
                                              .documents = &draft->documents,
                                              .remote = &draft->remote};
    draft->run = (struct workflow_run){.context = &draft->context,
                                       .row = request->row,
                                       .cluster = cluster_of(draft->call->client),
                                       .arena = draft->call->arena,
                                       .signer = request->signers,
                                       .ledger_id = &draft->call->ledger_id};
    return &draft->run;
}

enum tally_err write_draft_make(struct write_draft *draft, const struct write_request *request)
{
    struct workflow_run *run = open_run(draft, request);

    if (draft->store != NULL && remote_asks_for_stop(run)) limit_wait(draft);
    enum tally_err err = workflow_begin(run);

    if (err == TALLY_OK) err = workflow_make(run);
    if (err != TALLY_OK) return err;
    if (run->repeated != NULL) {
        workflow_drop_staged(run);
        draft->event = run->repeated->event;
        draft->found = run->repeated->index;
        return TALLY_OK;
    }
    if (run->unchanged[0] != '\0')
        return context_failf(run->context, TALLY_E_INVALID, "%s", run->unchanged);
    if (request->row->type == EVENT_ERASURE_EXECUTED)
        context_note(
            run->context,
            "the gateway deletes no documents; run 'tally documents purge' on each store");
    return encode_event(draft, request);
}

enum tally_err write_draft_ask(struct write_draft *draft)
{
    const enum tally_err err =
        cluster_foresee(cluster_of(draft->call->client), draft->event.bytes,
                        !draft->skip_effects, &draft->dry_run, &draft->call->diag);

    draft->asked = true;
    for (size_t i = 0; err == TALLY_OK && i < draft->dry_run->remarks_count; i++) {
        json_t *remark = member_words_remark(draft->dry_run->remarks[i]);

        take_message(draft, TALLY_OK,
                     remark == NULL ? draft->dry_run->remarks[i] : json_string_value(remark));
        json_decref(remark);
    }
    if (err == TALLY_OK && draft->run.context != NULL && !draft->skip_effects &&
        !draft->dry_run->outcome.repeated)
        warnings_tell_units(&draft->run, &draft->event, draft->dry_run);
    return err;
}

enum tally_err write_draft_warn(struct write_draft *draft, const struct warnings_query *query,
                                struct warnings_objection *ret_objection)
{
    const enum tally_err err =
        warnings_tell(open_run(draft, &(struct write_request){0}), query, ret_objection);

    if (err != TALLY_OK || !concerns_apply(query->event)) return err;
    struct region *region = region_open();
    const struct dossier_texts texts =
        concerns_now_in(draft->call->client, query->event, draft->store, region);

    for (size_t i = 0; i < texts.count; i++)
        context_note(&draft->context, "warning: %s", texts.items[i]);
    region_close(region);
    return TALLY_OK;
}

enum tally_err write_draft_consult(struct write_draft *draft)
{
    enum tally_err err = write_draft_ask(draft);

    if (err == TALLY_OK || call_status(draft->call, err) < 500 || !event_is_stop(&draft->event))
        return err;
    if (!draft->skip_effects) {
        draft->skip_effects = true;
        err = write_draft_ask(draft);
    }
    if (err == TALLY_OK || call_status(draft->call, err) < 500) return err;
    writer_excuse(draft->call, draft->notes,
                  "the dry run failed, so the decision and the effects could not be predicted");
    return TALLY_OK;
}

static enum tally_err check_store(struct write_draft *draft)
{
    if (draft->run.staged == NULL) return TALLY_OK;
    const char *kind = draft->run.staged->name;

    if (draft->store == NULL)
        return call_fail(
            draft->call, TALLY_E_INVALID,
            "the %s belongs in a document store, but the gateway has none; start it "
            "with --documents=DIR",
            kind);
    const struct documents store = uploads_store(draft->store, event_is_stop(&draft->event), 0);

    if (documents_writable(&store)) return TALLY_OK;
    return call_fail(draft->call, TALLY_E_INVALID,
                     "the server cannot store the %s; give it write access to its --documents",
                     kind);
}

static enum tally_err store_staged(struct write_draft *draft)
{
    const bool stop = event_is_stop(&draft->event);
    const struct documents store = uploads_store(draft->store, stop, 0);
    uint64_t cost = 0;

    for (const struct workflow_staged *at = draft->run.staged; at != NULL; at = at->next)
        cost += uploads_cost(&store, &at->document);
    const enum tally_err err = uploads_admit(draft->call, &store, cost, true);

    if (stop) limit_wait(draft);
    return err == TALLY_OK ? workflow_store_staged(&draft->run, stop) : err;
}

enum tally_err write_draft_store(struct write_draft *draft, bool later)
{
    if (draft->dry_run != NULL && !draft->dry_run->outcome.allowed) return TALLY_OK;
    const enum tally_err err =
        later || draft->store == NULL ? check_store(draft) : store_staged(draft);

    if (err == TALLY_OK || !event_is_stop(&draft->event)) return err;
    draft->unstored = true;
    writer_excuse(draft->call, draft->notes, WRITER_UNSTORED);
    return TALLY_OK;
}

json_t *write_draft_salts(const struct write_draft *draft)
{
    json_t *list = json_array();

    for (const struct workflow_staged *at = draft->run.staged; at != NULL; at = at->next) {
        const struct document *document = &at->document;
        const char *text = (const char *)document->data;
        const bool comment = strcmp(at->name, NOTES_COMMENT) == 0;

        if (document->id.salted)
            out_push_pack(list, "{s:s, s:o, s:o, s:s*}", "kind", at->name, "hash",
                          out_json_hash(document->id.hash.bytes), "salt",
                          out_json_hex(document->salt, sizeof document->salt), "text",
                          comment && (strstr(text, LEAK_MARKER) || strchr(text, '*')) ? text
                                                                                      : NULL);
    }
    return list;
}

void write_draft_end(struct write_draft *draft)
{
    documents_client_close(&draft->documents);
    if (draft->dry_run != NULL) cluster_calls->free_result(draft->dry_run);
    workflow_end(&draft->run);
    json_decref(draft->notes);
}

/* ---- effects --------------------------------------------------------------------------- */

enum { BATCH_MS = 2000 }; /* no further dry run of a batch starts after this time */

json_t *write_effects_expected(const struct tally_ask_result *dry_run, bool follows)
{
    json_t *effects =
        effects_json(dry_run == NULL || dry_run->outcome.repeated ? NULL : dry_run->effects);

    ALLOCATED(effects != NULL);
    if (follows) ALLOCATED(json_object_set_new(effects, "complete", json_false()) == 0);
    return effects;
}

json_t *write_effects_if_allowed(const struct tally_ask_result *dry_run, bool follows)
{
    return write_effects_expected(dry_run != NULL && dry_run->outcome.allowed ? dry_run : NULL,
                                  follows);
}

json_t *write_effects_find(struct call *call, const struct event *events, uint32_t count)
{
    const uint64_t deadline_ms = clock_monotonic_ms() + BATCH_MS;
    bool asks = !call_flag(call, "skip_effects") && call_client(call) == TALLY_OK;
    json_t *list = call_keep(call, json_array());

    for (uint32_t i = 0; i < count; i++) {
        const struct tally_ask_result *dry_run = NULL;

        asks = asks && (i == 0 || clock_monotonic_ms() < deadline_ms) &&
               cluster_foresee(cluster_of(call->client), events[i].bytes, true, &dry_run,
                               NULL) == TALLY_OK;
        ALLOCATED(json_array_append_new(list, write_effects_if_allowed(dry_run, i > 0)) == 0);
        tally_client_result_free(dry_run);
    }
    return list;
}
