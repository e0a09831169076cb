/* Remarks on the versions whose inputs, licences, data class or risk tier an event changes.
 *
 * What a registration or a run claims about some content applies to every version with that
 * content, until it is retracted. Each version is read without and with the event, by the
 * functions that decide. A new claim is reported for approved versions, which changes.c finds,
 * and for others if it lowers their class. A retraction is reported for all versions. */
#include <stdio.h>

#include "formats/event/feature.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/input_licences.h"
#include "governance/policy/policy_words.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/state/classes.h"
#include "ledger/remarks/remarks.h"

enum {
    VERSIONS_LISTED = REMARKS_MAX / 2,
    FINDINGS_LISTED = 8,
    CHANGES_SIZE = 1024,
    CHANGES_FULL = 400, /* bytes after which the changes of a version are only counted */
};

/* ---- one version ---- */

/* A version without or with the event. */
struct side {
    struct provenance provenance;
    struct input_licences licences; /* only for a retraction */
    struct input_classes classes;
    uint8_t tier;
    bool is_untraced;
    bool touched; /* it depends on an entry that the event writes */
};

static enum tally_err read_side(const struct claim_search *search, const struct entries *stored,
                                const char *version, bool after, struct side *ret_side)
{
    struct overlay_view view = {.overlay = search->overlay, .stored = stored, .after = after};
    const struct entries entries = overlay_entries(&view);
    struct concerns concerns = {.count = 0};
    struct inquiry inquiry;
    enum tally_err err = inquiry_open(&entries, search->overlay->time_ms, &inquiry);

    if (err == TALLY_OK) err = concerns_find_assessments(&inquiry, version, NULL, &concerns);
    *ret_side = (struct side){.provenance = concerns.provenance};
    if (err == TALLY_OK) err = ancestry_applied_tier(&inquiry, &concerns, &ret_side->tier);
    if (err == TALLY_OK && event_retracts_registration(search->remarks->event))
        err = input_licences_find(&entries, &concerns.provenance, &ret_side->licences);
    if (err == TALLY_OK)
        err = input_classes_find(&entries, &concerns.provenance, &ret_side->classes);
    ret_side->is_untraced =
        err == TALLY_OK && ancestry_untraced(&inquiry, &concerns.provenance) != NULL;
    ret_side->touched = view.touched;
    return view.stale ? TALLY_E_BUSY : err;
}

struct changes {
    struct text text;
    uint32_t unlisted;
};

/* Begin the text of a change, or only count it and return false. */
static bool begin_change(struct changes *changes)
{
    if (changes->text.at >= CHANGES_FULL) {
        changes->unlisted++;
        return false;
    }
    if (changes->text.at > 0) text_put(&changes->text, "; ");
    return true;
}

/* Describe the inputs that `other` lacks, or to which it has a weaker link. */
static void put_inputs(struct changes *changes, const char *verb, const struct side *side,
                       const struct side *other)
{
    for (uint32_t i = 1; i < side->provenance.count; i++) {
        const struct provenance_item *item = &side->provenance.items[i];
        const struct provenance_item *same = provenance_find(&other->provenance, item->subject);

        if ((same != NULL && same->link <= item->link) || !begin_change(changes)) continue;
        if (same == NULL)
            text_put(&changes->text, "it %s the %sinput %s", verb,
                     item->link == LINK_DECLARED ? "" : "attributed ", item->subject);
        else
            text_put(&changes->text, "it %s %s as %s input", verb, item->subject,
                     item->link == LINK_DECLARED ? "a declared" : "an established");
    }
}

static bool has_licence(const struct side *side, const struct policy_licence *licence)
{
    for (uint32_t i = 0; i < side->licences.count; i++)
        if (strcmp(side->licences.items[i].input, licence->input) == 0 &&
            strcmp(side->licences.items[i].text, licence->text) == 0)
            return true;
    return false;
}

/* Describe the licences that `other` lacks. */
static void put_licences(struct changes *changes, const char *verb, const struct side *side,
                         const struct side *other)
{
    for (uint32_t i = 0; i < side->licences.count; i++) {
        const struct policy_licence *licence = &side->licences.items[i];

        if (licence->text[0] != '\0' && !has_licence(other, licence) && begin_change(changes))
            text_put(&changes->text, "it %s the licence %s of %s", verb, licence->text,
                     licence->input);
    }
}

static void tell_changes(struct claim_search *search, const struct side *before,
                         const struct side *after, bool is_approved)
{
    const uint8_t old_class = class_value_class(&before->classes.value),
                  new_class = class_value_class(&after->classes.value);
    char line[CHANGES_SIZE];
    struct changes changes = {.text = text_begin(line, sizeof line)};

    if (before->tier != after->tier)
        text_put(&changes.text, "its risk tier goes from %s to %s",
                 policy_word_text(POLICY_WORD_TIER, before->tier),
                 policy_word_text(POLICY_WORD_TIER, after->tier));
    if (old_class != new_class && begin_change(&changes))
        text_put(&changes.text, "its data class goes from %s to %s", class_word(old_class),
                 class_word(new_class));
    if (before->is_untraced && !after->is_untraced && begin_change(&changes))
        text_put(&changes.text, "it no longer counts as made from unnamed sources");
    put_inputs(&changes, "loses", before, after);
    put_inputs(&changes, "gains", after, before);
    put_licences(&changes, "loses", before, after);
    put_licences(&changes, "gains", after, before);
    if (changes.text.at == 0) return;
    if (changes.unlisted > 0) text_put(&changes.text, "; and %u more", changes.unlisted);
    search->remarks->changes_approved |= is_approved;
    const struct tally_remark_facts facts = {.kind = REMARK_CLAIM_CHANGE,
                                             .subject = before->provenance.items[0].subject};

    if (search->changed++ < VERSIONS_LISTED)
        remarks_add_change(search->remarks, &facts, "the event changes %s%s: %s", facts.subject,
                           is_approved ? ", which is approved" : "", line);
}

enum tally_err claim_search_compare(struct claim_search *search, const char *version,
                                    bool has_approval)
{
    const struct remarks *remarks = search->remarks;
    bool *seen = MAP_PUT(remarks->before.arena, &search->seen, version);
    struct entries stored = remarks->before;
    struct subject_state state;
    struct side before, after;

    if (seen == NULL) return TALLY_E_NO_MEMORY;
    if (*seen || strcmp(version, remarks->event->subject) == 0) return TALLY_OK;
    *seen = true;
    arena_reset(search->arena);
    stored.arena = search->arena;
    enum tally_err err = subject_state_of(&stored, version, &state);

    if (err != TALLY_OK) return err;
    const bool is_approved = has_approval && !state.ended;
    const bool tells_all = is_approved || event_retracts_registration(remarks->event);
    bool has_classes = false;

    if (!tells_all && !state.ended) err = classes_exist(&stored, &has_classes);
    if (err != TALLY_OK || !(tells_all || has_classes)) return err;
    err = read_side(search, &stored, version, false, &before);
    if (err != TALLY_OK || !before.touched ||
        before.provenance.items[0].registration.retracted_index != 0)
        return err;
    err = read_side(search, &stored, version, true, &after);
    if (err == TALLY_OK &&
        (tells_all || remarks_class_falls(&before.classes.value, &after.classes.value)))
        tell_changes(search, &before, &after, is_approved);
    return err;
}

/* ---- the search ---- */

bool claim_search_applies(const struct remarks *remarks)
{
    const struct event *event = remarks->event;

    return level_has(remarks->facts->governance.level, FEATURE_FINDING_AUTHORITY) &&
           (event->type == EVENT_VERSION_REGISTERED ||
            event->type == EVENT_BASE_MODEL_REGISTERED || event->type == EVENT_RUN_COMPLETED ||
            event_retracts_registration(event));
}

static bool find_approval(void *context, struct bytes key, struct bytes value)
{
    bool *found = context;
    struct bytes version, environment;
    struct stage stage;

    *found = stage_read(key, value, &version, &environment, &stage) && stage.approved;
    return !*found;
}

/* The keys of the content about which the event makes or retracts claims. */
static enum tally_err find_keys(const struct remarks *remarks, struct hashes *ret_keys)
{
    const struct event *event = remarks->event;
    struct registration registration = {.index = 0};

    if (event->type == EVENT_RUN_COMPLETED)
        return registrations_keys_of(&remarks->before, &event->run_completed.output_root,
                                     ret_keys);
    const enum tally_err err = registration_get(&remarks->after, event->subject, &registration);

    *ret_keys = registration_own(&registration);
    return err;
}

/* The rules deny a retraction only for the findings of other subjects, so its content can be
 * registered again without an input that has one. */
static enum tally_err tell_findings_of_inputs(struct remarks *remarks)
{
    struct concerns concerns = {.count = 0};
    struct inquiry inquiry;
    uint32_t told = 0;
    enum tally_err err = inquiry_open(&remarks->before, remarks->govern->time_ms, &inquiry);

    if (err == TALLY_OK)
        err = concerns_find(&inquiry, remarks->event->subject, NULL, &concerns);
    for (uint32_t i = 0; err == TALLY_OK && i < concerns.count && told < FINDINGS_LISTED; i++) {
        const struct concern *concern = &concerns.items[i];

        if (concern->item == concerns.provenance.items || concern->reason == REASON_NONE)
            continue;
        told++;
        remarks_add(remarks,
                    "a new registration of this content can escape a finding by leaving out "
                    "%s: %s",
                    concern->item->subject, concern_text(&inquiry, &concerns, concern));
    }
    return err;
}

enum tally_err claim_search_begin(struct claim_search *search)
{
    const struct remarks *remarks = search->remarks;
    struct names versions = {.count = 0};
    struct hashes keys;
    enum tally_err err = find_keys(remarks, &keys);

    if (err == TALLY_OK && event_retracts_registration(remarks->event))
        err = tell_findings_of_inputs(search->remarks);
    for (uint32_t i = 0; err == TALLY_OK && i < keys.count; i++) {
        struct content content;

        err = content_get_current(&remarks->before, &keys.items[i], &content);
        if (err == TALLY_OK)
            err = names_add_all(remarks->before.arena, &versions, &content.versions);
    }
    for (uint32_t i = 0; err == TALLY_OK && i < versions.count && i < VERSIONS_LISTED; i++) {
        const char *version = versions.items[i];
        bool has_approval = false;

        err = remarks_scan(remarks, 'x', bytes_of(version, strlen(version) + 1), find_approval,
                           &has_approval);
        if (err == TALLY_OK) err = claim_search_compare(search, version, has_approval);
    }
    return err;
}

static bool visit_registration(void *context, struct bytes key, struct bytes value)
{
    struct claim_search *search = context;
    const struct ledger_effects_options *options = &search->remarks->options;
    char subject[LIMIT_SUBJECT_SIZE + 1];

    (void)value;
    (void)snprintf(subject, sizeof subject, "%.*s", (int)key.size - 1,
                   (const char *)key.data + 1);
    search->expired = options->expired != NULL && options->expired(options->context);
    if (!search->expired && event_subject_kind(subject, NULL) == SUBJECT_VERSION)
        search->err = claim_search_compare(search, subject, false);
    if (!search->expired && event_subject_kind(subject, NULL) == SUBJECT_DATASET)
        search->err = remarks_of_lost_class(search, subject);
    return !search->expired && search->err == TALLY_OK;
}

enum tally_err claim_search_end(struct claim_search *search)
{
    const struct tally_remark_facts summary = {.kind = REMARK_CLAIM_CHANGE};
    struct remarks *remarks = search->remarks;
    const bool retracts = event_retracts_registration(remarks->event);
    bool has_classes = false;
    enum tally_err err = TALLY_OK;

    if (retracts)
        err = remarks_scan(remarks, 'O', text_bytes("model/"), visit_registration, search);
    if (err == TALLY_OK && retracts) err = classes_exist(&remarks->before, &has_classes);
    if (err == TALLY_OK && has_classes && search->err == TALLY_OK && !search->expired)
        err = remarks_scan(remarks, 'O', text_bytes("dataset/"), visit_registration, search);
    if (err == TALLY_OK) err = search->err;
    if (err != TALLY_OK) return err;
    if (search->changed > VERSIONS_LISTED)
        remarks_add_change(remarks, &summary,
                           "the event changes %u versions, of which only %d are listed",
                           search->changed, VERSIONS_LISTED);
    if (search->expired)
        remarks_add(
            remarks,
            "more versions may lose an input, a licence, a data class or a risk tier, because "
            "the node had no time to examine them all; 'tally report derived' lists those "
            "that use the content of %s",
            remarks->event->subject);
    else if (retracts && search->changed == 0 && search->lowered == 0)
        remarks_add_change(remarks, &summary,
                           "the event changes no input, licence or risk tier of another "
                           "version, and no data class");
    return TALLY_OK;
}
