/* suggestions - Checks the commands that a text suggests against the table of commands. */
#ifndef SUPPORT_SUGGESTIONS_H
#define SUPPORT_SUGGESTIONS_H

/* Returns the first suggestion that names an unknown command or option, or NULL. A suggestion
 * begins with "tally", after a single quote or a colon. */
const char *suggestions_find_invalid(const char *text);

#endif
