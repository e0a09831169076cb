#include "ledger/answers/judged_results.h"

#include <inttypes.h>
#include <stdlib.h>

#include "crypto/hash.h"
#include "governance/eligibility/concerns.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_text.h"

enum { RELATIVES_MAX = 64, NOTE_SIZE_MAX = 400 };

/* Among the results of a suite, the newest one of the highest rank represents it. */
enum rank { RANK_NONE, RANK_OTHER_MODEL, RANK_COPY, RANK_OWN, RANK_COUNTS, RANK_BLOCKS };

struct row {
    struct tally_version_result told;
    const struct result *stored; /* NULL: it is not among the version's results */
    enum rank rank;
};

struct work {
    struct inquiry inquiry;
    const struct policy_view *view; /* NULL: no clause is asked */
    struct terms terms;
    struct concerns concerns;
    struct evidence evidence;
    struct row *rows;
    uint32_t count;
};

/* ---- failures ---- */

static const struct concern *open_failure(const struct work *work, uint64_t index)
{
    for (uint32_t i = 0; i < work->concerns.count; i++) {
        const struct concern *concern = &work->concerns.items[i];

        if (concern->reason == REASON_EVALUATION_FAILED && concern->finding->index == index)
            return concern;
    }
    return NULL;
}

static const char *failure_note(struct work *work, const struct concern *concern)
{
    const char *miss = concern->finding->miss;

    return inquiry_text(&work->inquiry, "it blocks an approval%s%.*s%s",
                        miss[0] == '\0' ? "" : ": ", NOTE_SIZE_MAX, miss,
                        remedy_text(&work->inquiry, &concern->remedy));
}

/* Add the failures of the same weights with other files, and those of source versions. */
static void add_relatives(struct work *work)
{
    const uint32_t most = work->count + RELATIVES_MAX;

    for (uint32_t i = 0; i < work->concerns.count && work->count < most; i++) {
        const struct concern *concern = &work->concerns.items[i];
        bool listed = concern->reason != REASON_EVALUATION_FAILED;

        for (uint32_t k = 0; k < work->count && !listed; k++)
            listed = work->rows[k].told.index == concern->finding->index;
        if (listed) continue;
        const bool own = hash_equal(&concern->finding->root,
                                    &work->concerns.provenance.items[0].registration.root);

        work->rows[work->count++] = (struct row){.told = {.index = concern->finding->index,
                                                          .outcome = "failed",
                                                          .artifact = own ? "" : "relative",
                                                          .note = failure_note(work, concern),
                                                          .blocks = true}};
    }
}

/* Find the newest open failure of the same suite. */
static const struct concern *failure_in_suite(const struct work *work,
                                              const struct result *result)
{
    const struct concern *newest = NULL;

    for (uint32_t i = 0; i < work->concerns.count; i++) {
        const struct concern *concern = &work->concerns.items[i];
        const struct finding *failure = concern->finding;

        if (concern->reason == REASON_EVALUATION_FAILED && failure->detail == result->kind &&
            bytes_equal(text_bytes(failure->label), result->suite) &&
            (newest == NULL || failure->index > newest->finding->index))
            newest = concern;
    }
    return newest;
}

static const char *pass_note(struct work *work, const struct concern *failure, uint64_t index)
{
    const bool by_author = failure->remedy.refused_index == index && failure->remedy.by_author;

    return inquiry_text(&work->inquiry, "it %s the failure in record %" PRIu64 "%s",
                        index < failure->finding->index ? "is older than" : "does not clear",
                        failure->finding->index,
                        by_author ? ", because an author is a party to it" : "");
}

/* ---- clauses ---- */

static const struct policy_result *in_view(const struct work *work, uint64_t index)
{
    for (uint32_t i = 0; work->view != NULL && i < work->view->results_count; i++)
        if (work->view->results[i].index == index) return &work->view->results[i];
    return NULL;
}

static bool is_depended_on(const struct terms *terms, uint64_t index)
{
    for (uint32_t i = 0; i < terms->passes_count; i++)
        if (terms->passes[i].index == index) return true;
    return false;
}

static void ask_clause(struct work *work, const struct policy_evidence_need *need,
                       const struct policy_result *result, struct row *row)
{
    char text[POLICY_TEXT_SIZE];
    const bool fails = policy_evidence_failure(need, work->view, result->suite) == result;

    if (result->measured && result->limits != POLICY_LIMITS_MISSED &&
        policy_evidence_read(need, work->view, result) == READING_PASS)
        row->told.outcome = "passed";
    if (policy_text_refusal(need, work->view, result, text)[0] == '\0') return;
    if (row->told.note[0] == '\0' || (fails && !row->told.blocks))
        row->told.note = inquiry_text(&work->inquiry, "%s, because %.*s",
                                      fails              ? "it blocks an approval"
                                      : row->told.counts ? "not every requirement counts it"
                                                         : "it does not count",
                                      NOTE_SIZE_MAX, text);
    row->told.blocks |= fails;
}

/* Ask every clause that is about the result, or else one that accepts any pass. */
static void ask_clauses(struct work *work, const struct policy_result *result, struct row *row)
{
    const struct requirements *clauses = &work->terms.requirements;
    const struct policy_evidence_need any_pass = {
        .kind = result->kind, .suite = "", .at_least = POLICY_VERDICT_PASSED};
    char text[POLICY_TEXT_SIZE];
    bool asked = false;

    row->told.counts = is_depended_on(&work->terms, result->index);
    if (result->limits == POLICY_LIMITS_MISSED) row->told.outcome = "failed";
    if (result->limits == POLICY_LIMITS_MET && result->measured) row->told.outcome = "passed";
    for (uint32_t i = 0; i < clauses->count; i++) {
        const struct policy_evidence_need *need = clauses->items[i].need;

        if (need == NULL || !policy_evidence_about(need, result)) continue;
        asked = true;
        ask_clause(work, need, result, row);
    }
    if (!asked && !row->told.counts && result->verdict != POLICY_VERDICT_FAILED &&
        policy_evidence_read(&any_pass, work->view, result) != READING_PASS)
        row->told.note = inquiry_text(&work->inquiry, "it does not count, because %s",
                                      policy_text_refusal(&any_pass, work->view, result, text));
}

/* ---- the version's results ---- */

static const char *outcome_of(const struct result *result)
{
    return result->measured ? "measured"
                            : policy_word_text(POLICY_WORD_VERDICT, result->verdict);
}

static enum rank rank_of(const struct work *work, const struct row *row)
{
    if (row->told.blocks) return RANK_BLOCKS;
    if (row->told.counts) return RANK_COUNTS;
    if (row->stored->owning_subject != work->evidence.model) return RANK_OTHER_MODEL;
    return row->told.artifact[0] == '\0' ? RANK_OWN : RANK_COPY;
}

static enum tally_err add_result(struct work *work, const struct result *stored)
{
    const struct tally_hash *root = &work->concerns.provenance.items[0].registration.root;
    const struct concern *failure = open_failure(work, stored->index),
                         *other = failure_in_suite(work, stored);
    const struct policy_result *result = in_view(work, stored->index);
    struct row row = {.told = {.index = stored->index,
                               .outcome = outcome_of(stored),
                               .artifact = hash_equal(&stored->root, root) ? "" : "copy",
                               .note = ""},
                      .stored = stored};
    bool valid = false;
    const enum tally_err err =
        inquiry_pass_counts(&work->inquiry, &stored->event, stored->index, &valid);

    if (result != NULL) ask_clauses(work, result, &row);
    row.told.blocks |= failure != NULL;
    row.rank = rank_of(work, &row);
    if (failure != NULL) {
        row.told.note = failure_note(work, failure);
    } else if (stored->verdict == POLICY_VERDICT_FAILED && !row.told.blocks) {
        row.told.note = "this failure is no longer open";
    } else if (other != NULL && !row.told.blocks &&
               (row.told.counts || other->remedy.refused_index == stored->index)) {
        row.told.counts = false;
        row.told.note = pass_note(work, other, stored->index);
    }
    if (valid || row.told.blocks) work->rows[work->count++] = row;
    return err;
}

static bool same_suite(const struct row *a, const struct row *b)
{
    return a->stored != NULL && b->stored != NULL && a->stored->kind == b->stored->kind &&
           bytes_equal(a->stored->suite, b->stored->suite);
}

/* The rows are sorted. A pass does not count while another result of its suite blocks. */
static void choose(struct work *work, uint32_t at)
{
    struct row *row = &work->rows[at];

    row->told.deciding = row->rank != RANK_NONE;
    for (uint32_t i = 0; i < work->count; i++) {
        const struct row *other = &work->rows[i];

        if (!same_suite(row, other)) continue;
        if (other->rank > row->rank || (other->rank == row->rank && i < at))
            row->told.deciding = false;
        if (!other->told.blocks || !row->told.counts) continue;
        row->told.counts = false;
        if (i != at)
            row->told.note = "it does not count, because another result of its suite fails";
    }
}

static int newest_first(const void *a, const void *b)
{
    const uint64_t one = ((const struct row *)a)->told.index,
                   other = ((const struct row *)b)->told.index;

    return one > other ? -1 : one < other;
}

static enum tally_err read_version(const struct approval_check *checker, const char *version,
                                   struct work *work)
{
    const struct entries *entries = &checker->govern.entries;
    struct registration registration;
    enum tally_err err = registration_get(entries, version, &registration);

    if (err == TALLY_OK && work->view != NULL)
        err = approval_check_terms(checker, &work->terms);
    if (err == TALLY_OK)
        err = concerns_find_for(&work->inquiry, version, &registration, &work->terms,
                                &work->concerns);
    if (err != TALLY_OK) return err;
    return evidence_open(&work->inquiry, &work->concerns.provenance, &work->terms,
                         &work->evidence);
}

enum tally_err judged_results_find(const struct approval_check *checker, const char *version,
                                   bool tried, struct judged_results *ret_results)
{
    struct arena *arena = checker->govern.entries.arena;
    struct work work = {.inquiry = inquiry_of(&checker->govern.entries, &checker->governance,
                                              checker->govern.time_ms),
                        .view = tried ? &checker->facts->view.view : NULL};
    enum tally_err err = read_version(checker, version, &work);

    if (err != TALLY_OK) return err;
    work.rows =
        arena_zalloc(arena, work.evidence.results.count + RELATIVES_MAX, sizeof *work.rows);
    if (work.rows == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < work.evidence.results.count && err == TALLY_OK; i++)
        err = add_result(&work, &work.evidence.results.items[i]);
    add_relatives(&work);
    qsort(work.rows, work.count, sizeof *work.rows, newest_first);
    *ret_results = (struct judged_results){
        work.count, arena_zalloc(arena, work.count, sizeof *ret_results->items)};
    if (ret_results->items == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < work.count; i++) {
        choose(&work, i);
        ret_results->items[i] = work.rows[i].told;
    }
    return work.inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

bool judged_results_decides(const struct judged_results *results, uint64_t index)
{
    for (uint32_t i = 0; i < results->count; i++)
        if (results->items[i].index == index) return results->items[i].deciding;
    return false;
}
