#include "command/shell_word.h"

#include <string.h>

#include "base/text/text.h"

const char *shell_word(struct region *region, const char *text)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/,:+";

    if (text[strspn(text, plain)] == '\0') return region_strdup(region, text);
    const size_t size = 4 * strlen(text) + 1;
    char *inner = region_alloc(region, size);
    struct text quoted = text_begin(inner, size);

    for (const char *c = text; *c != '\0'; c++)
        text_put(&quoted, "%s%c", *c == '\'' ? "'\\'" : "", *c);
    return region_printf(region, "'%s'", inner);
}
