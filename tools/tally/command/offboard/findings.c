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

/* The summary counts the other steps. */
static bool is_shown(const struct offboard *offboard, const struct finding *finding)
{
    if (offboard->cli->output->verbose) return true;
    if (finding->state == FINDING_ALREADY || finding->is_standing) return false;
    return finding->state != FINDING_DONE || text_same(finding->what, "account") ||
           (finding->effects != NULL && !effects_none(finding->effects));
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
    if (!offboard->cli->output->json && !is_shown(offboard, &finding))
        out_put(object, "hidden", json_true());
    else if (finding.state < FINDING_DEPENDS && !offboard->cli->output->json)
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

static size_t count_done(const struct offboard *offboard, const char *what)
{
    size_t count = 0;

    JSON_EACH (offboard->findings[FINDING_DONE], each)
        count += text_same(out_text_in(each, "what"), what);
    return count;
}

/* Returns a text such as "1 key, 2 roles", which is empty if this run has revoked nothing. */
static const char *list_revoked(const struct offboard *offboard)
{
    static const char *const kinds[] = {"key", "role", "delegation", "token"};
    const char *list = "";

    for (size_t i = 0; i < COUNT(kinds); i++) {
        const size_t count = count_done(offboard, kinds[i]);

        if (count > 0)
            list = OFFBOARD_TEXT(offboard, "%s, %zu %s%s", list, count, kinds[i],
                                 count == 1 ? "" : "s");
    }
    if (count_done(offboard, "certificates") > 0)
        list = OFFBOARD_TEXT(offboard, "%s, reader certificates", list);
    else if (count_done(offboard, "revocation list") > 0)
        list = OFFBOARD_TEXT(offboard, "%s, reader certificates in readers.crl", list);
    return list[0] == '\0' ? list : list + strlen(", ");
}

static void print_summary(const struct offboard *offboard)
{
    const char *revoked = list_revoked(offboard);
    const bool is_new = json_array_size(offboard->findings[FINDING_DONE]) > 0;

    cli_line(offboard->cli, NULL,
             offboard->err != TALLY_OK ? "The offboarding of %s is not complete.%s%s%s%s"
             : is_new                  ? "Offboarded %s.%s%s%s%s"
                                       : "%s is already offboarded.%s%s%s%s",
             offboard->name,
             count_done(offboard, "suspension") > 0 ? " Recorded the suspension." : "",
             revoked[0] == '\0' ? "" : " Revoked: ", revoked, revoked[0] == '\0' ? "" : ".");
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
    if (!offboard->dry_run) print_summary(offboard);
    for (size_t i = FINDING_DEPENDS; i < FINDING_STATES; i++)
        JSON_EACH (offboard->findings[i], each)
            if (!out_true_in(each, "hidden")) print_finding(cli, state_words[i], each);
    if (!cli->output->verbose && json_array_size(offboard->findings[FINDING_DONE]) > 0)
        cli_line(cli, "unchecked",
                 "close any account of %s at your identity provider, and replace shared "
                 "credentials and root keys that %s had",
                 offboard->name, offboard->name);
    if (offboard->dry_run) cli_note(cli, "this was a dry run, so nothing was changed");
    return offboard->err;
}
