/* shell_word - Quotes a text for a command line that a person will paste into a shell. */
#ifndef COMMAND_SHELL_WORD_H
#define COMMAND_SHELL_WORD_H

#include "program/region.h"

/* Returns a copy in the region, which is quoted only if it must be. */
const char *shell_word(struct region *region, const char *text);

#endif
