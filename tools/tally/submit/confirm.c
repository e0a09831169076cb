#include "submit/confirm.h"

#include <stdio.h>
#include <stdlib.h>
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

/* It reads the whole line, so that the rest of a long answer does not answer a later
 * question. */
static bool ask(void *context, const char *question)
{
    const struct output *output = context;
    char *answer = NULL;
    size_t capacity = 0;

    (void)fflush(output->out);
    (void)fprintf(output->err, "%s Type yes: ", question);
    (void)fflush(output->err);
    const bool is_yes = getline(&answer, &capacity, stdin) > 0 && strcmp(answer, "yes\n") == 0;

    free(answer);
    return is_yes;
}

void confirm_offer(const struct output *output, struct command_context *context)
{
    context->ask = can_ask(output) ? ask : NULL;
}

enum tally_err confirm_changes(struct output *output, const struct tally_ask_result *dry_run)
{
    if (!dry_run->changes_approved || !can_ask(output) ||
        ask(output, "This changes another version, which is approved. Sign it?"))
        return TALLY_OK;
    return output_failf(output, TALLY_E_SIGNERS,
                        "nothing was signed, because the answer was not 'yes'");
}
