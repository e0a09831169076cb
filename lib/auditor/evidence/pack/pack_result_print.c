/* Prints a pack's verification as text.
 *
 * Three lines say that the pack is unaltered, for what it is complete, and what may run. The
 * past of a version precedes the third. All that qualifies them follows at once, and the
 * details come after an empty line. */
#include <string.h>

#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/pack/pack_documents.h"
#include "auditor/evidence/pack/pack_outcome.h"
#include "auditor/evidence/pack/pack_result.h"
#include "auditor/evidence/pack/pack_service.h"
#include "auditor/evidence/pack/pack_terms.h"
#include "auditor/log/recoveries.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/event_types.h"
#include "output/out.h"

enum {
    LINE_SIZE = 2048,
    LISTED_MAX = 20, /* lines of one kind */
    NAMED_MAX = 3,   /* answers in the line of the verdict */
};

/* ---- the verdict ------------------------------------------------------------------------- */

static bool is_yes(const struct pack_verdict *verdict)
{
    return verdict->reason[0] == '\0';
}

/* Writes the words that follow the version's name. */
static void put_answer(struct text *text, const struct pack_verdict *verdict)
{
    const uint64_t until_ms = verdict->answer->valid_until_ms;

    if (!is_yes(verdict)) {
        text_put(text, "may not run in %s", verdict->environment);
        if (pack_must_stop(verdict)) text_put(text, " but is still live there");
        return;
    }
    text_put(text, "%s in %s", verdict->expired ? "was permitted" : "may run",
             verdict->environment);
    if (until_ms != 0) text_put(text, " until %s", OUT_TIME_MS(until_ms));
    if (verdict->expired)
        text_put(text, " (this verdict has expired, so ask 'tally check')");
    else if (until_ms == 0)
        text_put(text, " with no end date");
}

static void put_answers(struct text *text, const struct pack *pack)
{
    const char *previous = NULL;

    for (uint32_t i = 0; i < pack->verdicts_count; i++) {
        const struct pack_verdict *verdict = &pack->verdicts[i];

        if (i > 0) text_put(text, ", and ");
        if (!text_same(previous, verdict->version)) text_put(text, "%s ", verdict->version);
        put_answer(text, verdict);
        previous = verdict->version;
    }
}

/* The sender chooses a pack's answers, so the line does not claim that there are no others. */
static void put_counts(struct text *text, const struct pack *pack)
{
    const bool of_version = event_subject_kind(pack->question.subject, NULL) == SUBJECT_VERSION;
    uint32_t running = 0, expired = 0, must_stop = 0;
    uint64_t first_end_ms = UINT64_MAX;

    for (uint32_t i = 0; i < pack->verdicts_count; i++) {
        const struct pack_verdict *verdict = &pack->verdicts[i];
        const uint64_t until_ms = verdict->answer->valid_until_ms;

        expired += verdict->expired;
        must_stop += pack_must_stop(verdict);
        if (!is_yes(verdict) || verdict->expired) continue;
        running++;
        if (until_ms != 0 && until_ms < first_end_ms) first_end_ms = until_ms;
    }
    if (of_version)
        text_put(text, "%s may run in %u of the %u environments below", pack->question.subject,
                 running, pack->verdicts_count);
    else
        text_put(text, "%u of the %u versions below may run in %s", running,
                 pack->verdicts_count, pack->verdicts[0].environment);
    if (first_end_ms != UINT64_MAX)
        text_put(text, " (the first yes ends at %s)", OUT_TIME_MS(first_end_ms));
    else if (running > 0)
        text_put(text, " with no end date");
    if (expired > 0) text_put(text, ", and the verdict has expired for %u", expired);
    if (must_stop > 0 && of_version)
        text_put(text, ", and it is still live in %u where it may not run", must_stop);
    else if (must_stop > 0)
        text_put(text, ", and %u may not run but %s still live", must_stop,
                 must_stop == 1 ? "is" : "are");
}

static void put_concerns(struct text *text, const struct pack *pack)
{
    bool has_incident = false;
    size_t count = 0;

    for (uint32_t i = 0; i < pack->verdicts_count; i++) {
        const struct tally_answer *answer = pack->verdicts[i].answer;

        count += answer->warnings_count;
        for (size_t j = 0; j < answer->warnings_count; j++)
            has_incident |= strcmp(answer->warnings[j].type, "incident") == 0;
    }
    if (count > 0) text_put(text, ", with %zu warning%s", count, count == 1 ? "" : "s");
    if (has_incident) text_put(text, "; an incident is open");
}

static void print_verdict(struct output *output, const struct pack *pack)
{
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (pack->verdicts_count == 0)
        text_put(&text, "none; the pack has records but no status proof");
    else if (pack->verdicts_count <= NAMED_MAX)
        put_answers(&text, pack);
    else
        put_counts(&text, pack);
    text_put(&text, ", as of %s", OUT_TIME_MS(pack->time_ms));
    put_concerns(&text, pack);
    out_line(output, "verdict", "%s", line);
}

/* The interval can extend beyond the checkpoint, but no proof does. */
static void put_interval(struct text *text, const struct pack *pack)
{
    const struct pack_question *question = &pack->question;

    if (question->has_from || question->has_to) text_put(text, ",");
    if (question->has_from) text_put(text, " from %s", OUT_TIME_MS(question->from_ms));
    if (question->has_to)
        text_put(text, " until %s", OUT_TIME_MS(min_u64(question->to_ms, pack->time_ms)));
}

static void print_complete(struct output *output, const struct pack *pack)
{
    const struct pack_service *service = pack->service;
    char records[PACK_TEXT_SIZE], line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "%s", pack_tell_complete(pack, records));
    if (service != NULL && service->endpoints_count > 0) {
        text_put(&text, "; service periods are proven at %u of %u listed endpoint%s",
                 service->complete_count, service->endpoints_count,
                 service->endpoints_count == 1 ? "" : "s");
        put_interval(&text, pack);
    }
    out_line(output, "complete", "%s", line);
}

/* ---- qualifications and details ---------------------------------------------------------- */

/* The verdict is as of the checkpoint, and must not be taken for one about the interval. */
static void print_account(struct output *output, const struct pack *pack)
{
    char text[PACK_ACCOUNT_TEXT_SIZE];

    if (pack_has_account(pack))
        out_line(output, "interval", "%s", pack_account_text(pack->account, text));
}

static void print_warnings(struct output *output, const struct pack_verdict *verdict)
{
    for (size_t i = 0; i < verdict->answer->warnings_count; i++)
        out_line(output, "warning", "%s in %s: %s", verdict->version, verdict->environment,
                 verdict->answer->warnings[i].text);
}

/* macOS can add a "._" file for every file. Only those are abridged, so they hide no other. */
static void print_ignored(struct output *output, const struct pack_findings *findings)
{
    uint32_t attributes = 0;

    for (uint32_t i = 0; i < findings->ignored_count; i++) {
        const bool is_attribute = text_begins(text_last_segment(findings->ignored[i]), "._");

        if (is_attribute && attributes++ >= LISTED_MAX) continue;
        out_line(output, "ignored", "%s (not part of the pack, and not verified)",
                 findings->ignored[i]);
    }
    if (attributes > LISTED_MAX)
        out_line(output, "ignored", "%u more named ._*, which --json lists",
                 attributes - LISTED_MAX);
}

/* Adds what the first reason of a no does not tell. */
static void put_outcome(struct text *text, const struct pack_verdict *verdict)
{
    const struct pack_outcome *outcome = verdict->outcome;

    if (outcome->retirement.is_ordinary) text_put(text, "; %s", outcome->retirement.text);
    for (uint32_t i = 0; i < outcome->exceptions.count; i++)
        if (!pack_answer_tells(verdict, &outcome->exceptions.items[i]))
            text_put(text, "; %s", outcome->exceptions.items[i].text);
}

static void print_answer(struct output *output, const struct pack_verdict *verdict)
{
    const struct tally_answer *answer = verdict->answer;
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    put_answer(&text, verdict);
    if (!is_yes(verdict))
        text_put(&text, ": %s [%s]", answer->check.why, verdict->reason);
    else if (answer->recipe[0] != '\0')
        text_put(&text, ", approved automatically by %s", answer->recipe);
    if (!is_yes(verdict) && verdict->outcome != NULL) put_outcome(&text, verdict);
    out_line(output, "answer", "%s %s", verdict->version, line);
}

static void print_documents(struct output *output, const struct pack *pack)
{
    uint32_t absent = 0, listed = 0;

    for (uint32_t i = 0; i < pack->documents_count; i++)
        absent += !pack_document_present(&pack->documents[i]);
    if (pack->documents_count > 0)
        out_line(output, "documents", "%u of %u, each matching the hash in its record",
                 pack->documents_count - absent, pack->documents_count);
    for (uint32_t i = 0; i < pack->documents_count; i++) {
        const struct pack_document *document = &pack->documents[i];

        if (pack_document_present(document) || listed++ >= LISTED_MAX) continue;
        out_line(output, document->erased_by != 0 ? "erased" : "absent", "%s of record %llu",
                 document->role, (unsigned long long)pack->records[document->position].index);
    }
    if (absent > LISTED_MAX)
        out_line(output, "absent", "%u more, which --json lists", absent - LISTED_MAX);
}

/* Most records about an endpoint do not concern one version, so its pack leaves them aside. */
static void print_omitted(struct output *output, const struct pack *pack)
{
    const bool of_version = event_subject_kind(pack->question.subject, NULL) == SUBJECT_VERSION;
    uint64_t count = 0;

    for (uint32_t i = 0; i < pack->subjects_count; i++)
        if (!of_version || event_subject_kind(pack->subjects[i].name, NULL) != SUBJECT_ENDPOINT)
            count += pack_count_omitted(&pack->subjects[i]);
    if (count > 0)
        out_line(output, "omitted", "at least %llu of the records about its subjects",
                 (unsigned long long)count);
}

void pack_result_print(struct output *output, const struct pack_result *result)
{
    const struct pack *pack = result->pack;
    const char *origin = (const char *)pack->checkpoint.data;

    out_line(output, "unaltered", "no file was changed, and the page matches the records");
    print_complete(output, pack);
    if (pack->history != NULL) pack_result_print_history(output, pack->history);
    print_verdict(output, pack);
    print_account(output, pack);
    for (uint32_t i = 0; i < pack->verdicts_count; i++)
        print_warnings(output, &pack->verdicts[i]);
    recoveries_print(output->out, &result->recoveries);
    print_omitted(output, pack);
    print_ignored(output, pack->findings);
    for (uint32_t i = 0; i < result->matches_count; i++)
        out_line(output, "folder", "has the files of %s", result->matches[i]);
    out_line(output, "trust", "%s", output->trust);

    (void)fputc('\n', output->out);
    if (pack->prefix != NULL) out_line(output, "found in", "%s", pack->directory);
    out_line(output, "about", "%s", pack->question.subject);
    out_line(output, "ledger", "%.*s", (int)strcspn(origin, "\n"), origin);
    for (uint32_t i = 0; i < pack->verdicts_count; i++)
        print_answer(output, &pack->verdicts[i]);
    out_line(output, "records", "%u, each proven by its receipt", pack->count);
    print_documents(output, pack);
}

/* ---- faults ------------------------------------------------------------------------------ */

constexpr uint32_t ALIKE_NAMED_MAX = 5;

/* Counts the faults with the same text that directly follow this one. */
static uint32_t count_alike_after(const struct pack_findings *findings, uint32_t index)
{
    uint32_t next = index + 1;

    while (next < findings->faults_count &&
           strcmp(findings->faults[next].text, findings->faults[index].text) == 0)
        next++;
    return next - index - 1;
}

void pack_result_note_faults(struct output *output, const struct pack_result *result)
{
    const struct pack_findings *findings = result->pack->findings;

    for (uint32_t i = 0; i < findings->faults_count; i++) {
        const struct pack_fault *fault = &findings->faults[i];
        const uint32_t more = count_alike_after(findings, i);

        if (more < ALIKE_NAMED_MAX) {
            output_note(output, "%s: %s", fault->file, fault->text);
            continue;
        }
        /* A conversion changes every file alike, and a pack can have thousands. */
        output_note(output, "%s and %u more: %s", fault->file, more, fault->text);
        i += more;
    }
    if (findings->faults_count > 0 && result->pack->prefix != NULL)
        output_note(output, "the pack is in '%s', and is not verified",
                    result->pack->directory);
}
