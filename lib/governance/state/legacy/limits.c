#include "governance/state/legacy/limits.h"

#define ENVIRONMENTS_KEY(root) KEY_OF_PARTS('L', text_bytes("e"), hash_bytes(root))

enum tally_err limited_environments_get(const struct entries *entries,
                                        const struct tally_hash *root,
                                        struct names *ret_environments)
{
    *ret_environments = (struct names){.count = 0};
    return value_get(entries, ENVIRONMENTS_KEY(root), "list of environments", value_code_names,
                     ret_environments);
}

enum tally_err limited_environments_add(const struct entries *entries,
                                        const struct tally_hash *root, const char *environment)
{
    struct names environments;
    enum tally_err err = limited_environments_get(entries, root, &environments);

    if (err == TALLY_OK) err = names_add(entries->arena, &environments, environment);
    return err == TALLY_OK
               ? value_put(entries, ENVIRONMENTS_KEY(root), value_code_names, &environments)
               : err;
}

enum tally_err measurement_meets(const struct entries *entries, const struct result *result,
                                 uint32_t number, const struct thresholds *thresholds,
                                 bool *ret_meets)
{
    struct measurement measurement;
    const enum tally_err err = measurement_get(entries, result, number, &measurement);

    measurement.metrics.exact_names = true;
    *ret_meets = err == TALLY_OK && thresholds_judge(thresholds, &measurement.metrics, NULL,
                                                     NULL) == THRESHOLD_MET;
    return err;
}
