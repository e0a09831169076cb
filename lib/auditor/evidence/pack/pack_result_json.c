/* Makes the JSON of a pack's verification, which docs/spec/formats.md specifies. */
#include <jansson.h>
#include <string.h>

#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/pack/pack_documents.h"
#include "auditor/evidence/pack/pack_result.h"
#include "auditor/evidence/pack/pack_service.h"
#include "auditor/evidence/pack/pack_terms.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "client/read/cause_json.h"
#include "output/out.h"
#include "program/region.h"

/* JSON requires UTF-8, but a modified file or a foreign file name may not be valid UTF-8. */
static json_t *readable(const struct pack *pack, const char *text)
{
    if (bytes_utf8(text, strlen(text))) return json_string(text);
    char *plain = region_strdup(pack->region, text);

    for (char *c = plain; *c != '\0'; c++)
        if ((unsigned char)*c >= 0x80) *c = '?';
    return json_string(plain);
}

static json_t *texts_json(const struct pack *pack, const char *const *texts, uint32_t count)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++) out_push(list, readable(pack, texts[i]));
    return list;
}

static json_t *faults_json(const struct pack *pack)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < pack->findings->faults_count; i++) {
        const struct pack_fault *fault = &pack->findings->faults[i];
        const char *message = region_printf(pack->region, "%s: %s", fault->file, fault->text);

        out_push_pack(list, "{s:o, s:s, s:o, s:s?}", "file", readable(pack, fault->file),
                      "error", tally_err_name(fault->err), "message", readable(pack, message),
                      "cause", fault->cause);
    }
    return list;
}

static json_t *verdict_json(const struct pack *pack, const struct pack_verdict *verdict)
{
    const struct tally_answer *answer = verdict->answer;
    json_t *warnings = json_array(), *texts = json_array(), *inputs = json_array();
    json_t *approvers = json_array();
    const char *reason = verdict->expired ? "verdict_expired" : verdict->reason;

    for (size_t i = 0; i < answer->inputs_count; i++)
        out_push_pack(inputs, "{s:s, s:o}", "subject", answer->inputs[i].subject,
                      "manifest_root", out_json_hash(answer->inputs[i].manifest_root));
    for (size_t i = 0; i < answer->warnings_count; i++) {
        out_push(warnings, json_string(answer->warnings[i].type));
        out_push(texts, json_string(answer->warnings[i].text));
    }
    for (size_t i = 0; i < answer->check.approvers_count; i++)
        out_push(approvers, json_string(answer->check.approvers[i]));
    return json_pack(
        "{s:s, s:s, s:b, s:s, s:o, s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:b, s:b, s:o}",
        "version", verdict->version, "environment", verdict->environment, "may_run",
        reason[0] == '\0', "reason", reason, "cause", cause_json(&answer->cause), "why",
        answer->check.why, "recipe", answer->recipe, "approvers", approvers, "warnings",
        warnings, "warning_texts", texts, "inputs", inputs, "as_of",
        out_json_time(pack->time_ms), "valid_until",
        out_json_time_or_null(answer->valid_until_ms), "votes_counted",
        verdict->terms != NULL && verdict->terms->votes_counted, "must_stop",
        pack_must_stop(verdict), "outcome", pack_result_outcome_json(verdict->outcome));
}

static json_t *documents_json(const struct pack *pack)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < pack->documents_count; i++) {
        const struct pack_document *document = &pack->documents[i];
        const bool present = pack_document_present(document);
        const char *state = document->erased_by != 0 ? "erased" : "absent";

        out_push_pack(list, "{s:o, s:s, s:o, s:s, s:s?}", "record",
                      out_json_number(pack->records[document->position].index), "role",
                      document->role, "hash", out_json_hash(document->file->id.hash.bytes),
                      "state", present ? "verified" : state, "file",
                      present ? document->file->path : NULL);
    }
    return list;
}

static json_t *omitted_json(const struct pack *pack)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < pack->subjects_count; i++)
        if (pack_count_omitted(&pack->subjects[i]) > 0)
            out_push_pack(list, "{s:s, s:o}", "subject", pack->subjects[i].name, "records",
                          out_json_number(pack_count_omitted(&pack->subjects[i])));
    return list;
}

static json_t *observed_json(struct observed_time time)
{
    return json_pack("{s:o, s:o, s:o, s:o}", "running_ms", out_json_number(time.running_ms),
                     "stopped_ms", out_json_number(time.stopped_ms), "not_observed_ms",
                     out_json_number(time.unobserved_ms), "disputed_ms",
                     out_json_number(time.late_ms));
}

static json_t *period_json(const struct pack_account *account, const struct pack_period *period)
{
    const struct service_period *recorded = period->recorded;
    json_t *object = json_pack("{s:s?}", "version", period->artifact.version);

    out_put(object, "version_inferred", json_boolean(!period->artifact.is_stated));
    out_put(object, "manifest_root", out_json_hash(recorded->manifest_root.bytes));
    out_put(object, "from", out_json_time(recorded->from.time_ms));
    out_put(object, "until", out_json_time_or_null(recorded->until.time_ms));
    out_put(object, "proven", json_boolean(period->is_proven));
    out_put(object, "observed",
            period->is_asked && pack_tells_observed(account)
                ? observed_json(pack_observed_period(account, recorded))
                : json_null());
    return object;
}

static json_t *endpoint_json(const struct pack_account *account,
                             const struct pack_endpoint *endpoint)
{
    json_t *spans = json_array(), *periods = json_array();

    for (uint32_t i = 0; i < endpoint->spans_count; i++)
        out_push_pack(spans, "{s:o, s:o}", "from", out_json_time(endpoint->spans[i].from_ms),
                      "until", out_json_time(endpoint->spans[i].until_ms));
    for (uint32_t i = 0; i < endpoint->periods_count; i++)
        out_push(periods, period_json(account, &endpoint->periods[i]));
    return json_pack("{s:s, s:b, s:o, s:o}", "endpoint", endpoint->name, "complete",
                     endpoint->is_complete, "spans", spans, "periods", periods);
}

static json_t *service_json(const struct pack *pack)
{
    const struct pack_question *question = &pack->question;

    if (pack->service == NULL) return json_null();
    json_t *object = json_object(), *endpoints = json_array();

    for (uint32_t i = 0; i < pack->service->endpoints_count; i++)
        out_push(endpoints, endpoint_json(pack->account, &pack->service->endpoints[i]));
    out_put(object, "from",
            question->has_from ? out_json_time(question->from_ms) : json_null());
    out_put(object, "until",
            question->has_to ? out_json_time(min_u64(question->to_ms, pack->time_ms))
                             : json_null());
    out_put(object, "endpoints", endpoints);
    return object;
}

static json_t *end_json(uint64_t until_ms)
{
    return until_ms == PACK_NEVER ? json_null() : out_json_time(until_ms);
}

static json_t *runner_json(const struct pack_runner *runner)
{
    return json_pack("{s:s?, s:s, s:o}", "version", runner->version, "environment",
                     runner->environment, "manifest_root", out_json_hash(runner->root->bytes));
}

static json_t *other_periods_json(const struct pack_account *account)
{
    json_t *list = json_array();

    for (uint32_t i = 0; account != NULL && i < account->runners_count; i++) {
        for (uint32_t k = 0; k < account->runners[i].runs_count; k++) {
            const struct pack_run *run = &account->runners[i].runs[k];

            if (run->way == PACK_DEPLOYED) continue;
            json_t *object = runner_json(&account->runners[i]);

            out_put(object, "kind", json_string(pack_way_names[run->way]));
            out_put(object, "place", json_string(run->place));
            out_put(object, "replicas", out_json_number(run->replicas));
            out_put(object, "from", out_json_time(run->range.from_ms));
            out_put(object, "until", end_json(run->range.until_ms));
            out_push(list, object);
        }
    }
    return list;
}

static json_t *stop_json(const struct pack_account *account, const struct pack_stop *stop)
{
    json_t *versions = json_array();

    for (uint32_t i = 0; i < stop->cases_count; i++) {
        json_t *object = runner_json(stop->cases[i].runner);

        out_put(object, "effect", json_string(pack_effect_names[stop->cases[i].effect]));
        out_put(object, "until", end_json(stop->cases[i].range.until_ms));
        out_put(object, "observed",
                pack_tells_observed(account) ? observed_json(stop->cases[i].observed.time)
                                             : json_null());
        out_push(versions, object);
    }
    return json_pack("{s:s, s:s, s:o, s:o, s:o}", "kind", pack_stop_names[stop->kind],
                     "subject", stop->record->item->event.subject, "record",
                     out_json_number(stop->record->index), "from", out_json_time(stop->from_ms),
                     "versions", versions);
}

static json_t *interval_json(const struct pack *pack)
{
    const struct pack_account *account = pack->account;
    char text[PACK_ACCOUNT_TEXT_SIZE];

    if (!pack_has_account(pack)) return json_null();
    json_t *object = json_object(), *stops = json_array();

    for (uint32_t i = 0; i < account->stops_count; i++)
        out_push(stops, stop_json(account, account->stops[i]));
    out_put(object, "summary", json_string(pack_account_text(account, text)));
    out_put(object, "missing_stops", out_json_number(account->missing_count));
    out_put(object, "stops", stops);
    out_put(object, "control_worked", json_boolean(account->control_worked));
    out_put(object, "observed",
            pack_tells_observed(account)
                ? observed_json(account->observed[EFFECT_RAN_STOPPED].time)
                : json_null());
    return object;
}

json_t *pack_result_json(const struct pack_result *result)
{
    const struct pack *pack = result->pack;
    const struct pack_findings *findings = pack->findings;
    const bool ok = result->is_verified;
    json_t *object = json_object(), *complete = json_array(), *verdicts = json_array();

    for (uint32_t i = 0; ok && i < pack->verdicts_count; i++)
        out_push(verdicts, verdict_json(pack, &pack->verdicts[i]));
    for (uint32_t i = 0; ok && i < pack->subjects_count; i++)
        if (pack->subjects[i].complete) out_push(complete, json_string(pack->subjects[i].name));
    out_put(object, "ok", json_boolean(ok));
    out_put(object, "pack", readable(pack, pack->directory));
    out_put(object, "subject", readable(pack, pack->question.subject));
    out_put(object, "records", out_json_number(pack->count));
    out_put(object, "size", out_json_number(pack->size));
    out_put(object, "as_of", out_json_time(pack->time_ms));
    out_put(object, "complete", complete);
    out_put(object, "verdicts", verdicts);
    out_put(object, "documents", ok ? documents_json(pack) : json_array());
    out_put(object, "faults", faults_json(pack));
    out_put(object, "recoveries", recoveries_json(&result->recoveries));
    out_put(object, "matches", texts_json(pack, result->matches, result->matches_count));
    out_put(object, "omitted", ok ? omitted_json(pack) : json_array());
    out_put(object, "ignored", texts_json(pack, findings->ignored, findings->ignored_count));
    out_put(object, "service", ok ? service_json(pack) : json_null());
    out_put(object, "other_periods", other_periods_json(ok ? pack->account : NULL));
    out_put(object, "history", pack_result_history_json(ok ? pack->history : NULL));
    out_put(object, "interval", ok ? interval_json(pack) : json_null());
    return object;
}
