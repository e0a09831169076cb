/* Derives the past of a pack's version from its records and its outcomes (pack_history.h). */
#include "auditor/evidence/pack/pack_history.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/pack/pack_eligibility.h"
#include "auditor/evidence/pack/pack_service.h"
#include "auditor/evidence/pack/pack_terms.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_inputs.h"
#include "formats/event/event_types.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/state/registration.h"
#include "governance/state/subject.h"
#include "output/out.h"
#include "program/allocated.h"

enum { APPROVALS_LISTED = 6, ENVIRONMENTS_NAMED = 3 };     /* more are abridged */
enum { FAULT_OF_CAPACITY = 3, FAULT_OF_CANCELLATION = 4 }; /* DeploymentFault */

struct known_policy {
    struct bytes encoded;
    struct policy *decoded; /* once it is needed */
};

/* The state of the pass over the allowed records, as of the current one. */
struct finder {
    const struct pack *pack;
    const char *version;
    struct pack_history *history;
    MAP_OF(const struct pack_record *) events; /* by hash */
    MAP_OF(struct known_policy) policies;      /* by digest */
    MAP_OF(uint32_t) environment_kinds;        /* by subject */
    MAP_OF(bool) observed_late; /* the endpoints that reported it after its retirement */
    MAP_OF(uint64_t) incidents; /* about the version: subject -> the record that opened it */
    json_t *keys;               /* key id -> its owner */
    uint32_t level, tier;       /* the tier is that of the version's model */
};

static bool is_complete(const struct pack *pack, const char *subject)
{
    for (uint32_t i = 0; i < pack->subjects_count; i++)
        if (strcmp(pack->subjects[i].name, subject) == 0) return pack->subjects[i].complete;
    return false;
}

static const struct pack_record *record_of(const struct finder *finder,
                                           const struct tally_hash *event)
{
    const struct pack_record **record = MAP_GET(&finder->events, OUT_HEX(event->bytes));

    return record == NULL ? NULL : *record;
}

static const struct pack_verdict *verdict_in(const struct pack *pack, const char *environment)
{
    for (uint32_t i = 0; i < pack->verdicts_count; i++)
        if (strcmp(pack->verdicts[i].environment, environment) == 0) return &pack->verdicts[i];
    return NULL;
}

static void add(struct finder *finder, struct pack_exception exception)
{
    pack_exceptions_add(finder->pack, &finder->history->exceptions, exception);
}

static void add_note(struct finder *finder, struct pack_exception note)
{
    pack_exceptions_add(finder->pack, &finder->history->notes, note);
}

/* ---- approvals --------------------------------------------------------------------------- */

/* Returns NULL if the pack lacks the policy that decided the record. */
static const struct policy *policy_of(struct finder *finder, const struct record *record)
{
    struct region *region = finder->pack->region;
    struct known_policy *known =
        MAP_GET(&finder->policies, OUT_HEX(record->event.decision.policy_digest.bytes));

    if (known == NULL || !record->event.decision.has_policy_digest) return NULL;
    if (known->decoded != NULL) return known->decoded;
    struct policy *policy = region_alloc(region, sizeof *policy);
    const enum tally_err err =
        policy_decode(known->encoded, region_arena(region), policy, NULL);

    ALLOCATED(err != TALLY_E_NO_MEMORY);
    known->decoded = err == TALLY_OK ? policy : NULL;
    return known->decoded;
}

/* An omitted update or correction must not select another rule, so a fact counts only if it
 * comes from a proof or from a complete subject. */
static struct promotion_facts facts_of(const struct finder *finder,
                                       const struct pack_approval *approval)
{
    const struct pack *pack = finder->pack;
    const struct pack_verdict *verdict = verdict_in(pack, approval->environment);
    const struct pack_outcome *outcome = verdict == NULL ? NULL : verdict->outcome;
    const bool is_newest = outcome != NULL && outcome->approval_index == approval->index;
    const char *place = region_printf(pack->region, "environment/%s", approval->environment);
    const uint32_t *place_kind = MAP_GET(&finder->environment_kinds, place);
    const struct pack_record *registration = finder->history->registration;
    struct promotion_facts facts = is_newest ? outcome->facts : (struct promotion_facts){0};

    facts.subject = finder->version;
    facts.environment = approval->environment;
    facts.by_recipe = approval->recipe != NULL;
    facts.knows_ancestors = outcome != NULL && outcome->facts.knows_ancestors;
    if (place_kind != NULL && is_complete(pack, place) &&
        ((is_newest && outcome->by_kind) ||
         level_has(finder->level, FEATURE_ENVIRONMENT_KINDS)))
        facts.environment_kind = environment_kind_word((uint8_t)*place_kind);
    if (!facts.tier_is_exact && is_complete(pack, SUBJECT_TOP(finder->version)))
        facts.tier = (enum policy_tier)finder->tier;
    if (registration != NULL &&
        registration->item->event.version_registered.kind <= POLICY_KIND_QUANTISED)
        facts.kind = (enum policy_kind)registration->item->event.version_registered.kind;
    if (is_newest && verdict->approval_index == approval->index)
        facts.data_class = (enum policy_class)verdict->approved_class;
    return facts;
}

static const char *rule_of(struct finder *finder, const struct record *record,
                           const struct pack_approval *approval)
{
    const struct policy *policy = policy_of(finder, record);
    struct policy_summary summary;

    if (policy == NULL) return NULL;
    const struct promotion_facts facts = facts_of(finder, approval);

    policy_summarise(policy, &facts, &summary);
    return summary.is_known ? region_strdup(finder->pack->region, summary.text) : NULL;
}

static void add_person(const struct pack *pack, struct pack_people *people, const char *person)
{
    if (!text_among(person, people->items, people->count))
        REGION_APPEND(pack->region, people->items, people->count, person);
}

/* Takes the voters and the recipe from a proof. Returns false if none is about the approval. */
static bool take_proven_voters(const struct pack *pack, struct pack_approval *approval)
{
    const struct pack_verdict *verdict = verdict_in(pack, approval->environment);
    const struct pack_terms *terms = verdict == NULL ? NULL : verdict->terms;

    if (terms == NULL || terms->index != approval->index) return false;
    for (uint32_t i = 0; i < terms->votes_count; i++)
        add_person(pack, &approval->voters, terms->votes[i].principal);
    if (approval->recipe == NULL) approval->recipe = text_or_null(verdict->answer->recipe);
    approval->votes_counted = terms->votes_counted || approval->recipe != NULL;
    return true;
}

static void take_named_voters(const struct finder *finder, const struct event *promotion,
                              struct pack_approval *approval)
{
    for (uint32_t i = 0; i < promotion->transition.named_count; i++) {
        const struct pack_record *vote = record_of(finder, &promotion->transition.named[i]);

        if (vote == NULL)
            approval->missing_count++;
        else
            add_person(finder->pack, &approval->voters, vote->item->event.actor);
    }
}

static void add_approval(struct finder *finder, const struct replay_item *item)
{
    const struct pack *pack = finder->pack;
    const struct record *record = &item->record;
    const char *recipe = event_recipe(&item->event);
    struct pack_approval approval = {
        .environment = item->event.environment,
        .index = record->index,
        .time_ms = record->time_ms,
        .promoter = item->event.actor,
        .recipe = recipe == NULL ? NULL : region_printf(pack->region, "recipe/%s", recipe),
        .policy_version = record->event.decision.policy_version};

    if (!take_proven_voters(pack, &approval))
        take_named_voters(finder, &item->event, &approval);
    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const char *whose =
            out_text_or_null(finder->keys, OUT_HEX(record->event.signers[i].key_id.bytes));

        if (whose != NULL && strcmp(whose, approval.promoter) != 0)
            add_person(pack, &approval.cosigners, region_strdup(pack->region, whose));
    }
    approval.rule = rule_of(finder, record, &approval);
    REGION_APPEND(pack->region, finder->history->approvals, finder->history->approvals_count,
                  approval);
}

static int compare_approvals(const void *a, const void *b)
{
    return pack_compare_numbers(&((const struct pack_approval *)a)->index,
                                &((const struct pack_approval *)b)->index);
}

/* Adds the approvals that only a proof shows, and chooses the ones to list. */
static void complete_approvals(const struct pack *pack, struct pack_history *history)
{
    MAP_OF(struct pack_approval *) newest = {0};

    for (uint32_t i = 0; i < pack->verdicts_count; i++) {
        const struct pack_outcome *outcome = pack->verdicts[i].outcome;

        if (outcome == NULL || outcome->approval_index == 0 ||
            pack_record_at(pack, outcome->approval_index) != NULL)
            continue;
        struct pack_approval approval = {.environment = pack->verdicts[i].environment,
                                         .index = outcome->approval_index,
                                         .time_ms = outcome->approval_ms};

        (void)take_proven_voters(pack, &approval);
        REGION_APPEND(pack->region, history->approvals, history->approvals_count, approval);
    }
    if (history->approvals_count > 1)
        qsort(history->approvals, history->approvals_count, sizeof *history->approvals,
              compare_approvals);
    for (uint32_t i = 0; i < history->approvals_count; i++) {
        struct pack_approval *approval = &history->approvals[i];
        struct pack_approval **last =
            REGION_MAP_PUT(pack->region, &newest, approval->environment);

        approval->is_listed = *last == NULL || history->approvals_count <= APPROVALS_LISTED;
        *last = approval;
    }
    MAP_EACH (&newest, last) (*last)->is_listed = true;
}

/* ---- the records ------------------------------------------------------------------------- */

static void learn_policy(struct finder *finder, struct bytes encoded)
{
    struct tally_hash digest;

    hash_sha256(encoded.data, encoded.size, &digest);
    REGION_MAP_PUT(finder->pack->region, &finder->policies, OUT_HEX(digest.bytes))->encoded =
        encoded;
}

/* Learns what later approvals were decided by. */
static void learn_context(struct finder *finder, const struct pack_record *record)
{
    struct region *region = finder->pack->region;
    const struct event *event = &record->item->event;

    *REGION_MAP_PUT(region, &finder->events, OUT_HEX(event->hash.bytes)) = record;
    ALLOCATED(event_each_key(event, out_put_owner, finder->keys) != TALLY_E_NO_MEMORY);
    if (event->type == EVENT_LEDGER_GENESIS) {
        finder->level = event->genesis.feature_level;
        if (event->genesis.policy.size > 0) learn_policy(finder, event->genesis.policy);
    }
    if (event->type == EVENT_LEDGER_UPGRADED) finder->level = event->upgraded.level;
    if (event->type == EVENT_POLICY_PUBLISHED)
        learn_policy(finder, event->policy_published.policy);
    if ((event->type == EVENT_MODEL_CREATED || event->type == EVENT_MODEL_UPDATED) &&
        event->model.tier != 0 && subject_same_top(event->subject, finder->version))
        finder->tier = event->model.tier;
    if (event->type == EVENT_ENVIRONMENT_REGISTERED)
        *REGION_MAP_PUT(region, &finder->environment_kinds, event->subject) =
            event->environment_registered.kind;
    if (event->type == EVENT_CORRECTION_RECORDED && event->correction_recorded.kind != 0)
        *REGION_MAP_PUT(region, &finder->environment_kinds, event->subject) =
            event->correction_recorded.kind;
}

/* Adds an exception if the record cites an emergency, or a record that the pack lacks. */
static void add_emergency(struct finder *finder, uint64_t index)
{
    const struct pack_record *record = index == 0 ? NULL : pack_record_at(finder->pack, index);
    const struct event_ref *ref =
        record == NULL ? NULL : event_ref(&record->item->event, REL_CAUSED_BY);
    const struct pack_record *cause = ref == NULL ? NULL : record_of(finder, &ref->event_hash);

    if (ref != NULL && cause == NULL)
        add(finder, (struct pack_exception){
                        "unproven", "this pack lacks the cause that a change of it cites",
                        .index = index});
    else if (cause != NULL && cause->item->event.type == EVENT_BREAKGLASS_OPENED)
        add(finder, (struct pack_exception){"emergency", "it was subject to an emergency",
                                            .index = index});
    else if (cause != NULL && record->item->event.type == EVENT_DEPLOYMENT_RETIRED &&
             event_subject_kind(cause->item->event.subject, NULL) == SUBJECT_INCIDENT)
        add(finder,
            (struct pack_exception){"incident", "it was taken out of service for an incident",
                                    .index = index});
}

/* A stop that still applies was added from its proof, so these are the ones that have ended. */
static void add_former_stop(struct finder *finder, const struct pack_record *record)
{
    const struct event *event = &record->item->event;
    const struct pack_record *withdrawn = event->type == EVENT_APPROVAL_WITHDRAWN
                                              ? record_of(finder, &event->transition.request)
                                              : NULL;

    if (event->type == EVENT_VERSION_QUARANTINED) {
        add(finder, (struct pack_exception){"quarantined", "it was put in quarantine",
                                            .index = record->index});
        add_emergency(finder, record->index);
    }
    if (withdrawn != NULL && withdrawn->item->event.type == EVENT_STAGE_TRANSITIONED)
        add(finder, (struct pack_exception){"approval_withdrawn",
                                            region_printf(finder->pack->region,
                                                          "an approval for %s was withdrawn",
                                                          withdrawn->item->event.environment),
                                            .index = record->index});
    if (event->type == EVENT_EVALUATION_RECORDED && finder->history->approvals_count > 0 &&
        (event->judged.verdict == RESULT_FAILED || record->use >= PACK_ENDED_FAILURE))
        add(finder,
            (struct pack_exception){"evaluation_failed", "it failed a test after an approval",
                                    .index = record->index});
}

static bool has_own_files(const struct finder *finder, const struct event *deployment)
{
    const struct pack_record *registration = finder->history->registration;

    return registration != NULL &&
           hash_equal(&deployment->deployment.manifest_root,
                      &event_own_artifact(&registration->item->event)->manifest_root);
}

static void add_failed_deployment(struct finder *finder, const struct pack_record *record)
{
    const struct event *event = &record->item->event;
    const uint32_t cause = event->deployment.cause;
    const struct pack_exception failure = {
        "deployment_failed",
        region_printf(finder->pack->region,
                      "a deployment of its files at %s failed (cause: %s)", event->subject,
                      pack_fault_word(cause)),
        .index = record->index};

    if (cause == FAULT_OF_CAPACITY || cause == FAULT_OF_CANCELLATION)
        add_note(finder, failure);
    else
        add(finder, failure);
}

/* Learns from the records whose subject is an endpoint or an incident. */
static void learn_related(struct finder *finder, const struct pack_record *record)
{
    struct region *region = finder->pack->region;
    const struct event *event = &record->item->event;

    if (event->type == EVENT_DEPLOYMENT_OBSERVED && !event->deployment.stopped &&
        finder->history->retirement.record != NULL && has_own_files(finder, event))
        *REGION_MAP_PUT(region, &finder->observed_late, event->subject) = true;
    if (event->type == EVENT_DEPLOYMENT_FAILED && has_own_files(finder, event))
        add_failed_deployment(finder, record);
    if (event->type == EVENT_INCIDENT_OPENED &&
        text_same(event->incident.about, finder->version))
        *REGION_MAP_PUT(region, &finder->incidents, event->subject) = record->index;
    if (event->type != EVENT_INCIDENT_CLOSED) return;
    const uint64_t *opened = MAP_GET(&finder->incidents, event->subject);

    if (opened != NULL)
        add(finder, (struct pack_exception){"incident", "it had an incident, which is closed",
                                            .index = *opened});
}

/* Is it the version, or an input that a proof shows? */
static bool is_input(const struct finder *finder, const char *subject)
{
    for (uint32_t i = 0; i < finder->pack->verdicts_count; i++) {
        const struct pack_eligibility *eligibility = finder->pack->verdicts[i].eligibility;

        if (eligibility != NULL &&
            text_among(subject, eligibility->inputs, eligibility->inputs_count))
            return true;
    }
    return text_same(subject, finder->version);
}

/* Below feature level 4, the same records can be ordinary corrections. */
static void add_override(struct finder *finder, const struct pack_record *record)
{
    const struct event *event = &record->item->event;

    if (event->type != EVENT_CORRECTION_RECORDED) return;
    const char *field = event->correction_recorded.field;
    const struct event_ref *ref = event_ref(event, REL_APPROVES);
    const struct pack_record *exempt = ref == NULL ? NULL : record_of(finder, &ref->event_hash);
    const bool exempts = text_same(field, EVENT_OVERRIDE_FOR_VERSION) && exempt != NULL &&
                         is_input(finder, exempt->item->event.subject);
    const bool overrides = text_same(field, EVENT_OVERRIDE)
                               ? level_has(finder->level, FEATURE_OVERRIDES)
                               : level_has(finder->level, FEATURE_FINDING_AUTHORITY) &&
                                     (exempts || text_same(field, EVENT_OVERRIDE_ENTIRELY));

    if (overrides && is_input(finder, event->subject))
        add(finder,
            (struct pack_exception){"override",
                                    text_same(event->subject, finder->version)
                                        ? "a finding against it was overridden"
                                        : "a finding against an input of it was overridden",
                                    .index = record->index});
}

/* A later approval in its environment answers a rejection. */
static void add_rejections(struct finder *finder)
{
    static const char *const causes[] = {"unspecified", "quality", "fairness", "safety",
                                         "security",    "privacy", "evidence", "authority"};
    const struct pack *pack = finder->pack;
    MAP_OF(uint64_t) newest = {0};

    for (uint32_t i = 0; i < finder->history->approvals_count; i++) {
        const struct pack_approval *approval = &finder->history->approvals[i];

        *REGION_MAP_PUT(pack->region, &newest, approval->environment) = approval->index;
    }
    for (uint32_t i = 0; i < pack->count; i++) {
        const struct replay_item *item = pack->records[i].item;
        const struct event *event = &item->event;

        if (event->type != EVENT_APPROVAL_REJECTED || !item->record.event.decision.allowed ||
            !text_same(event->subject, finder->version))
            continue;
        const uint32_t cause = event->transition.cause;
        const struct pack_record *request = record_of(finder, &event->transition.request);
        const char *environment =
            request == NULL ? "an unknown environment" : request->item->event.environment;
        const uint64_t *approval = MAP_GET(&newest, environment);
        const struct pack_exception rejection = {
            "rejected",
            region_printf(pack->region, "a request for %s was rejected (cause: %s)",
                          environment, causes[cause < COUNT(causes) ? cause : 0]),
            .index = item->record.index};

        if (approval != NULL && *approval > item->record.index)
            add_note(finder, rejection);
        else
            add(finder, rejection);
    }
}

static void learn_own(struct finder *finder, const struct pack_record *record)
{
    const struct pack_retirement retirement = pack_retirement_of(finder->pack, record);
    struct pack_history *history = finder->history;

    if (record->item->event.type == EVENT_VERSION_REGISTERED) history->registration = record;
    if (record->item->event.type == EVENT_STAGE_TRANSITIONED)
        add_approval(finder, record->item);
    if (retirement.record != NULL && history->retirement.record == NULL)
        history->retirement = retirement;
    if (retirement.record != NULL && !retirement.is_ordinary)
        add(finder, pack_retirement_exception(retirement));
    add_former_stop(finder, record);
}

/* ---- service ----------------------------------------------------------------------------- */

const char *pack_placement_words(const struct pack_placement *placement)
{
    if (placement->kind == pack_way_names[PACK_DEPLOYED]) return "recorded as deployed at";
    return placement->kind == pack_way_names[PACK_ALIASED] ? "the target of the alias"
                                                           : "observed at";
}

/* Did the replicas stop promptly after the retirement? */
static bool ended_promptly(const struct finder *finder, const struct pack_placement *placement)
{
    const struct pack_account *account = finder->pack->account;
    const struct pack_range stop = {finder->history->retirement.record->item->record.time_ms,
                                    PACK_NEVER};

    for (uint32_t i = 0; i < account->runners_count; i++) {
        const struct pack_runner *runner = &account->runners[i];

        for (uint32_t k = 0; k < runner->runs_count; k++)
            if (runner->runs[k].from_index == placement->index &&
                pack_way_names[runner->runs[k].way] == placement->kind)
                return pack_stopped_promptly(account, runner, &runner->runs[k], stop);
    }
    return false;
}

/* Returns the name of the event that ended the version. */
static const char *end_word(const struct finder *finder)
{
    const struct event *end = &finder->history->retirement.record->item->event;

    if (event_retracts_registration(end)) return "retraction";
    return end->type == EVENT_VERSION_REVOKED ? "revocation" : "retirement";
}

/* A replica that never reports its stop leaves an observation in effect, so one that merely
 * outlasts the retirement does not prove service after it. */
static void add_unreported(struct finder *finder, const char *place, uint64_t until_index,
                           bool is_prompt)
{
    struct region *region = finder->pack->region;
    const char *text =
        until_index == 0
            ? region_printf(region, "an observation of it at %s has not ended", place)
            : region_printf(region, "its stop at %s was reported only after its %s%s", place,
                            end_word(finder), is_prompt ? " (" PACK_CONTROL_WORKED ")" : "");

    add(finder, (struct pack_exception){"unproven", text, .control_worked = is_prompt});
}

/* `until_index` is 0 without an end. */
static void add_placement(struct finder *finder, struct pack_placement placement,
                          uint64_t until_index)
{
    struct pack_history *history = finder->history;
    const struct pack_record *retirement = history->retirement.record;
    const bool is_certain =
        !placement.is_inferred &&
        (placement.is_proven || placement.kind != pack_way_names[PACK_DEPLOYED]);

    REGION_APPEND(finder->pack->region, history->placements, history->placements_count,
                  placement);
    if (retirement == NULL || !is_certain ||
        (until_index != 0 && until_index < retirement->index))
        return;
    const bool is_prompt = ended_promptly(finder, &placement);

    if (placement.kind == pack_way_names[PACK_OBSERVED] &&
        MAP_GET(&finder->observed_late, placement.place) == NULL)
        add_unreported(finder, placement.place, until_index, is_prompt);
    else
        add(finder,
            (struct pack_exception){
                "served_after_end",
                region_printf(finder->pack->region, "it was still %s %s after its %s%s",
                              pack_placement_words(&placement), placement.place,
                              end_word(finder), is_prompt ? " (" PACK_CONTROL_WORKED ")" : ""),
                .control_worked = is_prompt});
}

/* An emergency that restored the version was about another one. */
static void add_restoration(struct finder *finder, const char *endpoint, uint64_t index)
{
    const struct pack_record *record = pack_record_at(finder->pack, index);

    if (record == NULL || record->item->event.type != EVENT_DEPLOYMENT_ROLLED_BACK) {
        add_emergency(finder, index);
        return;
    }
    const struct event_ref *ref = event_ref(&record->item->event, REL_CAUSED_BY);
    const struct pack_record *cause = ref == NULL ? NULL : record_of(finder, &ref->event_hash);
    const bool is_urgent = cause != NULL && cause->item->event.type == EVENT_BREAKGLASS_OPENED;

    add_note(finder,
             (struct pack_exception){
                 "restored",
                 region_printf(finder->pack->region, "it was restored at %s by a rollback%s",
                               endpoint, is_urgent ? " under an emergency" : ""),
                 .index = index});
}

static const char *end_of(const struct pack *pack, const struct pack_period *period)
{
    const struct service_period *recorded = period->recorded;

    if (recorded->end == SERVICE_ROLLED_BACK)
        return region_printf(pack->region, "rolled back (cause: %s)",
                             pack_fault_word(recorded->cause));
    if (recorded->end == SERVICE_RETIRED) return "taken out of service";
    /* After a gap, an activation shows only that the period had ended by then. */
    if (recorded->end == SERVICE_NOT_ENDED || period->has_gap) return NULL;
    if (recorded->end == SERVICE_REDEPLOYED) return "deployed again";
    const struct pack_record *ending = pack_record_at(pack, recorded->until.index);
    const struct pack_artifact *successor =
        &pack->service->changes[ending - pack->records].named;

    return successor->is_stated
               ? region_printf(pack->region, "replaced by %s", successor->version)
               : "replaced";
}

static void add_deployment(struct finder *finder, const struct pack_endpoint *endpoint,
                           const struct pack_period *period)
{
    const struct pack *pack = finder->pack;
    const struct service_period *recorded = period->recorded;

    if (!period->is_asked ||
        (period->artifact.is_stated && !text_same(period->artifact.version, finder->version)))
        return;
    add_restoration(finder, endpoint->name, recorded->from.index);
    add_emergency(finder, recorded->until.index);
    if (recorded->end == SERVICE_ROLLED_BACK)
        add(finder, pack_rollback_exception(pack, recorded->until.index, recorded->cause));
    if (!period->is_proven)
        add(finder, (struct pack_exception){
                        "unproven",
                        region_printf(pack->region,
                                      "this pack does not prove the end of a period at %s",
                                      endpoint->name),
                        .index = 0});
    add_placement(finder,
                  (struct pack_placement){.kind = pack_way_names[PACK_DEPLOYED],
                                          .place = endpoint->name,
                                          .environment = endpoint->environment,
                                          .index = recorded->from.index,
                                          .from_ms = recorded->from.time_ms,
                                          .until_ms = recorded->until.time_ms,
                                          .end = end_of(pack, period),
                                          .is_replaced = recorded->end == SERVICE_REPLACED,
                                          .is_proven = period->is_proven,
                                          .is_inferred = !period->artifact.is_stated},
                  recorded->until.index);
}

static bool is_approved_before(const struct pack_history *history, const char *environment,
                               uint64_t index)
{
    for (uint32_t i = 0; i < history->approvals_count; i++)
        if (history->approvals[i].index < index &&
            text_same(history->approvals[i].environment, environment))
            return true;
    return false;
}

static void add_undeployed(struct finder *finder, const struct pack_runner *runner,
                           const struct pack_run *run)
{
    if (run->way != PACK_ALIASED && run->way != PACK_OBSERVED) return;
    if (run->way == PACK_OBSERVED && !run->is_doubtful && finder->history->is_complete &&
        !is_approved_before(finder->history, runner->environment, run->from_index))
        add(finder, (struct pack_exception){
                        "no_approval",
                        region_printf(finder->pack->region,
                                      "it was observed at %s without an approval", run->place),
                        .index = run->from_index});
    add_placement(
        finder,
        (struct pack_placement){.kind = pack_way_names[run->way],
                                .place = run->place,
                                .environment = text_or_null(runner->environment),
                                .index = run->from_index,
                                .from_ms = run->range.from_ms,
                                .until_ms = run->until_index == 0 ? 0 : run->range.until_ms,
                                .is_inferred = run->is_doubtful},
        run->until_index);
}

static int compare_placements(const void *a, const void *b)
{
    const struct pack_placement *one = a, *other = b;

    return one->index != other->index ? pack_compare_numbers(&one->index, &other->index)
                                      : strcmp(one->kind, other->kind);
}

static void find_placements(struct finder *finder)
{
    const struct pack *pack = finder->pack;
    struct pack_history *history = finder->history;

    for (uint32_t i = 0; i < pack->service->endpoints_count; i++)
        for (uint32_t k = 0; k < pack->service->endpoints[i].periods_count; k++)
            add_deployment(finder, &pack->service->endpoints[i],
                           &pack->service->endpoints[i].periods[k]);
    for (uint32_t i = 0; i < pack->account->runners_count; i++) {
        const struct pack_runner *runner = &pack->account->runners[i];

        for (uint32_t k = 0; k < runner->runs_count; k++)
            if (text_same(runner->version, finder->version))
                add_undeployed(finder, runner, &runner->runs[k]);
    }
    if (history->placements_count > 1)
        qsort(history->placements, history->placements_count, sizeof *history->placements,
              compare_placements);
}

/* ---- the proofs, and the summary --------------------------------------------------------- */

/* Every finding counts where a version has no approval. Such an environment speaks only for a
 * version that has none anywhere. */
static void take_outcomes(struct finder *finder)
{
    const struct pack *pack = finder->pack;
    bool is_approved = false;

    for (uint32_t i = 0; i < pack->verdicts_count; i++)
        is_approved |=
            pack->verdicts[i].outcome != NULL && pack->verdicts[i].outcome->approval_index != 0;
    for (uint32_t i = 0; i < pack->verdicts_count; i++) {
        const struct pack_verdict *verdict = &pack->verdicts[i];
        const struct pack_outcome *outcome = verdict->outcome;

        if (pack_must_stop(verdict))
            add(finder,
                (struct pack_exception){
                    "still_live",
                    region_printf(pack->region, "it is still live in %s, where it may not run",
                                  verdict->environment),
                    .is_stop = true});
        if (outcome == NULL || (is_approved && outcome->approval_index == 0)) continue;
        for (uint32_t k = 0; k < outcome->exceptions.count; k++)
            add(finder, outcome->exceptions.items[k]);
    }
}

/* Without the outcome in the environment of an approval, any stop could apply there. */
static bool proves_outcomes(struct finder *finder)
{
    const struct pack_history *history = finder->history;
    bool proves = finder->pack->verdicts_count > 0;

    for (uint32_t i = 0; i < history->approvals_count; i++) {
        const char *environment = history->approvals[i].environment;
        const struct pack_verdict *verdict = verdict_in(finder->pack, environment);

        if (verdict != NULL && (verdict->outcome != NULL || verdict->reason[0] == '\0'))
            continue;
        proves = false;
        add(finder, (struct pack_exception){
                        verdict == NULL ? "unproven" : "unspecified",
                        region_printf(finder->pack->region, "%s %s",
                                      verdict == NULL ? "this pack does not prove its status in"
                                                      : "it may not run in",
                                      environment),
                        .is_stop = verdict != NULL});
    }
    return proves;
}

static void take_case(struct finder *finder, const struct pack_stop *stop,
                      const struct pack_case *found)
{
    static const char *const names[STOP_KINDS] = {
        [STOP_REVOCATION] = "a revocation",
        [STOP_QUARANTINE] = "a quarantine",
        [STOP_DATA_WITHDRAWAL] = "a withdrawal of data",
        [STOP_FAILURE] = "a failed test",
        [STOP_COMPROMISE] = "a compromised key",
        [STOP_LOST_RESULT] = "a retracted result",
        [STOP_ROLLBACK] = "a rollback",
        [STOP_APPROVAL_WITHDRAWAL] = "a withdrawn approval",
        [STOP_EXPIRY] = "an expired approval",
        [STOP_NO_APPROVAL] = "no approval",
        [STOP_RETIREMENT] = "its retirement",
    };
    const bool is_retraction = stop->kind == STOP_RETIREMENT &&
                               event_retracts_registration(&stop->record->item->event);
    const char *name = is_retraction ? "a retraction" : names[stop->kind];
    const bool is_sure = found->effect == EFFECT_RAN_STOPPED;
    const bool is_of_input = !text_same(found->through, finder->version);

    add(finder,
        (struct pack_exception){
            is_sure ? "served_while_stopped" : "possible_stop",
            region_printf(finder->pack->region, "it was in service while a stop %s (%s%s%s%s)",
                          is_sure ? "applied" : "may have applied", name,
                          is_of_input ? " of " : "", is_of_input ? found->through : "",
                          found->control_worked ? "; " PACK_CONTROL_WORKED : ""),
            .index = stop->record->index, .time_ms = stop->from_ms,
            .control_worked = found->control_worked});
}

/* The account also has the stops that have ended, and those of inputs. The gravest come first,
 * because an exception for a record hides later ones. Without an interval, find_placements()
 * tells of service before the first approval and after the retirement. */
static void take_account(struct finder *finder)
{
    const struct pack_account *account = finder->pack->account;

    for (uint32_t rank = 0; rank < 3; rank++) {
        for (uint32_t i = 0; i < account->stops_count; i++) {
            const struct pack_stop *stop = account->stops[i];

            if (stop->kind >= STOP_NO_APPROVAL && !pack_has_account(finder->pack)) continue;
            for (uint32_t k = 0; k < stop->cases_count; k++) {
                const struct pack_case *found = &stop->cases[k];
                const uint32_t own =
                    found->control_worked ? 2 : found->effect == EFFECT_POSSIBLE;

                if (found->effect >= EFFECT_POSSIBLE && own == rank)
                    take_case(finder, stop, found);
            }
        }
    }
}

static void add_limits(const struct pack *pack, struct pack_history *history)
{
    const char *const limits[] = {
        pack_has_account(pack) ? "Service, rollbacks, emergencies, incidents and observations "
                                 "outside its interval."
                               : NULL,
        history->is_complete ? NULL
                             : "Other approvals of the version, and stops that have ended, "
                               "because the pack lacks records about it.",
        pack_tells_observed(pack->account)
            ? NULL
            : "What the observations that the pack omits would show.",
        "Records that the sender omitted about endpoints, incidents and inputs, such as an "
        "emergency or a stop that has ended. Only an exported log proves that none is missing.",
    };

    for (size_t i = 0; i < COUNT(limits); i++)
        if (limits[i] != NULL)
            REGION_APPEND(pack->region, history->limits, history->limits_count, limits[i]);
}

static void put_stops_first(const struct pack *pack, struct pack_exceptions *list)
{
    struct pack_exceptions sorted = {0};

    for (uint32_t pass = 0; pass < 2; pass++)
        for (uint32_t i = 0; i < list->count; i++)
            if (list->items[i].is_stop == (pass == 0))
                REGION_APPEND(pack->region, sorted.items, sorted.count, list->items[i]);
    *list = sorted;
}

/* Is nothing wrong but that approvals expired, after a replacement had ended its service? */
static bool expired_after_replacement(const struct pack_history *history)
{
    uint64_t expiry_ms = UINT64_MAX;
    bool is_replaced = false;

    if (!history->covers_life || !history->only_expired) return false;
    for (uint32_t i = 0; i < history->exceptions.count; i++)
        expiry_ms = min_u64(expiry_ms, history->exceptions.items[i].time_ms);
    for (uint32_t i = 0; i < history->placements_count; i++) {
        const struct pack_placement *placement = &history->placements[i];

        if (placement->until_ms == 0 || placement->until_ms >= expiry_ms) return false;
        if (placement->kind == pack_way_names[PACK_DEPLOYED])
            is_replaced = placement->is_replaced;
    }
    return is_replaced;
}

/* Returns "production and staging", or "4 environments". There must be an approval. */
static const char *environments_of(const struct pack *pack, const struct pack_history *history)
{
    MAP_OF(bool) seen = {0};
    const char *names[ENVIRONMENTS_NAMED] = {""};
    uint32_t count = 0;

    for (uint32_t i = 0; i < history->approvals_count; i++) {
        bool *is_seen = REGION_MAP_PUT(pack->region, &seen, history->approvals[i].environment);

        if (*is_seen) continue;
        *is_seen = true;
        if (count < ENVIRONMENTS_NAMED) names[count] = history->approvals[i].environment;
        count++;
    }
    if (count > ENVIRONMENTS_NAMED)
        return region_printf(pack->region, "%u environments", count);
    const char *list = names[0];

    for (uint32_t i = 1; i < count; i++)
        list = region_printf(pack->region, "%s%s%s", list, i + 1 == count ? " and " : ", ",
                             names[i]);
    return list;
}

/* Returns what follows "This version was recorded and approved for production". */
static const char *sequel_of(const struct pack *pack, const struct pack_history *history)
{
    const char *first =
        history->exceptions.count == 0 ? NULL : history->exceptions.items[0].text;

    if (history->expired_unused)
        return region_printf(pack->region,
                             ". Later it was replaced, which is an ordinary end, and then %s.",
                             first);
    if (first != NULL) return region_printf(pack->region, ", but %s.", first);
    if (!history->retirement.is_ordinary) return ".";
    return region_printf(pack->region, ". Later %s%s.", history->retirement.text,
                         history->is_ordinary ? ", which is an ordinary end" : "");
}

static const char *summary_of(const struct pack *pack, const struct pack_history *history)
{
    const char *first =
        history->exceptions.count == 0 ? NULL : history->exceptions.items[0].text;
    const char *cover = pack_has_account(pack)
                            ? " This pack covers only an interval, so it may lack exceptions."
                            : " This pack lacks records, so it may lack exceptions.";

    if (history->covers_life) cover = "";
    if (history->registration == NULL) return "This pack does not show that it was recorded.";
    if (history->approvals_count == 0)
        return region_printf(pack->region, "This version was recorded, but %s%s%s.%s",
                             history->is_complete ? "never approved"
                                                  : "this pack shows no approval of it",
                             first == NULL ? "" : ", and ", first == NULL ? "" : first, cover);
    return region_printf(pack->region, "This version was recorded and approved for %s%s%s%s",
                         environments_of(pack, history), sequel_of(pack, history),
                         history->retirement.record != NULL ? " It may no longer run." : "",
                         cover);
}

const struct pack_history *pack_history_find(const struct pack *pack)
{
    const char *version = pack->question.subject;

    if (event_subject_kind(version, NULL) != SUBJECT_VERSION) return NULL;
    struct pack_history *history = region_zalloc(pack->region, 1, sizeof *history);
    struct finder finder = {
        .pack = pack, .version = version, .history = history, .keys = json_object()};

    history->is_complete = is_complete(pack, version);
    history->covers_life =
        history->is_complete && !pack_has_account(pack) && pack_tells_observed(pack->account);
    take_account(&finder);
    take_outcomes(&finder);
    for (uint32_t i = 0; i < pack->count; i++) {
        const struct pack_record *record = &pack->records[i];

        if (!record->item->record.event.decision.allowed) continue;
        learn_context(&finder, record);
        learn_related(&finder, record);
        add_override(&finder, record);
        if (strcmp(record->item->event.subject, version) == 0) learn_own(&finder, record);
    }
    json_decref(finder.keys);
    complete_approvals(pack, history);
    const bool is_proven = proves_outcomes(&finder);

    find_placements(&finder);
    add_rejections(&finder);
    add_limits(pack, history);
    put_stops_first(pack, &history->exceptions);
    history->is_ordinary =
        history->covers_life && is_proven && history->retirement.is_ordinary &&
        (history->exceptions.count == 0 || !history->exceptions.items[0].is_stop);
    history->only_expired = pack_only_expiries(&history->exceptions);
    history->expired_unused = expired_after_replacement(history);
    history->summary = summary_of(pack, history);
    return history;
}
