#include "explorer/trouble.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

void trouble(const char *format, ...)
{
    va_list arguments;

    (void)fputs("explorer: ", stderr);
    va_start(arguments, format);
    (void)vfprintf(stderr, format, arguments);
    va_end(arguments);
    (void)fputc('\n', stderr);
    _Exit(STATUS_TROUBLE);
}

void must(enum tally_err err, const struct tally_diag *diag)
{
    if (err == TALLY_OK) return;
    (void)fprintf(stderr, "explorer: %s: %s\n", tally_err_name(err),
                  diag == NULL ? "" : diag->text);
    abort();
}
