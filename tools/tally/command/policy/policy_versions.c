/* The text is made from the JSON, so both say the same. Nothing is printed unless the whole log
 * has passed the audit. */
#include "command/policy/policy_versions.h"

#include <jansson.h>
#include <string.h>

#include "auditor/explain/policy_history.h"
#include "auditor/explain/policy_lines.h"
#include "auditor/report/moment.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "command/options.h"

/* ---- rules as text ---- */

static const char *joined(struct cli *cli, const json_t *value)
{
    const char *text = json_is_string(value) ? json_string_value(value) : "";

    JSON_EACH (value, item)
        text = region_printf(cli->region, "%s%s%s", text, item_at == 0 ? "" : ", ",
                             json_string_value(item));
    return text;
}

/* Returns the lines that name a rule and say what it matches, as an array that the command
 * keeps. */
static json_t *heading_lines(struct cli *cli, const json_t *rule)
{
    json_t *lines = cli_keep(cli, json_array()), *names;
    const char *key;

    out_pushf(lines, "%lld %s: %s", out_number_in(rule, "id"), out_text_in(rule, "effect"),
              out_text_in(rule, "name"));
    json_object_foreach(json_object_get(rule, "match"), key, names)
    {
        if (json_array_size(names) > 0) out_pushf(lines, "  %s: %s", key, joined(cli, names));
    }
    return lines;
}

/* If the text abbreviates the clause's items, this adds those of the member `list`. */
static void print_clause(struct cli *cli, const char *sign, const json_t *clause,
                         const char *list)
{
    const bool truncated = out_true_in(clause, "truncated");

    cli_line(cli, "", "%s clause: %s%s", sign, out_text_in(clause, "text"),
             truncated ? "... (truncated)" : "");
    if (!policy_lines_abbreviates(clause)) return;
    JSON_EACH (json_object_get(clause, list), item)
        cli_line(cli, "", "%s   %s", sign, json_string_value(item));
}

static void print_rules(struct cli *cli, const char *label, const json_t *rules)
{
    JSON_EACH (rules, rule) {
        const json_t *lines = heading_lines(cli, rule);

        JSON_EACH (lines, line)
            cli_line(cli, line_at == 0 ? label : "", "%s", json_string_value(line));
        JSON_EACH (json_object_get(rule, "clauses"), clause)
            print_clause(cli, " ", clause, "items");
    }
}

/* Prints what the other side lacks after the sign, and returns whether there is anything. */
static bool print_side(struct cli *cli, const char *sign, const json_t *rule,
                       const json_t *other)
{
    const json_t *lines = heading_lines(cli, rule), *others = heading_lines(cli, other);
    bool differs = false;

    JSON_EACH (lines, line) {
        const char *text = json_string_value(line);

        if (out_has(others, line)) continue;
        cli_line(cli, "", "%s %s", sign, text + strspn(text, " "));
        differs = true;
    }
    JSON_EACH (json_object_get(rule, "clauses"), clause) {
        if (!out_true_in(clause, "changed")) continue;
        print_clause(cli, sign, clause, "changed_items");
        differs = true;
    }
    return differs;
}

static void print_changed(struct cli *cli, const json_t *pair)
{
    const json_t *before = json_object_get(pair, "before"),
                 *after = json_object_get(pair, "after");

    cli_line(cli, "changed", "%s",
             json_string_value(json_array_get(heading_lines(cli, after), 0)));
    const bool removed = print_side(cli, "-", before, after),
               added = print_side(cli, "+", after, before);

    if (!removed && !added) cli_line(cli, "", "  only the order of its clauses differs");
}

static void print_changes(struct cli *cli, const json_t *changes)
{
    const json_t *added = json_object_get(changes, "added"),
                 *removed = json_object_get(changes, "removed"),
                 *changed = json_object_get(changes, "changed");

    if (json_is_null(changes)) {
        cli_line(cli, "changes", "this is the first version");
        return;
    }
    cli_line(cli, "changes",
             "compared with version %lld, rules added: %zu, removed: %zu, changed: %zu",
             out_number_in(changes, "against"), json_array_size(added),
             json_array_size(removed), json_array_size(changed));
    JSON_EACH (json_object_get(changes, "settings"), one) {
        cli_line(cli, "changed", "%s", out_text_in(one, "setting"));
        cli_line(cli, "", "- %s", joined(cli, json_object_get(one, "before")));
        cli_line(cli, "", "+ %s", joined(cli, json_object_get(one, "after")));
    }
    print_rules(cli, "added", added);
    print_rules(cli, "removed", removed);
    JSON_EACH (changed, pair) print_changed(cli, pair);
}

/* ---- versions as text ---- */

static void print_version(struct cli *cli, const json_t *version)
{
    cli_line(cli, "version", "%lld of the policy %s, digest %s",
             out_number_in(version, "version"), out_text_in(version, "name"),
             out_text_in(version, "digest"));
    cli_line(cli, "published", "%s by %s, in record %lld", out_text_in(version, "published"),
             out_actor(out_text_in(version, "actor")), out_number_in(version, "index"));
    JSON_EACH (json_object_get(version, "periods"), period) {
        const char *until = out_text_or_null(period, "until");

        cli_line(cli, "in force", "from %s %s%s", out_text_in(period, "from"),
                 until == NULL ? "onwards" : "until ", until == NULL ? "" : until);
    }
    if (out_is(version, "state", "pending"))
        cli_line(cli, "pending", "it is due at %s", out_text_in(version, "due"));
    if (out_is(version, "state", "never_in_force"))
        cli_line(cli, "in force", "never; it was due at %s", out_text_in(version, "due"));
    if (out_true_in(version, "compromised"))
        cli_line(cli, "warning", "its publication depends on a compromised key");
}

static void print_result(struct cli *cli, const json_t *result)
{
    const json_t *versions = json_object_get(result, "versions");

    JSON_EACH (versions, version) {
        print_version(cli, version);
        cli_printf(cli, "\n");
    }
    if (versions == NULL) {
        print_version(cli, result);
        cli_printf(cli, "\n");
        print_changes(cli, json_object_get(result, "changes"));
        cli_printf(cli, "\n");
        cli_line(cli, "setting", "keep_withdrawn: %s", out_text_in(result, "keep_withdrawn"));
        print_rules(cli, "rule", json_object_get(result, "rules"));
        cli_printf(cli, "\n");
    } else if (json_array_size(versions) == 0) {
        cli_line(cli, NULL, "no policy has been published");
    }
    cli_line(cli, "as of", "%s", out_text_in(result, "as_of"));
    if (!json_is_null(json_object_get(result, "unproven")))
        cli_line(cli, "unproven", "%s", out_text_in(result, "unproven"));
}

/* ---- the command ---- */

struct question {
    bool has_time;
    uint64_t time_ms;
    uint64_t asked_ms; /* the wall time before the log was opened */
};

static enum tally_err read_question(struct cli *cli, struct question *ret_question)
{
    static const char *const choices[] = {"index", "dry-run", "history", "version", "at", "on"};
    struct tally_diag diag = {""};
    size_t count = 0;

    for (size_t i = 0; i < COUNT(choices); i++) count += cli_any(cli, choices[i]);
    if (cli_any(cli, "against") && !cli_any(cli, "version", "at", "on"))
        return cli_invalid(cli, "--against needs --version, --at or --on");
    if (count != 1 || cli->arguments_count > 0) return cli_invalid(cli, POLICY_EXPLAIN_CHOICES);
    if (!cli_flag(cli, "from-log"))
        return cli_invalid(cli,
                           "the versions of a policy are in a ledger; add --from-log=DIR|URL");
    options_warn_of_minutes(cli, "at");
    const enum tally_err err =
        report_moment_read("--", cli_text(cli, "at"), cli_text(cli, "on"),
                           &ret_question->has_time, &ret_question->time_ms, &diag);

    if (cli_any(cli, "on")) ret_question->time_ms--; /* the last millisecond of that day */
    ret_question->asked_ms = clock_wall_ms();
    return err == TALLY_OK ? err : cli_fail(cli, err, &diag);
}

/* Returns why the result may not be the ledger's, or NULL. */
static const char *doubt(const struct source *source, const struct policy_history *history,
                         const struct question *question)
{
    if (source->trust == NULL)
        return "no trust file (--trust) was given, so the checkpoint's signatures were not "
               "verified";
    if (source->found.unwitnessed) return SOURCE_UNWITNESSED;
    if (question->has_time && question->time_ms > history->known_ms)
        return "the log ends before the requested time, so a later record may put another "
               "version in force";
    return NULL;
}

static enum tally_err answer(struct cli *cli, const struct question *question,
                             const struct source *source, struct mirror_reader *reader,
                             json_t **ret_result, struct tally_diag *diag)
{
    struct policy_history history;
    enum tally_err err =
        policy_history_read(reader, source_is_current(source) ? question->asked_ms : 0,
                            cli->region, &history, diag);

    if (err != TALLY_OK) return err;
    const uint64_t version = question->has_time ? policy_history_at(&history, question->time_ms)
                                                : cli_number(cli, "version", 0);

    if (question->has_time && version == 0)
        return fail(diag, TALLY_E_NOT_FOUND,
                    "the log has no policy in force at %s; --history lists its versions",
                    OUT_TIME_MS(question->time_ms));
    if (version == 0)
        *ret_result = policy_history_json(&history);
    else
        err = policy_history_describe(&history, version, cli_number(cli, "against", 0),
                                      ret_result, diag);
    const char *why = doubt(source, &history, question);

    out_put(*ret_result, "unproven", why == NULL ? json_null() : json_string(why));
    return err == TALLY_OK && *ret_result == NULL ? TALLY_E_NO_MEMORY : err;
}

static enum tally_err read_log(struct cli *cli, const struct question *question,
                               struct source *source, json_t **ret_result)
{
    const struct mirror_options options = {.output = cli->output,
                                           .directory = cli_text(cli, "state"),
                                           .threads = options_threads(cli)};
    struct audit_result audit = {.err = TALLY_OK};
    struct mirror_reader *reader = NULL;
    struct mirror *mirror = NULL;

    if (options.directory == NULL)
        audit_note_length(cli->output, source->checkpoint.checkpoint.size);
    enum tally_err err = mirror_open(&options, &mirror, &audit.diag);

    if (err == TALLY_OK) err = mirror_update(mirror, source, &audit);
    if (err == TALLY_OK) err = mirror_reader_open(mirror, &reader, &audit.diag);
    if (err == TALLY_OK) err = answer(cli, question, source, reader, ret_result, &audit.diag);
    mirror_reader_close(reader);
    mirror_close(mirror);
    if (audit.err != TALLY_OK && !audit.unread)
        return cli_failf(cli, err, "cannot show a policy because the log failed the audit: %s",
                         audit.diag.text);
    return err == TALLY_OK ? err : cli_fail(cli, err, &audit.diag);
}

enum tally_err policy_versions_run(struct cli *cli)
{
    struct question question = {.has_time = false};
    struct source source = {0};
    json_t *result = NULL;
    enum tally_err err = read_question(cli, &question);

    if (err == TALLY_OK) err = options_open_log(cli, &source);
    if (err == TALLY_OK) err = source_require_witnessed(cli->output, &source);
    if (err == TALLY_OK) err = read_log(cli, &question, &source, &result);
    source_close(&source);
    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "json")) return out_json(cli->output, result);
    print_result(cli, cli_keep(cli, result));
    return TALLY_OK;
}
