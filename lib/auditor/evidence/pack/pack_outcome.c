/* Collects what a status proof holds against a version (pack_outcome.h).
 *
 * The sender of a pack can omit records, but not the entries of a proof. So the exceptions come
 * from the proof, and a record only adds the cause of a retirement and the times. If that
 * record is missing, the retirement is not ordinary. */
#include "auditor/evidence/pack/pack_outcome.h"

#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_types.h"
#include "formats/event/event_values.h"
#include "governance/authority/compromise.h"
#include "governance/eligibility/verdict.h"
#include "ledger/views/ordinary_end.h"

/* ---- exceptions -------------------------------------------------------------------------- */

/* Automation can repeat a failure or a rollback, so equal texts share one item. */
void pack_exceptions_add(const struct pack *pack, struct pack_exceptions *list,
                         struct pack_exception exception)
{
    struct region *region = pack->region;
    const struct pack_record *record = pack_record_at(pack, exception.index);
    const char *key =
        region_printf(region, "%s %llu", exception.index == 0 ? exception.text : exception.kind,
                      (unsigned long long)exception.index);
    bool *is_known = REGION_MAP_PUT(region, &list->known, key);

    if (*is_known) return;
    *is_known = true;
    if (exception.time_ms == 0 && exception.index != 0 && record != NULL)
        exception.time_ms = record->item->record.time_ms;
    uint32_t *position = REGION_MAP_PUT(region, &list->positions, exception.text);

    if (*position == 0) {
        exception.count = 1;
        REGION_APPEND(region, list->items, list->count, exception);
        *position = list->count;
        return;
    }
    struct pack_exception *same = &list->items[*position - 1];

    same->count++;
    if (exception.index < same->index) return;
    same->index = exception.index;
    same->time_ms = exception.time_ms;
}

bool pack_is_grave(const struct pack_exception *exception)
{
    static const char *const kinds[] = {"key_compromised", "emergency", "no_approval",
                                        "served_after_end", "served_while_stopped"};

    if (exception->is_stop) return !text_same(exception->kind, "approval_expired");
    return !exception->control_worked && text_among(exception->kind, kinds, COUNT(kinds));
}

bool pack_only_expiries(const struct pack_exceptions *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (!text_same(list->items[i].kind, "approval_expired")) return false;
    return list->count > 0;
}

const char *pack_fault_word(uint32_t fault)
{
    static const char *const words[] = {"unspecified", "mismatch", "health", "capacity",
                                        "cancelled",   "quality",  "safety", "fairness"};

    return words[fault < COUNT(words) ? fault : 0];
}

struct pack_exception pack_rollback_exception(const struct pack *pack, uint64_t index,
                                              uint32_t fault)
{
    return (struct pack_exception){
        "rolled_back",
        region_printf(pack->region, "it was rolled back (cause: %s)", pack_fault_word(fault)),
        .index = index};
}

bool pack_answer_tells(const struct pack_verdict *verdict,
                       const struct pack_exception *exception)
{
    const char *kind = verdict->answer->cause.kind;

    return exception->is_stop && text_same(exception->kind, kind) &&
           !text_same(kind, "retired");
}

/* ---- retirements ------------------------------------------------------------------------- */

struct pack_retirement pack_retirement_of(const struct pack *pack,
                                          const struct pack_record *record)
{
    static const char *const causes[] = {"unspecified", "replaced", "age",     "safety",
                                         "security",    "privacy",  "licence", "quality",
                                         "integrity",   "fairness"};
    const struct event *event = &record->item->event;

    if (!record->item->record.event.decision.allowed) return (struct pack_retirement){0};
    if (event_retracts_registration(event))
        return (struct pack_retirement){record, "its registration was retracted", false};
    if (event->type == EVENT_VERSION_REVOKED)
        return (struct pack_retirement){record, "it was revoked", false};
    if (event->type != EVENT_VERSION_RETIRED) return (struct pack_retirement){0};
    const uint32_t cause = event->bytes_changed.cause;

    if (retirement_is_ordinary(cause))
        return (struct pack_retirement){record,
                                        cause == END_FOR_AGE ? "it was retired for its age"
                                                             : "it was retired as replaced",
                                        true};
    return (struct pack_retirement){record,
                                    region_printf(pack->region,
                                                  "it was retired for a fault (cause: %s)",
                                                  causes[cause < COUNT(causes) ? cause : 0]),
                                    false};
}

struct pack_exception pack_retirement_exception(struct pack_retirement retirement)
{
    const bool revokes = retirement.record->item->event.type == EVENT_VERSION_REVOKED;

    return (struct pack_exception){revokes ? "revoked" : "retired", retirement.text,
                                   .is_stop = true, .index = retirement.record->index};
}

/* ---- the outcome ------------------------------------------------------------------------- */

struct finder {
    const struct pack *pack;
    const struct verdict *verdict;
    const char *environment;
    struct pack_outcome *outcome;
};

/* In the order of the page. `after` is NULL, or follows the name of the environment. */
static const struct stop_words {
    enum reason reason;
    const char *kind, *text, *after;
} stops[] = {
    {REASON_REVOKED, "revoked", "it is revoked", NULL},
    {REASON_KEY_COMPROMISED, "key_compromised", "its approval for ",
     " depends on a compromised key"},
    {REASON_QUARANTINED, "quarantined", "it is in quarantine", NULL},
    {REASON_INPUT_REVOKED, "input_revoked", "an input that it was built from is revoked", NULL},
    {REASON_INPUT_QUARANTINED, "input_quarantined",
     "a model that it was built from is in quarantine", NULL},
    {REASON_DATA_QUARANTINED, "data_quarantined", "its training data are in quarantine", NULL},
    {REASON_DATA_WITHDRAWN, "data_withdrawn", "its training data were withdrawn", NULL},
    {REASON_EVALUATION_FAILED, "evaluation_failed", "it, or a source of it, failed a test",
     NULL},
    {REASON_ROLLED_BACK, "rolled_back", "it was rolled back for safety or fairness", NULL},
    {REASON_EVIDENCE_RETRACTED, "evidence_retracted", "a result that its approval for ",
     " needed no longer counts"},
    {REASON_NOT_APPROVED, "approval_withdrawn", "its approval for ", " was withdrawn"},
    {REASON_APPROVAL_EXPIRED, "approval_expired", "its approval for ", " expired"},
    {REASON_MODEL_ARCHIVED, "model_archived", "its model is archived", NULL},
};

static void add(const struct finder *finder, struct pack_exception exception)
{
    pack_exceptions_add(finder->pack, &finder->outcome->exceptions, exception);
}

static const char *about_approval(const struct finder *finder, const char *before,
                                  const char *after)
{
    return region_printf(finder->pack->region, "%s%s%s", before, finder->environment, after);
}

/* It is not if the pack lacks the record. A model is archived only once. */
static bool is_archived_ordinarily(const struct finder *finder)
{
    const struct pack *pack = finder->pack;

    for (uint32_t i = 0; i < pack->count; i++) {
        const struct replay_item *item = pack->records[i].item;

        if (item->event.type == EVENT_MODEL_ARCHIVED && item->record.event.decision.allowed &&
            text_is_below(finder->verdict->version, item->event.subject))
            return archiving_is_ordinary(
                event_value_text(item->event.bytes, "cause", region_arena(pack->region)));
    }
    return false;
}

/* Does the reason tell nothing? A version need not be approved everywhere, and neither an
 * expiry nor an ordinary archiving adds anything to a retirement that has ended it. */
static bool is_void(const struct finder *finder, enum reason reason)
{
    const struct verdict *verdict = finder->verdict;
    const struct pack_record *retirement = finder->outcome->retirement.record;

    if (reason == REASON_NOT_APPROVED)
        return verdict->stage.index == 0 || verdict->stage.approved;
    if (reason == REASON_MODEL_ARCHIVED)
        return finder->outcome->retirement.is_ordinary && is_archived_ordinarily(finder);
    return reason == REASON_APPROVAL_EXPIRED && retirement != NULL &&
           verdict->terms.expires_ms > retirement->item->record.time_ms;
}

static void add_stop(const struct finder *finder, const struct stop_words *words)
{
    const enum reason reason = words->reason;

    if ((finder->verdict->reasons >> reason & 1) == 0 || is_void(finder, reason)) return;
    const struct tally_cause cause = verdict_cause(finder->verdict, reason);

    add(finder, (struct pack_exception){
                    words->kind,
                    words->after == NULL ? words->text
                                         : about_approval(finder, words->text, words->after),
                    .is_stop = true, .index = cause.record,
                    .time_ms = reason == REASON_APPROVAL_EXPIRED ? cause.deadline_ms : 0});
}

/* The proof names the version's last change, which can follow the retirement, as a release
 * does. A version cannot be retired twice, so any retirement in the pack is the right one. */
static void find_retirement(const struct finder *finder)
{
    const struct pack *pack = finder->pack;
    const uint64_t index = verdict_cause(finder->verdict, REASON_RETIRED).record;
    const struct pack_record *named = pack_record_at(pack, index);
    struct pack_retirement *found = &finder->outcome->retirement;

    if (finder->verdict->retired_index == 0 || named == NULL) return;
    for (size_t i = (size_t)(named - pack->records) + 1; i-- > 0 && found->record == NULL;)
        if (text_same(pack->records[i].item->event.subject, finder->verdict->version))
            *found = pack_retirement_of(pack, &pack->records[i]);
}

static void add_retirement(const struct finder *finder)
{
    const struct pack_retirement retirement = finder->outcome->retirement;

    if (finder->verdict->retired_index == 0 || retirement.is_ordinary) return;
    if (retirement.record != NULL)
        add(finder, pack_retirement_exception(retirement));
    else
        add(finder, (struct pack_exception){
                        "retired", "it has ended, and this pack does not show the cause",
                        .is_stop = true, .index = finder->verdict->retired_index});
}

/* A yes has warnings for these, except for a rollback that a newer approval has answered. */
static void add_concern(const struct finder *finder, const struct concern *concern)
{
    const struct verdict *verdict = finder->verdict;
    const struct finding *finding = concern->finding;
    const bool is_own = concern->item == verdict->concerns.provenance.items;

    if (finding_is_rollback(finding) && is_own &&
        hash_equal(&finding->root, &verdict->registration.root))
        add(finder, pack_rollback_exception(finder->pack, finding->index, finding->detail));
    if (verdict->reasons == 0) return;
    if (finding->kind == FINDING_INCIDENT && is_own)
        add(finder, (struct pack_exception){"incident", "an incident about it is open",
                                            .index = finding->index});
    if (concern->reason != REASON_NONE && (verdict->reasons >> concern->reason & 1) == 0)
        add(finder, (struct pack_exception){"open_finding",
                                            "a finding against it or its inputs is open",
                                            .index = finding->index});
}

/* The verdict judges only an approval that is in force. */
static enum tally_err judge_former(const struct finder *finder, struct inquiry *inquiry,
                                   uint64_t index)
{
    const char *which = index == finder->verdict->stage.index ? "its approval for "
                                                              : "an earlier approval for ";
    bool is_compromised = false;
    const enum tally_err err = compromise_check_record(inquiry->entries, &inquiry->compromises,
                                                       index, &is_compromised);

    if (err == TALLY_E_PROOF)
        add(finder,
            (struct pack_exception){
                "unproven", about_approval(finder, which, " may depend on a compromised key"),
                .index = index});
    else if (is_compromised)
        add(finder, (struct pack_exception){
                        "key_compromised",
                        about_approval(finder, which, " depends on a compromised key"),
                        .index = index});
    return err == TALLY_E_PROOF ? TALLY_OK : err;
}

static enum tally_err judge_former_approvals(const struct finder *finder,
                                             struct inquiry *inquiry)
{
    const struct pack *pack = finder->pack;
    const struct verdict *verdict = finder->verdict;
    enum tally_err err = TALLY_OK;

    if (verdict->stage.index == 0 || !text_same(pack->question.subject, verdict->version))
        return TALLY_OK;
    if (!verdict->stage.approved) err = judge_former(finder, inquiry, verdict->stage.index);
    for (uint32_t i = 0; i < pack->count && err == TALLY_OK; i++) {
        const struct replay_item *item = pack->records[i].item;

        if (item->event.type == EVENT_STAGE_TRANSITIONED &&
            item->record.event.decision.allowed && item->record.index < verdict->stage.index &&
            text_same(item->event.subject, verdict->version) &&
            text_same(item->event.environment, finder->environment))
            err = judge_former(finder, inquiry, item->record.index);
    }
    return err;
}

/* The ancestors are those of today, so they are known only if there are none. A withdrawal
 * erases the terms. */
static void take_approval(const struct verdict *verdict, struct pack_outcome *outcome)
{
    const struct provenance *provenance = &verdict->concerns.provenance;
    const struct terms *terms = &verdict->terms;

    outcome->approval_index = verdict->stage.index;
    outcome->approval_ms = verdict->stage.time_ms;
    outcome->facts.knows_ancestors = true;
    for (uint32_t i = 1; i < provenance->count; i++)
        if (provenance->items[i].what == ITEM_VERSION) outcome->facts.knows_ancestors = false;
    if (!verdict->stage.approved) return;
    outcome->by_kind = terms->by_kind;
    outcome->facts.tier = (enum policy_tier)terms->tier;
    outcome->facts.tier_is_exact = terms->tier != 0;
    if (terms_have_premises(terms))
        outcome->facts.actor = (enum policy_actor)terms->premises.signers[0].kind;
}

enum tally_err pack_outcome_find(const struct pack *pack, struct inquiry *inquiry,
                                 const struct verdict *verdict,
                                 const struct pack_outcome **ret_outcome)
{
    struct pack_outcome *outcome = region_zalloc(pack->region, 1, sizeof *outcome);
    const struct finder finder = {pack, verdict,
                                  region_printf(pack->region, "%.*s",
                                                (int)verdict->environment.size,
                                                (const char *)verdict->environment.data),
                                  outcome};

    take_approval(verdict, outcome);
    find_retirement(&finder);
    for (size_t i = 0; i < COUNT(stops); i++) add_stop(&finder, &stops[i]);
    add_retirement(&finder);
    outcome->is_ordinary = outcome->retirement.is_ordinary && outcome->exceptions.count == 0;
    const enum tally_err err = judge_former_approvals(&finder, inquiry);

    for (uint32_t i = 0; i < verdict->concerns.count; i++)
        add_concern(&finder, &verdict->concerns.items[i]);
    *ret_outcome = outcome;
    return err;
}
