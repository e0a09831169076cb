/* A recovery names the number of records that it kept, so a stop is lost if its record has no
 * smaller index. Each record of the recovered ledger from that index on is new. A finding among
 * them, which a status proof shows, is the stop that was recorded again. A proof omits most
 * findings that have ended, and the end of one cannot be told from that of another. A stop that
 * was recorded again and ended between two checks therefore usually remains lost. */
#include "gate/check/lost_stops.h"

#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/note/trust_history.h"
#include "formats/receipt/receipt.h"
#include "gate/check/known_stops.h"
#include "gate/check/layers.h"
#include "gate/check/stop_store.h"
#include "governance/eligibility/cause.h"
#include "governance/state/content.h"

/* ---- the kinds of stop ---- */

enum stop_reach {
    REACH_APPROVAL, /* the version in one environment */
    REACH_VERSION,  /* the version in every environment */
    REACH_ARTIFACT, /* the files, under any version */
    REACH_DERIVED,  /* the files of the stop's subject, and all that is built on them */
};

struct stop_kind {
    const char *reason;
    enum stop_reach reach;
    enum finding_kind finding; /* 0 if a proof has none for this stop */
    bool ends_with_approval;   /* a later approval is not stopped */
    bool hides_record;         /* the cause of the no names an earlier record than the stop */
};

static const struct stop_kind *kind_of(const struct seen_stop *stop)
{
    static const struct stop_kind kinds[] = {
        {"revoked", REACH_DERIVED, .finding = FINDING_REVOCATION},
        {"input_revoked", REACH_DERIVED, .finding = FINDING_REVOCATION},
        {"quarantined", REACH_DERIVED, .finding = FINDING_QUARANTINE},
        {"input_quarantined", REACH_DERIVED, .finding = FINDING_QUARANTINE},
        {"data_quarantined", REACH_DERIVED, .finding = FINDING_QUARANTINE},
        {"data_withdrawn", REACH_DERIVED, .finding = FINDING_WITHDRAWAL},
        {"evaluation_failed", REACH_ARTIFACT, .finding = FINDING_FAILURE},
        {"retired", .reach = REACH_VERSION},
        {"model_archived", .reach = REACH_APPROVAL},
        {"not_approved", REACH_APPROVAL, .finding = FINDING_APPROVAL_WITHDRAWN},
        {"rolled_back", REACH_APPROVAL, FINDING_STOPPING_ROLLBACK, .ends_with_approval = true},
        {"key_compromised", REACH_APPROVAL, .ends_with_approval = true, .hides_record = true},
        {"evidence_retracted", REACH_APPROVAL, .ends_with_approval = true,
         .hides_record = true},
    };
    static const struct stop_kind other = {"", REACH_APPROVAL, .ends_with_approval = true};

    for (size_t i = 0; i < COUNT(kinds); i++)
        if (strcmp(kinds[i].reason, stop->reason) == 0) return &kinds[i];
    return &other;
}

/* Neither a strict check's refusal of a warning nor another gate's report of a lost stop is a
 * stop of the ledger. */
static bool is_stop(const struct tally_answer *answer)
{
    return answer->check.answer != TALLY_E_WARNING && !cause_is_lost_stop(answer) &&
           layers_answer_stops(answer);
}

static bool knows_record(const struct seen_stop *stop)
{
    return stop->record != 0 && !kind_of(stop)->hides_record;
}

/* Returns the greatest index that the stop's record can have. */
static uint64_t index_of(const struct seen_stop *stop)
{
    return knows_record(stop) ? stop->record : max_u64(stop->size, 1) - 1;
}

/* ---- one answer ---- */

struct review {
    const char *cache;
    struct gate_result *result;
    const struct trust_chain *chain; /* that of the proof, or else of the trust file */
    struct trust_chain *opened;      /* the latter, or NULL */
    struct proven_contents contents; /* empty without a proof */
};

static void review_close(struct review *review)
{
    trust_chain_close(review->opened);
}

static enum tally_err review_open(const struct tally_gate *gate, struct gate_result *result,
                                  struct review *review)
{
    *review = (struct review){.cache = gate->cache, .result = result};
    if (result->status != NULL) {
        review->chain = receipt_chain(result->status->receipt);
        return TALLY_OK;
    }
    TRY(trust_chain_open(bytes_of(gate->trust, gate->trust_size), &review->opened, NULL));
    review->chain = review->opened;
    return TALLY_OK;
}

/* Most answers concern no stop, so the contents are read only on demand. */
static enum tally_err read_contents(struct review *review)
{
    if (review->result->status == NULL || review->contents.count > 0) return TALLY_OK;
    return known_stops_contents(review->result, &review->contents);
}

static bool is_root(const struct tally_hash *hash, const uint8_t *root)
{
    return memcmp(hash->bytes, root, sizeof hash->bytes) == 0;
}

static const char *endpoint_of(const struct gate_result *result)
{
    const char *endpoint = result->question.check.endpoint;

    return endpoint == NULL ? "" : text_last_segment(endpoint);
}

/* ---- remembering ---- */

/* A stop that was first seen in an earlier history, or without a proof, takes the new place. A
 * lost one stays if a new one with the same index has another cause or a smaller reach. */
static bool merge(struct seen_stop *stored, const struct seen_stop *stop)
{
    if (!stop->proven || (stored->proven && stop->since_ms <= stored->since_ms)) return false;
    if (stored->cause != 0 && stored->cause != stop->cause) return false;
    if (stored->proven && stop->only_at_endpoint && !stored->only_at_endpoint) return false;
    *stored = *stop;
    return true;
}

static struct seen_stop stop_of(const struct review *review)
{
    const struct gate_result *no = review->result;
    const struct tally_answer *answer = &no->answer;
    struct seen_stop stop = {.ledger_id = trust_chain_now(review->chain)->ledger_id,
                             .with_digests = no->question.weights_count > 0,
                             .code = answer->check.answer,
                             .record = min_u64(answer->cause.record, INT64_MAX),
                             .proven = no->status != NULL,
                             .size = min_u64(answer->check.size, INT64_MAX)};

    stop.since_ms = stop.proven ? trust_chain_recovered_ms(review->chain) : clock_wall_ms();
    memcpy(stop.root.bytes, no->question.check.manifest_root, sizeof stop.root.bytes);
    inert_hold(stop.version, sizeof stop.version, answer->check.version);
    inert_hold(stop.environment, sizeof stop.environment, answer->check.environment);
    inert_hold(stop.endpoint, sizeof stop.endpoint, endpoint_of(no));
    inert_hold(stop.reason, sizeof stop.reason, answer->reason);
    inert_hold(stop.subject, sizeof stop.subject, answer->cause.subject);
    inert_hold(stop.label, sizeof stop.label, answer->cause.suite);
    inert_hold(stop.why.text, sizeof stop.why.text, answer->check.why);
    for (size_t i = 0; i < answer->inputs_count; i++)
        if (strcmp(answer->inputs[i].subject, stop.subject) == 0)
            memcpy(stop.input.bytes, answer->inputs[i].manifest_root, sizeof stop.input.bytes);
    return stop;
}

/* Returns the finding of this record, or NULL if the proof's main entries lack it. */
static const struct finding *finding_of(const struct review *review, uint64_t record)
{
    const struct finding *finding = NULL;

    for (uint32_t i = 0; i < review->contents.count && finding == NULL; i++)
        finding = findings_at(&review->contents.items[i].findings, record);
    return finding;
}

static bool is_only_at_endpoint(const struct finding *finding, const char *version)
{
    return finding->kind == FINDING_STOPPING_ROLLBACK &&
           !authority_covers(&finding->authority, version);
}

/* Stores a stop with what its finding adds, which may be NULL. */
static enum tally_err remember_one(const struct review *review, struct seen_stop stop,
                                   const struct finding *finding, struct tally_diag *diag)
{
    if (finding != NULL) {
        stop.record = finding_since(finding);
        stop.only_at_endpoint = is_only_at_endpoint(finding, stop.version);
        stop.cause = finding->kind == FINDING_QUARANTINE ? finding->detail : 0;
        inert_hold(stop.label, sizeof stop.label, finding->label);
    }
    return stop_store_put(review->cache, &stop, merge, diag);
}

/* A no names one cause. Further quarantines of its subject stand behind it, and a recovery can
 * keep the first and lose the others. Each is stored even if the cache fails. */
static enum tally_err remember(struct review *review, struct tally_diag *diag)
{
    struct seen_stop stop = stop_of(review);

    TRY(read_contents(review));
    enum tally_err err = remember_one(review, stop, finding_of(review, stop.record), diag);

    if (kind_of(&stop)->finding != FINDING_QUARANTINE) return err;
    tally_diag_set(&stop.why, "%.200s has a further quarantine", stop.subject);
    for (uint32_t i = 0; i < review->contents.count; i++) {
        const struct findings *findings = &review->contents.items[i].findings;

        for (uint32_t k = 0; k < findings->count; k++) {
            const struct finding *finding = &findings->items[k];

            if (finding->kind != FINDING_QUARANTINE || finding->index == stop.record ||
                finding->endings_count > 0 || strcmp(finding->subject, stop.subject) != 0)
                continue;
            const enum tally_err stored = remember_one(review, stop, finding, diag);

            if (err == TALLY_OK) err = stored;
        }
    }
    return err;
}

bool lost_stops_hear(const struct tally_gate *gate, const struct tally_question *question,
                     const struct tally_answer *answer, struct seen_stop *ret_stop)
{
    SCOPED(review_close) struct review review = {};
    struct gate_result heard = {.question = *question, .answer = *answer};

    heard.question.check.manifest_root = answer->check.manifest_root;
    if (gate->trust == NULL || !is_stop(answer)) return false;
    if (review_open(gate, &heard, &review) != TALLY_OK) return false;
    *ret_stop = stop_of(&review);
    return true;
}

void lost_stops_keep(const char *cache, const struct seen_stop *stop)
{
    (void)!stop_store_put(cache, stop, merge, NULL);
}

/* ---- what a stop concerns ---- */

static bool is_built_on(const struct gate_result *result, const struct tally_hash *root)
{
    for (size_t i = 0; i < result->answer.inputs_count; i++)
        if (is_root(root, result->answer.inputs[i].manifest_root)) return true;
    return is_root(root, result->question.check.manifest_root);
}

static bool concerns(const void *context, const struct seen_stop *stop)
{
    const struct review *review = context;
    const struct gate_result *result = review->result;
    const struct tally_check_result *answer = &result->answer.check;
    const bool has_root = is_root(&stop->root, result->question.check.manifest_root);
    const struct tally_hash *stopped = hash_is_zero(&stop->input) ? &stop->root : &stop->input;

    if (!has_root && !is_built_on(result, stopped)) return false;
    if (!hash_equal(&stop->ledger_id, &trust_chain_now(review->chain)->ledger_id)) return false;
    const struct stop_kind *kind = kind_of(stop);
    const bool has_environment = strcmp(stop->environment, answer->environment) == 0;

    if (kind->finding == FINDING_QUARANTINE && stop->label[0] != '\0' &&
        strcmp(text_last_segment(stop->label), answer->environment) != 0)
        return false; /* an emergency limits it to another environment */
    if (stop->only_at_endpoint && strcmp(stop->endpoint, endpoint_of(result)) != 0)
        return false;
    if (kind->reach == REACH_DERIVED) return true;
    if (kind->reach == REACH_ARTIFACT) return has_root;
    return has_root && strcmp(stop->version, answer->version) == 0 &&
           (kind->reach == REACH_VERSION || has_environment);
}

/* A stop can spare another version, environment or endpoint, or depend on the digests. Only the
 * answer to its own question therefore shows that it has ended. */
static bool answers_question_of(const struct gate_result *result, const struct seen_stop *stop)
{
    return is_root(&stop->root, result->question.check.manifest_root) &&
           strcmp(stop->version, result->answer.check.version) == 0 &&
           strcmp(stop->environment, result->answer.check.environment) == 0 &&
           strcmp(stop->endpoint, endpoint_of(result)) == 0 &&
           (!stop->with_digests || result->question.weights_count > 0);
}

/* ---- whether the ledger has a stop ---- */

enum : uint64_t { NOT_RECOVERED = UINT64_MAX };

/* Returns how many records of the stop's history are in that of the answer. A recovery from an
 * old copy can also have dropped the recovery with which the stop's history began. */
static uint64_t records_kept(const struct review *review, const struct seen_stop *stop)
{
    const struct trust_kept kept =
        trust_history_kept_since(trust_chain_history(review->chain), stop->since_ms);

    if (kept.records == NOT_RECOVERED || !stop->proven || stop->since_ms == 0 ||
        kept.lists_recovery)
        return kept.records;
    return min_u64(kept.records, index_of(stop));
}

/* The suite is unknown if an earlier release saw the failure. */
static bool is_same_test(const struct seen_stop *failure, const char *suite)
{
    return failure->record == 0 || strcmp(failure->label, suite) == 0;
}

/* Does a finding of the stop's kind have its cause, and at least its reach? */
static bool is_as_strong(const struct finding *finding, const struct seen_stop *stop)
{
    if (finding->kind != FINDING_QUARANTINE)
        return stop->only_at_endpoint || !is_only_at_endpoint(finding, stop->version);
    if (stop->cause != 0 && finding->detail != stop->cause) return false;
    return finding->label[0] == '\0' || strcmp(finding->label, stop->label) == 0;
}

/* A revocation can take the place of a quarantine or a failure. */
static bool repeats(const struct finding *finding, const struct seen_stop *stop)
{
    const enum finding_kind kind = kind_of(stop)->finding;

    if (strcmp(finding->subject, stop->subject) != 0) return false;
    if (finding->kind != kind) return finding->kind == FINDING_REVOCATION;
    if (!is_as_strong(finding, stop)) return false;
    if (kind_of(stop)->reach == REACH_APPROVAL)
        return strcmp(text_last_segment(finding->label), stop->environment) == 0;
    return kind != FINDING_FAILURE || is_same_test(stop, finding->label);
}

/* Is the answer itself the lost stop, with a new record? An answer gives neither the cause of a
 * quarantine nor the reach of a rollback, so only a finding can show those. */
static bool answers_with(const struct review *review, const struct seen_stop *stop,
                         uint64_t kept)
{
    const enum finding_kind kind = kind_of(stop)->finding;
    const struct seen_stop now = stop_of(review);
    const struct finding *finding = finding_of(review, now.record);

    if (stop->cause != 0) return false;
    if (!is_stop(&review->result->answer) || strcmp(now.reason, stop->reason) != 0)
        return false;
    if (!hash_equal(&now.root, &stop->root)) return false;
    if (!hash_is_zero(&stop->input) && !hash_equal(&now.input, &stop->input)) return false;
    if (kind == FINDING_FAILURE && !is_same_test(stop, now.label)) return false;
    if (finding == NULL ? kind == FINDING_STOPPING_ROLLBACK : !is_as_strong(finding, stop))
        return false;
    return !knows_record(stop) || !knows_record(&now) || now.record >= kept;
}

static bool is_recorded_again(const struct review *review, const struct seen_stop *stop,
                              uint64_t kept)
{
    const struct gate_result *result = review->result;

    if (!result->public.verified) return false;
    if (answers_with(review, stop, kept)) return true;
    if (kind_of(stop)->ends_with_approval && gate_is_yes(result) &&
        result->answer.check.index >= kept)
        return true;
    for (uint32_t i = 0; i < review->contents.count; i++) {
        const struct content *content = &review->contents.items[i];

        for (uint32_t k = 0; k < content->findings.count; k++) {
            const struct finding *finding = &content->findings.items[k];

            if (finding->index >= kept && repeats(finding, stop)) return true;
        }
    }
    return false;
}

/* Does the answer reflect a later state than the stop did? A node chooses the size of an
 * unproven no, so a clearly later time counts too. */
static bool is_later(const struct review *review, const struct seen_stop *stop, uint64_t kept)
{
    const struct gate_result *result = review->result;

    if (!result->public.verified || result->public.cached) return false;
    if (kept != NOT_RECOVERED) return result->answer.check.size > kept;
    if (stop->proven)
        return trust_chain_recovered_ms(review->chain) == stop->since_ms &&
               result->answer.check.size > stop->size;
    return result->answer.check.size > stop->size ||
           result->status->time_ms > stop->since_ms + STATUS_FUTURE_MS;
}

/* ---- applying ---- */

/* Returns the words that follow the stop's reason in a message. */
static const char *cause_words(const struct seen_stop *stop)
{
    /* QuarantineCause of event.proto. */
    static const char *const words[] = {"",
                                        " for safety",
                                        " for security",
                                        " for privacy",
                                        " for licence",
                                        " for quality",
                                        " for integrity",
                                        " for fairness"};

    return stop->cause < COUNT(words) ? words[stop->cause] : "";
}

static enum tally_err refuse(const struct review *review, const struct seen_stop *stop)
{
    struct gate_result *result = review->result;
    struct arena *arena = result->arena;
    const char *subject = stop->subject[0] != '\0' ? stop->subject : stop->version;
    const char *reason = arena_strdup(arena, stop->reason);
    char prefix[SEEN_STOP_PREFIX_SIZE];
    struct tally_diag unverified;
    struct tally_cause cause;

    seen_stop_prefix(stop, prefix);
    const char *deletion =
        review->cache == NULL
            ? ""
            : arena_printf(arena, "delete %s/" STOP_STORE_FOLDER "/*/%s* and ", review->cache,
                           prefix);

    if (reason == NULL || deletion == NULL) return TALLY_E_NO_MEMORY;
    TRY(cause_copy(arena, CAUSE(CAUSE_LOST_STOP, 0, .subject = subject), &cause));
    result->answer.check.why =
        arena_printf(arena,
                     "a recovery %s a stop that this gate has seen (%s%s: %s); record it "
                     "again, or %srestart the gate to clear it",
                     knows_record(stop) ? "lost" : "may have lost",
                     text_same(reason, "not_approved") ? CAUSE_APPROVAL_WITHDRAWN : reason,
                     cause_words(stop), subject, deletion);
    tally_diag_set(&unverified, "before the recovery, the answer was: %.200s", stop->why.text);
    gate_result_overrule(result, stop->code, reason, cause, unverified.text);
    return result->answer.check.why == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Returns true if the stop is lost. Otherwise forgets it if the answer takes its place. */
static bool settle(const struct review *review, const struct seen_stop *stop)
{
    const struct gate_result *result = review->result;
    const uint64_t kept = records_kept(review, stop);
    const bool was_lost = index_of(stop) >= kept;

    if (was_lost && !is_recorded_again(review, stop, kept)) return true;
    const bool is_replaced =
        is_stop(&result->answer) ? was_lost : answers_question_of(result, stop);

    if (is_replaced && is_later(review, stop, kept)) stop_store_remove(review->cache, stop);
    return false;
}

/* Finds the stops that concern the question's root, or an input of the answer. */
static enum tally_err find_stops(const struct review *review, struct arena *arena,
                                 struct seen_stops *ret_stops)
{
    const struct tally_answer *answer = &review->result->answer;
    struct hashes roots = {.count = 0};
    struct tally_hash root;

    memcpy(root.bytes, review->result->question.check.manifest_root, sizeof root.bytes);
    TRY(ARENA_APPEND(arena, roots.items, roots.count, root));
    for (size_t i = 0; i < answer->inputs_count; i++) {
        memcpy(root.bytes, answer->inputs[i].manifest_root, sizeof root.bytes);
        TRY(ARENA_APPEND(arena, roots.items, roots.count, root));
    }
    const struct stop_filter filter = {roots.items, roots.count, concerns, review};

    return stop_store_find(review->cache, filter, arena, ret_stops);
}

/* The ledger's own stop remains the answer, because its proof must reach the cache. */
static enum tally_err review_stops(struct review *review)
{
    const struct gate_result *result = review->result;
    const struct seen_stop *lost = NULL;
    struct seen_stops stops;

    SCOPED_ARENA(arena, NULL);
    TRY(find_stops(review, arena, &stops));
    if (stops.count > 0) TRY(read_contents(review));
    for (uint32_t i = 0; i < stops.count; i++) {
        const struct seen_stop *stop = &stops.items[i];

        if (!settle(review, stop)) continue;
        if (lost == NULL || stop->code == TALLY_E_REVOKED) lost = stop;
    }
    return lost == NULL || is_stop(&result->answer) ? TALLY_OK : refuse(review, lost);
}

enum tally_err lost_stops_apply(const struct tally_gate *gate, struct gate_result *result)
{
    SCOPED(review_close) struct review review = {};
    const bool stops = is_stop(&result->answer);

    if (gate->trust == NULL) return TALLY_OK;
    enum tally_err err = review_open(gate, result, &review);

    if (err != TALLY_OK) return stops ? TALLY_OK : err;
    err = review_stops(&review);
    if (!stops) return err;
    (void)!remember(&review, result->warning.text[0] == '\0' ? &result->warning : NULL);
    return TALLY_OK;
}
