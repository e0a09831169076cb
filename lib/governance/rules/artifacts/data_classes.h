/* data_classes - Implements the rules that record the class of a data set, from feature level 7
 * on. They keep the entries of its content current (state/classes.h), so that an answer need
 * not read every copy. Errors are those of the entries. */
#ifndef GOVERNANCE_RULES_DATA_CLASSES_H
#define GOVERNANCE_RULES_DATA_CLASSES_H

#include "governance/rules/govern.h"
#include "governance/rules/retraction/catalogue.h"

/* Store the class that a registration or a correction states, if it states one. Call it after
 * the registration and its files are stored. */
govern_const_step data_classes_change;
/* Update the entries of a subject's content after it has ceased or begun to count. */
TALLY_NODISCARD enum tally_err data_classes_rebuild(const struct entries *entries,
                                                    const struct catalogue *catalogue,
                                                    const struct catalogued *subject);

#endif
