#include "review/retractions.h"

#include <jansson.h>

#include "base/fail.h"
#include "base/text/text.h"
#include "governance/state/subject.h"
#include "ledger/views/retracted_copies.h"
#include "output/out.h"
#include "review/document_view.h"
#include "review/dossier_work.h"

enum { REASON_LINES_MAX = 12 };

/* ---- reading ---- */

static enum tally_err add_retraction(struct records records,
                                     const struct tally_retraction *known, json_t *dossier)
{
    struct event_documents documents = {0};
    struct history found = {0};
    enum tally_err err =
        search_add_record(records.cluster, known->index, records.arena, &found, records.diag);

    if (err == TALLY_OK && found.count == 1)
        err = event_documents(&found.events[0].event, records.arena, &documents);
    if (err != TALLY_OK) return err;
    const struct event_document *reason = event_document(&documents, "digest");

    if (reason == NULL)
        return fail(records.diag, TALLY_E_MALFORMED,
                    "the node did not return the retraction of %s; try again", known->subject);
    json_t *row = json_pack(
        "{s:s, s:s, s:o, s:s*, s:s*, s:o, s:b, s:o, s:o}", "subject", known->subject,
        "content_of", known->content_of, "inputs",
        out_json_texts(known->inputs, known->inputs_count), "licence",
        text_or_null(known->licence), "data_class", text_or_null(known->data_class), "signers",
        out_json_texts(known->signers, known->signers_count), "void", known->is_void, "index",
        out_json_number(known->index), "reason_digest", out_json_hash(reason->id.hash.bytes));

    row = out_extended(row, dossier_act(found.events));
    if (row == NULL) return TALLY_E_NO_MEMORY;
    if (event_subject_kind(known->subject, NULL) == SUBJECT_VERSION)
        out_set_text(row, "model", SUBJECT_TOP(known->subject));
    out_append(dossier, "retractions", row);
    return TALLY_OK;
}

enum tally_err dossier_retractions_add(struct records records,
                                       const struct tally_approvals_result *known,
                                       json_t *dossier)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < known->retractions_count && err == TALLY_OK; i++)
        err = add_retraction(records, &known->retractions[i], dossier);
    if (known->retractions_count >= RETRACTED_COPIES_LISTED)
        dossier_limit(dossier,
                      "only the newest %zu retracted registrations are listed; see 'tally "
                      "report bundle'",
                      known->retractions_count);
    return err;
}

static enum tally_err add_reason(struct records records, const struct documents *store,
                                 json_t *row)
{
    const struct history_search search = {
        .subject = out_text_in(row, "subject"),
        .types = SEARCH_TYPES(EVENT_ERASURE_REQUESTED, EVENT_ERASURE_EXECUTED)};
    struct event_document reason = {.role = "reason"};
    struct erasure_index erasures = {0};
    struct history history = {0};
    struct tally_hash event;

    if (!out_hash_in(row, "event", &event) ||
        !out_hash_in(row, "reason_digest", &reason.id.hash))
        return TALLY_E_MALFORMED;
    enum tally_err err = records_add(records, &search, SEARCH_ALL, &history, NULL);

    for (uint32_t i = 0; i < history.count && err == TALLY_OK; i++)
        err = erasure_index_add(&erasures, history.events[i].index, &history.events[i].event);
    if (err == TALLY_OK)
        out_put(row, "reason",
                document_view(store, &reason,
                              erasure_index_find(&erasures, &event, &reason.id.hash, NULL)));
    erasure_index_free(&erasures);
    return err;
}

enum tally_err dossier_retractions_explain(struct records records,
                                           const struct documents *store, json_t *dossier)
{
    enum tally_err err = TALLY_OK;

    JSON_EACH (json_object_get(dossier, "retractions"), row)
        if (err == TALLY_OK) err = add_reason(records, store, row);
    return err;
}

/* ---- printing ---- */

static void print_retraction(struct output *output, const char *version, const json_t *row)
{
    const json_t *reason = json_object_get(row, "reason");
    char signers[LIMIT_EVENT_SIGNERS * LIMIT_SUBJECT_SIZE] = "";
    struct text text = text_begin(signers, sizeof signers);

    if (out_is(row, "subject", version))
        out_line(output, "  claim", "the registration of this version was retracted");
    else if (out_is(row, "subject", out_text_in(row, "content_of")))
        out_line(output, "  claim", "the input %s was retracted", out_text_in(row, "subject"));
    else
        out_line(output, "  claim", "%s, which has content of %s, was retracted",
                 out_text_in(row, "subject"),
                 out_is(row, "content_of", version) ? "this version"
                                                    : out_text_in(row, "content_of"));
    JSON_EACH (json_object_get(row, "signers"), signer)
        text_put(&text, "%s%s", text.at == 0 ? "" : " and ", json_string_value(signer));
    out_line(output, "", "by %s at %s (record %lld)", signers, out_text_in(row, "time"),
             out_number_in(row, "index"));
    if (out_true_in(row, "void"))
        out_line(output, "",
                 "the retraction depends on a compromised key, so the claims apply again");
    if (!out_is(row, "model", ""))
        out_line(output, "", "it claimed to be a version of %s", out_text_in(row, "model"));
    JSON_EACH (json_object_get(row, "inputs"), input)
        out_line(output, "", "it claimed the input %s", json_string_value(input));
    JSON_EACH (json_object_get(row, "input_states"), state)
        out_line(output, "", "the state of %s", json_string_value(state));
    if (!out_is(row, "licence", ""))
        out_line(output, "", "it claimed the licence %s", out_text_in(row, "licence"));
    if (!out_is(row, "data_class", ""))
        out_line(output, "", "it claimed the data class %s", out_text_in(row, "data_class"));
    if (reason != NULL)
        document_view_print(output->out, "           ", reason, REASON_LINES_MAX);
    else
        out_line(output, "", "reason: tally documents get %s",
                 out_text_in(row, "reason_digest"));
}

void dossier_retractions_print(struct output *output, const json_t *dossier)
{
    JSON_EACH (json_object_get(dossier, "retractions"), row)
        print_retraction(output, out_text_in(dossier, "version"), row);
}
