#include "governance/rules/release/twins.h"

#include "governance/state/content.h"
#include "governance/state/in_use.h"

static enum tally_err is_twin(const struct entries *entries, const struct registration *version,
                              const char *other, bool *ret_twin)
{
    struct registration registration;
    const enum tally_err err = registration_get(entries, other, &registration);

    *ret_twin = err == TALLY_OK && registration_same_behaviour(version, &registration);
    return err;
}

enum tally_err twins_newest_finding(const struct entries *entries, const char *version,
                                    struct bytes environment, uint32_t kinds,
                                    uint64_t *ret_index)
{
    struct registration registration;
    enum tally_err err = registration_get(entries, version, &registration);

    *ret_index = 0;
    for (uint32_t i = 0; i < registration.own_count && err == TALLY_OK; i++) {
        struct content content;

        err = content_get(entries, &registration.keys.items[i], &content);
        for (uint32_t k = content.findings.count; k > 0 && err == TALLY_OK; k--) {
            const struct finding *finding = &content.findings.items[k - 1];
            bool twin = false;

            if ((kinds >> finding->kind & 1) != 0 && finding->index > *ret_index &&
                subject_same_top(finding->subject, version) &&
                bytes_equal(text_bytes(finding->label), environment))
                err = is_twin(entries, &registration, finding->subject, &twin);
            if (twin) *ret_index = finding->index;
        }
    }
    return err;
}

enum tally_err twins_approved(const struct entries *entries, const char *version,
                              struct bytes environment, struct names *ret_twins)
{
    struct registration registration;
    const char *other = "";
    enum tally_err err = registration_get(entries, version, &registration);

    *ret_twins = (struct names){.count = 0};
    while (err == TALLY_OK) {
        bool twin = false;

        err = in_use_next(entries, IN_USE_APPROVED, version, environment, &other);
        if (err != TALLY_OK || other[0] == '\0') break;
        err = is_twin(entries, &registration, other, &twin);
        if (twin) err = names_add(entries->arena, ret_twins, other);
    }
    return err;
}
