/* gate - what stands between a version and its approval in an environment.
 *
 * The step is tried as if somebody took it now, with the votes that there are: by the rules of
 * every record, from entries that are only read. One thread. */
#ifndef LEDGER_GATE_H
#define LEDGER_GATE_H

#include <tally/client.h>

#include "governance/rules/govern.h"

struct gate {
    struct govern govern; /* with the policy in force */
    struct governance governance;
    struct tally_hash digest; /* of that policy; zeros: none is in force */
    struct facts *facts;
    struct policy_misses *misses;
    const char *person;         /* principal/<id>, who asks; NULL: nobody */
    struct principal principal; /* of the person; zeros: it is not registered */
};

/* `entries` as of record `index`, the next one, at `now_ms`; `person` may be NULL or "". Close
 * it, also after an error. */
TALLY_NODISCARD enum tally_err gate_open(const struct entries *entries, uint64_t index,
                                         uint64_t now_ms, const char *person,
                                         struct gate *ret_gate);
void gate_close(struct gate *gate);

/* Fill the demands of an approval, how many votes are missing, whether it waits for the person,
 * which of its `votes` do not count any more, and whether that is the end of it. The rest is
 * there. */
TALLY_NODISCARD enum tally_err gate_try(struct gate *gate, struct tally_approval *approval,
                                        struct tally_vote *votes);

/* After gate_try(), append the tier that chooses the gate and the warnings for approvers to the
 * demands (governance/eligibility/notice.h). */
TALLY_NODISCARD enum tally_err gate_add_notices(struct gate *gate,
                                                struct tally_approval *approval);

#endif
