/* `tally enforcement`: changes an enforcement file, and says what its gates will do.
 *
 * It is used during outages, so it needs no ledger, trust file or key. What it prints comes
 * from reading the file afterwards, with the gates' own parser. */
#include <jansson.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/duration.h"
#include "cli/cli.h"
#include "command/enforcement/mode_file.h"
#include "command/enforcement/mode_lines.h"

#define TEMPORARY_MS_MAX (UINT64_C(365) * 24 * 3600 * 1000)

static const char *const effects[] = {
    [TALLY_ENFORCE] = "run only models with a yes, and stop them in an outage after the "
                      "maximum age",
    [TALLY_FAIL_OPEN] = "block after a no, but run other models in an outage; a gate needs a "
                        "cache and the nodes' addresses for that",
    [TALLY_REPORT] = "run every model, even a revoked one, and log those without a yes",
};

struct request {
    struct schedule_line line; /* the one to set, if it has a mode */
    bool end;                  /* of the temporary mode */
};

/* The file at one moment. */
struct reading {
    uint8_t *data; /* malloc'd; NULL if the file cannot be read */
    size_t size;
    enum tally_err err; /* TALLY_OK if gates can use the file */
    struct tally_diag why;
    struct mode_lines lines; /* without a temporary mode that has ended */
};

/* ---- reading ---- */

static void read_file(const char *path, struct reading *ret_reading)
{
    const uint64_t now_ms = clock_wall_ms();
    struct reading found = {.data = NULL};
    struct schedule schedule = {.permanent = TALLY_ENFORCE};

    found.err = file_read(path, SCHEDULE_SIZE_MAX, &found.data, &found.size, &found.why);
    if (found.err == TALLY_OK) {
        const struct bytes content = bytes_of(found.data, found.size);

        found.err = schedule_read(&schedule, TALLY_ENFORCE, content, &found.why);
        found.lines = mode_lines_read(content, now_ms);
    }
    if (found.lines.temporary.until_ms <= now_ms)
        found.lines.temporary = (struct schedule_line){.has_mode = false};
    *ret_reading = found;
}

static const char *state_of(const struct reading *reading)
{
    if (reading->err == TALLY_OK) return "valid";
    if (reading->err == TALLY_E_NOT_FOUND) return reading->data == NULL ? "missing" : "empty";
    return reading->err == TALLY_E_IO ? "unreadable" : "invalid";
}

/* Returns the line that applies now. It has no mode if the file does not decide. */
static struct schedule_line in_effect(const struct reading *reading)
{
    if (reading->err != TALLY_OK) return (struct schedule_line){.has_mode = false};
    return reading->lines.temporary.has_mode ? reading->lines.temporary
                                             : reading->lines.permanent;
}

/* ---- changing ---- */

static enum tally_err parse_request(struct cli *cli, struct request *ret_request)
{
    const char *duration = cli_text(cli, "for");
    struct request request = {.line.has_mode = cli->arguments_count > 0,
                              .end = cli_flag(cli, "end")};
    uint64_t duration_ms = 0;

    if (request.line.has_mode && !schedule_parse_mode(cli->arguments[0], &request.line.mode))
        return cli_usage(cli, "'%.60s' is not a mode; use enforce, fail-open or report",
                         cli->arguments[0]);
    if (duration != NULL && request.end)
        return cli_usage(cli, "give either --for or --end, but not both");
    if (duration != NULL && !request.line.has_mode)
        return cli_usage(cli, "--for needs a mode, as in 'fail-open --for=4h'");
    /* Other options take a bare number as seconds, which would end the mode by surprise. */
    if (duration != NULL && (!duration_parse(duration, &duration_ms) || duration_ms < 1000 ||
                             duration_ms > TEMPORARY_MS_MAX))
        return cli_usage(cli, "--for=%.60s: give a duration from 1s to 365d, such as 4h",
                         duration);
    if (duration != NULL)
        request.line.until_ms = (clock_wall_ms() + duration_ms + 999) / 1000 * 1000;
    *ret_request = request;
    return TALLY_OK;
}

static struct mode_lines apply(const struct request *request, struct mode_lines lines)
{
    if (request->line.has_mode && request->line.until_ms == 0) lines.permanent = request->line;
    if (request->line.until_ms != 0) lines.temporary = request->line;
    /* A gate treats a file without any mode as lost, and might keep the temporary mode. */
    if (request->end && lines.permanent.has_mode) lines.temporary.has_mode = false;
    if (request->end) lines.temporary.until_ms = clock_wall_ms() / 1000 * 1000;
    return lines;
}

static enum tally_err write_request(const struct mode_file *file, const struct request *request,
                                    const struct reading *before, struct tally_diag *diag)
{
    const struct bytes content = bytes_of(before->data, before->size);
    const struct mode_lines wanted = apply(request, before->lines);
    uint8_t text[SCHEDULE_SIZE_MAX];
    size_t size = 0;

    if (before->err == TALLY_E_TOO_LARGE || before->lines.foreign)
        return fail(diag, TALLY_E_INVALID,
                    "%.100s does not look like an enforcement file, so it is unchanged; check "
                    "the path, or empty the file and try again",
                    file->path);
    if (before->data == NULL && before->err != TALLY_E_NOT_FOUND)
        return fail(diag, before->err, "%s", before->why.text);
    /* --end alone has nothing to do without a temporary mode, unless it repairs the file. */
    if (!request->line.has_mode && !before->lines.temporary.has_mode &&
        before->err != TALLY_E_MALFORMED)
        return TALLY_OK;
    if (!mode_lines_write(content, &wanted, text, &size))
        return fail(diag, TALLY_E_INVALID,
                    "%.140s would exceed 64 KiB, so it is unchanged; remove some comments",
                    file->path);
    return mode_file_write(file, bytes_of(text, size), diag);
}

/* Reads the file before and after the change. The caller frees both readings in any case. */
static enum tally_err change(struct cli *cli, const struct request *request,
                             struct reading *before, struct reading *after,
                             struct tally_diag *diag)
{
    struct mode_file file = {.fd = -1};
    enum tally_err err = mode_file_open(cli_text(cli, "enforcement-file"), &file, diag);

    if (err != TALLY_OK) return err;
    if (file.contended)
        cli_note(cli, "another process keeps the file locked; going on without the lock");
    if (file.fd >= 0)
        read_file(file.path, before);
    else
        *before = (struct reading){.err = TALLY_E_NOT_FOUND};
    err = write_request(&file, request, before, diag);
    if (err == TALLY_OK) read_file(file.path, after);
    mode_file_close(&file);
    return err;
}

/* ---- printing ---- */

static void warn(json_t *warnings, const char *kind, json_t *text)
{
    out_push_pack(warnings, "{s:s, s:o}", "kind", kind, "text", text);
}

/* `before` is NULL if the command only shows the file. */
static json_t *warnings_of(const char *path, const struct request *request,
                           const struct reading *before, const struct reading *after)
{
    const struct schedule_line now = in_effect(after), permanent = after->lines.permanent;
    const struct schedule_line earlier = before == NULL ? now : in_effect(before);
    const bool below_permanent = permanent.has_mode && now.mode < permanent.mode;
    const bool below_earlier = earlier.has_mode && now.mode < earlier.mode;
    json_t *warnings = json_array();
    struct stat status;

    if (now.until_ms != 0 && (below_permanent || below_earlier))
        warn(warnings, "stricter",
             json_sprintf(
                 "%s is stricter than the %s mode %s, and can stop running models; %s",
                 tally_enforcement_name(now.mode), below_permanent ? "permanent" : "previous",
                 tally_enforcement_name(below_permanent ? permanent.mode : earlier.mode),
                 below_permanent ? "--end undoes it" : "set that again to undo it"));
    if (now.until_ms != 0 && now.until_ms < earlier.until_ms)
        warn(warnings, "ends_sooner",
             json_sprintf("this replaces %s until %s, and ends sooner; set that again if the "
                          "outage lasts",
                          tally_enforcement_name(earlier.mode),
                          OUT_TIME_S(earlier.until_ms / 1000)));
    if (now.until_ms != 0 && request->line.has_mode && request->line.until_ms == 0)
        warn(warnings, "temporary_remains",
             json_string("the temporary mode still takes precedence; --end ends it"));
    if (before != NULL && before->data == NULL && after->data != NULL)
        warn(warnings, "created",
             json_string("the file did not exist; only gates that have this path follow it"));
    if (before != NULL && before->err == TALLY_E_MALFORMED)
        warn(
            warnings, "repaired",
            json_sprintf("the file was invalid, and has been repaired (%s)", before->why.text));
    if (after->data != NULL && stat(path, &status) == 0 && (status.st_mode & S_IROTH) == 0)
        warn(warnings, "restricted",
             json_sprintf("the file has the permissions %03o; make sure that the gates' users "
                          "can read it",
                          (unsigned)(status.st_mode & 0777)));
    return warnings;
}

static void print_mode(struct cli *cli, const char *label, struct schedule_line line)
{
    const char *name = tally_enforcement_name(line.mode);

    if (!line.has_mode)
        cli_line(cli, label, "the stricter of each gate's starting and last permanent mode");
    else if (line.until_ms == 0)
        cli_line(cli, label, "%s, with no end", name);
    else
        cli_line(cli, label, "%s until %s", name, OUT_TIME_S(line.until_ms / 1000));
}

static void print_text(struct cli *cli, const struct reading *before,
                       const struct reading *after)
{
    const struct schedule_line now = in_effect(after), then = after->lines.permanent;

    const bool is_change = before != NULL;

    if (!is_change || cli->output->verbose)
        cli_line(cli, "file", "%s", cli_text(cli, "enforcement-file"));
    if (is_change && cli->output->verbose && before->err == TALLY_OK)
        print_mode(cli, "before", in_effect(before));
    if (after->err != TALLY_OK) {
        cli_line(cli, state_of(after), "%s", after->why.text);
        cli_line(cli, "gates", "use the stricter of their starting and their last mode%s",
                 after->err == TALLY_E_NOT_FOUND
                     ? ""
                     : "; a running gate keeps a temporary fail-open until its end");
        return;
    }
    print_mode(cli, "mode", now);
    if (now.has_mode) cli_line(cli, "gates", "%s", effects[now.mode]);
    if (now.until_ms == 0) return;
    print_mode(cli, "then", then);
    if (then.has_mode && (!is_change || cli->output->verbose))
        cli_line(cli, "gates", "%s", effects[then.mode]);
}

static const char *name_or_null(struct schedule_line line)
{
    return line.has_mode ? tally_enforcement_name(line.mode) : NULL;
}

/* Returns the exit status. */
static enum tally_err print(struct cli *cli, const struct request *request,
                            const struct reading *before, const struct reading *after)
{
    const char *path = cli_text(cli, "enforcement-file");
    json_t *warnings = cli_keep(cli, warnings_of(path, request, before, after));
    const struct schedule_line now = in_effect(after);
    const bool valid = after->err == TALLY_OK;
    enum tally_err err = TALLY_OK;

    if (cli_flag(cli, "json")) {
        err = cli_json(cli, "{s:s, s:s, s:s?, s:s?, s:o, s:s?, s:O}", "file", path, "state",
                       state_of(after), "fault", valid ? NULL : after->why.text, "mode",
                       name_or_null(now), "until", out_json_time_or_null(now.until_ms),
                       "permanent_mode", valid ? name_or_null(after->lines.permanent) : NULL,
                       "warnings", warnings);
    } else {
        print_text(cli, before, after);
        JSON_EACH (warnings, each) cli_line(cli, "warning", "%s", out_text_in(each, "text"));
    }
    if (err != TALLY_OK) return err;
    return after->err == TALLY_E_TOO_LARGE ? TALLY_E_MALFORMED : after->err;
}

static enum tally_err run(struct cli *cli)
{
    struct request request = {.end = false};
    struct reading before = {.data = NULL}, after = {.data = NULL};
    struct tally_diag diag = {""};
    enum tally_err err = parse_request(cli, &request);

    if (err != TALLY_OK) return err;
    const bool changes = request.line.has_mode || request.end;

    if (changes)
        err = change(cli, &request, &before, &after, &diag);
    else
        read_file(cli_text(cli, "enforcement-file"), &after);
    /* Another process has created the file first, so there is now a file to lock. */
    if (err == TALLY_E_CONFLICT) err = change(cli, &request, &before, &after, &diag);
    if (err == TALLY_OK)
        err = print(cli, &request, changes ? &before : NULL, &after);
    else
        err = cli_fail(cli, err, &diag);
    free(before.data);
    free(after.data);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("enforcement-file", "FILE", "the file that the gates follow", .required = true,
                .variable = "TALLY_ENFORCEMENT_FILE"),
    OPTION_TEXT("for", "DURATION", "make MODE temporary, for a time from now such as 4h"),
    OPTION_FLAG("end", "end the temporary mode now"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the file is not an enforcement file, and is unchanged"},
    {TALLY_E_MALFORMED, "the file to show is invalid"},
    {TALLY_E_NOT_FOUND, "the file is missing or names no mode, and no MODE was given"},
    {TALLY_E_IO, "the file cannot be read or written"},
};
const struct cli_command command_enforcement = {
    .name = "enforcement",
    .arguments = "[MODE]",
    CLI_OPTIONS(options),
    .summary = "show or switch the mode of running gates, without the ledger",
    .description =
        "Writes MODE, which is enforce, fail-open or report, to the enforcement file, and "
        "prints what gates will do. With --for, the mode is temporary: it replaces any other "
        "temporary mode, and gates return to the permanent one at its end. Without MODE and "
        "--end, the command only shows the file's effect.\n\n"
        "The file keeps its owner, group and permissions. A missing file is created, and an "
        "invalid one is repaired. The command needs no ledger, trust file or key, and does not "
        "contact the gates.",
    .examples =
        "tally enforcement report --enforcement-file=/etc/tally/enforcement\n"
        "tally enforcement fail-open --for=4h --enforcement-file=/etc/tally/enforcement\n"
        "tally enforcement --end --enforcement-file=/etc/tally/enforcement",
    CLI_EXITS(exits),
    .run = run,
};
