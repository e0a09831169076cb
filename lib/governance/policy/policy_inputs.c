#include "governance/policy/policy_inputs.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Order by kind, verdict and check, which are equal within a group. */
static int compare_groups(const struct policy_attestation *a,
                          const struct policy_attestation *b)
{
    if (a->kind != b->kind) return a->kind < b->kind ? -1 : 1;
    if (a->verdict != b->verdict) return a->verdict < b->verdict ? -1 : 1;
    return strcmp(a->check, b->check);
}

static int compare_attestations(const void *left, const void *right)
{
    const struct policy_attestation *a = left, *b = right;
    const int order = compare_groups(a, b);

    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

void policy_input_sort(struct policy_attested *input)
{
    if (input->count > 1)
        qsort(input->items, input->count, sizeof *input->items, compare_attestations);
}

/* Return the position of the first attestation that is sorted after this one. */
static uint32_t position_after(const struct policy_attested *input,
                               const struct policy_attestation *attestation)
{
    uint32_t low = 0, high = input->count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (compare_attestations(&input->items[middle], attestation) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool accepts_recorder(const struct policy_input_need *need,
                             const struct policy_attestation *attestation)
{
    return need->by_roles == 0 || (attestation->roles & need->by_roles) != 0;
}

static void keep_oldest(const struct policy_attestation **oldest,
                        const struct policy_attestation *attestation)
{
    if (*oldest == NULL || attestation->index < (*oldest)->index) *oldest = attestation;
}

const struct policy_attestation *policy_input_accepted(const struct policy_input_need *need,
                                                       const struct policy_attested *input)
{
    const struct policy_attestation *oldest = NULL;

    for (uint32_t i = 0; i < input->count; i++) {
        const struct policy_attestation *each = &input->items[i];

        if (each->kind == need->kind && each->verdict >= need->at_least &&
            accepts_recorder(need, each))
            keep_oldest(&oldest, each);
    }
    return oldest;
}

const struct policy_attestation *policy_input_clearing(const struct policy_input_need *need,
                                                       const struct policy_attested *input,
                                                       const struct policy_attestation *failure)
{
    struct policy_attestation pass = *failure;

    pass.verdict = POLICY_VERDICT_PASSED;
    for (uint32_t i = position_after(input, &pass); i < input->count; i++) {
        const struct policy_attestation *each = &input->items[i];

        if (compare_groups(each, &pass) != 0) break;
        /* The failure's own recorder could retract it anyway. */
        if (accepts_recorder(need, each) || strcmp(each->recorder, failure->recorder) == 0)
            return each;
    }
    return NULL;
}

/* Return the oldest, or NULL. */
static const struct policy_attestation *open_failure(const struct policy_input_need *need,
                                                     const struct policy_attested *input)
{
    const struct policy_attestation *oldest = NULL;

    for (uint32_t i = 0; i < input->count; i++) {
        const struct policy_attestation *each = &input->items[i];

        if (policy_input_is_failure(need, each) && each->retraction_index == 0 &&
            policy_input_clearing(need, input, each) == NULL)
            keep_oldest(&oldest, each);
    }
    return oldest;
}

bool policy_inputs_hold(const struct policy_input_need *need,
                        const struct policy_attested *inputs, uint32_t count,
                        struct policy_miss *miss)
{
    enum policy_lack lack = POLICY_LACK_NONE;
    uint32_t named = 0, unmet_count = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (!policy_input_is_examined(need, &inputs[i])) continue;
        const bool has_failed = open_failure(need, &inputs[i]) != NULL;

        if (!has_failed && policy_input_accepted(need, &inputs[i]) != NULL) continue;
        unmet_count++;
        if (lack == POLICY_LACK_NONE || (has_failed && lack != POLICY_LACK_INPUT_FAILURE)) {
            lack = has_failed ? POLICY_LACK_INPUT_FAILURE : POLICY_LACK_INPUT_EVIDENCE;
            named = i;
        }
    }
    if (unmet_count == 0) return true;
    miss->lack = lack;
    miss->have = named;
    miss->need = unmet_count;
    return false;
}

/* ---- texts ----------------------------------------------------------------------------- */

static void put_failure(struct text *text, const struct policy_attested *input,
                        const struct policy_attestation *failure)
{
    if (failure->check[0] != '\0')
        text_put(text, "the check %s", failure->check);
    else
        text_put(text, "the %s attestation",
                 policy_word_text(POLICY_WORD_ATTESTATION, failure->kind));
    text_put(text, " of %s has failed (record %" PRIu64 ", by %s)", input->subject,
             failure->index, failure->recorder);
}

static void put_missing(struct text *text, const struct policy_input_need *need,
                        const struct policy_attested *input)
{
    const char *kind = policy_word_text(POLICY_WORD_ATTESTATION, need->kind);
    const struct policy_attestation *newest = NULL;

    for (uint32_t i = 0; i < input->count; i++) {
        const struct policy_attestation *each = &input->items[i];

        if (each->kind != need->kind || each->verdict == POLICY_VERDICT_FAILED) continue;
        if (newest == NULL || each->index > newest->index) newest = each;
    }
    if (newest == NULL) {
        text_put(text, "%s has no %s attestation that counts", input->subject, kind);
        return;
    }
    text_put(text, "the %s attestation of %s (record %" PRIu64 ") ", kind, input->subject,
             newest->index);
    if (accepts_recorder(need, newest))
        text_put(text, "is inconclusive");
    else
        text_put(text, "is by %s, who does not have the role for that input", newest->recorder);
}

void policy_inputs_put_lack(struct text *text, const struct policy_input_need *need,
                            const struct policy_view *view, const struct policy_miss *miss)
{
    const struct policy_attested *input = &view->inputs[miss->have];
    const struct policy_attestation *failure = open_failure(need, input);

    if (failure != NULL)
        put_failure(text, input, failure);
    else
        put_missing(text, need, input);
    if (miss->need == 2) text_put(text, "; 1 more input does not meet the requirement");
    if (miss->need > 2)
        text_put(text, "; %" PRIu64 " more inputs do not meet the requirement", miss->need - 1);
}
