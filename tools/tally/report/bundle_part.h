/* bundle_part - Sorts the events of `tally report bundle` into categories. Pure. */
#ifndef REPORT_BUNDLE_PART_H
#define REPORT_BUNDLE_PART_H

#include "formats/event/event.h"

/* Returns the static text of the column `part`, such as "evaluation". */
const char *bundle_part(const struct event *event);

#endif
