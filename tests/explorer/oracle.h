/* oracle - States the seven guarantees of docs/guarantees.md as scans of a history.
 *
 * It keeps no state, allocates nothing, and is thread-safe. */
#ifndef EXPLORER_ORACLE_H
#define EXPLORER_ORACLE_H

#include "explorer/history.h"

/* The page numbers them from 1. */
enum guarantee {
    THESE_FILES,
    THESE_PEOPLE,
    NO_STOP,
    COMPROMISED_KEY,
    CAN_ALWAYS_STOP,
    SAME_ANSWER,
    ONLY_PERMISSIONS,
    GUARANTEES
};

/* Judges the decision of the last step and the answers after it. Sets ret_violations[N - 1] to
 * a static text that says how guarantee N is broken, or to NULL. The history is not empty. */
void oracle_judge(const struct history *history, const char *ret_violations[GUARANTEES]);

#endif
