/* Tests that the error for an invalid value names the option, and that a denial names the
 * subject that it is about. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "client/workflow/workflow.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"

static void setup(void)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
}

static char message[1024];

static void say(void *context, enum tally_err err, const char *text)
{
    (void)context;
    (void)err;
    (void)snprintf(message, sizeof message, "%s", text);
}

/* Return a value that the field cannot hold, or NULL for a file, a hash or a number. */
static const char *invalid_value(const struct event_field *field)
{
    static char long_text[8 * LIMIT_TEXT_SIZE];

    if (field->form == FORM_TEXT) return memset(long_text, 'x', sizeof long_text - 1);
    if (field->form == FORM_SUBJECT) return "a,b c"; /* also invalid as a list */
    return field->form == FORM_SEGMENT || field->form == FORM_SCOPE || field->form == FORM_ENUM
               ? "a,b,c"
               : NULL;
}

START_TEST(every_field_names_its_option)
{
    const struct command_context context = {.say = say};
    const struct workflow *row = NULL;
    struct workflow_option option;

    for (size_t n = 0; (row = workflow_row(n)) != NULL; n++) {
        struct workflow_run run = {
            .context = &context, .row = row, .fields = event_payload(row->type)};

        for (size_t i = 0; workflow_option_at(row, i, &option); i++) {
            const char *text = option.field == NULL ? NULL : invalid_value(option.field);
            json_t *value = NULL;

            if (text == NULL) continue;
            const bool parsed =
                option.field->form == FORM_SUBJECT || option.field->form == FORM_ENUM;

            ck_assert_msg(workflow_value(&run, option.field, option.name, text, &value) ==
                              (parsed ? TALLY_E_INVALID : TALLY_E_MALFORMED),
                          "%s --%s", row->name, option.name);
            ck_assert_msg(strstr(message, option.name) == message + strlen("--"), "%s",
                          message);
        }
    }
}
END_TEST

static const char *const invalid[][2] = {
    {"role grant --principal=ann --role=a,b,c",
     "tally role grant: --role=a,b,c: the option accepts one value, not a list; give one value "
     "in each command\n"},
    {"role grant --principal=ann --role=Author", "--role=Author: the value must be 1 to 64 "},
    {"role grant --principal=ann --role=author --scope=m",
     "--scope=m: the value must be a subject or its leading segments"},
    {"request --version=m/1 --environment=production,staging",
     "--environment=production,staging: the option accepts one value"},
    {"register --model=m --version=2 --base=b --run=a,b a", "--run=a,b is not a valid name"},
};

START_TEST(invalid_values)
{
    cli_as("admin", TALLY_E_MALFORMED, invalid[_i][0]); /* the released exit status */
    ck_assert_ptr_null(strstr(cli_run_err, "malformed"));
    cli_must_say(invalid[_i][1]);
}
END_TEST

static const struct {
    const char *who, *line, *text;
} denials[] = {
    {"ann", "model create --model=m --owner=ann --risk-tier=low",
     "model/m is already registered"},
    {"ann", "register --model=m --version=1 --base=b a",
     "model/m/version/1 is already registered"},
    {"ann", "model update --model=m --owner=ghost",
     "principal/ghost is not a registered principal"},
    {"ann", "register --model=n --version=1 --base=b a", "model/n does not exist"},
    {"admin", "role grant --principal=ghost --role=author",
     "principal/ghost is not registered"},
    {"admin", "endpoint register --endpoint=g --environment=moon --kind=online",
     "environment/moon is not registered"},
    {"ann", "request --version=m/1 --environment=moon", "environment/moon is not registered"},
};

START_TEST(a_denial_names_the_subject)
{
    char line[256];

    cli_as(denials[_i].who, TALLY_E_DENIED, denials[_i].line);
    if (strstr(denials[_i].text, "/version/") != NULL)
        cli_must_say("m/1 is already registered"); /* only JSON names a version in full */
    else
        cli_must_say(denials[_i].text);
    (void)snprintf(line, sizeof line, "%s --json", denials[_i].line);
    cli_as(denials[_i].who, TALLY_E_DENIED, line);
    cli_must_print(denials[_i].text);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli values");
    TCase *table = tcase_create("table");
    TCase *ledger = tcase_create("ledger");

    tcase_add_test(table, every_field_names_its_option);
    suite_add_tcase(suite, table);
    tcase_add_checked_fixture(ledger, setup, team_close);
    tcase_add_loop_test(ledger, invalid_values, 0, (int)COUNT(invalid));
    tcase_add_loop_test(ledger, a_denial_names_the_subject, 0, (int)COUNT(denials));
    suite_add_tcase(suite, ledger);
    return check_main(suite);
}
