/* cli_markdown - Prints the command-line reference as Markdown, from the command tables. */
#ifndef CLI_CLI_MARKDOWN_H
#define CLI_CLI_MARKDOWN_H

#include <stdio.h>

/* Print the whole page. Lines outside tables and code blocks have at most 120 columns. */
void cli_markdown(FILE *out);

#endif
