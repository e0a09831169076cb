/* documentation - Names the files that the behaviour digest leaves out.
 *
 * The list is narrower than that of classify_is_documentation(): a file that is wrongly left
 * out lets a changed model keep its passes. docs/reference/formats.md, "Behaviour digest",
 * defines it, and it must not change. Thread-safe: no shared state. */
#ifndef ARTIFACT_DOCUMENTATION_H
#define ARTIFACT_DOCUMENTATION_H

#include <stdbool.h>

/* Is this the manifest path of a README, a licence, a model card or an image for one? */
bool documentation_path(const char *path);

#endif
