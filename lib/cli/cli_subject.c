/* Implements cli_subject.h.
 *
 * A file that has the subject's name is common, such as the key `bob` or the folder `loans`. It
 * therefore matters only to a command that could have read it, and never to a stop. */
#include "cli/cli_subject.h"

#include <ctype.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/text/text.h"
#include "cli/cli_help.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/subject_remedy.h"
#include "client/workflow/workflow.h"

struct subject {
    const char *option; /* NULL: the command has no subject that a name gives */
    enum event_subject_kind kind;
};

static struct subject subject_of(const struct cli_command *command)
{
    /* The commands that are not rows of the workflow table. */
    static const struct {
        const char *command;
        struct subject subject;
    } others[] = {
        {"console link", {"for", SUBJECT_PRINCIPAL}},
        {"delegation list", {"principal", SUBJECT_PRINCIPAL}},
        {"gateway token", {"name", SUBJECT_PRINCIPAL}},
        {"key invite", {"principal", SUBJECT_PRINCIPAL}},
        {"keygen", {"name", SUBJECT_PRINCIPAL}},
        {"principal offboard", {"principal", SUBJECT_PRINCIPAL}},
        {"principal onboard", {"principal", SUBJECT_PRINCIPAL}},
        {"recipe show", {"recipe", SUBJECT_RECIPE}},
    };

    for (size_t i = 0; i < COUNT(others); i++)
        if (text_same(others[i].command, command->name)) return others[i].subject;
    const struct workflow *row = workflow_named(command->name);
    const enum event_subject_kind kind =
        row == NULL ? SUBJECT_NONE : event_type_info(row->type)->subject;

    if (kind == SUBJECT_NONE || kind == SUBJECT_VERSION || kind == SUBJECT_ANY)
        return (struct subject){0};
    return (struct subject){event_subject_word(kind), kind};
}

const struct cli_option *cli_subject_option(const struct cli_command *command)
{
    const char *name = subject_of(command).option;

    for (size_t i = 0; name != NULL && i < command->options_count; i++)
        if (text_same(command->options[i].name, name)) return &command->options[i];
    return NULL;
}

const char *cli_subject_placeholder(const struct cli_command *command, char *to, size_t size)
{
    const struct cli_option *option = cli_subject_option(command);
    const bool is_evident = text_begins(command->name, option->name) ||
                            text_same(option->name, "for") ||
                            text_same(option->name, "request");

    (void)snprintf(to, size, "%s", is_evident ? option->argument : option->name);
    for (char *c = to; *c != '\0'; c++) *c = (char)toupper((unsigned char)*c);
    return to;
}

bool cli_subject_follows_version(const struct cli_command *command)
{
    const struct cli_option *version = cli_version_option(command);

    return subject_of(command).kind == SUBJECT_MODEL && version != NULL && version->required;
}

static bool is_name(const struct cli_command *command, const char *word)
{
    char subject[LIMIT_SUBJECT_SIZE + 1];

    if (text_same(command->name, "base status") && find_is_hub_id(word, false)) return true;
    return workflow_subject(&(struct command_context){0}, "", subject_of(command).kind, word,
                            subject) == TALLY_OK;
}

const char *cli_subject_remedy(const struct cli_command *command, const char *word,
                               char to[SPELLING_REMEDY_SIZE])
{
    return workflow_subject_remedy(subject_of(command).kind, word, to);
}

static bool is_root(const char *word)
{
    uint8_t root[TALLY_HASH_BYTES];

    return bytes_unhex(word, strlen(word), root, sizeof root);
}

/* Is `path` the file or folder `outer`, or below it? */
static bool is_within(const char *path, const char *outer)
{
    char real[PATH_MAX], real_outer[PATH_MAX];

    if (realpath(path, real) == NULL || realpath(outer, real_outer) == NULL) return false;
    return text_begins(real, real_outer) && strchr("/", real[strlen(real_outer)]) != NULL;
}

/* `tally policy publish small` must not publish the built-in policy in place of a file. */
static bool may_be_file_option(const struct cli *cli, const char *word)
{
    struct stat status;

    return cli_has(cli, "file") && !cli_flag(cli, "file") && stat(word, &status) == 0 &&
           !S_ISDIR(status.st_mode);
}

enum cli_subject_reading cli_subject_read(const struct cli *cli, const char *word,
                                          const char *next)
{
    const struct cli_command *command = cli->command;
    const struct cli_option *option = cli_subject_option(command);

    if (option == NULL || cli_flag(cli, option->name)) return CLI_SUBJECT_OTHER;
    const bool is_valid = is_name(command, word);
    const bool reads_folder =
        command->arguments != NULL && strstr(command->arguments, "DIR") != NULL;
    const bool is_artifact = reads_folder && (disk_exists(word) || is_root(word));

    if (command->arguments != NULL && next == NULL)
        return is_valid && !is_artifact ? CLI_SUBJECT_NAME : CLI_SUBJECT_OTHER;
    if (!is_valid) return CLI_SUBJECT_INVALID;
    /* Two folders, as from a pattern of the shell, are not a name and its folder. */
    if (is_artifact && !is_within(next, word)) return CLI_SUBJECT_PATH;
    return may_be_file_option(cli, word) ? CLI_SUBJECT_PATH : CLI_SUBJECT_NAME;
}
