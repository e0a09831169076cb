#include "formats/event/recipe.h"

#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "base/text/text.h"
#include "formats/event/event_types.h"

bool recipe_pattern_valid(const char *pattern, bool of_data)
{
    const bool of_model = of_data && text_begins(pattern, RECIPE_MODEL);
    const char *rest = of_model ? pattern + strlen(RECIPE_MODEL) : pattern;
    char name[LIMIT_NAME_SIZE + 2];
    size_t size = strlen(rest);

    if (size > 0 && rest[size - 1] == '*') size--;
    if (size > LIMIT_NAME_SIZE) return false;
    (void)snprintf(name, sizeof name, "%s%.*s", of_model ? "m" : "", (int)size, rest);
    return event_segment_valid(name);
}

static bool matches(const char *pattern, const char *model, const char *name)
{
    if (text_begins(pattern, RECIPE_MODEL)) {
        if (!text_begins(name, model)) return false;
        pattern += strlen(RECIPE_MODEL);
        name += strlen(model);
    }
    const size_t size = strcspn(pattern, "*");

    return strncmp(pattern, name, size) == 0 && (pattern[size] == '*' || name[size] == '\0');
}

bool recipe_patterns_match_any_model(const struct recipe_texts *patterns, const char *name)
{
    for (uint32_t i = 0; i < patterns->count; i++)
        if (!text_begins(patterns->items[i], RECIPE_MODEL) &&
            matches(patterns->items[i], "", name))
            return true;
    return false;
}

bool recipe_patterns_match(const struct recipe_texts *patterns, const char *model,
                           const char *name)
{
    for (uint32_t i = 0; i < patterns->count; i++)
        if (matches(patterns->items[i], model, name)) return true;
    return false;
}
