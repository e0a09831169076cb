/* Orders and counts what pack_runs.c and pack_stops.c find, and words the result. */
#include "auditor/evidence/pack/pack_account.h"

#include <stdlib.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "governance/state/subject.h"

const char *const pack_way_names[PACK_WAYS] = {"deployment", "alias", "observation"};
const char *const pack_effect_names[EFFECTS] = {"not_in_service", "grace_period", "possible",
                                                "ran"};
const char *const pack_stop_names[STOP_KINDS] = {
    [STOP_REVOCATION] = "revocation",
    [STOP_QUARANTINE] = "quarantine",
    [STOP_DATA_WITHDRAWAL] = "data_withdrawal",
    [STOP_FAILURE] = "failure",
    [STOP_COMPROMISE] = "key_compromise",
    [STOP_LOST_RESULT] = "retracted_result",
    [STOP_ROLLBACK] = "rollback",
    [STOP_APPROVAL_WITHDRAWAL] = "approval_withdrawal",
    [STOP_EXPIRY] = "expiry",
    [STOP_NO_APPROVAL] = "no_approval",
    [STOP_RETIREMENT] = "retirement",
};

/* ---- order ------------------------------------------------------------------------------- */

/* The runners are in the order of their versions. */
static int compare_cases(const void *a, const void *b)
{
    const struct pack_case *one = a, *other = b;

    if (one->effect != other->effect) return one->effect > other->effect ? -1 : 1;
    return (one->runner > other->runner) - (one->runner < other->runner);
}

static int compare_stops(const void *a, const void *b)
{
    const struct pack_stop *one = *(struct pack_stop *const *)a;
    const struct pack_stop *other = *(struct pack_stop *const *)b;
    const int order =
        strcmp(one->record->item->event.subject, other->record->item->event.subject);

    if (one->kind != other->kind) return one->kind < other->kind ? -1 : 1;
    if (one->effect != other->effect) return one->effect > other->effect ? -1 : 1;
    if (one->cases_count != other->cases_count)
        return one->cases_count > other->cases_count ? -1 : 1;
    return order != 0 ? order : pack_compare_numbers(one->record, other->record);
}

static void sort_stops(struct pack_account *account)
{
    for (uint32_t i = 0; i < account->stops_count; i++) {
        struct pack_stop *stop = account->stops[i];

        qsort(stop->cases, stop->cases_count, sizeof *stop->cases, compare_cases);
        stop->effect = stop->cases[0].effect;
    }
    if (account->stops_count > 1)
        qsort((void *)account->stops, account->stops_count, sizeof(struct pack_stop *),
              compare_stops);
}

/* ---- counts ------------------------------------------------------------------------------ */

/* A version can run in several environments, and counts once. */
struct census {
    struct region *region;
    MAP_OF(bool) seen; /* versions, models and artifacts */
    struct pack_headcount count;
};

static bool is_new(struct census *census, const char *name)
{
    bool *seen = REGION_MAP_PUT(census->region, &census->seen, name);
    const bool was_seen = *seen;

    *seen = true;
    return !was_seen;
}

/* A runner that is not counted keeps later ones with its version from being counted. */
static void add_runner(struct census *census, const struct pack_runner *runner, bool is_counted)
{
    const char *version = runner->version;

    if (!is_new(census, version != NULL ? version : OUT_HEX(runner->root->bytes))) return;
    if (!is_counted) return;
    if (version == NULL) {
        census->count.artifacts++;
        return;
    }
    census->count.versions++;
    census->count.models += is_new(census, SUBJECT_TOP(version));
}

struct pack_headcount pack_account_count(struct region *region, struct pack_stop *const *stops,
                                         uint32_t count, enum pack_effect effect)
{
    struct census census = {.region = region};

    for (int graver = EFFECTS - 1; graver >= (int)effect; graver--)
        for (uint32_t i = 0; i < count; i++)
            for (uint32_t k = 0; k < stops[i]->cases_count; k++)
                if ((int)stops[i]->cases[k].effect == graver)
                    add_runner(&census, stops[i]->cases[k].runner, graver == (int)effect);
    return census.count;
}

const struct pack_account *pack_account_find(const struct pack *pack)
{
    const struct pack_question *question = &pack->question;
    struct pack_account *account = region_zalloc(pack->region, 1, sizeof *account);
    struct census census = {.region = pack->region};

    account->range.from_ms = question->has_from ? question->from_ms : 0;
    account->range.until_ms =
        min_u64(question->has_to ? question->to_ms : PACK_NEVER, pack->time_ms + 1);
    pack_find_runs(pack, account);
    if (pack_finds_stops(pack)) pack_find_stops(pack, account);
    sort_stops(account);
    if (account->observations != NULL) pack_find_observed(pack, account);
    for (uint32_t i = 0; i < account->runners_count; i++)
        if (account->runners[i].runs_count > 0) add_runner(&census, &account->runners[i], true);
    account->ran = census.count;
    for (enum pack_effect effect = 0; effect < EFFECTS; effect++)
        account->affected[effect] =
            pack_account_count(pack->region, account->stops, account->stops_count, effect);
    return account;
}

/* ---- words ------------------------------------------------------------------------------- */

static void put_amount(struct text *text, uint32_t count, const char *unit)
{
    text_put(text, "%u %s%s", count, unit, count == 1 ? "" : "s");
}

const char *pack_headcount_text(struct pack_headcount count, char to[PACK_TEXT_SIZE])
{
    struct text text = text_begin(to, PACK_TEXT_SIZE);

    if (count.versions > 0 || count.artifacts == 0)
        put_amount(&text, count.versions, "version");
    if (count.versions > 1) {
        text_put(&text, " of ");
        put_amount(&text, count.models, "model");
    }
    if (count.artifacts == 0) return to;
    if (count.versions > 0) text_put(&text, " and ");
    put_amount(&text, count.artifacts, "unidentified artifact");
    return to;
}

static void put_predicate(struct text *text, const struct pack_account *account,
                          enum pack_effect effect)
{
    static const char *const times[EFFECTS] = {
        [EFFECT_RAN_STOPPED] = "while a stop applied",
        [EFFECT_POSSIBLE] = "while a stop may have applied",
        [EFFECT_IN_GRACE] = "in the grace period of withdrawn data",
    };
    const uint32_t count = pack_headcount_total(account->affected[effect]);
    const struct pack_observed observed = account->observed[effect];
    char sentence[PACK_ACCOUNT_TEXT_SIZE];

    if (account->observations == NULL) {
        text_put(text, " ran %s.", times[effect]);
        return;
    }
    text_put(text, " %s %s %s.", count == 1 ? "was" : "were", pack_ways_text(observed.ways),
             times[effect]);
    if (effect == EFFECT_RAN_STOPPED && pack_tells_observed(account))
        text_put(text, " %s", pack_observed_sentence(observed, count, sentence));
    if (effect == EFFECT_RAN_STOPPED && account->control_worked)
        text_put(text, " The exception stands, but " PACK_CONTROL_WORKED ".");
}

const char *pack_account_text(const struct pack_account *account,
                              char to[PACK_ACCOUNT_TEXT_SIZE])
{
    struct text text = text_begin(to, PACK_ACCOUNT_TEXT_SIZE);
    char count[PACK_TEXT_SIZE];
    bool is_first = true;

    for (enum pack_effect effect = EFFECT_RAN_STOPPED; effect > EFFECT_WHILE_IDLE; effect--) {
        if (pack_headcount_total(account->affected[effect]) == 0) continue;
        text_put(&text, "%s%s", is_first ? "" : " Another ",
                 pack_headcount_text(account->affected[effect], count));
        put_predicate(&text, account, effect);
        is_first = false;
    }
    if (is_first)
        text_put(&text, "This pack shows nothing that ran while a stop applied, but it cannot "
                        "prove that nothing did.");
    if (account->selects_observations)
        text_put(&text, " The pack may have only a selection of the observations%s.",
                 account->observations == NULL
                     ? ""
                     : ", so it does not tell what was running and what had stopped");
    if (account->missing_count > 0) {
        text_put(&text, " The pack lacks the records of ");
        put_amount(&text, account->missing_count, "open stop");
        text_put(&text, " that its proofs name.");
    }
    return to;
}
