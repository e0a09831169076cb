/* The values of a parsed command line (cli.h). The parser has validated them, so these
 * functions assert instead of failing. */
#include <string.h>

#include "base/assert.h"
#include "base/os/clock.h"
#include "base/text/decimal.h"
#include "base/text/duration.h"
#include "base/text/moment.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "client/workflow/workflow.h"

/* Returns options_count if the command has no such option. */
static size_t find_option(const struct cli *cli, const char *name)
{
    size_t i = 0;

    while (i < cli->command->options_count && strcmp(cli->command->options[i].name, name) != 0)
        i++;
    return i;
}

bool cli_has(const struct cli *cli, const char *name)
{
    return find_option(cli, name) < cli->command->options_count;
}

static size_t option_position(const struct cli *cli, const char *name)
{
    ASSERT(cli_has(cli, name));
    return find_option(cli, name);
}

const char *cli_text(const struct cli *cli, const char *name)
{
    return cli->options[option_position(cli, name)].value;
}

const char *cli_text_or(const struct cli *cli, const char *name, const char *absent)
{
    return cli_flag(cli, name) ? cli_text(cli, name) : absent;
}

const char *cli_text_if_any(const struct cli *cli, const char *name)
{
    return cli_has(cli, name) ? cli_text(cli, name) : NULL;
}

void cli_default(struct cli *cli, const char *name, const char *value)
{
    const size_t position = option_position(cli, name);

    if (cli->options[position].value == NULL) cli->options[position].value = value;
}

bool cli_flag(const struct cli *cli, const char *name)
{
    return cli_text(cli, name) != NULL;
}

const char *cli_first_of(const struct cli *cli, const char *const *names)
{
    while (*names != NULL && cli_text_if_any(cli, *names) == NULL) names++;
    return *names;
}

enum tally_err cli_subject(struct cli *cli, enum event_subject_kind kind,
                           const char **ret_subject)
{
    const char *name = event_subject_word(kind), *text = cli_text_if_any(cli, name);
    char *subject = text == NULL ? NULL : arena_alloc(cli->arena, LIMIT_SUBJECT_SIZE + 1);

    *ret_subject = subject;
    if (text == NULL) return TALLY_OK;
    if (subject == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    return workflow_subject(&cli->context, name, kind, text, subject);
}

uint64_t cli_number(const struct cli *cli, const char *name, uint64_t absent)
{
    ASSERT(cli_has(cli, name));
    return context_number(&cli->context, name, absent);
}

bool cli_parse_duration(const struct cli_option *option, const char *text, uint64_t *ret_ms)
{
    if (decimal_parse(text, strlen(text), option->max, ret_ms))
        *ret_ms *= 1000;
    else if (!duration_parse(text, ret_ms))
        return false;
    return *ret_ms >= option->min * 1000 && *ret_ms <= option->max * 1000;
}

uint64_t cli_duration_ms(const struct cli *cli, const char *name, uint64_t absent_s)
{
    const struct cli_option *option = &cli->command->options[option_position(cli, name)];
    const char *text = cli_text(cli, name);
    uint64_t ms = absent_s * 1000;

    ASSERT(option->type == CLI_DURATION);
    if (text != NULL && !cli_parse_duration(option, text, &ms))
        UNREACHABLE("the parser validated the duration");
    return ms;
}

enum tally_err cli_time(struct cli *cli, const char *name, uint64_t *ret_time_ms)
{
    const char *text = cli_text(cli, name);
    const uint64_t now_ms = clock_wall_ms();
    uint64_t ms = 0;

    if (duration_parse(text, &ms))
        ms += now_ms;
    else if (!moment_parse(text, &ms))
        return cli_invalid(
            cli,
            "--%s=%s: the value must be a date such as 2027-12-31, or a duration "
            "from now such as 400d",
            name, text);
    if (ms <= now_ms)
        return cli_invalid(cli, "--%s=%s is in the past; give a time in the future", name,
                           text);
    *ret_time_ms = ms;
    return TALLY_OK;
}

void cli_begin(struct cli *cli)
{
    cli->output->json = cli_any(cli, "json");
    cli->output->quiet = cli_any(cli, "quiet");
    if (cli_any(cli, "verbose")) cli->output->verbose = true;
    output_begin(cli->output);
    cli->context = cli->output->reporter;
    cli->context.options = cli->options;
    cli->context.options_count = cli->command->options_count;
    cli->context.directory = cli->arguments[0];
}
