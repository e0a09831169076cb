#include "governance/eligibility/corrected.h"

#include "governance/eligibility/inquiry.h"

/* Drop the corrections that a later one replaces. *ret_replaces: the first of the others
 * replaces the registration. */
static enum tally_err drop_replaced(const struct entries *entries,
                                    struct corrections *corrections, bool *ret_replaces)
{
    struct inquiry inquiry;
    uint32_t first = corrections->count;
    bool compromised = true;

    *ret_replaces = false;
    if (first == 0) return TALLY_OK;
    enum tally_err err = inquiry_open(entries, 0, &inquiry);

    while (err == TALLY_OK && first > 0 && compromised)
        err = compromise_check_record(entries, &inquiry.compromises,
                                      corrections->items[--first].index, &compromised);
    corrections->items += first;
    corrections->count -= first;
    *ret_replaces = !compromised;
    return err;
}

enum tally_err corrected_licences(const struct entries *entries,
                                  const struct stated_licence *stated,
                                  struct corrected_licences *ret_licences)
{
    struct corrections kept = stated->corrections;
    bool replaced = false;
    enum tally_err err = drop_replaced(entries, &kept, &replaced);

    *ret_licences = (struct corrected_licences){.index = 0};
    if (err != TALLY_OK) return err;
    if (replaced) ret_licences->index = kept.items[0].index;
    err = names_add(entries->arena, replaced ? &ret_licences->former : &ret_licences->texts,
                    stated->text);
    for (uint32_t i = 0; i < stated->corrections.count && err == TALLY_OK; i++) {
        const struct correction *correction = &stated->corrections.items[i];

        err = names_add(entries->arena,
                        correction->index < ret_licences->index ? &ret_licences->former
                                                                : &ret_licences->texts,
                        correction->licence);
    }
    return err;
}

enum tally_err corrected_kind(const struct entries *entries, const struct setting *environment,
                              uint64_t before, uint8_t *ret_kind)
{
    struct corrections corrections = environment->corrections;
    bool replaced = false;

    while (corrections.count > 0 && corrections.items[corrections.count - 1].index >= before)
        corrections.count--;
    const enum tally_err err = drop_replaced(entries, &corrections, &replaced);

    *ret_kind = replaced ? 0 : environment->grade;
    for (uint32_t i = 0; i < corrections.count; i++)
        if (corrections.items[i].kind > *ret_kind) *ret_kind = corrections.items[i].kind;
    return err;
}

enum tally_err corrected_kind_of(const struct entries *entries, struct bytes environment,
                                 uint8_t *ret_kind)
{
    struct setting setting;
    const enum tally_err err = setting_of_environment(entries, environment, &setting);

    return err == TALLY_OK ? corrected_kind(entries, &setting, UINT64_MAX, ret_kind) : err;
}
