#include "client/read/names.h"

#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/inert.h"
#include "formats/event/event_types.h"

static const char *id_of(const char *principal)
{
    const char *slash = strchr(principal, '/');

    return slash == NULL ? principal : slash + 1;
}

/* Could the character imitate the "(id)" that follows a name, or "principal/id"? */
static bool imitates_id(uint32_t c)
{
    static const uint32_t ranges[][2] = {
        {'(', ')'},       {'/', '/'},       {'[', '['},       {']', ']'},
        {'{', '{'},       {'}', '}'},       {0x2044, 0x2046}, {0x207d, 0x207e},
        {0x208d, 0x208e}, {0x2215, 0x2215}, {0x239b, 0x23ad}, {0x2474, 0x2487},
        {0x249c, 0x24b5}, {0x2768, 0x2775}, {0x27e6, 0x27ef}, {0x2983, 0x2998},
        {0x29f8, 0x29f8}, {0x2e28, 0x2e29}, {0x3014, 0x301b}, {0xfd3e, 0xfd3f},
        {0xfe59, 0xfe5e}, {0xff08, 0xff09}, {0xff0f, 0xff0f}, {0xff3b, 0xff3d},
        {0xff5b, 0xff60}};

    for (size_t i = 0; i < COUNT(ranges); i++)
        if (c >= ranges[i][0] && c <= ranges[i][1]) return true;
    return false;
}

const char *names_fault(const char *principal, struct bytes name)
{
    char text[NAMES_SIZE_MAX + 1];

    if (name.size == 0 || name.size > NAMES_SIZE_MAX) return "it must have 1 to 200 bytes";
    for (struct bytes rest = name; rest.size > 0;) {
        const uint32_t c = inert_take(&rest);

        if (inert_is_active(c))
            return "it must be one line of UTF-8 without control characters";
        if (imitates_id(c))
            return "it must not contain brackets or a slash, which are reserved for ids";
    }
    memcpy(text, name.data, name.size);
    text[name.size] = '\0';
    if (text[0] == ' ' || text[name.size - 1] == ' ' || strstr(text, "  ") != NULL)
        return "it must not have spaces at either end, or two in a row";
    if (event_segment_valid(text) && strcmp(text, id_of(principal)) != 0)
        return "it could be the id of another principal; use a capital letter or a space";
    return NULL;
}

const char *names_show(const char *principal, const char *name, char to[NAMES_SHOWN_SIZE])
{
    if (name == NULL)
        (void)snprintf(to, NAMES_SHOWN_SIZE, "%s", principal);
    else
        (void)snprintf(to, NAMES_SHOWN_SIZE, "%s (%s)", name, id_of(principal));
    return to;
}
