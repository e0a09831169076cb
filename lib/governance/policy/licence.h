/* licence - Evaluates an SPDX licence expression against a list of accepted licences.
 *
 * An expression consists of identifiers, OR, AND, WITH and parentheses; WITH binds most tightly
 * and OR least. Identifiers and operators are compared without case, and identifiers are not
 * looked up in the SPDX licence list. The functions are pure and thread-safe. */
#ifndef POLICY_LICENCE_H
#define POLICY_LICENCE_H

#include "governance/policy/policy.h"

enum { LICENCE_DEPTH_MAX = 16 }; /* of parentheses */

/* Is the text an expression? */
bool licence_valid(const char *text);
/* Does the list accept the text? `A OR B` needs one side, and `A AND B` both. `A WITH B` needs
 * both too, because B can be a restriction. `A+` needs `A+` or `A`. A text that is no
 * expression is accepted only if the list contains all of it, and an empty text never is. */
bool licence_accepted(const struct policy_licence_list *list, const char *text);

#endif
