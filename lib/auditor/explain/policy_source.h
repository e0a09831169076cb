/* policy_source - Writes a compiled policy in the policy language. A value that equals its
 * default is left out. Thread-safe. */
#ifndef EXPLAIN_POLICY_SOURCE_H
#define EXPLAIN_POLICY_SOURCE_H

#include "governance/policy/policy.h"
#include "program/region.h"

/* Returns the YAML of a policy. It compiles to the same bytes, unless another program than the
 * compiler encoded a value that the language cannot state. */
const char *policy_source(const struct policy *policy, struct region *region);
/* Returns the YAML of one clause, on one line. Different clauses have different texts. */
const char *policy_source_clause(const struct policy *policy,
                                 const struct policy_clause *clause, struct region *region);

#endif
