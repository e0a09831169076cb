/* Finds the stops that applied to the runners of a pack in its interval.
 *
 * The first pass lists the records that begin a stop, and indexes those that can end one. The
 * second follows each runner's inputs. A stop is certain for a version if it was recorded
 * against the version or a named input, until the record that ends it. It is only possible if
 * it was recorded against an inherited input or a copy of their content, unless the status
 * proof confirms it, or if that proof contradicts the records.
 *
 * The rules deny an approval while a finding is in effect, so an approval also ends every
 * earlier one. That covers the exemptions which the records do not show.
 * write/pack_failures.c selects the records that these rules read. */
#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/pack/pack_authors.h"
#include "auditor/evidence/pack/pack_eligibility.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/authority/in_force.h"
#include "governance/policy/policy.h"
#include "governance/state/subject.h"

/* In the order of the log. */
struct records {
    const struct pack_record **items;
    uint32_t count;
};

struct known_stop {
    struct pack_stop stop;
    const struct pack_record *target;   /* the approval or the result that it takes away */
    struct records endings;             /* its releases, retractions and overrides */
    uint64_t grace_ms;                  /* of a withdrawal of data */
    const struct known_stop *successor; /* the stop that has replaced it, or NULL */
    const struct pack_runner *visitor;  /* the last runner that it was examined for */
};

struct known_stops {
    struct known_stop **items;
    uint32_t count;
};

struct known_subject {
    const struct pack_record *registration;
    const struct pack_record *completion; /* of a run */
    const struct pack_record *endpoint;   /* its registration, if it is one */
    struct pack_authors authors;
    struct records approvals, votes;
    struct known_stops stops;  /* that were recorded against it */
    struct known_stops copied; /* against other subjects with some of its content */
    bool has_copied;
    const struct pack_runner *visitor; /* the last runner of which it is an input */
    bool is_named; /* by the registration of that runner or of another such input */
};

/* The versions of one model with one artifact that were approved in an environment before the
 * interval ended. */
struct twins {
    const char *first;
    bool has_several;
};

struct known_policy {
    uint64_t version, effective_ms, grace_ms;
};

struct search {
    const struct pack *pack;
    struct region *region;
    struct pack_account *account;
    MAP_OF(const struct pack_record *) records; /* the allowed ones, by event hash */
    MAP_OF(struct known_subject) subjects;
    MAP_OF(struct known_stop) stops;       /* by event hash */
    MAP_OF(struct known_stops) by_content; /* by root, digest or file of their subject */
    MAP_OF(bool) base_content;
    MAP_OF(struct records) passes; /* by pack_test_name() */
    MAP_OF(bool) cited;            /* the results that requests name, by event hash */
    MAP_OF(struct twins) twins;    /* by twins_key() */
    MAP_OF(bool) missing;          /* by record */
    struct known_stops compromises, rollbacks;
    MAP_OF(struct known_stop *) series; /* the newest, by series_key() */
    struct known_policy *policies;
    uint32_t policies_count;
    uint64_t authors_since; /* see pack_authors_add_run() */
    uint64_t level_9_since; /* the record that begins that feature level, or UINT64_MAX */

    /* The runner that is being examined. */
    const struct pack_runner *runner;
    struct known_subject *own;
    struct known_subject **inputs; /* `own` comes first */
    uint32_t inputs_count;
};

/* NOLINTBEGIN(bugprone-sizeof-expression): the items are pointers */
static void add_record(struct search *search, struct records *to,
                       const struct pack_record *record)
{
    REGION_APPEND(search->region, to->items, to->count, record);
}

static void add_stop(struct search *search, struct known_stops *to, struct known_stop *stop)
{
    REGION_APPEND(search->region, to->items, to->count, stop);
}

static void add_input(struct search *search, const char *name)
{
    struct known_subject *subject = name == NULL ? NULL : MAP_GET(&search->subjects, name);

    if (subject == NULL || subject->visitor == search->runner) return;
    subject->visitor = search->runner;
    subject->is_named = false;
    REGION_APPEND(search->region, search->inputs, search->inputs_count, subject);
}

static void list_stop(struct search *search, struct pack_stop *stop)
{
    REGION_APPEND(search->region, search->account->stops, search->account->stops_count, stop);
}
/* NOLINTEND(bugprone-sizeof-expression) */

static uint64_t time_of(const struct pack_record *record)
{
    return record == NULL ? PACK_NEVER : record->item->record.time_ms;
}

static uint64_t later_by(uint64_t time_ms, uint64_t span_ms)
{
    return span_ms > PACK_NEVER - time_ms ? PACK_NEVER : time_ms + span_ms;
}

/* Either may be NULL. */
static const struct pack_record *earlier(const struct pack_record *a,
                                         const struct pack_record *b)
{
    return a == NULL || (b != NULL && b->index < a->index) ? b : a;
}

static const struct pack_record *record_of(const struct search *search,
                                           const struct tally_hash *event)
{
    const struct pack_record **record = MAP_GET(&search->records, OUT_HEX(event->bytes));

    return record == NULL ? NULL : *record;
}

static const struct pack_record *referred(const struct search *search,
                                          const struct event *event, enum event_rel rel)
{
    const struct event_ref *ref = event_ref(event, rel);

    return ref == NULL ? NULL : record_of(search, &ref->event_hash);
}

/* No subject has the returned name if the version has no run. */
static const char *run_of(const struct search *search, const struct event *registration)
{
    return region_printf(search->region, "%s/run/%s", SUBJECT_TOP(registration->subject),
                         registration->version_registered.run);
}

/* ---- the first pass ---------------------------------------------------------------------- */

const char *pack_test_name(const char *subject, const struct event *result,
                           char to[PACK_TEST_NAME_SIZE])
{
    const bool is_evaluation = result->type == EVENT_EVALUATION_RECORDED;

    (void)snprintf(to, PACK_TEST_NAME_SIZE, "%s %u %s %s", subject, result->judged.kind,
                   is_evaluation ? OUT_HEX(result->judged.suite_digest.bytes) : "",
                   is_evaluation ? result->judged.suite : "");
    return to;
}

bool pack_may_pass(const struct event *event)
{
    if (event->type == EVENT_ATTESTATION_ATTACHED)
        return event->judged.verdict == ATTESTATION_VERIFIED;
    return event->type == EVENT_EVALUATION_RECORDED && event->judged.verdict != RESULT_FAILED &&
           event->judged.verdict != RESULT_INCONCLUSIVE;
}

static bool is_surely_failure(const struct pack_record *record)
{
    const struct event *event = &record->item->event;

    return record->use >= PACK_ENDED_FAILURE ||
           (event->type == EVENT_EVALUATION_RECORDED && event->judged.verdict == RESULT_FAILED);
}

static bool may_be_failure(const struct pack_record *record)
{
    const struct event *event = &record->item->event;

    return is_surely_failure(record) || record->misses_limit ||
           (event->type == EVENT_ATTESTATION_ATTACHED &&
            event->judged.verdict == ATTESTATION_FAILED);
}

/* `result` may be NULL. */
static bool supports_approval(const struct search *search, const struct pack_record *result)
{
    if (result == NULL || may_be_failure(result)) return false;
    return result->use == PACK_RELIED_ON ||
           MAP_GET(&search->cited, OUT_HEX(result->item->event.hash.bytes)) != NULL;
}

/* Returns STOP_KINDS if the record begins no stop. */
static enum pack_stop_kind kind_of(const struct search *search,
                                   const struct pack_record *record,
                                   const struct pack_record **ret_target)
{
    const struct event *event = &record->item->event;

    if (event_quarantines(event)) return STOP_QUARANTINE;
    if (event_revokes(event)) return STOP_REVOCATION;
    if (event_rolls_back_for_harm(event)) return STOP_ROLLBACK;
    switch (event->type) {
    case EVENT_DATASET_CONSENT_WITHDRAWN:
        return STOP_DATA_WITHDRAWAL;
    case EVENT_EVALUATION_RECORDED:
    case EVENT_ATTESTATION_ATTACHED:
        return may_be_failure(record) ? STOP_FAILURE : STOP_KINDS;
    case EVENT_KEY_REVOKED:
        return event->key_revoked.compromised ? STOP_COMPROMISE : STOP_KINDS;
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_ATTESTATION_RETRACTED:
        *ret_target = referred(search, event, REL_CORRECTS);
        return supports_approval(search, *ret_target) ? STOP_LOST_RESULT : STOP_KINDS;
    case EVENT_APPROVAL_WITHDRAWN:
        *ret_target = record_of(search, &event->transition.request);
        return *ret_target != NULL &&
                       (*ret_target)->item->event.type == EVENT_STAGE_TRANSITIONED
                   ? STOP_APPROVAL_WITHDRAWAL
                   : STOP_KINDS;
    default:
        return event->type == EVENT_VERSION_RETIRED || event_retracts_registration(event)
                   ? STOP_RETIREMENT
                   : STOP_KINDS;
    }
}

static uint64_t grace_of(const struct search *search, uint64_t policy_version)
{
    for (uint32_t i = search->policies_count; i-- > 0;)
        if (search->policies[i].version == policy_version) return search->policies[i].grace_ms;
    return default_grace_ms;
}

static void learn_policy(struct search *search, struct bytes encoded, uint64_t version,
                         uint64_t effective_ms)
{
    struct policy *policy = region_alloc(search->region, sizeof *policy);
    struct known_policy known = {version, effective_ms, default_grace_ms};

    if (encoded.size > 0 &&
        policy_decode(encoded, region_arena(search->region), policy, NULL) == TALLY_OK &&
        policy->keep_withdrawn_ms != 0)
        known.grace_ms = policy->keep_withdrawn_ms;
    REGION_APPEND(search->region, search->policies, search->policies_count, known);
}

static const char *twins_key(const struct search *search, const char *version,
                             const struct tally_hash *root, const char *environment)
{
    return region_printf(search->region, "%s %s %s", SUBJECT_TOP(version), OUT_HEX(root->bytes),
                         environment);
}

static void learn_approval(struct search *search, const struct pack_record *record,
                           struct known_subject *subject)
{
    const struct event *event = &record->item->event;
    const struct event_artifact *artifact =
        subject->registration == NULL ? NULL
                                      : event_own_artifact(&subject->registration->item->event);

    add_record(search, &subject->approvals, record);
    if (artifact == NULL || time_of(record) >= search->account->range.until_ms) return;
    const char *key =
        twins_key(search, event->subject, &artifact->manifest_root, event->environment);
    struct twins *twins = REGION_MAP_PUT(search->region, &search->twins, key);

    if (twins->first == NULL) twins->first = event->subject;
    twins->has_several |= !text_same(twins->first, event->subject);
}

/* Names the kind, the subject, the actor, the cause and the environment of an emergency. */
static const char *series_key(const struct search *search, const struct pack_stop *stop)
{
    const struct event *event = &stop->record->item->event;
    const struct pack_record *cause = referred(search, event, REL_CAUSED_BY);
    const bool is_limited = cause != NULL && cause->item->event.type == EVENT_BREAKGLASS_OPENED;

    return region_printf(search->region, "%d %s %s %u %s", (int)stop->kind, event->subject,
                         event->actor, (unsigned)event->bytes_changed.cause,
                         is_limited ? cause->item->event.environment : "");
}

/* See "Further stops" in docs/spec/eligibility.md. */
static void learn_series(struct search *search, struct known_stop *known)
{
    const char *key = series_key(search, &known->stop);
    struct known_stop **newest = REGION_MAP_PUT(search->region, &search->series, key);

    if (*newest != NULL && (*newest)->endings.count == 0) (*newest)->successor = known;
    *newest = known;
}

static void learn_stop(struct search *search, const struct pack_record *record,
                       struct known_subject *subject)
{
    const struct event *event = &record->item->event;
    const struct pack_record *target = NULL;
    const enum pack_stop_kind kind = kind_of(search, record, &target);

    if (kind == STOP_KINDS) return;
    struct known_stop *known =
        REGION_MAP_PUT(search->region, &search->stops, OUT_HEX(event->hash.bytes));

    known->stop =
        (struct pack_stop){.kind = kind, .record = record, .from_ms = time_of(record)};
    known->target = target;
    if (kind == STOP_DATA_WITHDRAWAL) {
        known->stop.from_ms = max_u64(time_of(record), event->bytes_changed.effective_ms);
        known->grace_ms = grace_of(search, record->item->record.event.decision.policy_version);
    }
    if (event_is_replaceable(event) && record->index > search->level_9_since)
        learn_series(search, known);
    if (kind == STOP_ROLLBACK)
        add_stop(search, &search->rollbacks, known);
    else
        add_stop(search, kind == STOP_COMPROMISE ? &search->compromises : &subject->stops,
                 known);
}

static bool is_override(const struct event *event)
{
    return event->type == EVENT_CORRECTION_RECORDED &&
           (text_same(event->correction_recorded.field, EVENT_OVERRIDE) ||
            text_same(event->correction_recorded.field, EVENT_OVERRIDE_ENTIRELY) ||
            text_same(event->correction_recorded.field, EVENT_OVERRIDE_FOR_VERSION));
}

static void learn_ending(struct search *search, const struct pack_record *record)
{
    const struct event *event = &record->item->event;
    const struct event_ref *corrected = event_ref(event, REL_CORRECTS);
    const struct tally_hash *ended = NULL;

    if (event_releases(event))
        ended = &event->bytes_changed.quarantine;
    else if (corrected != NULL &&
             (is_override(event) || event_type_info(event->type)->effect == EFFECT_RETRACTS))
        ended = &corrected->event_hash;
    struct known_stop *known =
        ended == NULL ? NULL : MAP_GET(&search->stops, OUT_HEX(ended->bytes));

    if (known != NULL) add_record(search, &known->endings, record);
}

static void learn_run_author(struct search *search, const struct pack_record *record,
                             struct pack_authors *to)
{
    if (record != NULL)
        pack_authors_add_run(search->region, &record->item->event, record->index,
                             search->authors_since, to);
}

/* Call it after the first pass, because a later upgrade decides whether a run counts. */
static void learn_authors(struct search *search, struct known_subject *subject)
{
    if (subject->registration == NULL) return;
    const struct event *event = &subject->registration->item->event;

    pack_authors_add(search->region, event, &subject->authors);
    if (event->type != EVENT_VERSION_REGISTERED) return;
    const struct known_subject *run = MAP_GET(&search->subjects, run_of(search, event));

    if (run == NULL) return;
    learn_run_author(search, run->registration, &subject->authors);
    learn_run_author(search, run->completion, &subject->authors);
}

static void learn_record(struct search *search, const struct pack_record *record)
{
    struct region *region = search->region;
    const struct event *event = &record->item->event;
    struct known_subject *subject = REGION_MAP_PUT(region, &search->subjects, event->subject);
    char test[PACK_TEST_NAME_SIZE];

    *REGION_MAP_PUT(region, &search->records, OUT_HEX(event->hash.bytes)) = record;
    if (event_own_artifact(event) != NULL || event->type == EVENT_RUN_STARTED)
        subject->registration = earlier(subject->registration, record);
    if (event->type == EVENT_RUN_COMPLETED) subject->completion = record;
    if (event->type == EVENT_ENDPOINT_REGISTERED) subject->endpoint = record;
    if (level_has(pack_level_set_by(event), FEATURE_FURTHER_STOPS))
        search->level_9_since = min_u64(search->level_9_since, record->index);
    if (level_has(pack_level_set_by(event), FEATURE_NAMED_AUTHORS))
        search->authors_since = min_u64(search->authors_since, record->index);
    if (event->type == EVENT_STAGE_TRANSITIONED) learn_approval(search, record, subject);
    if (event->type == EVENT_STAGE_TRANSITIONED || event->type == EVENT_APPROVAL_GRANTED)
        add_record(search, &subject->votes, record);
    if (event->type == EVENT_APPROVAL_REQUESTED)
        for (uint32_t i = 0; i < event->transition.named_count; i++)
            *REGION_MAP_PUT(region, &search->cited, OUT_HEX(event->transition.named[i].bytes)) =
                true;
    if (event->type == EVENT_LEDGER_GENESIS) learn_policy(search, event->genesis.policy, 1, 0);
    if (event->type == EVENT_POLICY_PUBLISHED)
        learn_policy(search, event->policy_published.policy, event->policy_published.version,
                     later_by(time_of(record), event->policy_published.delay_ms));
    if (pack_may_pass(event) && !may_be_failure(record))
        add_record(search,
                   REGION_MAP_PUT(region, &search->passes,
                                  pack_test_name(event->subject, event, test)),
                   record);
    learn_stop(search, record, subject);
    learn_ending(search, record);
}

/* ---- copies ------------------------------------------------------------------------------ */

typedef void content_visit(struct search *search, struct known_subject *subject,
                           const char *key);

/* Visits the manifest root, the primary digests and the data files of a subject. */
static void each_content(struct search *search, struct known_subject *subject,
                         content_visit *visit)
{
    if (subject->registration == NULL) return;
    const struct event_artifact *artifact =
        event_own_artifact(&subject->registration->item->event);

    if (artifact == NULL) return;
    visit(search, subject, OUT_HEX(artifact->manifest_root.bytes));
    for (uint32_t i = 0; i < artifact->primary_count; i++)
        visit(search, subject, OUT_HEX(artifact->digests[i].bytes));
    for (uint32_t i = 0; i < artifact->files_count; i++)
        visit(search, subject, OUT_HEX(artifact->files[i].bytes));
}

static void note_base(struct search *search, struct known_subject *subject, const char *key)
{
    if (subject->registration->item->event.type == EVENT_BASE_MODEL_REGISTERED)
        *REGION_MAP_PUT(search->region, &search->base_content, key) = true;
}

/* A version does not own the weights of a base that its folder contains. */
static void attach_stops(struct search *search, struct known_subject *subject, const char *key)
{
    if (subject->registration->item->event.type == EVENT_VERSION_REGISTERED &&
        MAP_GET(&search->base_content, key) != NULL)
        return;
    for (uint32_t i = 0; i < subject->stops.count; i++)
        add_stop(search, REGION_MAP_PUT(search->region, &search->by_content, key),
                 subject->stops.items[i]);
}

static void collect_copied(struct search *search, struct known_subject *subject,
                           const char *key)
{
    const struct known_stops *found = MAP_GET(&search->by_content, key);

    for (uint32_t i = 0; found != NULL && i < found->count; i++)
        if (!text_same(found->items[i]->stop.record->item->event.subject, map_key(subject)))
            add_stop(search, &subject->copied, found->items[i]);
}

/* ---- the inputs of a runner -------------------------------------------------------------- */

static void add_named_inputs(struct search *search, const struct event *event)
{
    for (uint32_t i = 0; i < event->refs_count; i++) {
        const struct pack_record *input = record_of(search, &event->refs[i].event_hash);
        const enum event_rel rel = event->refs[i].rel;

        if (input != NULL && (rel == REL_BASE || rel == REL_TRAINED_ON || rel == REL_MERGES))
            add_input(search, input->item->event.subject);
    }
    if (event->type == EVENT_DATASET_REGISTERED)
        for (uint32_t i = 0; i < event->derived_from.count; i++)
            add_input(search, event->derived_from.items[i]);
    if (event->type != EVENT_VERSION_REGISTERED) return;
    add_input(search, event->version_registered.base);
    for (uint32_t i = 0; i < event->version_registered.merged_count; i++)
        add_input(search, event->version_registered.merged[i].version);
    add_input(search, run_of(search, event));
}

/* A status proof also has the inherited inputs, but does not tell since when they are. */
static void find_inputs(struct search *search)
{
    const struct pack_eligibility *eligibility = search->runner->eligibility;

    search->inputs = NULL;
    search->inputs_count = 0;
    add_input(search, search->runner->version);
    for (uint32_t i = 0; i < search->inputs_count; i++) {
        search->inputs[i]->is_named = true;
        if (search->inputs[i]->registration != NULL)
            add_named_inputs(search, &search->inputs[i]->registration->item->event);
    }
    for (uint32_t i = 0; eligibility != NULL && i < eligibility->inputs_count; i++)
        add_input(search, eligibility->inputs[i]);
}

/* ---- the end of a stop ------------------------------------------------------------------- */

/* Returns the position of the first record after this one. */
static uint32_t position_after(const struct records *records, uint64_t index)
{
    uint32_t low = 0, high = records->count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (records->items[middle]->index <= index)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the runner's first approval after a record and not before a time, or NULL. */
static const struct pack_record *next_approval(const struct search *search, uint64_t index,
                                               uint64_t time_ms)
{
    const struct records *approvals = &search->own->approvals;

    for (uint32_t i = position_after(approvals, index); i < approvals->count; i++)
        if (time_of(approvals->items[i]) >= time_ms &&
            text_same(approvals->items[i]->item->event.environment,
                      search->runner->environment))
            return approvals->items[i];
    return NULL;
}

/* Returns the first pass by `subject` of the test of `result` after a record, or NULL. */
static const struct pack_record *next_pass(const struct search *search, const char *subject,
                                           const struct event *result, uint64_t index)
{
    char test[PACK_TEST_NAME_SIZE];
    const struct records *passes =
        MAP_GET(&search->passes, pack_test_name(subject, result, test));
    const struct known_subject *tested = MAP_GET(&search->subjects, subject);

    if (passes == NULL || tested->registration == NULL) return NULL;
    for (uint32_t i = position_after(passes, index); i < passes->count; i++)
        if (pack_pass_clears(&tested->authors, passes->items[i]->item->event.actor,
                             result->actor))
            return passes->items[i];
    return NULL;
}

struct endings {
    const struct pack_record *full;    /* the first one that ends the finding for the runner */
    const struct pack_record *partial; /* the first one that may exempt the runner */
};

static void weigh_ending(const struct search *search, const struct known_stop *known,
                         const struct pack_record *ending, struct endings *to)
{
    const struct event *event = &ending->item->event;
    const char *field = is_override(event) ? event->correction_recorded.field : "";
    const struct pack_record *exempt = referred(search, event, REL_APPROVES);

    if (text_same(field, EVENT_OVERRIDE) && known->stop.kind == STOP_DATA_WITHDRAWAL) {
        to->partial = earlier(to->partial, ending);
    } else if (!text_same(field, EVENT_OVERRIDE_FOR_VERSION) ||
               (exempt != NULL && exempt == search->own->registration)) {
        to->full = earlier(to->full, ending);
    } else if (exempt != NULL && exempt->item->event.type == EVENT_DATASET_REGISTERED &&
               MAP_GET(&search->subjects, exempt->item->event.subject)->visitor ==
                   search->runner) {
        to->partial = earlier(to->partial, ending);
    }
}

static struct endings endings_of(const struct search *search, const struct known_stop *known)
{
    const struct pack_record *record = known->stop.record;
    const struct event *event = &record->item->event;
    struct endings endings = {NULL, NULL};

    for (uint32_t i = 0; i < known->endings.count; i++)
        weigh_ending(search, known, known->endings.items[i], &endings);
    if (known->stop.kind != STOP_FAILURE) return endings;
    endings.full =
        earlier(endings.full, next_pass(search, event->subject, event, record->index));
    endings.full =
        earlier(endings.full, next_pass(search, search->runner->version, event, record->index));
    return endings;
}

/* ---- one stop and one runner ------------------------------------------------------------- */

static enum pack_effect effect_on(const struct pack_case *found, struct pack_range ran,
                                  bool is_doubtful)
{
    const struct pack_range common = pack_range_common(found->range, ran);

    if (common.from_ms >= common.until_ms) return EFFECT_WHILE_IDLE;
    if (common.until_ms <= found->grace_until_ms) return EFFECT_IN_GRACE;
    return !is_doubtful && pack_ranges_overlap(found->certain, ran) ? EFFECT_RAN_STOPPED
                                                                    : EFFECT_POSSIBLE;
}

/* A check asks about an artifact. These stops concern one version, so another approved version
 * of the model with that artifact may have let it run. */
static bool twin_may_run(const struct search *search, enum pack_stop_kind kind)
{
    const struct pack_runner *runner = search->runner;

    if (kind != STOP_EXPIRY && kind != STOP_RETIREMENT && kind != STOP_COMPROMISE &&
        kind != STOP_LOST_RESULT && kind != STOP_ROLLBACK)
        return false;
    const char *key = twins_key(search, runner->version, runner->root, runner->environment);
    const struct twins *twins = MAP_GET(&search->twins, key);

    return twins != NULL && (twins->has_several || !text_same(twins->first, runner->version));
}

/* The stop applies until `ending`, which may be NULL. It is certain from found.certain.from_ms
 * until `certain_ms`. */
static void add_case(struct search *search, struct pack_stop *stop, struct pack_case found,
                     const struct pack_record *ending, uint64_t certain_ms)
{
    const struct pack_runner *runner = search->runner;
    const struct pack_range interval = search->account->range;
    const struct pack_record *registration = search->own->registration;

    if (twin_may_run(search, stop->kind)) certain_ms = 0;
    found.runner = runner;
    found.range.from_ms =
        max_u64(stop->from_ms, registration == NULL ? 0 : time_of(registration));
    found.range.until_ms = time_of(ending);
    found.certain =
        pack_range_common(found.range, (struct pack_range){found.certain.from_ms, certain_ms});
    found.ended_by = ending == NULL ? 0 : ending->index;
    if (!pack_ranges_overlap(found.range, interval)) return;
    for (uint32_t i = 0; i < runner->runs_count; i++) {
        const struct pack_run *run = &runner->runs[i];
        const enum pack_effect effect =
            effect_on(&found, pack_range_common(run->range, interval), run->is_doubtful);

        if (pack_case_covers(&found, run) && effect > found.effect) found.effect = effect;
    }
    if (found.effect == EFFECT_WHILE_IDLE && !pack_ranges_overlap(found.certain, interval))
        return;
    if (stop->cases_count == 0) list_stop(search, stop);
    REGION_APPEND(search->region, stop->cases, stop->cases_count, found);
}

/* A proof has the deadline under the newest policy. If any policy since the withdrawal has
 * shortened the grace period, the stop is possible from the earliest deadline on, and certain
 * only from the original one. */
static void set_grace(const struct search *search, const struct known_stop *known,
                      const struct pack_open_finding *open, struct pack_case *found)
{
    if (known->stop.kind != STOP_DATA_WITHDRAWAL) return;
    const uint64_t effective_ms = known->stop.record->item->event.bytes_changed.effective_ms;
    const uint64_t original_ms = later_by(effective_ms, known->grace_ms);
    const uint64_t version = known->stop.record->item->record.event.decision.policy_version;

    found->grace_until_ms =
        open != NULL && open->deadline_ms != 0 ? open->deadline_ms : original_ms;
    if (found->grace_until_ms > effective_ms)
        found->certain.from_ms = max_u64(original_ms, found->grace_until_ms);
    for (uint32_t i = 0; i < search->policies_count; i++) {
        const struct known_policy *policy = &search->policies[i];
        const uint64_t end_ms =
            max_u64(policy->effective_ms, later_by(effective_ms, policy->grace_ms));

        if (policy->version > version)
            found->grace_until_ms = min_u64(found->grace_until_ms, end_ms);
    }
}

/* Do the records alone show that a finding was binding for the runner? */
static bool surely_binds(const struct search *search, const struct known_stop *known,
                         const char *through)
{
    const struct pack_record *record = known->stop.record;
    const struct event *event = &record->item->event;
    const struct pack_record *cause = referred(search, event, REL_CAUSED_BY);

    if (!text_same(through, event->subject) || !MAP_GET(&search->subjects, through)->is_named)
        return false;
    if (known->stop.kind == STOP_FAILURE) return is_surely_failure(record);
    if (event->type != EVENT_VERSION_QUARANTINED || event_ref(event, REL_CAUSED_BY) == NULL)
        return true;
    return cause != NULL &&
           (cause->item->event.type != EVENT_BREAKGLASS_OPENED ||
            text_same(cause->item->event.environment, search->runner->environment));
}

/* A replaced stop lasts as long as the one that has replaced it. */
static const struct known_stop *last_of_series(const struct known_stop *known)
{
    while (known->successor != NULL) known = known->successor;
    return known;
}

/* A revocation, a quarantine, a withdrawal of data or a failure. */
static void examine_finding(struct search *search, struct known_stop *known,
                            const char *through)
{
    const struct known_stop *last = last_of_series(known);
    const struct pack_record *record = last->stop.record;
    const struct pack_eligibility *eligibility = search->runner->eligibility;
    const struct pack_open_finding *open = pack_eligibility_finding(eligibility, record->index);
    const struct endings endings = endings_of(search, last);
    const struct pack_record *shown = earlier(endings.full, endings.partial);
    const bool is_sure = surely_binds(search, known, through);
    struct pack_case found = {.through = through};

    set_grace(search, known, open, &found);
    if (open != NULL && !open->is_binding) return;
    if (record->only_in != NULL && !text_same(record->only_in, search->runner->environment))
        return;
    if (open != NULL) {
        /* An ending may have counted for a while, as a pass does until it is retracted. */
        add_case(search, &known->stop, found, NULL, time_of(endings.full));
        return;
    }
    const struct pack_record *ending =
        earlier(eligibility == NULL ? endings.full : shown,
                next_approval(search, record->index, known->stop.from_ms));
    /* Otherwise something that the pack does not show has ended it, at an unknown time. */
    const bool is_explained =
        eligibility == NULL ? ending == endings.full : ending != NULL && ending == shown;

    add_case(search, &known->stop, found, ending, is_sure && is_explained ? time_of(shown) : 0);
}

static void examine_approval_withdrawal(struct search *search, struct known_stop *known)
{
    const struct pack_runner *runner = search->runner;
    const struct pack_record *record = known->stop.record;
    const struct pack_record *ending = next_approval(search, record->index, 0);
    const char *subject = record->item->event.subject;

    if (text_same(known->target->item->event.environment, runner->environment) &&
        subject_same_top(subject, runner->version))
        add_case(search, &known->stop, (struct pack_case){.through = runner->version}, ending,
                 text_same(subject, runner->version) ? PACK_NEVER : 0);
}

/* Only a proof tells that no other result took the place of the retracted one. */
static void examine_lost_result(struct search *search, struct known_stop *known)
{
    const struct pack_runner *runner = search->runner;
    const struct pack_record *result = known->target;
    const bool is_lost =
        runner->eligibility != NULL && runner->eligibility->lost_index == result->index;
    const struct pack_record *ending =
        earlier(next_pass(search, runner->version, &result->item->event, result->index),
                next_approval(search, known->stop.record->index, 0));

    add_case(search, &known->stop, (struct pack_case){.through = runner->version},
             is_lost ? NULL : ending, is_lost ? PACK_NEVER : 0);
}

static void examine(struct search *search, struct known_stop *known, const char *through)
{
    const char *version = search->runner->version;
    const enum pack_stop_kind kind = known->stop.kind;
    const bool is_own = text_same(known->stop.record->item->event.subject, version);

    if (known->visitor == search->runner) return;
    if (kind == STOP_APPROVAL_WITHDRAWAL && !text_same(through, version)) return;
    known->visitor = search->runner;
    /* A revocation also retires its version, which no override undoes. */
    if (is_own && (kind == STOP_RETIREMENT || kind == STOP_REVOCATION))
        add_case(search, &known->stop, (struct pack_case){.through = version}, NULL,
                 PACK_NEVER);
    else if (kind <= STOP_FAILURE)
        examine_finding(search, known, through);
    else if (kind == STOP_APPROVAL_WITHDRAWAL)
        examine_approval_withdrawal(search, known);
    else if (kind == STOP_LOST_RESULT && is_own)
        examine_lost_result(search, known);
}

/* ---- the approvals of a runner ----------------------------------------------------------- */

static bool is_signed_by(const struct pack_record *record, const struct pack_record *revocation)
{
    const struct event *event = &revocation->item->event;
    const struct record *signed_record = &record->item->record;

    if (record->index < event->key_revoked.compromised_since) return false;
    for (uint32_t i = 0; i < signed_record->event.signers_count; i++)
        if (hash_equal(&signed_record->event.signers[i].key_id, &event->key_revoked.key_id))
            return true;
    return false;
}

/* An approval can also depend on a key through a role or a policy, which only a proof tells. */
static void examine_compromise(struct search *search, struct pack_stop *stop)
{
    const struct pack_runner *runner = search->runner;
    const bool is_proven = runner->eligibility != NULL && runner->eligibility->is_compromised;
    const struct pack_record *ending = next_approval(search, stop->record->index, 0);
    bool has_signed = false;

    for (uint32_t i = 0; i < search->own->votes.count; i++) {
        const struct pack_record *vote = search->own->votes.items[i];

        has_signed |= text_same(vote->item->event.environment, runner->environment) &&
                      is_signed_by(vote, stop->record);
    }
    if (has_signed || (is_proven && ending == NULL))
        add_case(search, stop, (struct pack_case){.through = runner->version}, ending,
                 has_signed && is_proven && ending == NULL ? PACK_NEVER : 0);
}

static const struct pack_rollback *proven_rollback(const struct pack_eligibility *eligibility,
                                                   uint64_t index)
{
    for (uint32_t i = 0; eligibility != NULL && i < eligibility->rollbacks_count; i++)
        if (eligibility->rollbacks[i].index == index) return &eligibility->rollbacks[i];
    return NULL;
}

/* Do the records alone show a stopping rollback from the runner's artifact? */
static bool took_runner_down(const struct search *search, const struct pack_record *record)
{
    const struct event *rollback = &record->item->event;
    const struct pack_record *endpoint =
        MAP_GET(&search->subjects, rollback->subject)->endpoint;

    return record->index > search->level_9_since &&
           hash_equal(&rollback->deployment.manifest_root, search->runner->root) &&
           endpoint != NULL &&
           text_same(endpoint->item->event.environment, search->runner->environment);
}

/* Only a proof tells how far a rollback reaches, and which other artifacts it stops. */
static void examine_rollback(struct search *search, struct known_stop *known)
{
    const struct pack_runner *runner = search->runner;
    const struct pack_record *record = known->stop.record;
    const struct pack_record *approval = next_approval(search, 0, 0);
    const struct pack_rollback *proven = proven_rollback(runner->eligibility, record->index);
    const bool is_open = pack_eligibility_finding(runner->eligibility, record->index) != NULL;
    const struct pack_record *ending =
        earlier(endings_of(search, known).full, next_approval(search, record->index, 0));
    struct pack_case found = {.through = runner->version};

    if (approval == NULL || approval->index > record->index) return;
    if (proven == NULL && !is_open && !took_runner_down(search, record)) return;
    if (proven != NULL && !proven->is_everywhere) found.only_at = record->item->event.subject;
    add_case(search, &known->stop, found, is_open ? NULL : ending,
             proven != NULL || is_open ? time_of(ending) : 0);
}

/* Adds a stop that no record begins. */
static void add_implied(struct search *search, struct pack_stop implied, bool is_certain)
{
    struct pack_stop *stop = region_alloc(search->region, sizeof *stop);
    const uint64_t after = implied.kind == STOP_EXPIRY ? implied.record->index : 0;

    *stop = implied;
    add_case(search, stop, (struct pack_case){.through = search->runner->version},
             next_approval(search, after, 0), is_certain ? PACK_NEVER : 0);
}

/* A proof has the lifetime of the newest approval. An older one may have had another. */
static void examine_expiries(struct search *search)
{
    const struct pack_eligibility *eligibility = search->runner->eligibility;

    if (eligibility == NULL || eligibility->lifetime_ms == 0) return;
    for (const struct pack_record *approval = next_approval(search, 0, 0); approval != NULL;
         approval = next_approval(search, approval->index, 0))
        add_implied(search,
                    (struct pack_stop){
                        .kind = STOP_EXPIRY,
                        .record = approval,
                        .from_ms = later_by(time_of(approval), eligibility->lifetime_ms)},
                    approval->index == eligibility->approval_index);
}

/* The rules let nothing but an observation precede the first approval. */
static void examine_first_run(struct search *search)
{
    const struct pack_runner *runner = search->runner;

    if (runner->runs_count == 0 || runner->runs[0].way != PACK_OBSERVED) return;
    add_implied(
        search,
        (struct pack_stop){.kind = STOP_NO_APPROVAL,
                           .record = pack_record_at(search->pack, runner->runs->from_index),
                           .from_ms = runner->runs[0].range.from_ms},
        runner->eligibility != NULL && runner->eligibility->approval_index == 0);
}

/* ---- the second pass --------------------------------------------------------------------- */

/* The sender cannot omit a stop that is still open without the proof showing it. */
static void examine_open(struct search *search, const struct pack_open_finding *open)
{
    const struct pack_record *record = pack_record_at(search->pack, open->index);

    if (!open->is_binding) return;
    if (record == NULL) {
        *REGION_MAP_PUT(search->region, &search->missing, PACK_PATH(open->index)) = true;
        return;
    }
    struct known_stop *known = MAP_GET(&search->stops, OUT_HEX(record->item->event.hash.bytes));

    if (known != NULL) examine(search, known, search->runner->version);
}

static void examine_inputs(struct search *search)
{
    for (uint32_t i = 0; i < search->inputs_count; i++)
        for (uint32_t k = 0; k < search->inputs[i]->stops.count; k++)
            examine(search, search->inputs[i]->stops.items[k], map_key(search->inputs[i]));
    for (uint32_t i = 0; i < search->inputs_count; i++) {
        struct known_subject *input = search->inputs[i];

        if (!input->has_copied) each_content(search, input, collect_copied);
        input->has_copied = true;
        for (uint32_t k = 0; k < input->copied.count; k++)
            examine(search, input->copied.items[k], map_key(input));
    }
}

static void examine_runner(struct search *search, const struct pack_runner *runner)
{
    const struct pack_eligibility *eligibility = runner->eligibility;

    search->runner = runner;
    search->own = REGION_MAP_PUT(search->region, &search->subjects,
                                 runner->version == NULL ? "" : runner->version);
    examine_first_run(search);
    if (runner->version == NULL) return;
    find_inputs(search);
    examine_inputs(search);
    for (uint32_t i = 0; eligibility != NULL && i < eligibility->findings_count; i++)
        examine_open(search, &eligibility->findings[i]);
    for (uint32_t i = 0; i < search->compromises.count; i++)
        examine_compromise(search, &search->compromises.items[i]->stop);
    for (uint32_t i = 0; i < search->rollbacks.count; i++)
        examine_rollback(search, search->rollbacks.items[i]);
    examine_expiries(search);
}

void pack_find_stops(const struct pack *pack, struct pack_account *account)
{
    struct search search = {.pack = pack,
                            .region = pack->region,
                            .account = account,
                            .authors_since = UINT64_MAX,
                            .level_9_since = UINT64_MAX};

    for (uint32_t i = 0; i < pack->count; i++)
        if (pack->records[i].item->record.event.decision.allowed)
            learn_record(&search, &pack->records[i]);
    MAP_EACH (&search.subjects, subject) learn_authors(&search, subject);
    MAP_EACH (&search.subjects, subject) each_content(&search, subject, note_base);
    MAP_EACH (&search.subjects, subject) each_content(&search, subject, attach_stops);
    for (uint32_t i = 0; i < account->runners_count; i++)
        examine_runner(&search, &account->runners[i]);
    account->missing_count = (uint32_t)search.missing.map.count;
}
