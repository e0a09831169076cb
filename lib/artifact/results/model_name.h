/* model_name - Decides whether a tool's description of a model may be recorded. */
#ifndef RESULTS_MODEL_NAME_H
#define RESULTS_MODEL_NAME_H

#include <string.h>

/* Return `text`, or "" if it is Python's description of an object, or a URL that may contain
 * credentials. */
static inline const char *model_name_or_none(const char *text)
{
    const char *url = strstr(text, "://");

    return strpbrk(text, "<\n") != NULL || (url != NULL && strpbrk(url, "@?") != NULL) ? ""
                                                                                       : text;
}

#endif
