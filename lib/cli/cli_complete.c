#include "cli/cli_complete.h"

#include <ctype.h>
#include <string.h>

#include "base/text/text.h"
#include "cli/cli_context.h"
#include "cli/cli_help.h"

struct completion {
    FILE *out;
    const char *word;  /* the incomplete one */
    const char *typed; /* its end, with which a candidate must begin */
    size_t count;      /* of the candidates so far */
};

/* ---- values ------------------------------------------------------------------------------ */

/* A form in lower case, such as "proof|committed", lists the values itself. */
static const char *choices_of_form(const char *form, char to[WORKFLOW_WORDS_SIZE])
{
    struct text text = text_begin(to, WORKFLOW_WORDS_SIZE);

    if (form == nullptr || !islower((unsigned char)form[0]) || strchr(form, '|') == nullptr)
        return to;
    for (; *form != '\0'; form++) text_put(&text, *form == '|' ? ", " : "%c", *form);
    return to;
}

const char *cli_choices(const struct cli_command *command, const struct cli_option *option,
                        char to[WORKFLOW_WORDS_SIZE])
{
    const struct workflow *row = workflow_named(command->name);
    struct workflow_option own;

    for (size_t n = 0; row != nullptr && workflow_option_at(row, n, &own); n++)
        if (text_same(own.name, option->name) && own.field != nullptr &&
            own.field->form == FORM_ENUM)
            return workflow_words(event_payload(row->type), own.field, to);
    return choices_of_form(option->argument, to);
}

static void offer(struct completion *completion, const char *candidate, const char *description)
{
    if (!text_begins(candidate, completion->typed)) return;
    completion->count++;
    (void)fprintf(completion->out, "%.*s%s%s%s\n", (int)(completion->typed - completion->word),
                  completion->word, candidate, description == nullptr ? "" : "\t",
                  description == nullptr ? "" : description);
}

static void offer_each(struct completion *completion, const char *choices)
{
    char choice[CLI_SYNTAX_SIZE];

    while (text_part(&choices, choice, sizeof choice))
        offer(completion, choice + strspn(choice, " "), nullptr);
}

static void offer_files(const struct completion *completion)
{
    if (completion->count == 0) (void)fputs(CLI_COMPLETE_FILES "\n", completion->out);
}

static bool may_be_path(const char *form)
{
    static const char *const others[] = {"PATH", "PLAN", "SNAPSHOT", "NEW"};

    for (size_t i = 0; form != nullptr && i < COUNT(others); i++)
        if (strstr(form, others[i]) != nullptr) return true;
    return cli_takes_path(form);
}

static void offer_values(struct completion *completion, const struct cli_command *command,
                         const struct cli_option *option)
{
    char choices[WORKFLOW_WORDS_SIZE];

    if (option == nullptr || option->type == CLI_FLAG) return;
    const char *comma = strrchr(completion->typed, ',');

    if (comma != nullptr && strchr(option->argument, ',') != nullptr)
        completion->typed = comma + 1;
    offer_each(completion, cli_choices(command, option, choices));
    if (may_be_path(option->argument)) offer_files(completion);
}

/* ---- options ----------------------------------------------------------------------------- */

/* Returns the option that a word such as "--out" or "--out=x" names, or nullptr. */
static const struct cli_option *option_in(const struct cli_command *command, const char *word)
{
    char name[CLI_SYNTAX_SIZE];

    if (!text_begins(word, "--")) return nullptr;
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(word + 2, "="), word + 2);
    return cli_option_named(command, name);
}

static void offer_option(struct completion *completion, const struct cli_option *option)
{
    char word[CLI_SYNTAX_SIZE];

    (void)snprintf(word, sizeof word, "--%s%s", option->name,
                   option->type == CLI_FLAG ? "" : "=");
    offer(completion, word, option->text);
}

/* An option may appear only once, so those among the earlier `words` are left out. */
static void offer_options(struct completion *completion, const struct cli_command *command,
                          int count, const char *const *words)
{
    for (size_t i = 0; i < command->options_count; i++) {
        bool is_given = false;

        for (int k = 0; k < count; k++)
            is_given |= option_in(command, words[k]) == &command->options[i];
        if (!is_given) offer_option(completion, &command->options[i]);
    }
    if (cli_takes_context(command)) offer(completion, "--context=", "use these saved settings");
    if (cli_option_named(command, cli_verbose_option.name) == nullptr)
        offer_option(completion, &cli_verbose_option);
    offer(completion, "--help", "describe the command");
}

/* ---- commands ---------------------------------------------------------------------------- */

/* Does the n-th command stand for its first word? That is the command of one word, or else the
 * first of the group. */
static bool leads_group(size_t n, const char *word)
{
    const struct cli_command *own = cli_named(word);

    if (own != nullptr) return own == cli_command_at(n);
    for (size_t i = 0; i < n; i++)
        if (strncmp(cli_command_at(i)->name, cli_command_at(n)->name, strlen(word) + 1) == 0)
            return false;
    return true;
}

static void offer_first_words(struct completion *completion)
{
    const struct cli_command *command = nullptr;
    char word[CLI_SYNTAX_SIZE];

    for (size_t n = 0; (command = cli_command_at(n)) != nullptr; n++) {
        (void)snprintf(word, sizeof word, "%.*s", (int)strcspn(command->name, " "),
                       command->name);
        if (leads_group(n, word))
            offer(completion, word,
                  text_same(word, command->name) ? command->summary : nullptr);
    }
}

static void offer_subcommands(struct completion *completion, const char *group)
{
    const struct cli_command *command = nullptr;

    for (size_t n = 0; (command = cli_command_at(n)) != nullptr; n++)
        if (text_begins(command->name, group) && command->name[strlen(group)] == ' ')
            offer(completion, command->name + strlen(group) + 1, command->summary);
}

static void offer_topics(struct completion *completion)
{
    const struct cli_section *section = nullptr;

    offer_first_words(completion);
    for (size_t n = 0; (section = cli_section_at(n)) != nullptr; n++)
        if (section->topic != nullptr && !cli_is_group(section->topic))
            offer(completion, section->topic, section->title);
    offer_each(completion, "options, variables, exit-codes, rules, adverse");
}

/* `words` are the earlier ones after the command's name. */
static void offer_arguments(struct completion *completion, const struct cli_command *command,
                            int count, const char *const *words)
{
    char choices[WORKFLOW_WORDS_SIZE];

    if (text_same(command->name, "help") && count == 0) offer_topics(completion);
    if (text_same(command->name, "help") && count == 1) offer_subcommands(completion, words[0]);
    /* A bare tab after `evaluate` must not insert `retract`, its only subcommand. */
    if (count == 0 && completion->word[0] != '\0') offer_subcommands(completion, command->name);
    if (count == 0) offer_each(completion, choices_of_form(command->arguments, choices));
    if (may_be_path(command->arguments)) offer_files(completion);
}

static void complete_command(struct completion *completion, const struct cli_command *command,
                             int count, const char *const *words)
{
    const char *word = completion->word, *previous = count > 0 ? words[count - 1] : "";
    const struct cli_option *waiting =
        strchr(previous, '=') == nullptr ? option_in(command, previous) : nullptr;

    if (text_among("--", words, (size_t)count)) {
        offer_files(completion);
    } else if (waiting != nullptr && waiting->type != CLI_FLAG) {
        offer_values(completion, command, waiting);
    } else if (word[0] == '-' && strchr(word, '=') != nullptr) {
        completion->typed = strchr(word, '=') + 1;
        offer_values(completion, command, option_in(command, word));
    } else if (word[0] == '-') {
        offer_options(completion, command, count, words);
    } else {
        offer_arguments(completion, command, count, words);
    }
}

void cli_complete(int count, const char *const *words, FILE *out)
{
    if (count < 1) return;
    const int earlier = count - 1;
    struct completion completion = {out, words[earlier], words[earlier], 0};
    int name_words = 0;
    const struct cli_command *command = cli_find(earlier, words, &name_words);

    if (command != nullptr) {
        complete_command(&completion, command, earlier - name_words, words + name_words);
    } else if (earlier == 1) {
        offer_subcommands(&completion, words[0]);
    } else if (earlier == 0) {
        offer_first_words(&completion);
        if (words[0][0] == '-') offer_each(&completion, "--help, --version");
    }
}
