#include "submit/confirm.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* A background job would be suspended if it read from its terminal. */
static bool can_ask(const struct output *output)
{
    if (output->json || isatty(STDIN_FILENO) != 1 || isatty(fileno(output->err)) != 1)
        return false;
    const pid_t foreground = tcgetpgrp(STDIN_FILENO);

    return foreground <= 0 || foreground == getpgrp();
}

enum tally_err confirm_changes(struct output *output, const struct tally_ask_result *dry_run)
{
    char answer[8] = "";

    if (!dry_run->changes_approved || !can_ask(output)) return TALLY_OK;
    (void)fflush(output->out);
    (void)fputs("This changes another version, which is approved. Sign it? Type yes: ",
                output->err);
    (void)fflush(output->err);
    if (fgets(answer, sizeof answer, stdin) != NULL && strcmp(answer, "yes\n") == 0)
        return TALLY_OK;
    return output_failf(output, TALLY_E_SIGNERS,
                        "nothing was signed, because the answer was not 'yes'");
}
