#include "governance/rules/artifacts/summaries.h"

#include "formats/event/feature.h"
#include "governance/authority/grounds.h"
#include "governance/eligibility/verdict.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/older_findings.h"
#include "governance/rules/artifacts/test_links.h"
#include "governance/state/in_use.h"

enum {
    UPDATE_INTERVAL_MS = 7 * 24 * 60 * 60 * 1000,
    FOLLOWED_ITEMS_MAX = 8, /* of a provenance: the version and its nearest inputs */
};

/* ---- one summary ----------------------------------------------------------------------- */

/* A newer approval ends a rollback from the version itself. */
static bool is_answered(const struct verdict *verdict, const struct concern *concern)
{
    return finding_is_rollback(concern->finding) &&
           concern->item == verdict->concerns.provenance.items &&
           concern->finding->index < verdict->stage.index;
}

static enum tally_err list_open(const struct inquiry *inquiry, const struct verdict *verdict,
                                struct finding_summary *summary)
{
    const struct concerns *concerns = &verdict->concerns;
    uint32_t counts[CONCERN_EFFECTS] = {0};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < concerns->count && err == TALLY_OK; i++) {
        const struct concern *concern = &concerns->items[i];

        if (!finding_is_summarised(concern->finding) || is_answered(verdict, concern) ||
            indexes_have(&summary->listed, concern->finding->index))
            continue;
        const uint32_t effect = concern_effect(inquiry, &verdict->terms, concerns, concern);

        if (effect != 0 && ++counts[__builtin_ctz(effect)] > SIMILAR_FINDINGS_MAX)
            summary->omitted_effects |= effect;
        else
            err =
                indexes_add(inquiry->entries->arena, &summary->listed, concern->finding->index);
    }
    return err;
}

/* Index the passes that cleared failures, for summaries_lose_pass(). */
static enum tally_err add_clearings(const struct entries *entries,
                                    const struct concerns *concerns)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < concerns->clearings_count && err == TALLY_OK; i++) {
        const struct concern *cleared = &concerns->clearings[i];
        const struct indexes *passes = &cleared->remedy.passes;
        const enum pass_store store =
            cleared->remedy.by_older_pass ? AMONG_RESULTS : AMONG_PASSES;

        for (uint32_t k = 0; k < passes->count && err == TALLY_OK; k++)
            err = cleared_keys_add(entries, store, passes->items[k],
                                   &cleared->item->registration.keys.items[0]);
    }
    return err;
}

static enum tally_err add_copy(struct arena *arena, const struct finding *finding,
                               const struct tally_hash *key, struct finding_summary *summary)
{
    const struct finding *known = findings_at(&summary->copies, finding->index);
    uint32_t count = summary->copies.count;
    struct hashes keys = {.count = 0};

    if (known != NULL)
        return hashes_add(arena, &summary->copies_keys[known - summary->copies.items], key);
    enum tally_err err = hashes_add(arena, &keys, key);

    if (err == TALLY_OK) err = ARENA_APPEND(arena, summary->copies_keys, count, keys);
    return err == TALLY_OK ? findings_add(arena, &summary->copies, finding) : err;
}

/* Copy the listed findings of one key. Set *saves if the summary spares an answer any work. */
static enum tally_err add_copies_of(struct arena *arena, const struct tally_hash *key,
                                    const struct content *content,
                                    struct finding_summary *summary, bool *saves)
{
    enum tally_err err = TALLY_OK;

    if (content->older != NULL && content->older->newest_index != 0) *saves = true;
    for (uint32_t i = 0; i < content->findings.count && err == TALLY_OK; i++) {
        const struct finding *finding = &content->findings.items[i];

        if (!finding_is_summarised(finding)) continue;
        if (finding_summary_skips(summary, finding->index))
            *saves = true;
        else if (!finding_stops_data_set(finding))
            err = add_copy(arena, finding, key, summary);
    }
    return err;
}

static enum tally_err add_copies(struct arena *arena, const struct provenance *provenance,
                                 struct finding_summary *summary, bool *saves)
{
    bool *is_done = arena_zalloc(arena, provenance->keys_count, sizeof *is_done);
    enum tally_err err = is_done == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];

        for (uint32_t k = 0; k < item->registration.keys.count && err == TALLY_OK; k++) {
            if (is_done[item->key_numbers[k]]) continue;
            is_done[item->key_numbers[k]] = true;
            err = add_copies_of(arena, &item->registration.keys.items[k], &item->contents[k],
                                summary, saves);
        }
    }
    return err;
}

/* The inquiry has noted every pass and ending that the verdict read. */
static enum tally_err add_grounds(const struct inquiry *inquiry,
                                  const struct provenance *provenance, struct grounds *grounds)
{
    struct arena *arena = inquiry->entries->arena;
    struct indexes records = {.count = 0};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < inquiry->records_count && err == TALLY_OK; i++)
        err = indexes_add(arena, &records, inquiry->records[i]);
    for (uint32_t i = 0; i < provenance->count; i++) /* a registration has no chain */
        indexes_remove(&records, provenance->items[i].registration.index);
    for (uint32_t i = 0; i < records.count && err == TALLY_OK; i++)
        err = grounds_add(inquiry->entries, &inquiry->compromises, records.items[i], grounds);
    return inquiry->out_of_memory ? TALLY_E_NO_MEMORY : err;
}

/* If the verdict used a summary, the new one extends it. */
static enum tally_err put_summary(const struct inquiry *inquiry, const struct verdict *verdict,
                                  uint64_t index)
{
    const struct entries *entries = inquiry->entries;
    const struct concerns *concerns = &verdict->concerns;
    const struct finding_summary *former = &concerns->current.summary;
    struct current_findings current = {.stored = concerns->current.stored,
                                       .summary = {.index = index,
                                                   .grounds = inquiry->unread,
                                                   .omitted_effects = former->omitted_effects}};
    struct finding_summary *summary = &current.summary;
    bool saves = former->index != 0;
    enum tally_err err = list_open(inquiry, verdict, summary);

    if (err == TALLY_OK) err = add_clearings(entries, concerns);
    if (err == TALLY_OK)
        err = add_copies(entries->arena, &concerns->provenance, summary, &saves);
    if (err != TALLY_OK || !saves) return err;
    err = add_grounds(inquiry, &concerns->provenance, &summary->grounds);
    for (uint32_t i = 0; i < inquiry->searched.count && err == TALLY_OK; i++)
        err = test_links_watch(entries, inquiry->governance.level, inquiry->searched.items[i]);
    if (err == TALLY_OK)
        err =
            current_findings_context(inquiry, &concerns->provenance,
                                     verdict->terms.changed_index, &current, &summary->context);
    if (err != TALLY_OK) return err;
    return finding_summary_put(entries, &verdict->registration, verdict->environment, summary);
}

/* ---- one version ----------------------------------------------------------------------- */

static enum tally_err update_older(const struct inquiry *inquiry,
                                   const struct concerns *concerns, bool *ret_changed)
{
    enum tally_err err = TALLY_OK;

    *ret_changed = false;
    for (uint32_t i = 0; i < concerns->provenance.keys_count && err == TALLY_OK; i++) {
        const struct stored_content *stored = &concerns->current.stored[i];
        bool outdated = false;

        err = older_findings_outdated(inquiry, &stored->content, &outdated);
        if (err != TALLY_OK || !outdated) continue;
        *ret_changed = true;
        err = older_findings_update(inquiry, stored->key);
    }
    return err;
}

static enum tally_err follow(const struct entries *entries, const struct provenance *provenance)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < provenance->declared_count && i < FOLLOWED_ITEMS_MAX; i++) {
        const struct hashes keys = registration_own(&provenance->items[i].registration);

        for (uint32_t k = 0; k < keys.count && err == TALLY_OK; k++)
            err = followers_add(entries, &keys.items[k], provenance->items[0].subject);
    }
    return err;
}

/* A verdict can be large, and an event can need many, so each has an arena of its own. */
static enum tally_err update_approval(const struct facts *facts, const char *version,
                                      struct bytes environment, bool follows)
{
    struct entries entries = *facts->entries;
    struct inquiry inquiry = inquiry_of(&entries, &facts->governance, facts->govern->time_ms);
    struct verdict verdict;
    struct stage stage;
    bool changed = false;
    enum tally_err err = stage_get(&entries, version, environment, &stage);

    if (err != TALLY_OK || !stage.approved) return err;
    err = arena_open(0, &entries.arena);
    if (err != TALLY_OK) return err;
    err = verdict_find(&inquiry, version, environment, &verdict);
    if (err == TALLY_OK) err = update_older(&inquiry, &verdict.concerns, &changed);
    if (err == TALLY_OK && changed)
        err = verdict_find(&inquiry, version, environment, &verdict);
    if (err == TALLY_OK) err = put_summary(&inquiry, &verdict, facts->govern->index);
    if (err == TALLY_OK && follows) err = follow(&entries, &verdict.concerns.provenance);
    arena_close(entries.arena);
    return err;
}

/* The first update also makes a version that was approved below level 7 a follower. */
static enum tally_err update_version(const struct facts *facts, const char *version)
{
    const struct entries *entries = facts->entries;
    struct approved_artifacts approved;
    struct registration registration;
    struct summary_update last;
    enum tally_err err = summary_update_get(entries, version, &last);

    if (err == TALLY_OK) err = registration_get(entries, version, &registration);
    if (err == TALLY_OK) err = approved_with_results(entries, &registration, &approved);
    for (uint32_t i = 0; err == TALLY_OK && i < approved.environments.count; i++)
        err = update_approval(facts, version, text_bytes(approved.environments.items[i]),
                              last.time_ms == 0);
    if (err != TALLY_OK) return err;
    return summary_update_put(
        entries, version,
        (struct summary_update){facts->govern->time_ms, facts->governance.key_compromises});
}

/* ---- the versions that an event affects ------------------------------------------------ */

static enum tally_err add_users(const struct entries *entries, const struct tally_hash *key,
                                struct names *versions)
{
    struct content content;
    struct names followers;
    enum tally_err err = content_get_current(entries, key, &content);

    if (err == TALLY_OK) err = followers_get(entries, key, &followers);
    if (err == TALLY_OK) err = names_add_all(entries->arena, versions, &content.versions);
    return err == TALLY_OK ? names_add_all(entries->arena, versions, &followers) : err;
}

static enum tally_err add_named(const struct event *event, const struct facts *facts,
                                struct names *versions)
{
    struct arena *arena = facts->entries->arena;
    bool is_due = facts->changed_keys.count > 0;
    struct summary_update last;
    enum tally_err err = TALLY_OK;

    if (facts->facts.objection.answered &&
        event_subject_kind(facts->override.version, NULL) == SUBJECT_VERSION)
        err = names_add(arena, versions, facts->override.version);
    if (err != TALLY_OK || !(is_due || evidence_adds(event)) ||
        event_subject_kind(event->subject, NULL) != SUBJECT_VERSION)
        return err;
    if (!is_due) {
        err = summary_update_get(facts->entries, event->subject, &last);
        is_due = last.time_ms + UPDATE_INTERVAL_MS <= facts->govern->time_ms ||
                 last.key_compromises != facts->governance.key_compromises;
    }
    if (err != TALLY_OK || !is_due) return err;
    return names_add(arena, versions, event->subject);
}

enum tally_err summaries_change(const struct event *event, const struct facts *facts)
{
    struct hashes keys = {.count = 0};
    struct names versions = {.count = 0};

    if (!level_has(facts->governance.level, FEATURE_FINDING_SUMMARIES)) return TALLY_OK;
    enum tally_err err = add_named(event, facts, &versions);

    if (err == TALLY_OK)
        err = hashes_add_all(facts->entries->arena, &keys, facts->changed_keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const struct inquiry inquiry = facts_inquiry(facts);

        err = older_findings_update(&inquiry, &keys.items[i]);
        if (err == TALLY_OK && versions.count <= FOLLOWERS_MAX)
            err = add_users(facts->entries, &keys.items[i], &versions);
    }
    if (err == TALLY_OK && event->type == EVENT_STAGE_TRANSITIONED)
        err = update_approval(facts, event->subject, text_bytes(event->environment), true);
    for (uint32_t i = 0; i < versions.count && err == TALLY_OK; i++)
        err = update_version(facts, versions.items[i]);
    return err;
}

enum tally_err summaries_reopen(const struct entries *entries, const struct tally_hash *key,
                                uint64_t index)
{
    struct content content;
    enum tally_err err = content_get_current(entries, key, &content);

    if (err == TALLY_OK) err = content_begin_older(entries->arena, &content);
    if (err != TALLY_OK) return err;
    content.older->reopened_index = index;
    return content_put(entries, key, &content);
}

enum tally_err summaries_lose_pass(struct facts *facts, enum pass_store store, uint64_t pass)
{
    const struct entries *entries = facts->entries;
    struct hashes keys;
    enum tally_err err = cleared_keys_get(entries, store, pass, &keys);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = summaries_reopen(entries, &keys.items[i], facts->govern->index);
    return err == TALLY_OK ? hashes_add_all(entries->arena, &facts->changed_keys, keys) : err;
}
