/* The output of `tally principal offboard`. */
#include <jansson.h>
#include <string.h>

#include "auditor/status/effects.h"
#include "base/text/text.h"
#include "command/offboard/offboard.h"

static const char *const state_words[FINDING_STATES] = {
    [FINDING_DONE] = "done",           [FINDING_ALREADY] = "already",
    [FINDING_PLANNED] = "planned",     [FINDING_DEPENDS] = "depends",
    [FINDING_UNCHECKED] = "unchecked", [FINDING_LEFT] = "left",
};

static void print_finding(struct cli *cli, const char *label, const json_t *finding)
{
    const json_t *effects = json_object_get(finding, "effects");
    const char *command = out_text_or_null(finding, "command");

    cli_line(cli, label, "%s", out_text_in(finding, "text"));
    if (command != NULL) cli_line(cli, "", "  %s", command);
    if (effects != NULL && !effects_none(effects)) effects_print(cli->output, effects);
    (void)fflush(cli->output->out);
}

/* A path need not be UTF-8, and its finding must not be lost. */
static void put_text(struct offboard *offboard, json_t *object, const char *key,
                     const char *text)
{
    if (text == NULL) return;
    char *copy = region_strdup(offboard->region, text);

    if (!bytes_utf8(text, strlen(text)))
        for (char *c = copy; *c != '\0'; c++)
            if ((uint8_t)*c > '~') *c = '?';
    out_set_text(object, key, copy);
}

void offboard_add(struct offboard *offboard, struct finding finding)
{
    json_t *object = json_pack("{s:s}", "what", finding.what);

    put_text(offboard, object, "name", finding.name);
    put_text(offboard, object, "text", finding.text);
    put_text(offboard, object, "command", finding.command);
    put_text(offboard, object, "pending", finding.pending);
    if (finding.index != 0) out_put(object, "index", out_json_number(finding.index));
    out_put(object, "effects", json_incref(finding.effects));
    if (finding.state == FINDING_LEFT && offboard->err == TALLY_OK) offboard->err = finding.err;
    if (finding.state < FINDING_DEPENDS && !offboard->cli->output->json)
        print_finding(offboard->cli, state_words[finding.state], object);
    out_push(offboard->findings[finding.state], object);
}

bool offboard_has_read(struct offboard *offboard, const char *what, enum tally_err err,
                       const struct tally_diag *diag)
{
    if (err == TALLY_OK) return true;
    OFFBOARD_ADD(
        offboard, FINDING_LEFT, "ledger",
        .text = OFFBOARD_TEXT(offboard, "cannot read the ledger's %s: %s", what, diag->text),
        .command = offboard->again, .err = err);
    return false;
}

enum tally_err offboard_finish(struct offboard *offboard)
{
    struct cli *cli = offboard->cli;

    if (cli->output->json) {
        json_t *result = json_pack("{s:s, s:b, s:b}", "principal", offboard->subject, "dry_run",
                                   offboard->dry_run, "complete",
                                   !offboard->dry_run && offboard->err == TALLY_OK);

        for (size_t i = 0; i < FINDING_STATES; i++)
            out_put(result, state_words[i], json_incref(offboard->findings[i]));
        const enum tally_err err = out_json(cli->output, result);

        return err == TALLY_OK ? offboard->err : err;
    }
    for (size_t i = FINDING_DEPENDS; i < FINDING_STATES; i++)
        JSON_EACH (offboard->findings[i], each) print_finding(cli, state_words[i], each);
    if (offboard->dry_run) cli_note(cli, "this was a dry run, so nothing was changed");
    return offboard->err;
}
