#include "server/signer/refusal.h"

#include <stdarg.h>
#include <stdio.h>

bool refusal_set(struct refusal *ret_refusal, unsigned status, const char *check,
                 const char *format, ...)
{
    va_list arguments;

    *ret_refusal = (struct refusal){.status = status, .check = check};
    va_start(arguments, format);
    (void)vsnprintf(ret_refusal->detail, sizeof ret_refusal->detail, format, arguments);
    va_end(arguments);
    return false;
}
