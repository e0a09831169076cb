/* rows - The tables of the workflow commands, one for each group of `tally help`.
 *
 * Each table is constant, and ends with a row that has no name. workflow_row() enumerates
 * them. */
#ifndef ROWS_ROWS_H
#define ROWS_ROWS_H

#include "client/build/workflow.h"

/* The option of the commands that an emergency allows. */
#define WORKFLOW_EMERGENCY                                                                     \
    {.name = "emergency",                                                                      \
     .argument = "INCIDENT",                                                                   \
     .text = "act under the emergency that you opened for this incident, which bypasses "      \
             "the policy"}

extern const struct workflow workflow_rows_people[];
extern const struct workflow workflow_rows_policy[];
extern const struct workflow workflow_rows_cluster[];
extern const struct workflow workflow_rows_register[];
extern const struct workflow workflow_rows_evaluate[];
extern const struct workflow workflow_rows_everyday[];
extern const struct workflow workflow_rows_recipes[];
extern const struct workflow workflow_rows_deploy[];
extern const struct workflow workflow_rows_block[];
extern const struct workflow workflow_rows_incidents[];
extern const struct workflow workflow_rows_retention[];
extern const struct workflow workflow_rows_audit[];

#endif
