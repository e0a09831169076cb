#include "ledger/views/version_inputs.h"

#include "base/text/text.h"
#include <stdlib.h>

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/input_licences.h"
#include "governance/state/data_files.h"
#include "governance/state/registration.h"

enum {
    LISTED_MAX = 4096,               /* items in each list of a response */
    LICENCES_SIZE_MAX = 1024 * 1024, /* bytes of the texts in that of the licences */
};

enum tally_err version_provenance(const struct entries *entries, const char *subject,
                                  struct provenance *ret_provenance)
{
    struct registration registration;
    struct governance governance;
    enum tally_err err = registration_get(entries, subject, &registration);

    *ret_provenance = (struct provenance){.count = 0};
    if (err == TALLY_OK) err = governance_get(entries, &governance);
    if (err != TALLY_OK) return err;
    return provenance_read(entries, governance.level, subject, &registration, NULL,
                           ret_provenance);
}

const char *version_link_word(enum provenance_link link)
{
    return link == LINK_DECLARED   ? "declared"
           : link == LINK_BY_MAKER ? "by_maker"
                                   : "by_others";
}

/* ---- the users of an input --------------------------------------------------------------- */

enum tally_err input_reach_read(const struct entries *entries, const char *subject,
                                struct input_reach *ret_reach)
{
    struct hashes *keys = &ret_reach->keys, attached = {.count = 0};
    struct registration registration;

    *ret_reach = (struct input_reach){.subject = subject};
    if (event_subject_kind(subject, NULL) == SUBJECT_CODE)
        return code_first_get(entries, subject, &ret_reach->first_code);
    enum tally_err err = registration_get(entries, subject, &registration);

    if (err == TALLY_OK) err = registration_attached(entries->arena, &registration, &attached);
    if (err == TALLY_OK) err = data_files_get(entries, subject, keys);
    if (err == TALLY_OK) err = hashes_add_all(entries->arena, keys, attached);
    if (err == TALLY_OK && keys->count > 1)
        qsort(keys->items, keys->count, sizeof *keys->items, hash_compare);
    return err;
}

static bool is_reached(const struct input_reach *reach, const struct provenance_item *item)
{
    const struct registration *registration = &item->registration;

    if (reach->first_code != NULL)
        return provenance_is_ancestor(item) &&
               (names_have(&registration->origins, reach->first_code) ||
                reach->ran_code(reach->context, item->subject));
    for (uint32_t i = 0; i < registration->keys.count && reach->keys.count > 0; i++)
        if (bsearch(&registration->keys.items[i], reach->keys.items, reach->keys.count,
                    sizeof *reach->keys.items, hash_compare) != NULL)
            return true;
    return false;
}

const struct provenance_item *input_reach_find(const struct input_reach *reach,
                                               const struct provenance *provenance)
{
    const struct provenance_item *found = NULL;

    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];

        if (found != NULL && item->link != found->link) break;
        if (strcmp(item->subject, reach->subject) == 0) return item;
        if (found == NULL && is_reached(reach, item)) found = item;
    }
    return found;
}

/* ---- the lists of a response ------------------------------------------------------------- */

/* The number of licences that fit into a response. */
static uint32_t count_fitting(const struct input_licences *found)
{
    uint32_t count = 0;

    for (size_t size = 0; count < found->count && count < LISTED_MAX; count++) {
        const struct policy_licence *licence = &found->items[count];

        size += strlen(licence->input) + strlen(licence->text) + strlen(licence->stated_by);
        if (size > LICENCES_SIZE_MAX) break;
    }
    return count;
}

static enum tally_err put_licences(const struct entries *entries,
                                   const struct provenance *provenance,
                                   struct tally_approvals_result *result)
{
    struct input_licences found;
    const enum tally_err err = input_licences_find(entries, provenance, &found);

    if (err != TALLY_OK) return err;
    const uint32_t count = count_fitting(&found);
    struct tally_input_licence *list = arena_zalloc(entries->arena, count, sizeof *list);

    if (list == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++)
        list[i] = (struct tally_input_licence){found.items[i].input, found.items[i].text,
                                               found.items[i].stated_by};
    result->licences = list;
    result->licences_count = count;
    return TALLY_OK;
}

static enum tally_err put_classes(const struct entries *entries,
                                  const struct provenance *provenance,
                                  struct tally_approvals_result *result)
{
    struct input_classes found;
    const enum tally_err err = input_classes_find(entries, provenance, &found);

    if (err != TALLY_OK) return err;
    const uint32_t count = (uint32_t)min_u64(found.count, LISTED_MAX);
    struct tally_input_class *list = arena_zalloc(entries->arena, count, sizeof *list);

    if (list == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        const struct class_value *value = &found.items[i].value;
        const uint8_t data_class = class_value_class(value);

        list[i] = (struct tally_input_class){found.items[i].input, class_word(data_class),
                                             data_class == 0 ? "" : value->stated_by};
    }
    result->data_class = class_word(class_value_class(&found.value));
    result->classes = list;
    result->classes_count = count;
    return TALLY_OK;
}

static enum tally_err put_training(const struct inquiry *inquiry,
                                   const struct provenance *provenance,
                                   struct tally_approvals_result *result)
{
    struct arena *arena = inquiry->entries->arena;
    struct tally_training_content *list = NULL;
    /* The generations of a data set share most of their files. */
    bool *listed = arena_zalloc(arena, provenance->keys_count, sizeof *listed);
    uint32_t count = 0;

    if (listed == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];
        const struct registration *data = &item->registration;
        /* The other files of a source can belong to a test split. */
        const uint32_t keys_count =
            item->is_source_only && inquiry_has(inquiry, FEATURE_TEST_SPLITS)
                ? data->own_count
                : data->keys.count;

        if (!provenance_is_training_data(item)) continue;
        for (uint32_t k = 0; k <= keys_count && count < LISTED_MAX; k++) {
            const struct tally_hash *hash = k == 0 ? &data->root : &data->keys.items[k - 1];

            if (k > 0 && listed[item->key_numbers[k - 1]]) continue;
            if (k > 0) listed[item->key_numbers[k - 1]] = true;
            list = arena_grow(arena, list, count, sizeof *list);
            if (list == NULL) return TALLY_E_NO_MEMORY;
            list[count].data_set = item->subject;
            memcpy(list[count++].hash, hash->bytes, sizeof hash->bytes);
        }
    }
    result->training = list;
    result->training_count = count;
    return TALLY_OK;
}

static const char *reason_of(const struct concerns *concerns,
                             const struct provenance_item *item)
{
    uint32_t reasons = 0;

    for (uint32_t i = 0; i < concerns->count; i++)
        if (concerns->items[i].item == item && !concerns->items[i].of_other_behaviour)
            reasons |= UINT32_C(1) << concerns->items[i].reason;
    if (reasons & REASON(INPUT_REVOKED)) return "input_revoked";
    if (reasons & REASON(INPUT_QUARANTINED)) return "input_quarantined";
    if (reasons & REASON(DATA_QUARANTINED)) return "data_quarantined";
    if (reasons & REASON(DATA_WITHDRAWN)) return "data_withdrawn";
    return reasons & REASON(EVALUATION_FAILED) ? "evaluation_failed" : "";
}

static enum tally_err put_inputs(struct arena *arena, const struct concerns *concerns,
                                 struct tally_approvals_result *result)
{
    const struct provenance *provenance = &concerns->provenance;
    struct tally_version_input *list = arena_zalloc(arena, provenance->count, sizeof *list);
    uint32_t count = 0;

    if (list == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 1; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];
        const char *reason = reason_of(concerns, item);

        if (provenance_by_makers(item) && (count < LISTED_MAX || reason[0] != '\0'))
            list[count++] = (struct tally_version_input){item->subject, reason};
    }
    result->inputs = list;
    result->inputs_count = count;
    return TALLY_OK;
}

bool version_inputs_inherited(const struct concerns *concerns, uint32_t position)
{
    const struct concern *concern = &concerns->items[position];

    for (uint32_t i = 0; i < position; i++)
        if (concerns->items[i].finding->index == concern->finding->index) return false;
    return concern->finding->kind <= FINDING_WITHDRAWAL &&
           strcmp(concern->finding->subject, concerns->provenance.items[0].subject) != 0;
}

static enum tally_err put_inherited(struct arena *arena, const struct concerns *concerns,
                                    struct tally_approvals_result *result)
{
    static const char *const reasons[] = {[FINDING_REVOCATION] = "input_revoked",
                                          [FINDING_QUARANTINE] = "data_quarantined",
                                          [FINDING_WITHDRAWAL] = "data_withdrawn"};
    struct tally_version_input *list = arena_zalloc(arena, concerns->count + 1, sizeof *list);
    uint32_t count = 0;

    if (list == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < concerns->count && count < LISTED_MAX; i++) {
        const struct finding *finding = concerns->items[i].finding;

        if (!version_inputs_inherited(concerns, i)) continue;
        list[count++] = (struct tally_version_input){
            finding->subject, concerns->items[i].reason == REASON_INPUT_QUARANTINED
                                  ? "input_quarantined"
                                  : reasons[finding->kind]};
    }
    result->inputs = list;
    result->inputs_count = count;
    return TALLY_OK;
}

static const char *principal_of(struct inquiry *inquiry, const char *author)
{
    return inquiry_text(inquiry, "principal/%s", text_last_segment(author));
}

/* The actor in NAMED_AUTHOR "<actor's id>/<id>", or "" if the name has none. */
static const char *namer_of(struct inquiry *inquiry, const char *author)
{
    const char *actor = author + strlen(NAMED_AUTHOR);
    const int size = (int)strcspn(actor, "/");

    return actor[size] == '\0' ? "" : inquiry_text(inquiry, "principal/%.*s", size, actor);
}

/* Somebody who is also a party is not listed as a named author. */
static enum tally_err put_authors(struct inquiry *inquiry, const struct provenance *provenance,
                                  struct tally_approvals_result *result)
{
    struct arena *arena = inquiry->entries->arena;
    struct names all, authors = {.count = 0};
    struct tally_named_author *named = NULL;
    uint32_t named_count = 0;
    enum tally_err err = ancestry_authors(inquiry, provenance, &all);

    for (uint32_t i = 0; err == TALLY_OK && i < all.count && i < LISTED_MAX; i++)
        if (!author_is_named(all.items[i]))
            err = names_add(arena, &authors, principal_of(inquiry, all.items[i]));
    const uint32_t parties_count = authors.count;

    for (uint32_t i = 0; err == TALLY_OK && i < all.count && i < LISTED_MAX; i++) {
        if (!author_is_named(all.items[i])) continue;
        const struct tally_named_author author = {principal_of(inquiry, all.items[i]),
                                                  namer_of(inquiry, all.items[i])};

        if (text_among(author.principal, authors.items, parties_count)) continue;
        err = names_add(arena, &authors, author.principal);
        if (err == TALLY_OK) err = ARENA_APPEND(arena, named, named_count, author);
    }
    result->authors = authors.items;
    result->authors_count = authors.count;
    result->named_authors = named;
    result->named_authors_count = named_count;
    return inquiry->out_of_memory ? TALLY_E_NO_MEMORY : err;
}

enum tally_err version_inputs_put(const struct entries *entries, const char *version,
                                  uint64_t time_ms, struct tally_approvals_result *result)
{
    struct concerns concerns = {.count = 0};
    struct inquiry inquiry;
    enum tally_err err = inquiry_open(entries, time_ms, &inquiry);

    if (err == TALLY_OK) err = concerns_find(&inquiry, version, NULL, &concerns);
    if (err != TALLY_OK) return err;
    err = concerns.provenance.items[0].what == ITEM_DATA
              ? put_inherited(entries->arena, &concerns, result)
              : put_inputs(entries->arena, &concerns, result);
    if (err == TALLY_OK) err = put_authors(&inquiry, &concerns.provenance, result);
    if (err == TALLY_OK) err = put_licences(entries, &concerns.provenance, result);
    if (err == TALLY_OK) err = put_classes(entries, &concerns.provenance, result);
    return err == TALLY_OK ? put_training(&inquiry, &concerns.provenance, result) : err;
}
