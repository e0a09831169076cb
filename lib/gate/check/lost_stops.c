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
#include "formats/event/feature.h"
#include "formats/note/trust_history.h"
#include "formats/receipt/receipt.h"
#include "gate/check/known_stops.h"
#include "gate/check/layers.h"
#include "gate/check/stop_store.h"
#include "governance/eligibility/cause.h"
#include "governance/eligibility/verdict.h"
#include "governance/proof/status_members.h"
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
    enum tally_err code;
    enum stop_reach reach;
    enum finding_kind finding; /* 0 if a proof has none for this stop */
    bool ends_with_approval;   /* a later approval is not stopped */
    bool hides_record;         /* the cause of the no names an earlier record than the stop */
};

static const struct stop_kind *kind_of(const struct seen_stop *stop)
{
    static const struct stop_kind kinds[] = {
        {"revoked", TALLY_E_REVOKED, REACH_DERIVED, .finding = FINDING_REVOCATION},
        {"input_revoked", TALLY_E_BLOCKED, REACH_DERIVED, .finding = FINDING_REVOCATION},
        {"quarantined", TALLY_E_BLOCKED, REACH_DERIVED, .finding = FINDING_QUARANTINE},
        {"input_quarantined", TALLY_E_BLOCKED, REACH_DERIVED, .finding = FINDING_QUARANTINE},
        {"data_quarantined", TALLY_E_WITHDRAWN, REACH_DERIVED, .finding = FINDING_QUARANTINE},
        {"data_withdrawn", TALLY_E_WITHDRAWN, REACH_DERIVED, .finding = FINDING_WITHDRAWAL},
        {"evaluation_failed", TALLY_E_FAILED, REACH_ARTIFACT, .finding = FINDING_FAILURE},
        {"retired", TALLY_E_NOT_APPROVED, .reach = REACH_VERSION},
        {"model_archived", TALLY_E_NOT_APPROVED, .reach = REACH_APPROVAL},
        {"not_approved", TALLY_E_NOT_APPROVED, REACH_APPROVAL,
         .finding = FINDING_APPROVAL_WITHDRAWN},
        {"rolled_back", TALLY_E_BLOCKED, REACH_APPROVAL, FINDING_STOPPING_ROLLBACK,
         .ends_with_approval = true},
        {"key_compromised", TALLY_E_IN_DOUBT, REACH_APPROVAL, .ends_with_approval = true,
         .hides_record = true},
        {"evidence_retracted", TALLY_E_FAILED, REACH_APPROVAL, .ends_with_approval = true,
         .hides_record = true},
    };
    static const struct stop_kind other = {"", .reach = REACH_APPROVAL,
                                           .ends_with_approval = true};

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
    struct findings findings;        /* of the proof, in any order */
    struct seen_stops standing;      /* the stops that the answer shows */
    bool shows_all;                  /* no other stop stands, except through weight digests */
    bool skips_digests;              /* the version has a no without them */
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

/* A stop that was first seen in an earlier history, or without a proof, takes the new place. */
static bool merge(struct seen_stop *stored, const struct seen_stop *stop)
{
    if (!stop->proven || (stored->proven && stop->since_ms <= stored->since_ms)) return false;
    *stored = *stop;
    return true;
}

/* Returns the stop that this reason and cause make for the question of the answer. */
static struct seen_stop stop_of(const struct review *review, const char *reason,
                                struct tally_cause cause, const char *why)
{
    const struct gate_result *no = review->result;
    const struct tally_answer *answer = &no->answer;
    struct seen_stop stop = {.ledger_id = trust_chain_now(review->chain)->ledger_id,
                             .record = min_u64(cause.record, INT64_MAX),
                             .proven = no->status != NULL,
                             .size = min_u64(answer->check.size, INT64_MAX)};

    stop.since_ms = stop.proven ? trust_chain_recovered_ms(review->chain) : clock_wall_ms();
    memcpy(stop.root.bytes, no->question.check.manifest_root, sizeof stop.root.bytes);
    inert_hold(stop.version, sizeof stop.version, answer->check.version);
    inert_hold(stop.environment, sizeof stop.environment, answer->check.environment);
    inert_hold(stop.endpoint, sizeof stop.endpoint, endpoint_of(no));
    inert_hold(stop.reason, sizeof stop.reason, reason);
    inert_hold(stop.subject, sizeof stop.subject, cause.subject == NULL ? "" : cause.subject);
    inert_hold(stop.label, sizeof stop.label, cause.suite == NULL ? "" : cause.suite);
    inert_hold(stop.why.text, sizeof stop.why.text, why);
    const struct stop_kind *kind = kind_of(&stop);

    stop.code = kind->code;
    for (size_t i = 0; i < answer->inputs_count; i++)
        if (strcmp(answer->inputs[i].subject, stop.subject) == 0)
            memcpy(stop.input.bytes, answer->inputs[i].manifest_root, sizeof stop.input.bytes);
    return stop;
}

static struct seen_stop stop_of_answer(const struct review *review)
{
    const struct tally_answer *answer = &review->result->answer;
    struct seen_stop stop = stop_of(review, answer->reason, answer->cause, answer->check.why);

    stop.code = answer->check.answer;
    stop.with_digests = review->result->question.weights_count > 0;
    return stop;
}

/* Returns the stop with what its finding adds, which may be NULL. */
static struct seen_stop with_finding(struct seen_stop stop, const struct finding *finding)
{
    if (finding == NULL) return stop;
    stop.record = finding_since(finding);
    stop.only_at_endpoint = finding->kind == FINDING_STOPPING_ROLLBACK &&
                            !authority_covers(&finding->authority, stop.version);
    stop.cause = finding_is_replaceable(finding) ? finding->detail : 0;
    inert_hold(stop.label, sizeof stop.label, finding->label);
    return stop;
}

static enum tally_err add_standing(struct review *review, struct seen_stop stop)
{
    return ARENA_APPEND(review->result->arena, review->standing.items, review->standing.count,
                        stop);
}

/* A finding that is not binding can be the cause of a no where the version has no approval,
 * but it must not stop the version where it has one. */
static bool concern_stops(const struct verdict *verdict, uint32_t position, uint64_t time_ms)
{
    const struct concern *concern = &verdict->concerns.items[position];

    if (!concern->binding || concern->reason == REASON_NONE) return false;
    if (verdict->version == NULL) return concern->reason <= REASON_INPUT_QUARANTINED;
    if (concern->reason != REASON_DATA_WITHDRAWN) return true;
    if (!verdict->stage.approved) return concern_in_effect(concern, time_ms);
    return verdict->deadlines_ms[position] != 0 && verdict->deadlines_ms[position] <= time_ms;
}

/* Judges the answer's version again. Any other artifact, such as a base, has only concerns. */
static enum tally_err find_verdict(const struct gate_result *result, struct inquiry *inquiry,
                                   struct verdict *ret_verdict)
{
    const struct tally_check_result *answer = &result->answer.check;
    struct tally_hash root;
    struct content content;

    if (answer->version[0] != '\0')
        return verdict_find(inquiry, answer->version, text_bytes(answer->environment),
                            ret_verdict);
    memcpy(root.bytes, result->question.check.manifest_root, sizeof root.bytes);
    TRY(content_get_current(inquiry->entries, &root, &content));
    if (content.first[0] == '\0') return TALLY_E_NOT_FOUND;
    *ret_verdict = (struct verdict){.version = NULL};
    return concerns_find(inquiry, content.first, NULL, &ret_verdict->concerns);
}

/* A no names one cause, but its proof has every reason of the verdict. */
static enum tally_err read_verdict(struct review *review)
{
    static const enum reason without_concern[] = {
        REASON_RETIRED, REASON_NOT_APPROVED, REASON_KEY_COMPROMISED, REASON_EVIDENCE_RETRACTED,
        REASON_MODEL_ARCHIVED};
    const struct gate_result *result = review->result;
    const struct entries entries = status_proven_entries(result->status, NULL);
    struct findings *findings = &review->findings;
    struct inquiry inquiry = {};
    struct verdict verdict;

    TRY(inquiry_open(&entries, result->status->time_ms, &inquiry));
    if (!inquiry_has(&inquiry, FEATURE_FINDING_AUTHORITY)) return TALLY_E_LEVEL;
    inquiry.endpoint = result->question.check.endpoint;
    TRY(find_verdict(result, &inquiry, &verdict));
    for (uint32_t i = 0; i < verdict.concerns.count; i++) {
        const struct concern *concern = &verdict.concerns.items[i];
        const char *reason = reason_word(concern->reason);

        if (!concern_stops(&verdict, i, inquiry.time_ms)) continue;
        const struct seen_stop stop =
            stop_of(review, reason, concern_cause(concern, reason),
                    concern_text(&inquiry, &verdict.concerns, concern));

        TRY(add_standing(review, with_finding(stop, concern->finding)));
        TRY(ARENA_APPEND(result->arena, findings->items, findings->count, *concern->finding));
    }
    for (size_t i = 0; i < COUNT(without_concern); i++) {
        const enum reason reason = without_concern[i];
        const bool was_withdrawn = !verdict.stage.approved && verdict.terms.changed_index != 0;

        if ((verdict.reasons & UINT32_C(1) << reason) == 0) continue;
        if (reason == REASON_NOT_APPROVED && !was_withdrawn) continue;
        TRY(add_standing(review,
                         stop_of(review, reason_word(reason), verdict_cause(&verdict, reason),
                                 verdict_text(&inquiry, &verdict, reason))));
    }
    review->shows_all = true;
    review->skips_digests = verdict.reasons != 0;
    return TALLY_OK;
}

/* Reads the findings in the proof's main entries, of which some may have ended. */
static enum tally_err read_findings(struct review *review)
{
    struct findings *to = &review->findings;
    struct proven_contents contents;

    if (review->result->status == NULL) return TALLY_OK;
    TRY(known_stops_contents(review->result, &contents));
    for (uint32_t i = 0; i < contents.count; i++)
        for (uint32_t k = 0; k < contents.items[i].findings.count; k++)
            TRY(ARENA_APPEND(review->result->arena, to->items, to->count,
                             contents.items[i].findings.items[k]));
    return TALLY_OK;
}

/* Lists the stops of the answer. If no verdict explains it, only its cause is known. */
static enum tally_err read_standing(struct review *review)
{
    const struct gate_result *result = review->result;
    const bool stops = is_stop(&result->answer);

    review->shows_all = !stops;
    TRY(read_findings(review));
    if (result->status != NULL && !gate_is_yes(result) &&
        read_verdict(review) == TALLY_E_NO_MEMORY)
        return TALLY_E_NO_MEMORY;
    if (!stops || review->skips_digests) return TALLY_OK;
    const struct seen_stop stop = stop_of_answer(review);

    return add_standing(review,
                        with_finding(stop, findings_at(&review->findings, stop.record)));
}

/* The memory gets each stop, even if the cache fails. */
static void remember(const struct review *review)
{
    struct tally_diag *warning = &review->result->warning;

    for (uint32_t i = 0; i < review->standing.count; i++)
        (void)!stop_store_put(review->cache, &review->standing.items[i], merge,
                              warning->text[0] == '\0' ? warning : NULL);
}

bool lost_stops_hear(const struct tally_gate *gate, const struct tally_question *question,
                     const struct tally_answer *answer, struct seen_stop *ret_stop)
{
    SCOPED(review_close) struct review review = {};
    struct gate_result heard = {.question = *question, .answer = *answer};

    heard.question.check.manifest_root = answer->check.manifest_root;
    if (gate->trust == NULL || !is_stop(answer)) return false;
    if (review_open(gate, &heard, &review) != TALLY_OK) return false;
    *ret_stop = stop_of_answer(&review);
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

/* Does a stop of the same kind have the cause of the lost one, and at least its reach? The
 * suite is unknown if an earlier release saw the failure. */
static bool is_as_strong(const struct seen_stop *now, const struct seen_stop *lost)
{
    const enum finding_kind kind = kind_of(lost)->finding;
    const bool has_label = strcmp(now->label, lost->label) == 0;

    if (lost->cause != 0 && now->cause != lost->cause) return false;
    if (kind == FINDING_FAILURE) return has_label || lost->record == 0;
    if (kind == FINDING_QUARANTINE) return has_label || now->label[0] == '\0';
    return lost->only_at_endpoint || !now->only_at_endpoint;
}

static bool finding_repeats(const struct finding *finding, const struct seen_stop *lost)
{
    const struct stop_kind *kind = kind_of(lost);

    if (finding->kind != kind->finding || strcmp(finding->subject, lost->subject) != 0)
        return false;
    const struct seen_stop now = with_finding(*lost, finding);

    return is_as_strong(&now, lost) &&
           (kind->reach != REACH_APPROVAL ||
            strcmp(text_last_segment(finding->label), lost->environment) == 0);
}

/* Some kinds have no finding, and a stop that an earlier release saw may have no subject. */
static bool stop_repeats(const struct seen_stop *now, const struct seen_stop *lost)
{
    if (kind_of(lost)->reach == REACH_DERIVED && lost->record != 0) return false;
    return strcmp(now->reason, lost->reason) == 0 && hash_equal(&now->root, &lost->root) &&
           is_as_strong(now, lost);
}

static bool is_recorded_again(const struct review *review, const struct seen_stop *stop,
                              uint64_t kept)
{
    const struct gate_result *result = review->result;

    if (!result->public.verified) return false;
    for (uint32_t i = 0; i < review->findings.count; i++) {
        const struct finding *finding = &review->findings.items[i];

        if (finding->index >= kept && finding_repeats(finding, stop)) return true;
    }
    for (uint32_t i = 0; i < review->standing.count; i++) {
        const struct seen_stop *now = &review->standing.items[i];

        if ((!knows_record(stop) || index_of(now) >= kept) && stop_repeats(now, stop))
            return true;
    }
    return kind_of(stop)->ends_with_approval && gate_is_yes(result) &&
           result->answer.check.index >= kept;
}

/* Does the answer show that a stop has ended, or give a proven one in its place? */
static bool is_superseded(const struct review *review, const struct seen_stop *stop)
{
    char name[SEEN_STOP_NAME_SIZE], other[SEEN_STOP_NAME_SIZE];

    if (!review->shows_all || !answers_question_of(review->result, stop)) return false;
    if (stop->proven && stop->with_digests && review->skips_digests) return false;
    seen_stop_name(stop, name);
    for (uint32_t i = 0; i < review->standing.count; i++) {
        seen_stop_name(&review->standing.items[i], other);
        if (strcmp(name, other) == 0) return false;
    }
    return true;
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
    return result->answer.check.size >= stop->size ||
           result->status->time_ms > stop->since_ms + STATUS_FUTURE_MS;
}

/* ---- applying ---- */

/* Returns the words that follow the stop's reason in a message. */
static const char *cause_words(const struct seen_stop *stop)
{
    /* EndCause of event.proto. QuarantineCause lacks two of them. */
    static const char *const words[] = {"",
                                        " as replaced",
                                        " for age",
                                        " for safety",
                                        " for security",
                                        " for privacy",
                                        " for licence",
                                        " for quality",
                                        " for integrity",
                                        " for fairness"};
    const bool is_quarantine = kind_of(stop)->finding == FINDING_QUARANTINE;
    const size_t cause = stop->cause + (is_quarantine ? 2U : 0U);

    /* The revocation of a base has no cause. */
    if (stop->cause == 0 || (!is_quarantine && text_begins(stop->subject, "base/"))) return "";
    return cause < COUNT(words) ? words[cause] : "";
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
        (was_lost && is_stop(&result->answer)) || is_superseded(review, stop);

    if (is_replaced && is_later(review, stop, kept)) stop_store_remove(review->cache, stop);
    return false;
}

/* Finds the stops that concern the question's root, or an input of the answer. Those of other
 * questions matter only if a recovery can have lost them. */
static enum tally_err find_stops(const struct review *review, struct arena *arena,
                                 struct seen_stops *ret_stops)
{
    const struct tally_answer *answer = &review->result->answer;
    const bool is_recovered = trust_chain_recovered_ms(review->chain) != 0;
    struct hashes roots = {.count = 0};
    struct tally_hash root;

    memcpy(root.bytes, review->result->question.check.manifest_root, sizeof root.bytes);
    TRY(ARENA_APPEND(arena, roots.items, roots.count, root));
    for (size_t i = 0; is_recovered && i < answer->inputs_count; i++) {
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
    if (stops.count > 0 || !gate_is_yes(result)) TRY(read_standing(review));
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
    remember(&review);
    return stops ? TALLY_OK : err;
}
