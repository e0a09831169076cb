/* Judges results by the clauses that an approval keeps, and finds the passes that clear a
 * failure or replace a lost result (concerns.h).
 *
 * Results are read with policy_evidence_read(), the function with which the policy reads
 * them. */
#include <inttypes.h>

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/concerns.h"
#include "governance/eligibility/requirements.h"
#include "governance/eligibility/stopped_data.h"
#include "governance/eligibility/training_data.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_thresholds.h"
#include "governance/policy/policy_words.h"
#include "governance/state/result_marks.h"

/* ---- results and the terms of an approval ---------------------------------------------- */

enum tally_err evidence_open(struct inquiry *inquiry, const struct provenance *provenance,
                             const struct terms *terms, struct evidence *ret_evidence)
{
    const struct entries *entries = inquiry->entries;
    const struct tally_hash *list = registration_results(&provenance->items[0].registration);
    struct evidence_results *results = &ret_evidence->results;

    *ret_evidence =
        (struct evidence){.inquiry = inquiry, .provenance = provenance, .terms = terms};
    enum tally_err err = results_count(entries, list, &results->count);

    if (err == TALLY_OK) err = ancestry_authors(inquiry, provenance, &ret_evidence->authors);
    if (err != TALLY_OK || results->count == 0) return err;
    results->items = arena_zalloc(entries->arena, results->count, sizeof *results->items);
    if (results->items == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < results->count && err == TALLY_OK; i++)
        err = result_get(entries, list, i, &results->items[i]);
    if (err != TALLY_OK) return err;
    return owning_subject_of(entries, provenance->items[0].subject, &ret_evidence->model);
}

/* ---- people ---------------------------------------------------------------------------- */

/* The id that ends the name of a party or of a named author, with its slash. */
static struct bytes id_of(struct bytes party)
{
    for (size_t i = party.size; i > 0; i--)
        if (party.data[i - 1] == '/') return bytes_of(party.data + i - 1, party.size - i + 1);
    return party;
}

static bool is_among_authors(const struct evidence *evidence, struct bytes party,
                             bool with_named)
{
    for (uint32_t i = 0; i < evidence->authors.count; i++) {
        const char *author = evidence->authors.items[i];

        if (!with_named && author_is_named(author)) continue;
        if (bytes_equal(id_of(text_bytes(author)), id_of(party))) return true;
    }
    return false;
}

bool evidence_is_author(const struct evidence *evidence, struct bytes party)
{
    return is_among_authors(evidence, party, !evidence->ignores_named);
}

/* May authors undo a failure, a miss or a retraction by this principal? Not if it is only a
 * named author, because an author could otherwise overrule any evaluator by naming them. */
static bool authors_may_overrule(const struct evidence *evidence, struct bytes principal)
{
    return is_among_authors(evidence, principal, false);
}

static bool has_author(const struct evidence *evidence, const struct parties *parties)
{
    for (uint32_t i = 0; i < parties->count; i++)
        if (evidence_is_author(evidence, parties->items[i])) return true;
    return false;
}

static bool had_role(const struct result *result, const struct names *roles)
{
    for (uint32_t i = 0; i < roles->count; i++)
        if (names_have(&result->roles, roles->items[i])) return true;
    return !result->has_roles;
}

/* ---- one result and one clause --------------------------------------------------------- */

/* A view has two persons: whoever recorded the baselines, and the recorder of the result. The
 * role bit stands for all roles of the clause's `by`. */
enum { BASELINE_RECORDER, RECORDER, PERSONS, ROLE_BIT = 1 };

static struct policy_evidence_need need_of(const struct requirement *clause)
{
    return (struct policy_evidence_need){.kind =
                                             (enum policy_evidence_kind)clause->evidence_kind,
                                         .suite = clause->suite,
                                         .at_least = (enum policy_verdict)clause->at_least,
                                         .by_roles = clause->by.count > 0 ? ROLE_BIT : 0,
                                         .exclude_author = clause->exclude_author,
                                         .thresholds = clause->thresholds,
                                         .test_data = (enum policy_test_data)clause->test_data};
}

/* What a result must be if no clause is about it. */
static struct requirement any_pass(uint8_t kind, const char *suite)
{
    return (struct requirement){
        .evidence_kind = kind, .suite = suite, .at_least = POLICY_VERDICT_PASSED};
}

/* The clause for which the approval counted the pass. Its `requirement` must not be 0. */
static const struct requirement *clause_met(const struct terms *terms,
                                            const struct approval_pass *pass)
{
    return &terms->requirements.items[pass->requirement - 1];
}

static bool was_for(const struct terms *terms, const struct approval_pass *pass,
                    const struct requirement *clause)
{
    return pass->requirement != 0 &&
           clause_met(terms, pass)->fingerprint == clause->fingerprint;
}

static bool has_same_minimum(const struct terms *terms, const struct approval_pass *pass,
                             const struct requirement *clause)
{
    if (!was_for(terms, pass, clause)) return false;
    return thresholds_min_samples(&clause_met(terms, pass)->thresholds) ==
           thresholds_min_samples(&clause->thresholds);
}

/* Similar clauses can have different baselines, because `min_samples` selects among results.
 * For an approval of feature level 7, it also selects those of a later policy's clause. */
static bool fits_better(const struct terms *terms, const struct requirement *clause,
                        const struct approval_pass *pass, const struct approval_pass *other)
{
    if (pass->requirement == 0 || pass->requirement == other->requirement) return false;
    if (clause == clause_met(terms, pass)) return true;
    if (!terms->of_level_7) return false;
    return has_same_minimum(terms, pass, clause) && !has_same_minimum(terms, other, clause);
}

/* Does another baseline of the same test fit the clause better than `other`? */
static bool has_own_baseline(const struct terms *terms, const struct requirement *clause,
                             const struct approval_pass *other)
{
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        const struct approval_pass *pass = &terms->passes[i];

        if (!pass->compared || !fits_better(terms, clause, pass, other)) continue;
        if (strcmp(pass->suite, other->suite) == 0 && hash_equal(&pass->tests, &other->tests))
            return true;
    }
    return false;
}

enum tally_err evidence_baselines(struct arena *arena, const struct terms *terms,
                                  const struct requirement *clause, struct policy_view *view)
{
    struct policy_result *baselines = NULL;

    view->version_in_use = NULL;
    view->baselines_count = 0;
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        const struct approval_pass *pass = &terms->passes[i];

        if (!pass->compared || !was_for(terms, pass, clause)) continue;
        if (!view->shares_baselines && has_own_baseline(terms, clause, pass)) continue;
        baselines = arena_grow(arena, baselines, view->baselines_count, sizeof *baselines);
        if (baselines == NULL) return TALLY_E_NO_MEMORY;
        baselines[view->baselines_count++] =
            (struct policy_result){.kind = (enum policy_evidence_kind)pass->kind,
                                   .suite = pass->suite,
                                   .test_digest = pass->tests,
                                   .metrics = pass->baseline,
                                   .by = BASELINE_RECORDER};
        view->version_in_use = "the version that was in use";
    }
    view->baselines = baselines;
    return TALLY_OK;
}

enum tally_err evidence_compare(const struct inquiry *inquiry, const struct terms *terms,
                                const struct requirement *clause, struct policy_result result,
                                struct threshold_miss *ret_miss)
{
    const struct policy_evidence_need need = {.thresholds = clause->thresholds};
    struct policy_view view = {
        .ignores_min_samples = !inquiry_has(inquiry, FEATURE_TOO_FEW_SAMPLES_IGNORED),
        .shares_baselines = !inquiry_has(inquiry, FEATURE_CLAUSES_DIFFER_BY_THRESHOLDS)};
    const enum tally_err err =
        evidence_baselines(inquiry->entries->arena, terms, clause, &view);

    result.metrics.exact_names = !inquiry_has(inquiry, FEATURE_METRIC_NAME_VARIANTS);
    (void)policy_thresholds_judge(&need, &view, &result, ret_miss);
    return err;
}

/* Judge a result by all thresholds of the approval. */
static enum tally_err put_limits(const struct evidence *evidence, struct policy_view *view,
                                 struct policy_result *facts)
{
    const struct requirements *kept = &evidence->terms->requirements;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < kept->count && err == TALLY_OK; i++) {
        const struct policy_evidence_need need = need_of(&kept->items[i]);

        if (!requirement_accepts_tests(&kept->items[i], &facts->test_digest)) continue;
        err = evidence_baselines(evidence->inquiry->entries->arena, evidence->terms,
                                 &kept->items[i], view);
        if (err == TALLY_OK) policy_evidence_limit(&need, view, facts);
    }
    return err;
}

/* `facts` has what `result` does not tell: the metrics, the data, the model and the
 * artifact. */
static enum tally_err clause_counts(const struct evidence *evidence,
                                    const struct requirement *clause,
                                    const struct result *result, struct policy_result facts,
                                    bool *ret_counts)
{
    struct arena *arena = evidence->inquiry->entries->arena;
    const struct policy_evidence_need need = need_of(clause);
    const struct policy_person persons[PERSONS] = {
        [BASELINE_RECORDER].roles = ROLE_BIT,
        [RECORDER].roles = had_role(result, &clause->by) ? ROLE_BIT : 0};
    struct policy_view view = {
        .persons = persons,
        .persons_count = PERSONS,
        .ignores_min_samples = !inquiry_has(evidence->inquiry, FEATURE_TOO_FEW_SAMPLES_IGNORED),
        .shares_baselines =
            !inquiry_has(evidence->inquiry, FEATURE_CLAUSES_DIFFER_BY_THRESHOLDS),
        .authors = has_author(evidence, &result->by) ? 1U << RECORDER : 0};
    const struct bytes recorder = text_bytes(clause->recorder);
    bool reuses = false;
    enum tally_err err = TALLY_OK;

    facts.kind = (enum policy_evidence_kind)result->kind;
    facts.suite = (const char *)arena_copy(arena, result->suite).data;
    facts.verdict = (enum policy_verdict)result->verdict;
    facts.measured = result->measured;
    facts.by = RECORDER;
    if (facts.suite == NULL) return TALLY_E_NO_MEMORY;
    if (facts.limits == POLICY_LIMITS_NONE) err = put_limits(evidence, &view, &facts);
    if (clause->type == 0 && facts.limits == POLICY_LIMITS_NONE &&
        result->standing == RESULT_PASS)
        facts.limits = POLICY_LIMITS_MET; /* any_pass() accepts the limits of any environment */
    if (err == TALLY_OK) err = evidence_baselines(arena, evidence->terms, clause, &view);
    if (err == TALLY_OK && recorder.size > 0 && !result->may_coincide) /* a recipe's clause */
        err = result_reuses_report(evidence->inquiry->entries, result, &reuses);
    *ret_counts = false;
    if (err != TALLY_OK || reuses) return err;
    if (!requirement_accepts_tests(clause, &facts.test_digest)) return TALLY_OK;
    if (recorder.size > 0 && !bytes_equal(recorder, result->by.items[0])) return TALLY_OK;
    *ret_counts = policy_evidence_read(&need, &view, &facts) == READING_PASS;
    return TALLY_OK;
}

static enum tally_err put_data(const struct evidence *evidence,
                               const struct test_data_list *list, uint32_t number,
                               struct policy_result *facts)
{
    facts->names_data = number < list->count && list->items[number].named;
    return training_data_find(evidence->inquiry->entries, evidence->inquiry->governance.level,
                              evidence->provenance, list, number, &facts->training_data);
}

/* The two clauses have the same fingerprint, so this compares only what that leaves out. */
static bool demands_no_more(const struct requirement *clause, const struct requirement *met)
{
    if (met == clause) return true;
    if (!hash_is_zero(&clause->tests)) return false;
    return met->test_data >= clause->test_data &&
           thresholds_imply(&met->thresholds, &clause->thresholds);
}

/* The approval itself judged the results that it depends on, with the roles and the baselines
 * of that moment. That also holds for a clause of a later policy that demands no more. */
static bool was_counted(const struct terms *terms, const struct requirement *clause,
                        const struct result *result)
{
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        const struct approval_pass *pass = &terms->passes[i];

        if (pass->index != result->index || !was_for(terms, pass, clause)) continue;
        if (demands_no_more(clause, clause_met(terms, pass))) return true;
    }
    return false;
}

/* From feature level 7 on, a proof has the metrics of a result only if a clause asks for
 * them. */
static bool needs_metrics(const struct evidence *evidence, const struct requirement *clause,
                          const struct result *result)
{
    const struct requirements *kept = &evidence->terms->requirements;

    if (clause->thresholds.count > 0) return true;
    if (!inquiry_has(evidence->inquiry, FEATURE_METRICS_PROVED_ON_DEMAND))
        return result->measured ||
               inquiry_has(evidence->inquiry, FEATURE_TOO_FEW_SAMPLES_IGNORED);
    for (uint32_t i = 0; i < kept->count; i++)
        if (requirement_limits(&kept->items[i], result->kind, result->suite)) return true;
    return !hash_is_zero(&clause->tests);
}

enum tally_err evidence_counts(const struct evidence *evidence,
                               const struct requirement *clause, uint32_t number,
                               bool *ret_counts)
{
    const struct entries *entries = evidence->inquiry->entries;
    const struct result *result = &evidence->results.items[number];
    const struct terms *terms = evidence->terms;
    struct measurement measurement = {.index = 0};
    struct test_data_list data = {.count = 0};
    enum tally_err err;

    *ret_counts = false;
    if (!requirement_about(clause, result->kind, result->suite)) return TALLY_OK;
    err = inquiry_result_counts(evidence->inquiry, result, ret_counts);
    if (err != TALLY_OK || !*ret_counts || was_counted(terms, clause, result)) return err;
    if (needs_metrics(evidence, clause, result))
        err = measurement_get(entries, result, number, &measurement);
    if (err == TALLY_OK && clause->test_data != 0)
        err = test_data_get(entries, &result->list, &data);
    /* An approval below feature level 5 could rely on the results of any model. */
    const bool needs_own_model = terms->complete || result->index > terms->changed_index;
    struct policy_result facts = {
        .test_digest = measurement.test_digest,
        .metrics = measurement.metrics,
        .of_other_model = result->owning_subject != evidence->model && needs_own_model,
        .of_copy =
            !hash_equal(&result->root, &evidence->provenance->items[0].registration.root)};

    if (err == TALLY_OK && !facts.of_other_model)
        err = put_data(evidence, &data, number, &facts);
    return err == TALLY_OK ? clause_counts(evidence, clause, result, facts, ret_counts) : err;
}

enum tally_err evidence_misses(const struct evidence *evidence,
                               const struct requirement *clause, uint32_t number,
                               struct threshold_miss *ret_miss)
{
    const struct result *result = &evidence->results.items[number];
    struct inquiry *inquiry = evidence->inquiry;
    struct measurement measurement;
    bool valid = false;

    *ret_miss = (struct threshold_miss){.outcome = THRESHOLD_MET};
    if (!result_may_pass(result) || !requirement_limits(clause, result->kind, result->suite))
        return TALLY_OK;
    enum tally_err err = measurement_get(inquiry->entries, result, number, &measurement);

    if (err != TALLY_OK || !requirement_accepts_tests(clause, &measurement.test_digest))
        return err;
    const struct policy_result facts = {.kind = (enum policy_evidence_kind)result->kind,
                                        .suite = inquiry_text(inquiry, "%.*s",
                                                              (int)result->suite.size,
                                                              (const char *)result->suite.data),
                                        .test_digest = measurement.test_digest,
                                        .metrics = measurement.metrics};

    err = evidence_compare(inquiry, evidence->terms, clause, facts, ret_miss);
    if (err != TALLY_OK || ret_miss->outcome == THRESHOLD_MET) return err;
    err = inquiry_result_counts(inquiry, result, &valid);
    if (!valid && !measurement.contested) ret_miss->outcome = THRESHOLD_MET;
    return err;
}

/* The miss of a named author counts as that of an independent evaluator. */
static bool accepts_miss(const struct evidence *evidence, const struct requirement *clause,
                         const struct result *miss)
{
    if (clause->by.count > 0 && !had_role(miss, &clause->by)) return false;
    for (uint32_t i = 0; clause->exclude_author && i < miss->by.count; i++)
        if (authors_may_overrule(evidence, miss->by.items[i])) return false;
    return true;
}

/* An author's pass replaces only a miss that an author or the same principal recorded. */
static bool may_replace_miss(const struct evidence *evidence, const struct result *pass,
                             const struct result *miss)
{
    if (!has_author(evidence, &pass->by)) return true;
    if (authors_may_overrule(evidence, miss->by.items[0])) return true;
    return bytes_equal(pass->by.items[0], miss->by.items[0]);
}

/* This is policy_miss_persists() and policy_miss_replaced() for stored results. */
enum tally_err evidence_ends_miss(const struct evidence *evidence,
                                  const struct requirement *clause, uint32_t pass_number,
                                  uint32_t miss_number, bool *ret_ends)
{
    const struct entries *entries = evidence->inquiry->entries;
    const struct result *pass = &evidence->results.items[pass_number],
                        *miss = &evidence->results.items[miss_number];
    struct measurement passed, missed;

    *ret_ends = pass->index > miss->index && result_same_suite(pass, miss);
    if (!*ret_ends || !accepts_miss(evidence, clause, miss)) return TALLY_OK;
    enum tally_err err = measurement_get(entries, pass, pass_number, &passed);

    if (err == TALLY_OK) err = measurement_get(entries, miss, miss_number, &missed);
    *ret_ends = err == TALLY_OK && hash_equal(&passed.test_digest, &missed.test_digest) &&
                may_replace_miss(evidence, pass, miss);
    return err;
}

/* ---- remedies -------------------------------------------------------------------------- */

const char *remedy_text(struct inquiry *inquiry, const struct remedy *remedy)
{
    if (remedy->impossible)
        return "; a pass cannot clear it for this approval, because the recipe's evaluator is "
               "an author, so retract or override it, or have people approve the version again "
               "after an independent pass";
    if (remedy->refused_index == 0) return "";
    if (remedy->on_stopped_data)
        return inquiry_text(inquiry,
                            "; the pass in record %" PRIu64
                            " was measured on data that are in quarantine or withdrawn",
                            remedy->refused_index);
    return inquiry_text(
        inquiry, "; the newer result in record %" PRIu64 " %s", remedy->refused_index,
        remedy->by_author ? "is by an author, so someone else must repeat the test"
                          : "does not meet the terms of the approval");
}

static void note_refusal(struct remedy *remedy, uint64_t index, bool by_author)
{
    if (index > remedy->refused_index)
        *remedy = (struct remedy){.refused_index = index, .by_author = by_author};
}

/* Did the result stop counting only because an author retracted it? Below feature level 5 the
 * retractor was not stored, and counts as one. */
static enum tally_err lost_by_author(const struct evidence *evidence,
                                     const struct approval_pass *lost, bool *ret_by_author)
{
    const struct inquiry *inquiry = evidence->inquiry;
    bool compromised = true;
    const enum tally_err err = compromise_check_record(inquiry->entries, &inquiry->compromises,
                                                       lost->index, &compromised);

    *ret_by_author = false;
    for (uint32_t i = 0; i < evidence->results.count && !compromised; i++) {
        const struct result *result = &evidence->results.items[i];

        if (result->index != lost->index) continue;
        *ret_by_author = result->retractor[0] == '\0' ||
                         authors_may_overrule(evidence, text_bytes(result->retractor));
    }
    return err;
}

static bool repeats(const struct result *result, const struct approval_pass *lost)
{
    return result->index > lost->index && result->kind == lost->kind &&
           bytes_equal(result->suite, text_bytes(lost->suite));
}

/* Return the index of the first replacement that someone other than an author retracted, or
 * UINT64_MAX. From feature level 6 on, authors cannot undo such a retraction either. */
static uint64_t first_disputed(const struct evidence *evidence,
                               const struct approval_pass *lost)
{
    uint64_t first = UINT64_MAX;

    if (!inquiry_has(evidence->inquiry, FEATURE_DISPUTED_REPLACEMENTS)) return first;
    for (uint32_t i = 0; i < evidence->results.count; i++) {
        const struct result *result = &evidence->results.items[i];

        if (!repeats(result, lost) || result->index >= first) continue;
        if (result->verdict == POLICY_VERDICT_FAILED) continue;
        if (result->retractor[0] == '\0') continue;
        if (!authors_may_overrule(evidence, text_bytes(result->retractor)))
            first = result->index;
    }
    return first;
}

enum tally_err evidence_replaces(const struct evidence *evidence,
                                 const struct approval_pass *lost, struct remedy *ret_remedy)
{
    const struct requirement plain = any_pass(lost->kind, lost->suite);
    const struct requirement *clause =
        lost->requirement == 0 ? &plain : clause_met(evidence->terms, lost);
    const uint64_t disputed = first_disputed(evidence, lost);
    bool authors_may = false;
    enum tally_err err = lost_by_author(evidence, lost, &authors_may);

    *ret_remedy = (struct remedy){.found = false};
    for (uint32_t i = 0; i < evidence->results.count && err == TALLY_OK; i++) {
        const struct result *result = &evidence->results.items[i];
        const bool by_author = has_author(evidence, &result->by);
        const bool open_to_authors = authors_may && result->index < disputed;
        const bool recorder_may = !by_author || open_to_authors;
        bool valid = false, counts = false;

        if (!repeats(result, lost)) continue;
        if (ret_remedy->found && ret_remedy->replacement_index < result->index) continue;
        err = inquiry_result_counts(evidence->inquiry, result, &valid);
        if (err == TALLY_OK) err = evidence_counts(evidence, clause, i, &counts);
        if (counts && recorder_may)
            *ret_remedy = (struct remedy){.found = true, .replacement_index = result->index};
        if (ret_remedy->found && !inquiry_has(evidence->inquiry, FEATURE_RESULT_ARCHIVES))
            break;
        if (valid && !ret_remedy->found)
            note_refusal(ret_remedy, result->index,
                         by_author && (counts || clause->exclude_author));
    }
    return err;
}

/* A clause for any suite does not demand its metrics of a suite that never supplied them.
 * Below feature level 6, clauses that differ only in their thresholds are treated as one. */
static bool is_exempt(const struct evidence *evidence, const struct requirement *clause,
                      const struct finding *failure, const struct pass *pass)
{
    const struct terms *terms = evidence->terms;

    for (uint32_t i = 0; i < terms->passes_count; i++) {
        const struct approval_pass *counted = &terms->passes[i];

        if (!was_for(terms, counted, clause)) continue;
        if (inquiry_has(evidence->inquiry, FEATURE_CLAUSES_DIFFER_BY_THRESHOLDS) &&
            clause != clause_met(terms, counted))
            continue;
        if (strcmp(counted->suite, failure->label) == 0) return false;
    }
    return clause->suite[0] == '\0' && thresholds_judge(&clause->thresholds, &pass->metrics,
                                                        NULL, NULL) == THRESHOLD_LACKING;
}

/* An approval keeps baselines for one test of a suite, so no pass on another test set can meet
 * a relative limit. Such limits are skipped for a repeat on the failed artifact, which that
 * artifact's approvals judged when it was recorded. The pass or the approval must be of feature
 * level 7, so that the upgrade itself clears nothing. */
static bool may_skip_relative(const struct terms *terms, const struct finding *failure,
                              const struct pass *pass)
{
    const bool pass_of_level_7 = pass->result.chain.count > 0;

    if (pass->index < failure->index) return false;
    if (!hash_equal(&pass->result.root, &failure->root)) return false;
    return pass_of_level_7 || terms->of_level_7;
}

/* Does the clause count the pass, if necessary without the limits that have no baseline? */
static enum tally_err clause_clears(const struct evidence *evidence,
                                    const struct requirement *clause,
                                    const struct finding *failure, const struct pass *pass,
                                    struct policy_result facts, bool *ret_clears)
{
    enum tally_err err = clause_counts(evidence, clause, &pass->result, facts, ret_clears);

    if (err != TALLY_OK || *ret_clears) return err;
    if (!may_skip_relative(evidence->terms, failure, pass)) return TALLY_OK;
    struct terms without_baselines = *evidence->terms;
    struct evidence uncompared = *evidence;
    struct threshold_miss miss;

    facts.kind = (enum policy_evidence_kind)failure->detail;
    facts.suite = failure->label;
    err = evidence_compare(evidence->inquiry, evidence->terms, clause, facts, &miss);
    if (err != TALLY_OK || miss.outcome != THRESHOLD_NO_BASELINE) return err;
    without_baselines.passes_count = 0;
    uncompared.terms = &without_baselines;
    return clause_counts(&uncompared, clause, &pass->result, facts, ret_clears);
}

static enum tally_err pass_clears(const struct evidence *evidence,
                                  const struct requirement *clause,
                                  const struct finding *failure,
                                  const struct evidence_pass *found, struct remedy *remedy)
{
    const struct pass *pass = found->pass;
    const bool by_author = evidence_is_author(evidence, text_bytes(pass->actor)) ||
                           has_author(evidence, &pass->result.by);
    const bool authors_may = authors_may_overrule(evidence, text_bytes(failure->actor)) ||
                             strcmp(failure->actor, pass->actor) == 0;
    struct policy_result facts = {.test_digest = failure->test_digest,
                                  .metrics = pass->metrics,
                                  .of_copy = !hash_equal(&pass->result.root, &found->root),
                                  .limits = POLICY_LIMITS_MET};
    const char *version = evidence->provenance->items[0].subject;
    struct test_data data = pass->data;
    struct stopped_data stop = {.set = NULL};
    enum tally_err err = TALLY_OK;

    if (clause->test_data != 0)
        err = put_data(evidence, &(struct test_data_list){1, &data}, 0, &facts);
    if (err != TALLY_OK) return err;
    if (!evidence->terms->approved)
        err = stopped_data_find(evidence->inquiry, version, &pass->result,
                                &failure->test_digest, data.sets, &stop);
    else /* data that were stopped after the pass give an existing approval only a warning */
        err = stopped_data_before(evidence->inquiry, version, pass, &stop);
    if (err != TALLY_OK) return err;
    if (stop.set != NULL || (by_author && !authors_may))
        remedy->found = false;
    else if (!pass->result.has_roles) /* only its recorder is known */
        remedy->found = !by_author || !clause->exclude_author;
    else if (is_exempt(evidence, clause, failure, pass))
        remedy->found = true;
    else
        err = clause_clears(evidence, clause, failure, pass, facts, &remedy->found);
    if (!remedy->found)
        note_refusal(remedy, pass->index,
                     by_author && (!authors_may || clause->exclude_author));
    if (remedy->refused_index == pass->index) remedy->on_stopped_data = stop.set != NULL;
    return err;
}

static bool is_about_failure(const struct requirement *clause, const struct finding *failure)
{
    return requirement_about(clause, failure->detail, text_bytes(failure->label)) &&
           requirement_accepts_tests(clause, &failure->test_digest);
}

static bool needs_an_author(const struct evidence *evidence, const struct finding *failure)
{
    const struct requirements *kept = &evidence->terms->requirements;

    for (uint32_t i = 0; i < kept->count; i++) {
        const struct requirement *clause = &kept->items[i];
        const struct bytes recorder = text_bytes(clause->recorder);

        if (recorder.size > 0 && is_about_failure(clause, failure) &&
            evidence_is_author(evidence, recorder) &&
            !bytes_equal(recorder, text_bytes(failure->actor)))
            return true;
    }
    return false;
}

/* Do these passes, which are newer and valid, clear the failure? */
static enum tally_err passes_clear(const struct evidence *evidence,
                                   const struct finding *failure,
                                   const struct evidence_pass *passes, uint32_t count,
                                   struct remedy *ret_remedy)
{
    const struct requirements *kept = &evidence->terms->requirements;
    const struct requirement plain = any_pass(failure->detail, failure->label);
    struct indexes used = {.count = 0};
    enum tally_err err = TALLY_OK;

    *ret_remedy = (struct remedy){.found = true};
    for (uint32_t i = 0; i <= kept->count && ret_remedy->found && err == TALLY_OK; i++) {
        const struct requirement *clause = i == 0 ? &plain : &kept->items[i - 1];

        if (!is_about_failure(clause, failure)) continue;
        *ret_remedy = (struct remedy){.found = false};
        for (uint32_t k = 0; k < count && !ret_remedy->found && err == TALLY_OK; k++) {
            err = pass_clears(evidence, clause, failure, &passes[k], ret_remedy);
            if (err == TALLY_OK && ret_remedy->found)
                err = indexes_add(evidence->inquiry->entries->arena, &used,
                                  passes[k].pass->index);
        }
    }
    ret_remedy->passes = used;
    ret_remedy->impossible = !ret_remedy->found && needs_an_author(evidence, failure) &&
                             !authors_may_overrule(evidence, text_bytes(failure->actor));
    return err;
}

/* ---- passes that clear a failure, from feature level 5 on ------------------------------ */

struct failures_search {
    struct inquiry *inquiry;
    const struct finding *failure;
    uint32_t count;
    struct evidence_pass *passes;
};

static enum tally_err add_pass(struct failures_search *search, const struct pass *pass,
                               const struct registration *artifact)
{
    bool valid = false;
    const enum tally_err err =
        pass->result.chain.count > 0
            ? inquiry_result_counts(search->inquiry, &pass->result, &valid)
            : inquiry_pass_counts(search->inquiry, &pass->event, pass->index, &valid);

    if (err != TALLY_OK || !valid) return err;
    return ARENA_APPEND(search->inquiry->entries->arena, search->passes, search->count,
                        (struct evidence_pass){pass, artifact->root});
}

/* Add the newer valid passes of this artifact whose authority covers `subject` (NULL: all). */
static enum tally_err add_passes(struct failures_search *search,
                                 const struct registration *artifact, const char *subject)
{
    const struct entries *entries = search->inquiry->entries;
    const struct finding *failure = search->failure;
    const struct test test = {failure->detail, failure->label, failure->test_digest};
    struct passes passes;
    enum tally_err err = passes_get(entries, registration_results(artifact), &test, &passes);

    for (uint32_t i = 0; i < passes.count && err == TALLY_OK; i++) {
        const struct pass *pass = &passes.items[i];

        if (pass->index > failure->index &&
            (subject == NULL || authority_covers(&pass->authority, subject)))
            err = add_pass(search, pass, artifact);
    }
    return err;
}

/* Without metrics, only the test data tell the test digest. An attestation has neither. */
static bool is_of_tests(const struct measurement *measurement, const struct test_data *data,
                        const struct tally_hash *tests)
{
    if (measurement->index != 0 || data->count == 0)
        return hash_equal(&measurement->test_digest, tests);
    return test_data_has(&(struct test_data){.count = 1, .prefixes = data->prefixes}, tests);
}

/* Could the result clear the failure, as far as one can tell without its measurement? */
static bool could_clear(const struct evidence *evidence, const struct result *result,
                        const struct finding *failure)
{
    if (result->kind != failure->detail) return false;
    if (!bytes_equal(result->suite, text_bytes(failure->label))) return false;
    if (!result->has_roles || result->standing == RESULT_NO_PASS) return false;
    if (!has_author(evidence, &result->by)) return true;
    /* An author's result counts only if its recorder also recorded the failure. */
    return bytes_equal(result->by.items[0], text_bytes(failure->actor));
}

/* Add the passes of any age that were recorded for the item under its own model. They are read
 * from its results, because passes are stored apart only once their test has failed. Whether
 * a measured result of level 5 is a pass is left to the terms of an approval. */
static enum tally_err add_listed_passes(struct failures_search *search,
                                        const struct evidence *evidence,
                                        const struct provenance_item *item,
                                        const struct tally_hash *list)
{
    const struct entries *entries = search->inquiry->entries;
    const struct finding *failure = search->failure;
    const struct requirement plain = any_pass(failure->detail, failure->label);
    struct test_data_list data;
    uint32_t count = 0;
    uint64_t model = 0;
    enum tally_err err = test_data_get(entries, list, &data);

    if (err == TALLY_OK) err = results_count(entries, list, &count);
    if (err == TALLY_OK) err = owning_subject_of(entries, item->subject, &model);
    struct pass *passes = arena_zalloc(entries->arena, count, sizeof *passes);

    if (passes == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct test_data tested = i < data.count ? data.items[i] : (struct test_data){0};
        struct measurement measurement;
        struct result result;

        err = result_get(entries, list, i, &result);
        if (err != TALLY_OK || result.owning_subject != model) continue;
        if (!could_clear(evidence, &result, failure)) continue;
        err = measurement_get(entries, &result, i, &measurement);
        if (err != TALLY_OK || !is_of_tests(&measurement, &tested, &failure->test_digest))
            continue;
        const char *actor = (const char *)arena_copy(entries->arena, result.by.items[0]).data;

        if (actor == NULL) return TALLY_E_NO_MEMORY;
        err = test_data_get_sets(entries, &result, i, &data, &tested.sets);
        if (err != TALLY_OK) return err;
        passes[i] = (struct pass){.event = result.event,
                                  .index = result.index,
                                  .actor = actor,
                                  .result = result,
                                  .metrics = measurement.metrics,
                                  .data = tested};
        bool is_pass = result.standing == RESULT_PASS ||
                       (result.measured && evidence->terms->changed_index == 0);

        if (!is_pass)
            err = clause_counts(evidence, &plain, &result,
                                (struct policy_result){.test_digest = failure->test_digest,
                                                       .metrics = measurement.metrics},
                                &is_pass);
        if (is_pass) err = add_pass(search, &passes[i], &item->registration);
    }
    return err;
}

static enum tally_err add_own_passes(struct failures_search *search,
                                     const struct evidence *evidence,
                                     const struct provenance_item *item)
{
    const struct finding *failure = search->failure;
    const struct tally_hash *list = registration_results(&item->registration);
    const enum tally_err err = add_listed_passes(search, evidence, item, list);

    if (err != TALLY_OK || !inquiry_has(search->inquiry, FEATURE_CLEARING_PASSES_KEPT))
        return err;
    const struct tally_hash test =
        test_id_of(failure->detail, text_bytes(failure->label), &failure->test_digest);
    const struct tally_hash archive = archive_of(list, &test);

    return add_listed_passes(search, evidence, item, &archive);
}

/* Does the target, or the application that runs on it, behave differently from the version that
 * failed, and have a pass of its own that could clear the failure if it were newer? */
static enum tally_err find_own_pass(const struct evidence *evidence, struct concern *concern,
                                    const struct registration *failed)
{
    const struct provenance_item *target = concern->item,
                                 *version = evidence->provenance->items;
    struct failures_search search = {.inquiry = evidence->inquiry, .failure = concern->finding};
    struct remedy remedy = {.found = false};
    enum tally_err err = TALLY_OK;

    if (registration_behaves_differently(failed, &target->registration))
        err = add_own_passes(&search, evidence, target);
    if (err == TALLY_OK && provenance_runs_on(evidence->provenance, target) &&
        !hash_equal(&failed->root, &version->registration.root))
        err = add_own_passes(&search, evidence, version);
    if (err == TALLY_OK)
        err = passes_clear(evidence, concern->finding, search.passes, search.count, &remedy);
    remedy.by_older_pass = true;
    if (remedy.found) concern->remedy = remedy;
    return err;
}

enum tally_err evidence_clears_failure(const struct evidence *evidence, struct concern *concern)
{
    const struct finding *failure = concern->finding;
    const struct provenance_item *target = concern->item,
                                 *version = evidence->provenance->items;
    const char *covered = concern->binding ? target->subject : NULL;
    struct failures_search search = {.inquiry = evidence->inquiry, .failure = failure};
    struct registration failed;
    enum tally_err err = content_registration(search.inquiry->entries, failure->subject,
                                              &failure->root, &failed);

    if (err == TALLY_OK) err = add_passes(&search, &failed, covered);
    if (err == TALLY_OK && failed.index != target->registration.index)
        err = add_passes(&search, &target->registration, covered);
    if (err == TALLY_OK && target != version)
        err = add_passes(&search, &version->registration, version->subject);
    if (err == TALLY_OK)
        err = passes_clear(evidence, failure, search.passes, search.count, &concern->remedy);
    if (err != TALLY_OK || concern->remedy.found || !failure->yields) return err;
    return find_own_pass(evidence, concern, &failed);
}
