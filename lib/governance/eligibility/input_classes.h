/* input_classes - Computes the data class of a version or a data set, and of its inputs.
 *
 * docs/spec/eligibility.md defines the classes. Results live in entries->arena; errors are
 * those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_INPUT_CLASSES_H
#define GOVERNANCE_ELIGIBILITY_INPUT_CLASSES_H

#include "governance/eligibility/provenance.h"
#include "governance/policy/policy_decide.h"

struct inquiry;
struct terms;

/* What is known about the class of some data. */
struct class_value {
    uint8_t highest;          /* enum policy_class; 0: none is stated */
    bool is_incomplete;       /* some of the data have no class, or none are declared */
    const char *stated_by;    /* the data set that states `highest`; or NULL */
    const char *unclassified; /* a data set without a class; or NULL */
    const char *undeclared;   /* from feature level 8 on, a source with no data; or NULL */
};

/* The class, or 0 if it is unknown. No unknown class can be higher than personal. */
static inline uint8_t class_value_class(const struct class_value *value)
{
    return value->is_incomplete && value->highest != POLICY_CLASS_PERSONAL ? 0 : value->highest;
}
/* The static word for a class; "unknown" for 0. */
const char *class_word(uint8_t data_class);

struct input_classes {
    struct class_value value; /* of the provenance's subject */
    uint8_t inherited;        /* the highest class of its inputs and files */
    /* Each established data set, in the order of the provenance. The source of a corrected
     * generation can have a higher class than the subject. */
    uint32_t count;
    struct input_class {
        const char *input;
        struct class_value value;
    } *items;
    uint64_t changed_index;    /* the newest statement that was read; or 0 */
    uint64_t corrected_index;  /* the newest correction among them; or 0 */
    struct class_graph *graph; /* private */
};
/* Below feature level 7, it reads no class, and all are unknown. */
TALLY_NODISCARD enum tally_err input_classes_find(const struct entries *entries,
                                                  const struct provenance *provenance,
                                                  struct input_classes *ret_classes);

/* Find the corrections without which the subject could have a class in `refused`. That is a set
 * of 1 << class, in which bit 0 stands for an unknown class. It changes the private graph
 * while it runs, and can be called again. */
TALLY_NODISCARD enum tally_err input_classes_needed(const struct input_classes *classes,
                                                    uint32_t refused,
                                                    struct indexes *ret_records);

/* Raise the class of a view, which has that of its event, or make it unknown. */
void input_classes_view(const struct class_value *value, struct policy_view *view);
/* Does a rule for promotions name a class? */
bool input_classes_matter(const struct policy *policy);
/* Give a view the class by which an existing approval is judged today. An unknown class does
 * not count against an approval from below feature level 7. No class is read unless it matters
 * to the policy; NULL stands for a policy to which it does. ret_corrected_index may be NULL. */
TALLY_NODISCARD enum tally_err input_classes_view_approved(
    struct inquiry *inquiry, const struct provenance *provenance, const struct terms *terms,
    const struct policy *policy, struct policy_view *view, uint64_t *ret_corrected_index);

#endif
