#include "governance/eligibility/legacy/applicable.h"

#include "crypto/hash.h"
#include "governance/authority/compromise.h"

/* An assertion counts again if its override depends on a compromised key. */
static void count_again(const struct aside *aside, struct home *home)
{
    struct mark *mark = &home->mark;

    if (aside->withdrawn) mark->withdrawals++;
    if (aside->quarantined) mark->quarantines++;
    if (aside->status > mark->status) mark->status = aside->status;
    if (home->withdrawn_ms == 0 || aside->withdrawn_ms < home->withdrawn_ms)
        home->withdrawn_ms = aside->withdrawn_ms;
}

static enum tally_err count_answers(const struct entries *entries,
                                    const struct tally_hash *weights, enum reach reach,
                                    uint64_t house, struct home *home)
{
    struct governance governance = {0};
    struct aside *asides = NULL;
    uint32_t count = 0;
    struct doubts doubts;
    enum tally_err err = governance_get(entries, &governance);

    doubts = doubts_of(&governance);
    if (err == TALLY_OK && doubts.from > 0) err = asides_get(entries, weights, &count, &asides);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        bool in_doubt = false;

        if (reach == REACH_HOME && asides[i].house != house) continue;
        err = doubt_record(entries, &doubts, asides[i].index, &in_doubt);
        if (in_doubt) count_again(&asides[i], home);
    }
    return err;
}

enum tally_err words_about(const struct entries *entries, const struct tally_hash *root,
                           enum reach reach, uint64_t house, struct home *ret_home)
{
    struct tally_hash weights;
    enum tally_err err;

    *ret_home = (struct home){.withdrawn_ms = 0};
    if (reach == REACH_BYTES) return mark_get(entries, root, &ret_home->mark);
    err = weights_in(entries, root, &weights);
    if (err != TALLY_OK) return err;
    err = reach == REACH_HOME ? home_get(entries, &weights, house, ret_home)
                              : mark_get(entries, &weights, &ret_home->mark);
    return err == TALLY_OK && ret_home->mark.answered
               ? count_answers(entries, &weights, reach, house, ret_home)
               : err;
}

enum tally_err words_lineage(const struct entries *entries, const struct tally_hash *root,
                             enum reach reach, uint64_t house, struct lineage *ret_lineage)
{
    bool full = false; /* it was kept: it fits */

    struct tally_hash weights = *root;
    enum tally_err err = TALLY_OK;

    ret_lineage->count = 0;
    if (reach == REACH_HOME && house == 0) return TALLY_OK; /* it said nothing yet */
    if (reach == REACH_ANYWHERE) err = weights_in(entries, root, &weights);
    if (err == TALLY_OK && !hash_equal(&weights, root))
        err = lineage_add_of(entries, &weights, 0, ret_lineage, &full);
    if (err != TALLY_OK) return err;
    return lineage_add_of(entries, root, reach == REACH_HOME ? house : 0, ret_lineage, &full);
}
