#include "ledger/views/service_words.h"

#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"

enum { REPLACED_NAMED_MAX = 3 }; /* a sentence only counts the other replaced versions */

const char *const service_start_words[] = {
    [SERVICE_ACTIVATED] = "activated", [SERVICE_RESTORED] = "restored", NULL};
const char *const service_end_words[] = {
    [SERVICE_NOT_ENDED] = "",
    [SERVICE_REPLACED] = "replaced",
    [SERVICE_REDEPLOYED] = "redeployed",
    [SERVICE_ROLLED_BACK] = "rolled_back",
    [SERVICE_RETIRED] = "retired",
    NULL,
};

const char *service_cause_word(uint32_t cause)
{
    static const char *const words[] = {NULL,        "mismatch", "health", "capacity",
                                        "cancelled", "quality",  "safety", "fairness"};

    return cause < COUNT(words) ? words[cause] : NULL;
}

/* ---- names ---- */

static void put_version(struct text *text, const char *version, const struct tally_hash *root)
{
    if (version == NULL) {
        text_put(text, "the artifact %.12s", OUT_HEX(root->bytes));
        return;
    }
    const char *model = version + strlen("model/");

    text_put(text, "%.*s/%s", (int)strcspn(model, "/"), model, text_last_segment(version));
}

static void put_name(struct text *text, const char *before, const struct service_period *period)
{
    text_put(text, "%s", before);
    if (period->is_inferred && period->version != NULL) text_put(text, "the artifact of ");
    put_version(text, period->version, &period->manifest_root);
}

static void put_cause(struct text *text, uint32_t cause)
{
    const char *word = service_cause_word(cause);

    if (word != NULL) text_put(text, " with the cause %s", word);
}

/* ---- periods ---- */

const char *service_name_text(const struct service_period *period, char to[SERVICE_TEXT_SIZE])
{
    struct text text = text_begin(to, SERVICE_TEXT_SIZE);

    put_name(&text, "", period);
    return to;
}

const char *service_end_text(const struct service_period *period, char to[SERVICE_TEXT_SIZE])
{
    struct text text = text_begin(to, SERVICE_TEXT_SIZE);

    switch (period->end) {
    case SERVICE_NOT_ENDED:
        return NULL;
    case SERVICE_REPLACED:
        put_name(&text, "replaced by ", period->successor);
        break;
    case SERVICE_REDEPLOYED:
        text_put(&text, "continued by a new deployment");
        break;
    case SERVICE_ROLLED_BACK:
        put_name(&text, "rolled back to ", period->successor);
        put_cause(&text, period->cause);
        break;
    case SERVICE_RETIRED:
        text_put(&text, "taken out of service");
        break;
    }
    return to;
}

/* ---- aliases and observations ---- */

const char *const undeployed_kind_words[] = {
    [UNDEPLOYED_ALIAS] = "alias", [UNDEPLOYED_OBSERVED] = "observed", NULL};
const char *const undeployed_end_words[] = {
    [UNDEPLOYED_NOT_ENDED] = "",        [UNDEPLOYED_MOVED] = "moved",
    [UNDEPLOYED_REMOVED] = "removed",   [UNDEPLOYED_STOPPED] = "stopped",
    [UNDEPLOYED_REPLACED] = "replaced", [UNDEPLOYED_DISCARDED] = "discarded",
    [UNDEPLOYED_DEPLOYED] = "deployed", NULL,
};

const char *undeployed_place_text(const struct undeployed_period *period,
                                  char to[SERVICE_TEXT_SIZE])
{
    struct text text = text_begin(to, SERVICE_TEXT_SIZE);

    text_put(&text, "%s", period->subject);
    if (period->alias != NULL) text_put(&text, "@%s", period->alias);
    return to;
}

const char *undeployed_end_text(const struct undeployed_period *period,
                                char to[SERVICE_TEXT_SIZE])
{
    static const char *const texts[] = {
        [UNDEPLOYED_MOVED] = "the alias was moved to ",
        [UNDEPLOYED_REMOVED] = "the alias was removed",
        [UNDEPLOYED_STOPPED] = "its stop was reported",
        [UNDEPLOYED_REPLACED] = "another artifact was observed in its place",
        [UNDEPLOYED_DISCARDED] = "a deployer's record ended the observation",
        [UNDEPLOYED_DEPLOYED] = "continued by a deployment",
    };
    struct text text = text_begin(to, SERVICE_TEXT_SIZE);

    if (period->end == UNDEPLOYED_NOT_ENDED) return NULL;
    text_put(&text, "%s", texts[period->end]);
    if (period->successor != NULL)
        put_version(&text, period->successor, &period->manifest_root);
    return to;
}

/* Writes the largest unit and the next one, rounded down. */
static void put_duration(struct text *text, uint64_t ms)
{
    static const struct {
        uint64_t ms;
        const char *name;
    } units[] = {{86400000, "day"}, {3600000, "hour"}, {60000, "minute"}, {1000, "second"}};
    size_t first = 0;

    while (first < COUNT(units) && ms < units[first].ms) first++;
    if (first == COUNT(units)) text_put(text, "less than a second");
    for (size_t i = first; i < COUNT(units) && i < first + 2; i++) {
        const unsigned long long count = ms / units[i].ms;

        if (count == 0) continue;
        text_put(text, "%s%llu %s%s", i == first ? "" : " ", count, units[i].name,
                 count == 1 ? "" : "s");
        ms %= units[i].ms;
    }
}

const char *service_duration_text(uint64_t ms, char to[SERVICE_TEXT_SIZE])
{
    struct text text = text_begin(to, SERVICE_TEXT_SIZE);

    put_duration(&text, ms);
    return to;
}

/* Begins the next of the `*left` remaining parts of a list, unless its duration is 0. */
static bool put_part(struct text *text, unsigned *left, const char *words, uint64_t ms)
{
    if (ms == 0) return false;
    --*left;
    if (text->at > 0) text_put(text, *left == 0 ? " and " : ", ");
    text_put(text, "%s for ", words);
    put_duration(text, ms);
    return true;
}

const char *observed_time_text(struct observed_time time, char to[SERVICE_TEXT_SIZE])
{
    struct text text = text_begin(to, SERVICE_TEXT_SIZE);
    const uint64_t other_ms = time.unobserved_ms - time.overdue_ms;
    unsigned left = (time.running_ms > 0U) + (time.stopped_ms > 0U) + (time.overdue_ms > 0U);

    if (left == 0) {
        text_put(&text, "not observed");
        return to;
    }
    left += other_ms > 0;
    if (put_part(&text, &left, "observed running", time.running_ms) && time.late_ms > 0) {
        text_put(&text, " (a stop that was recorded late disputes ");
        put_duration(&text, time.late_ms);
        text_put(&text, " of that)");
    }
    if (put_part(&text, &left, "observed stopped", time.stopped_ms))
        text_put(&text, " (" OBSERVED_STOPPED_MEANS ")");
    if (put_part(&text, &left, "unconfirmed", time.overdue_ms))
        text_put(&text, " (the observation was overdue, and last confirmed at %s)",
                 OUT_TIME_MS(time.silence.confirmed_ms));
    (void)put_part(&text, &left, "not observed", other_ms);
    return to;
}

const char *observed_last_text(struct observed_last last, uint64_t time_ms,
                               char to[SERVICE_TEXT_SIZE])
{
    struct text text = text_begin(to, SERVICE_TEXT_SIZE);

    if (observed_is_overdue(last, time_ms))
        text_put(&text, "unknown since %s: its observation is overdue, and was ",
                 OUT_TIME_MS(last.overdue_from_ms));
    text_put(&text, "last confirmed at %s", OUT_TIME_MS(last.confirmed_ms));
    return to;
}

/* ---- events ---- */

/* Returns a period that the event ended in this way, or NULL. */
static const struct service_period *find_ended(const struct service_change *change,
                                               enum service_end end)
{
    for (uint32_t i = 0; i < change->ended.count; i++)
        if (change->ended.items[i]->end == end) return change->ended.items[i];
    return NULL;
}

/* An artifact that was only observed has no period. */
static void put_taken_down(struct text *text, const struct service_change *change,
                           enum service_end end)
{
    const struct service_period *period = find_ended(change, end);

    if (period == NULL)
        put_version(text, NULL, &change->manifest_root);
    else
        put_name(text, "", period);
}

static void put_activation(struct text *text, const struct service_change *change)
{
    const bool was_live = find_ended(change, SERVICE_REDEPLOYED) != NULL;
    uint32_t replaced = 0;

    put_name(text, "", change->began);
    text_put(text, was_live ? " was deployed again" : " went live");
    for (uint32_t i = 0; i < change->ended.count; i++) {
        const struct service_period *period = change->ended.items[i];

        if (period->end != SERVICE_REPLACED) continue;
        if (replaced < REPLACED_NAMED_MAX)
            put_name(text, replaced == 0 ? " and replaced " : ", ", period);
        replaced++;
    }
    if (replaced > REPLACED_NAMED_MAX)
        text_put(text, " and %u more", (unsigned)(replaced - REPLACED_NAMED_MAX));
}

static void put_rollback(struct text *text, const struct service_change *change)
{
    const bool was_live = find_ended(change, SERVICE_REDEPLOYED) != NULL;

    put_taken_down(text, change, SERVICE_ROLLED_BACK);
    text_put(text, " was taken out of service");
    put_cause(text, change->cause);
    put_name(text, ", and ", change->began);
    text_put(text, was_live ? " stayed live" : " was restored");
}

static void put_rollout(struct text *text, const struct service_change *change)
{
    text_put(text, "the rollout of ");
    put_version(text, change->rolled_out, &change->manifest_root);
    text_put(text, change->type == EVENT_DEPLOYMENT_STARTED ? " began" : " failed");
    put_cause(text, change->cause);
}

const char *service_change_text(const struct service_change *change, char to[SERVICE_TEXT_SIZE])
{
    struct text text = text_begin(to, SERVICE_TEXT_SIZE);

    switch (change->type) {
    case EVENT_DEPLOYMENT_ACTIVATED:
        put_activation(&text, change);
        break;
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        put_rollback(&text, change);
        break;
    case EVENT_DEPLOYMENT_RETIRED:
        put_taken_down(&text, change, SERVICE_RETIRED);
        text_put(&text, " was taken out of service");
        break;
    default:
        put_rollout(&text, change);
        break;
    }
    return to;
}
