#include "governance/eligibility/current_findings.h"

#include "crypto/hash.h"
#include "governance/authority/grounds.h"
#include "governance/eligibility/ancestry.h"

/* ---- the context of a summary ---------------------------------------------------------- */

static void hash_number(struct hash_state *state, uint64_t number)
{
    uint8_t encoded[sizeof number];
    struct bytes_writer writer = bytes_writer(encoded, sizeof encoded);

    bytes_put_u64(&writer, number);
    hash_update(state, encoded, sizeof encoded);
}

/* The keys of a subject are only ever added to, so their number identifies them. */
static void hash_item(struct hash_state *state, const struct provenance_item *item,
                      uint32_t keys_count)
{
    const uint8_t facts[] = {(uint8_t)item->link, item->is_source_only, item->is_behind_data,
                             item->carries_subject};

    hash_number(state, item->registration.index);
    hash_update(state, facts, sizeof facts);
    hash_number(state, keys_count);
    hash_number(state, item->registration.shared.count);
    hash_number(state, item->registration.overlaps.count);
}

/* A claim can name an input that the provenance already has as a source of an exempt data set.
 * That changes no item, but the exemption no longer hides the input (exempt_data.h). */
static uint32_t count_claims_behind_data(const struct provenance *provenance,
                                         const struct provenance_item *item)
{
    uint32_t count = 0;

    for (uint32_t i = 0; item->what != ITEM_DATA && i < item->registration.keys.count; i++) {
        for (uint32_t k = 0; k < item->contents[i].claims_count; k++) {
            const struct provenance_item *input =
                provenance_find(provenance, item->contents[i].claims[k].input);

            count += input != NULL && input->is_behind_data;
        }
    }
    return count;
}

static bool has_any_finding(const struct content *content)
{
    return content->findings.count > 0 || content->references.count > 0 ||
           content->older != NULL;
}

/* Count the keys of an item that only the question names and that have no findings. */
static uint32_t count_harmless(const struct inquiry *inquiry,
                               const struct provenance *provenance, uint32_t position,
                               const struct stored_content *stored)
{
    const struct provenance_item *item = &provenance->items[position];
    uint32_t count = 0;

    if (inquiry->found == NULL || position > 1) return 0;
    const struct hashes *found =
        position == 0 ? &inquiry->found->version : &inquiry->found->base;

    for (uint32_t i = item->listed_count; i < item->registration.keys.count; i++) {
        const struct stored_content *each = &stored[item->key_numbers[i]];

        if (!hashes_have(found, each->key)) continue;
        if (hash_equal(each->key, &item->registration.root)) continue;
        if (!has_any_finding(&each->content)) count++;
    }
    return count;
}

/* A stop of a data set is copied to a file when the file becomes shared, so one that is older
 * than the summary can be new to a key. */
static enum tally_err hash_skipped_stops(struct arena *arena, struct hash_state *state,
                                         const struct stored_content *stored,
                                         const struct finding_summary *summary)
{
    const struct content *content = &stored->content;
    struct indexes skipped = {.count = 0};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < content->references.count && err == TALLY_OK; i++)
        if (finding_summary_skips(summary, content->references.items[i]))
            err = indexes_add(arena, &skipped, content->references.items[i]);
    for (uint32_t i = 0; i < content->findings.count && err == TALLY_OK; i++) {
        const struct finding *finding = &content->findings.items[i];

        if (finding_stops_data_set(finding) && finding_summary_skips(summary, finding->index))
            err = indexes_add(arena, &skipped, finding->index);
    }
    if (skipped.count == 0) return err;
    hash_update(state, stored->key->bytes, TALLY_HASH_BYTES);
    hash_number(state, skipped.count);
    for (uint32_t i = 0; i < skipped.count; i++) hash_number(state, skipped.items[i]);
    return err;
}

enum tally_err current_findings_context(const struct inquiry *inquiry,
                                        const struct provenance *provenance, uint64_t approval,
                                        const struct current_findings *current,
                                        struct tally_hash *ret_context)
{
    struct hash_state state;
    struct names authors;
    enum tally_err err = ancestry_authors(inquiry, provenance, &authors);

    if (err != TALLY_OK) return err;
    hash_begin(&state);
    hash_number(&state, inquiry->governance.level);
    hash_number(&state, inquiry->governance.test_links);
    hash_number(&state, approval);
    hash_number(&state, authors.count);
    for (uint32_t i = 0; i < authors.count; i++)
        hash_update(&state, authors.items[i], strlen(authors.items[i]) + 1);
    hash_number(&state, provenance->count);
    for (uint32_t i = 0; i < provenance->count; i++) {
        hash_item(&state, &provenance->items[i],
                  provenance->items[i].registration.keys.count -
                      count_harmless(inquiry, provenance, i, current->stored));
        hash_number(&state, count_claims_behind_data(provenance, &provenance->items[i]));
    }
    for (uint32_t i = 0; i < provenance->keys_count && err == TALLY_OK; i++)
        err = hash_skipped_stops(inquiry->entries->arena, &state, &current->stored[i],
                                 &current->summary);
    hash_finish(&state, ret_context);
    return err;
}

/* Replace the summary by zeros unless it still holds. */
static enum tally_err check_summary(struct inquiry *inquiry,
                                    const struct provenance *provenance, uint64_t approval,
                                    struct current_findings *current)
{
    struct finding_summary *summary = &current->summary;
    struct tally_hash context;
    enum tally_err err =
        current_findings_context(inquiry, provenance, approval, current, &context);
    bool is_void = err != TALLY_OK || !hash_equal(&context, &summary->context);

    if (!is_void)
        err = compromise_check_grounds(inquiry->entries, &inquiry->compromises,
                                       &summary->grounds, &is_void);
    for (uint32_t i = 0; i < provenance->keys_count && err == TALLY_OK && !is_void; i++) {
        const struct older_findings *older = current->stored[i].content.older;

        is_void = older != NULL && older->reopened_index > summary->index;
    }
    if (is_void) *summary = (struct finding_summary){.index = 0};
    if (err != TALLY_OK) return err;
    return grounds_merge(inquiry->entries->arena, &inquiry->unread, summary->grounds);
}

/* ---- the findings of one key ----------------------------------------------------------- */

static enum tally_err add_referred(const struct entries *entries, struct content_cache *cache,
                                   const struct finding_summary *summary,
                                   struct content *content)
{
    const struct indexes all = content->references;
    enum tally_err err = TALLY_OK;

    content->references = (struct indexes){.count = 0};
    for (uint32_t i = 0; i < all.count && err == TALLY_OK; i++)
        if (!finding_summary_skips(summary, all.items[i]))
            err = indexes_add(entries->arena, &content->references, all.items[i]);
    return err == TALLY_OK ? content_add_referred(entries, cache, content) : err;
}

/* The summary's copies stand for the older findings if it covers them all, and if no finding of
 * the key has changed since. */
static bool copies_suffice(const struct finding_summary *summary,
                           const struct older_findings *older, uint32_t copies_count)
{
    if (older->newest_index > summary->index) return false;
    return copies_count == 0 || older->changed_index <= summary->index;
}

/* Add the older findings of the key, or the summary's copies in their place. */
static enum tally_err add_older(struct inquiry *inquiry, const struct tally_hash *key,
                                const struct finding_summary *summary, struct content *content)
{
    const struct entries *entries = inquiry->entries;
    const struct older_findings *older = content->older;
    struct findings copies = {.count = 0};
    bool compromised = false;
    enum tally_err err =
        compromise_check_grounds(entries, &inquiry->compromises, &older->grounds, &compromised);

    for (uint32_t i = 0; i < summary->copies.count && err == TALLY_OK; i++) {
        const struct finding *copy = &summary->copies.items[i];

        if (hashes_have(&summary->copies_keys[i], key) &&
            findings_at(&content->findings, copy->index) == NULL)
            err = findings_add(entries->arena, &copies, copy);
    }
    if (err != TALLY_OK) return err;
    if (inquiry->with_history || compromised || !copies_suffice(summary, older, copies.count))
        return content_add_older(entries, key, content);
    err = grounds_merge(entries->arena, &inquiry->unread, older->grounds);
    return err == TALLY_OK ? findings_merge(entries->arena, &content->findings, copies) : err;
}

enum tally_err current_findings_of_key(struct inquiry *inquiry, const struct tally_hash *key,
                                       struct findings *ret_findings)
{
    static const struct finding_summary none;
    struct content_cache cache = {0};
    struct content content;
    enum tally_err err = content_get_current(inquiry->entries, key, &content);

    if (err == TALLY_OK) err = content_add_referred(inquiry->entries, &cache, &content);
    if (err == TALLY_OK && content.older != NULL)
        err = add_older(inquiry, key, &none, &content);
    *ret_findings = content.findings;
    return err;
}

/* ---- the findings of all keys ---------------------------------------------------------- */

static void list_stored(const struct provenance *provenance, struct stored_content *stored)
{
    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];

        for (uint32_t k = 0; k < item->registration.keys.count; k++)
            if (stored[item->key_numbers[k]].key == NULL)
                stored[item->key_numbers[k]] = (struct stored_content){
                    &item->registration.keys.items[k], item->contents[k]};
    }
}

enum tally_err current_findings_read(struct inquiry *inquiry,
                                     const struct provenance *provenance, uint64_t approval,
                                     struct current_findings *current)
{
    struct arena *arena = inquiry->entries->arena;
    struct findings *of_keys = arena_zalloc(arena, provenance->keys_count, sizeof *of_keys);
    struct content_cache cache = {0};
    enum tally_err err = TALLY_OK;

    current->stored = arena_zalloc(arena, provenance->keys_count, sizeof *current->stored);
    if (of_keys == NULL || current->stored == NULL) return TALLY_E_NO_MEMORY;
    list_stored(provenance, current->stored);
    if (current->summary.index != 0)
        err = check_summary(inquiry, provenance, approval, current);
    for (uint32_t i = 0; i < provenance->keys_count && err == TALLY_OK; i++) {
        struct content content = current->stored[i].content;

        err = add_referred(inquiry->entries, &cache, &current->summary, &content);
        if (err == TALLY_OK && content.older != NULL)
            err = add_older(inquiry, current->stored[i].key, &current->summary, &content);
        of_keys[i] = content.findings;
    }
    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];

        for (uint32_t k = 0; k < item->registration.keys.count; k++)
            item->contents[k].findings = of_keys[item->key_numbers[k]];
    }
    return err;
}
