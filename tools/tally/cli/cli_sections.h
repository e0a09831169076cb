/* cli_sections - The table that sorts the commands into sections by task.
 *
 * `tally help`, the manual page and the Markdown reference list the commands in this order.
 * Every command must be in exactly one section. */
#ifndef CLI_CLI_SECTIONS_H
#define CLI_CLI_SECTIONS_H

#include <stddef.h>

#include "cli/cli.h"

enum cli_section_kind {
    CLI_SECTION_EVERYDAY, /* `tally help` shows each command with its summary */
    CLI_SECTION_OTHER,    /* `tally help` shows the names; --all adds the summaries */
    CLI_SECTION_ALIASES,  /* only the manual page lists these */
};

struct cli_section {
    const char *title;
    enum cli_section_kind kind;
    const char *commands; /* their names, separated by ", " */
};

/* Return the n-th section, or NULL after the last one. */
const struct cli_section *cli_section_at(size_t n);
/* Return the n-th command of a section, or NULL after the last one. */
const struct cli_command *cli_section_command(const struct cli_section *section, size_t n);

#endif
