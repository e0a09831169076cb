/* rule_warnings - The warnings of `tally serve --check` about sign-in settings that are valid,
 * but plainly cannot work.
 *
 * It reads only the settings, and contacts no provider. */
#ifndef SIGN_IN_RULE_WARNINGS_H
#define SIGN_IN_RULE_WARNINGS_H

#include "output/output.h"
#include "server/sign_in/settings.h"

/* `settings` have passed sign_in_settings_check(), or are NULL. */
void rule_warnings_print(struct output *output, const struct sign_in_settings *settings);

#endif
