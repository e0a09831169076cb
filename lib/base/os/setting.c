#include "base/os/setting.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/saved_context.h"
#include "base/text/text.h"

enum { VALUE_SIZE_MAX = 16 * 1024 }; /* for the URLs of 32 nodes */

/* The list has no lock, which a fork could leave held. */
struct kept_text {
    struct kept_text *earlier;
    char text[];
};

static struct kept_text *_Atomic newest;
static const struct saved_context *_Atomic used_context;
static const char *_Atomic used_key;

const char *setting_keep(const char *text)
{
    for (const struct kept_text *kept = newest; kept != nullptr; kept = kept->earlier)
        if (strcmp(kept->text, text) == 0) return kept->text;
    const size_t size = strlen(text) + 1;
    struct kept_text *copy = calloc(1, sizeof *copy + size);

    if (copy == nullptr) return nullptr;
    memcpy(copy->text, text, size);
    while (!atomic_compare_exchange_weak(&newest, &copy->earlier, copy)) continue;
    return copy->text;
}

const char *setting_in(const struct saved_context *context, const char *name)
{
    char value[VALUE_SIZE_MAX];

    if (text_variable(name, value, sizeof value) != nullptr) {
        const char *kept = setting_keep(value);

        return kept != nullptr ? kept : getenv(name);
    }
    if (strcmp(name, "TALLY_CLUSTER") == 0 &&
        text_variable("TALLY_GATEWAY", value, sizeof value) != nullptr)
        return nullptr;
    return saved_context_value(context, name);
}

const char *setting(const char *name)
{
    return setting_in(used_context, name);
}

const char *setting_reading_key(void)
{
    const char *key = used_key;

    return key != nullptr ? key : setting("TALLY_KEY");
}

void setting_use(const struct saved_context *context, const char *reading_key)
{
    used_context = context;
    used_key = reading_key == nullptr ? nullptr : setting_keep(reading_key);
}
