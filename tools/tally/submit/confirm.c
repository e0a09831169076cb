#include "submit/confirm.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A background job would be suspended if it read from its terminal. */
bool confirm_can_ask(const struct output *output)
{
    if (output->json || isatty(STDIN_FILENO) != 1 || isatty(fileno(output->err)) != 1)
        return false;
    const pid_t foreground = tcgetpgrp(STDIN_FILENO);

    return foreground <= 0 || foreground == getpgrp();
}

/* It reads the whole line, so that the rest of a long answer does not answer a later
 * question. */
static char *read_answer(const struct output *output, const char *question, const char *form)
{
    char *answer = NULL;
    size_t capacity = 0;

    (void)fflush(output->out);
    (void)fprintf(output->err, "%s Type %s: ", question, form);
    (void)fflush(output->err);
    if (getline(&answer, &capacity, stdin) > 0) return answer;
    free(answer);
    return NULL;
}

static bool ask(void *context, const char *question)
{
    char *answer = read_answer(context, question, "yes");
    const bool is_yes = answer != NULL && strcmp(answer, "yes\n") == 0;

    free(answer);
    return is_yes;
}

size_t confirm_number(const struct output *output, const char *question, size_t max)
{
    char *answer = read_answer(output, question, "its number"), *end = NULL;

    if (answer == NULL) return 0;
    const unsigned long number = strtoul(answer, &end, 10);
    const bool is_valid = strcmp(end, "\n") == 0 && number <= max;

    free(answer);
    return is_valid ? number : 0;
}

void confirm_offer(const struct output *output, struct command_context *context)
{
    context->ask = confirm_can_ask(output) ? ask : NULL;
}

enum tally_err confirm_changes(struct output *output, const struct tally_ask_result *dry_run)
{
    if (!dry_run->changes_approved || !confirm_can_ask(output) ||
        ask(output, "This changes another version, which is approved. Sign it?"))
        return TALLY_OK;
    return output_failf(output, TALLY_E_SIGNERS,
                        "nothing was signed, because the answer was not 'yes'");
}
