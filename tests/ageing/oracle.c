/* Makes status proofs as a node does, verifies them as a gate does, and compares the verified
 * answers with what the organisation's own actions imply. */
#include <stdio.h>
#include <string.h>
#include <tally/status.h>

#include "ageing/faults.h"
#include "ageing/organisation.h"
#include "base/assert.h"
#include "base/count.h"
#include "formats/event/feature.h"
#include "formats/event/hosted.h"
#include "governance/state/auth_chain.h"
#include "ledger/effects/overlay.h"
#include "ledger/storage/answer_reads.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/status_run.h"
#include "support/ledger/transcript.h"

/* The ways in which a gate asks. The last two are for hosted models. */
enum form { IN_ENVIRONMENT, AT_ENDPOINT, ANY_PROMPT_AT_ENDPOINT, ANY_PROMPT_OF_MODEL, FORMS };
static const char *const form_names[FORMS] = {"environment", "endpoint", "endpoint, any prompt",
                                              "model, any prompt"};

struct proof_size {
    uint32_t entries;
    uint16_t by_tag[UINT8_MAX + 1]; /* the entries by the first byte of their keys */
    size_t bytes;                   /* before base64, and without the checkpoint */
};

/* The proofs at the end of the first year, and of the latest year. */
static struct proof_size first_year[MODELS_MAX][FORMS], second_year[MODELS_MAX][FORMS],
    this_year[MODELS_MAX][FORMS];

static struct {
    const char *reason;
    uint32_t level; /* from which it can occur */
    unsigned count;
} verified[] = {{.reason = ""},
                {.reason = "revoked"},
                {.reason = "quarantined"},
                {.reason = "input_revoked"},
                {.reason = "input_quarantined"},
                {.reason = "data_quarantined"},
                {.reason = "data_withdrawn"},
                {.reason = "evaluation_failed"},
                {.reason = "retired"},
                {.reason = "rolled_back", .level = FEATURE_LEVEL(FEATURE_STOPPING_ROLLBACKS)},
                {.reason = "not_approved"},
                {.reason = "approval_expired"},
                {.reason = "key_compromised"},
                {.reason = "evidence_retracted"},
                {.reason = "model_archived"}};

const char *oracle_reason(const struct version *version)
{
    if (version->stopped != NULL) return version->stopped;
    if (version->deadline_ms != 0 && now_ms() >= version->deadline_ms) return "data_withdrawn";
    if (version->is_retired) return "retired";
    if (version->expires_ms == 0) return "not_approved";
    return now_ms() >= version->expires_ms ? "approval_expired" : "";
}

static const char *answer_name(const char *reason)
{
    return reason[0] == '\0' ? "yes" : reason;
}

/* ---- proofs ---- */

struct question {
    struct tally_question asked; /* points to the other members */
    struct tally_hash root, hosted[HOSTED_ASKS_COUNT];
};

static void make_question(const struct model *model, const struct version *version,
                          enum form form, struct question *ret_question)
{
    struct tally_question *asked = &ret_question->asked;
    struct tally_hash *digests = ret_question->hosted;
    struct hosted hosted;

    ret_question->root = hash_of(version->input.subject);
    *asked = (struct tally_question){.check.manifest_root = ret_question->root.bytes};
    if (form == AT_ENDPOINT || form == ANY_PROMPT_AT_ENDPOINT)
        asked->check.endpoint = serving_endpoint(model);
    else
        asked->check.environment = "production";
    if (form == ANY_PROMPT_OF_MODEL) asked->check.model = text("model/%s", model->name);
    if (!model_is_hosted(model)) return;

    must(hosted_parse(HOSTED_MODEL, &hosted, &last_diag));
    hosted_digest(HOSTED_MODEL, &digests[HOSTED_ASKS_DIGEST]);
    digests[HOSTED_ASKS_FILES] = hash_of(version->input.subject);
    if (form >= ANY_PROMPT_AT_ENDPOINT) hosted_any_files(&digests[HOSTED_ASKS_FILES]);
    digests[HOSTED_ASKS_WEIGHTS] = hosted.weights;
    hosted_root(&digests[HOSTED_ASKS_DIGEST], &digests[HOSTED_ASKS_FILES], &ret_question->root);
    asked->weights = digests;
    asked->weights_count = HOSTED_ASKS_COUNT;
}

static const char *check_name(const struct model *model, enum form form)
{
    return text("the check of the %s model (%s)", model_kind_names[model->kind],
                form_names[form]);
}

static struct proof_size size_of(const struct proof_extra *extra)
{
    struct proof_size size = {
        .entries = extra->shown_count,
        .bytes = proof_extra_encode(extra, recorder_run()->fixture.arena).size};

    for (uint32_t i = 0; i < extra->shown_count; i++)
        size.by_tag[extra->shown[i].key.data[0]]++;
    return size;
}

/* Return the verified status, which the caller frees, or NULL after reporting an error. */
static struct tally_status *prove(const struct model *model, const struct version *version,
                                  enum form form, struct proof_size *ret_size)
{
    struct ledger_run *run = recorder_run();
    struct proof_extra extra = {0};
    struct tally_status *status = NULL;
    struct tally_answer unverified;
    struct question question;

    transcript_line("request proof on day %u: %s (%s)", today(), version->input.subject,
                    form_names[form]);
    make_question(model, version, form, &question);
    recorder_checkpoint();
    enum tally_err err =
        ledger_run_prove(run, run->fixture.arena, &question.asked, run->result.size, now_ms(),
                         &unverified, &extra, &last_diag);

    if (err == TALLY_OK) {
        const struct bytes proof = status_run_file(run, &extra);
        const struct bytes trust = paper_trust_of(&run->fixture, 0);

        transcript_answer(&unverified);
        transcript_proof(proof);
        *ret_size = size_of(&extra);
        err = tally_status_verify_at(trust.data, trust.size, proof.data, proof.size,
                                     &question.asked, now_ms(), &status, &last_diag);
    }
    transcript_line("reply %s", tally_err_name(err));
    if (status != NULL) transcript_answer(status->details);
    if (err != TALLY_OK)
        fault_or_limit(text("%s fails with %s", check_name(model, form), tally_err_name(err)),
                       text("%s: %s", version->input.subject, last_diag.text));
    return status;
}

/* ---- answers ---- */

static struct proof_size verify(const struct model *model, const struct version *version,
                                enum form form)
{
    const char *expected = oracle_reason(version);
    struct proof_size size = {0};
    struct tally_status *status = prove(model, version, form, &size);

    if (status == NULL) return size;
    const char *reason = status->details->reason;

    ASSERT((status->answer.answer == TALLY_OK) == (reason[0] == '\0'));
    if (strcmp(reason, expected) == 0) {
        for (size_t i = 0; i < COUNT(verified); i++)
            if (strcmp(reason, verified[i].reason) == 0) verified[i].count++;
    } else {
        const char *description = text("%s gives %s instead of %s", check_name(model, form),
                                       answer_name(reason), answer_name(expected));

        if (reason[0] == '\0')
            fault(description, version->input.subject);
        else
            fault_or_limit(description,
                           text("%s: %s", version->input.subject, status->answer.why));
    }
    tally_status_free(status);
    return size;
}

static bool applies(const struct model *model, const struct version *version, enum form form)
{
    if (form == IN_ENVIRONMENT) return true;
    if (version != model->live) return false;
    if (form == AT_ENDPOINT) return true;
    if (!model_is_hosted(model)) return false;
    /* An older prompt of the model can give a yes while the live one is stopped. */
    return form == ANY_PROMPT_AT_ENDPOINT || model_has_one_version(model) ||
           oracle_reason(version)[0] == '\0';
}

void oracle_verify(const struct model *model, const struct version *version)
{
    static unsigned calls;
    unsigned form = fixture_hash(calls++).bytes[0] % FORMS;

    if (!model_is_hosted(model)) form %= ANY_PROMPT_AT_ENDPOINT;
    verify(model, version, applies(model, version, form) ? form : IN_ENVIRONMENT);
}

size_t oracle_proof_bytes(const struct model *model)
{
    return verify(model, model->live, IN_ENVIRONMENT).bytes;
}

void oracle_verify_warning(const struct model *model, const char *type, bool is_expected)
{
    struct proof_size size;
    bool found = false;

    if (oracle_reason(model->live)[0] != '\0') return;
    struct tally_status *status = prove(model, model->live, AT_ENDPOINT, &size);

    if (status == NULL) return;
    for (size_t i = 0; i < status->details->warnings_count; i++)
        if (strcmp(status->details->warnings[i].type, type) == 0) found = true;
    if (status->answer.answer != TALLY_OK)
        verify(model, model->live, AT_ENDPOINT); /* to report the no */
    else if (found != is_expected)
        fault(text("the warning %s %s", type, found ? "does not end" : "is missing"),
              model->live->input.subject);
    tally_status_free(status);
}

void oracle_report_answers(void)
{
    printf("Verified answers:");
    for (size_t i = 0; i < COUNT(verified); i++)
        printf("%s %u %s", i == 0 ? "" : ",", verified[i].count,
               answer_name(verified[i].reason));
    printf("\n");
    if (today() < 2 * YEAR_DAYS) return; /* no approval expires in the first year */
    for (size_t i = 0; i < COUNT(verified); i++)
        if (verified[i].count == 0 && recorder_level() >= verified[i].level)
            fault("an answer was never verified", answer_name(verified[i].reason));
}

void oracle_survey(bool with_replaced)
{
    for (const struct model *model = models; model < models + models_count; model++) {
        oracle_verify(model, model->live);
        if (!with_replaced || model->previous == NULL) continue;
        oracle_verify(model, model->previous);
        oracle_verify(model, model->first);
    }
}

/* ---- sizes ---- */

/* Every command that records an event begins with a dry run. Once the node's cache is filled, a
 * dry run must not judge a version that the event does not concern, however long its
 * lineage. */
static void verify_dry_run_skips(const struct model *model)
{
    const struct ledger_run *run = recorder_run();
    uint32_t unrelated = answer_reads_fingerprint(text_bytes("an unrelated entry"));
    const struct overlay event = {
        .time_ms = now_ms(), .readable = &unrelated, .readable_count = 1};
    const struct eligibility_question question = {.root = hash_of(model->live->input.subject),
                                                  .environment = text_bytes("production"),
                                                  .time_ms = now_ms()};
    struct answer_pairs first = {.store = run->store,
                                 .overlay = &event,
                                 .answer_reads = ledger_answer_reads(run->ledger),
                                 .arena = run->fixture.arena,
                                 .diag = &last_diag};
    struct answer_pairs second = first;

    must(answer_pairs_find(&first, &question, false));
    must(answer_pairs_find(&second, &question, false));
    if (second.pair.computed) fault("every dry run judges an unrelated version", model->name);
}

void oracle_measure(void)
{
    verify_dry_run_skips(&models[MODEL_CONTINUAL]);
    for (const struct model *model = models; model < models + models_count; model++)
        for (enum form form = IN_ENVIRONMENT; form < FORMS; form++)
            if (applies(model, model->live, form))
                this_year[model->number][form] = verify(model, model->live, form);
    if (today() < YEAR_DAYS) memcpy(first_year, this_year, sizeof first_year);
    if (today() < 2 * YEAR_DAYS) memcpy(second_year, this_year, sizeof second_year);
}

/* From feature level 9 on, a version keeps its worst result for each limit of the policy. It is
 * a matter of chance whether that result would have been kept anyway. */
static unsigned entries_of_worst_results(const struct model *model, enum form form)
{
    enum { LIMITS = 2, ENTRIES_OF_RESULT = 3, RESULT_TAG = 'v' };
    const unsigned before = first_year[model->number][form].by_tag[RESULT_TAG];
    const unsigned after = this_year[model->number][form].by_tag[RESULT_TAG];

    if (!level_has(recorder_level(), FEATURE_WORST_MISSES_KEPT) || after <= before) return 0;
    return ENTRIES_OF_RESULT * (after - before < LIMITS ? after - before : LIMITS);
}

/* A check reads the authorisation chains only of records after the ledger's first key
 * compromise. An approval of year 1 can precede that, so its chains are counted in year 2. */
static unsigned entries_allowed(const struct model *model, enum form form)
{
    const struct proof_size *first = &first_year[model->number][form];
    const unsigned before = first->by_tag[CHAIN_OF_RECORD];
    const unsigned after = second_year[model->number][form].by_tag[CHAIN_OF_RECORD];

    return first->entries + (after > before ? after - before : 0) +
           entries_of_worst_results(model, form);
}

static const char *differences(const struct proof_size *first, const struct proof_size *last)
{
    const char *list = text("from %u to %u", first->entries, last->entries);

    for (int tag = 0; tag <= UINT8_MAX; tag++)
        if (first->by_tag[tag] != last->by_tag[tag])
            list = text("%s; '%c' from %u to %u", list, tag, first->by_tag[tag],
                        last->by_tag[tag]);
    return list;
}

void oracle_compare_years(void)
{
    printf("\nThe status proof of each live version, at the end of year 1 and of year %u:\n\n"
           "| Model | Question | Entries, first | Entries, last | KiB, first | KiB, last |\n"
           "|---|---|---|---|---|---|\n",
           today() / YEAR_DAYS);
    for (const struct model *model = models; model < models + models_count; model++) {
        const bool lineage_grows = !model_has_one_version(model) && !model_is_hosted(model);

        for (enum form form = IN_ENVIRONMENT; form < FORMS; form++) {
            const struct proof_size first = first_year[model->number][form];
            const struct proof_size last = this_year[model->number][form];

            if (model->number <= MODEL_KINDS && last.entries > 0)
                printf("| %s | %s | %u | %u | %.1f | %.1f |\n", model->name, form_names[form],
                       first.entries, last.entries, (double)first.bytes / 1024,
                       (double)last.bytes / 1024);
            if (!lineage_grows && last.entries > entries_allowed(model, form))
                fault(text("%s reads more entries than in year 1", check_name(model, form)),
                      text("%s: %s", model->name, differences(&first, &last)));
        }
    }
    printf("\n");
}
