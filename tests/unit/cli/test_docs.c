/* Goal: every command that a page names exists, with the options that it is shown with. Method:
 * all `tally ...` of README.md and docs/ against the table of commands. */
#include <check.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/file.h"
#include "cli/cli.h"
#include "cli/cli_help.h"
#include "support/check_main.h"

enum { PAGE_SIZE_MAX = 1024 * 1024, LINE_SIZE = 1024 };

static uint32_t checked; /* commands that were found in pages */

/* The command with the longest name that the text begins with; NULL: there is none. */
static const struct cli_command *command_of(const char *text)
{
    const struct cli_command *command = NULL, *found = NULL;

    if (strncmp(text, "whoami", strlen("whoami")) == 0) text = "key show";
    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++) {
        const size_t size = strlen(command->name);

        if (strncmp(text, command->name, size) == 0 &&
            (text[size] == '\0' || text[size] == ' ') &&
            (found == NULL || size > strlen(found->name)))
            found = command;
    }
    return found;
}

/* "report", or "report KIND": all commands of a group are meant. */
static bool is_group(const char *text)
{
    char word[LINE_SIZE];

    snprintf(word, sizeof word, "%.*s", (int)strcspn(text, " "), text);
    text += strlen(word);
    return cli_is_group(word) && (*text == '\0' || (text[1] >= 'A' && text[1] <= 'Z'));
}

static void check_options(const char *page, const struct cli_command *command, char *text)
{
    char *rest = NULL;

    for (char *word = strtok_r(text, " ", &rest); word != NULL;
         word = strtok_r(NULL, " ", &rest)) {
        bool found = strcmp(word, "--help") == 0 || strcmp(word, "--verbose") == 0;

        if (strncmp(word, "--", 2) != 0) continue;
        word[strcspn(word, "=")] = '\0';
        for (size_t i = 0; i < command->options_count; i++)
            found = found || strcmp(word + 2, command->options[i].name) == 0;
        ck_assert_msg(found, "%s: 'tally %s' has no %s", page, command->name, word);
    }
}

/* What stands behind "tally ". */
static void check_text(const char *page, const char *text, size_t size)
{
    const struct cli_command *command;
    char line[LINE_SIZE];

    ck_assert_uint_lt(size, sizeof line);
    snprintf(line, sizeof line, "%.*s", (int)size, text);
    command = command_of(line);
    ck_assert_msg(command != NULL || is_group(line) || line[0] == '-',
                  "%s: there is no 'tally %s'", page, line);
    if (command == NULL) return;
    check_options(page, command, line);
    checked++;
}

static void check_page(const char *page)
{
    static const char begin[] = "`tally ";
    struct tally_diag diag = {""};
    uint8_t *data = NULL;
    size_t size = 0;

    ck_assert_msg(file_read(page, PAGE_SIZE_MAX, &data, &size, &diag) == TALLY_OK, "%s",
                  diag.text);
    for (const char *at = (const char *)data; (at = strstr(at, begin)) != NULL;) {
        at += strlen(begin);
        check_text(page, at, strcspn(at, "`"));
    }
    free(data);
}

START_TEST(commands)
{
    const char *source = getenv("TALLY_SOURCE_DIR");
    char pattern[4096];
    glob_t pages;

    if (source == NULL) source = ".";
    snprintf(pattern, sizeof pattern, "%s/docs/*.md", source);
    ck_assert_int_eq(glob(pattern, 0, NULL, &pages), 0);
    snprintf(pattern, sizeof pattern, "%s/docs/*/*.md", source);
    ck_assert_int_eq(glob(pattern, GLOB_APPEND, NULL, &pages), 0);
    for (size_t i = 0; i < pages.gl_pathc; i++) check_page(pages.gl_pathv[i]);
    globfree(&pages);
    snprintf(pattern, sizeof pattern, "%s/README.md", source);
    check_page(pattern);
    ck_assert_uint_gt(checked, 40);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("docs");
    TCase *all = tcase_create("all");

    tcase_add_test(all, commands);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
