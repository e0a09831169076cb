/* Names the inputs that an event inherits a finding from, or is denied for. */
#include "base/text/text.h"
#include "formats/event/level.h"
#include "governance/rule_table/rules.h"
#include "ledger/answers/version_inputs.h"
#include "ledger/remarks/remarks.h"

static void tell_inherited(struct remarks *remarks, const struct concerns *concerns,
                           const struct concern *concern)
{
    static const char *const states[] = {[FINDING_REVOCATION] = "revoked",
                                         [FINDING_QUARANTINE] = "in quarantine",
                                         [FINDING_WITHDRAWAL] = "withdrawn"};
    const struct finding *finding = concern->finding;
    const char *subject = remarks->event->subject;
    char line[2 * LIMIT_SUBJECT_SIZE + 80];
    struct text advice = text_begin(line, sizeof line);

    if (remarks->facts->governance.level >= LEVEL_EVIDENCE)
        text_put(&advice,
                 ", or have two people exempt it with 'tally override --subject=%s --for=%s'",
                 finding->subject, subject);
    remarks_add(
        remarks,
        "%s %s data of %s, which is %s (record %llu), so it inherits that finding; "
        "leave these data out%s",
        subject, concern->item == concerns->provenance.items ? "has" : "is derived from",
        finding->subject, states[finding->kind], (unsigned long long)finding->index, line);
}

enum tally_err remarks_of_data_set(struct remarks *remarks)
{
    const char *subject = remarks->event->subject;
    struct concerns concerns = {.count = 0};
    struct registration registration;
    struct inquiry inquiry;
    enum tally_err err = inquiry_open(&remarks->after, remarks->govern->time_ms, &inquiry);

    if (err == TALLY_OK) err = registration_get(&remarks->after, subject, &registration);
    if (err == TALLY_OK) err = concerns_find(&inquiry, subject, &registration, &concerns);
    for (uint32_t i = 0; i < concerns.count && err == TALLY_OK; i++)
        if (version_inputs_inherited(&concerns, i))
            tell_inherited(remarks, &concerns, &concerns.items[i]);
    return err;
}

/* ---- versions and runs ---- */

/* Describe the first quarantine or withdrawal of an input that is in effect. *ret_text is NULL
 * if there is none. */
static enum tally_err find_unusable(const struct entries *entries, uint64_t time_ms,
                                    const char *subject,
                                    const struct registration *registration,
                                    const char **ret_text)
{
    const uint32_t unusable =
        REASON(INPUT_QUARANTINED) | REASON(DATA_QUARANTINED) | REASON(DATA_WITHDRAWN);
    struct concerns concerns = {.count = 0};
    struct inquiry inquiry;
    enum tally_err err = inquiry_open(entries, time_ms, &inquiry);

    *ret_text = NULL;
    if (err != TALLY_OK || inquiry.governance.level < LEVEL_ELIGIBILITY) return err;
    err = concerns_find(&inquiry, subject, registration, &concerns);
    for (uint32_t i = 0; i < concerns.count && err == TALLY_OK && *ret_text == NULL; i++)
        if ((unusable >> concerns.items[i].reason & 1U) != 0 &&
            concern_in_effect(&concerns.items[i], time_ms))
            *ret_text = concern_text(&inquiry, &concerns, &concerns.items[i]);
    return inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

enum tally_err remarks_of_version(struct remarks *remarks)
{
    const char *version = remarks->event->subject, *text = NULL;
    struct registration registration;
    enum tally_err err = registration_get(&remarks->after, version, &registration);

    if (err == TALLY_OK && registration.index != 0)
        err = find_unusable(&remarks->after, remarks->govern->time_ms, version, &registration,
                            &text);
    if (err == TALLY_OK && text != NULL)
        remarks_add(remarks, "%s cannot be approved at present: %s", version, text);
    return err;
}

/* ---- denials ---- */

static enum tally_err put_unusable(const struct remarks *remarks, struct text *text)
{
    const struct event *event = remarks->event;
    struct registration registration = remarks->facts->registration;
    const char *cause = NULL;
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_STAGE_TRANSITIONED)
        err = registration_get(&remarks->before, event->subject, &registration);
    else if (event->type != EVENT_RUN_STARTED)
        return TALLY_OK;
    if (err == TALLY_OK)
        err = find_unusable(&remarks->before, remarks->govern->time_ms, event->subject,
                            &registration, &cause);
    if (cause != NULL) text_put(text, "%s%s", text->at == 0 ? "" : "; ", cause);
    return err;
}

static enum tally_err put_unknown(const struct remarks *remarks,
                                  const struct event_subjects *named, struct text *text)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < named->count && err == TALLY_OK; i++) {
        struct registration data;

        err = registration_get(&remarks->before, named->items[i], &data);
        if (err != TALLY_OK || data.index != 0) continue;
        text_put(text, "%s%s is not registered", text->at == 0 ? "" : "; ", named->items[i]);
        err = remarks_put_nearest(remarks, named->items[i], text);
    }
    return err;
}

enum tally_err remarks_name_inputs(struct store *store, const struct govern *govern,
                                   const struct event *event, const struct facts *facts,
                                   struct ledger_event_result *result)
{
    const struct remarks remarks = {.store = store,
                                    .govern = govern,
                                    .event = event,
                                    .facts = facts,
                                    .before = govern->entries};
    char joined[2048];
    struct text text = text_begin(joined, sizeof joined);
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < result->failed_rules_count && err == TALLY_OK; i++) {
        if (result->failed_rules[i] == RULE_INPUT_WITHDRAWN)
            err = put_unusable(&remarks, &text);
        if (result->failed_rules[i] != RULE_DATASET_UNKNOWN) continue;
        err = put_unknown(&remarks, &event->derived_from, &text);
        if (err == TALLY_OK) err = put_unknown(&remarks, &event->shares_files_with, &text);
    }
    if (err != TALLY_OK || text.at == 0) return err;
    if (result->why[0] != '\0') text_put(&text, "; %s", result->why);
    result->why = (const char *)arena_copy(govern->entries.arena, text_bytes(joined)).data;
    return result->why == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}
