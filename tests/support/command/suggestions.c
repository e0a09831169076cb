#include "support/command/suggestions.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "cli/cli_help.h"

enum { LINE_SIZE = 1024, WORDS_MAX = 64 };

static bool has_option(const struct cli_command *command, const char *name)
{
    const size_t size = strcspn(name, "=");

    for (size_t i = 0; i < command->options_count; i++)
        if (text_word_in(command->options[i].name, name, size)) return true;
    return text_word_in("context help verbose", name, size);
}

/* `start` follows "tally ". */
static bool is_valid(const char *start)
{
    const int size = (int)strcspn(start, "'\"`\n;|");
    const char *words[WORDS_MAX];
    char line[LINE_SIZE], *rest = nullptr;
    int count = 0, named = 0;

    (void)snprintf(line, sizeof line, "%.*s", size, start);
    for (char *word = strtok_r(line, " ,", &rest); word != nullptr && count < WORDS_MAX;
         word = strtok_r(nullptr, " ,", &rest))
        words[count++] = word;
    if (count == 0 || !islower((unsigned char)words[0][0])) return true;
    const struct cli_command *command = cli_find(count, words, &named);

    if (command == nullptr)
        return cli_is_group(words[0]) && (count == 1 || !islower((unsigned char)words[1][0]));
    for (int i = named; i < count && !text_word_in("-- tally", words[i], strlen(words[i])); i++)
        if (text_begins(words[i], "--") && !has_option(command, words[i] + 2)) return false;
    return true;
}

const char *suggestions_find_invalid(const char *text)
{
    for (const char *at = text; (at = strstr(at, "tally ")) != nullptr; at++) {
        const bool is_quoted = at > text && at[-1] == '\'';
        const bool follows_colon = at > text + 1 && text_begins(at - 2, ": ");

        if ((is_quoted || follows_colon) && !is_valid(at + strlen("tally "))) return at;
    }
    return nullptr;
}
