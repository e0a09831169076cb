/* Prints the right command for a line that names a subject of another kind, as in
 * `tally revoke base/llama`, or that gives a sentence in place of a file.
 *
 * Three invariants protect a stop. A line that can work is never refused: base/llama may be the
 * version llama of a model named "base", so the ledger is asked first, and any doubt lets the
 * command run. The advice never looks stronger than it is: a route whose command does
 * something else than the user's verb says so. And it permits nothing that the user has not
 * asked for: `hold release m/1` must not end a quarantine. Nothing is recorded here. */
#include <ctype.h>
#include <string.h>

#include "base/text/text.h"
#include "cli/cli_complete.h"
#include "cli/cli_help.h"
#include "client/workflow/defaults/defaults.h"
#include "command/options.h"
#include "command/shell_word.h"

enum { TIMEOUT_MS = 3000 };

/* ---- routes ------------------------------------------------------------------------------ */

struct route {
    const char *from; /* the typed commands, separated by commas */
    enum event_subject_kind kind;
    const char *to;
    const char *status; /* the value of --status, or nullptr */
    const char *with;   /* the route applies only if this option was typed; or nullptr */
    const char *caveat; /* how `to` differs from what was asked for, or nullptr */
    bool needs_kind;    /* the route does not apply to a bare name */
};

#define PAUSE "quarantine,dataset quarantine,principal suspend"
#define END   "revoke,retire,withdraw,dataset withdraw,recipe withdraw,model archive"

/* The first route that fits counts. */
static const struct route routes[] = {
    {PAUSE, SUBJECT_VERSION, .to = "quarantine"},
    {PAUSE, SUBJECT_MODEL, .to = "quarantine"},
    {PAUSE, SUBJECT_BASE, .to = "quarantine"},
    {PAUSE, SUBJECT_DATASET, .to = "dataset quarantine"},
    {PAUSE, SUBJECT_PRINCIPAL, .to = "principal suspend"},

    {"withdraw", SUBJECT_DATASET, .to = "dataset withdraw",
     .caveat = "this records that people withdrew their consent; for another cause, use 'tally "
               "dataset quarantine'"},
    {END, SUBJECT_DATASET, .to = "dataset quarantine",
     .caveat = "a quarantine lasts until its release; if people withdrew their consent, use "
               "'tally dataset withdraw'"},
    {"revoke", SUBJECT_BASE, .to = "base status", .status = "revoked"},
    {END, SUBJECT_BASE, .to = "base status", .status = "revoked",
     .caveat = "this revokes the base; to only advise against it, give --status=deprecated"},
    {END, SUBJECT_RECIPE, .to = "recipe withdraw",
     .caveat = "the versions that the recipe has approved keep running"},
    {END, SUBJECT_PRINCIPAL, .to = "role revoke", .with = "role"},
    {END, SUBJECT_PRINCIPAL, .to = "key revoke", .with = "public-key"},
    {END, SUBJECT_PRINCIPAL, .to = "principal suspend",
     .caveat = "a suspension lasts until it is ended; for somebody who leaves, use 'tally "
               "principal offboard'"},
    {"retire", SUBJECT_MODEL, .to = "model archive",
     .caveat = "this cannot be undone, and stops no version that has served; to stop one, give "
               "'tally retire' that version"},
    {"retire", SUBJECT_ENDPOINT, .to = "deploy retire",
     .caveat = "this only records that a version is no longer live there, and stops nothing"},
    {"model archive", SUBJECT_VERSION, .to = "retire",
     .caveat = "this ends the version's use everywhere, and cannot be undone"},

    {"deprecate", SUBJECT_BASE, .to = "base status", .status = "deprecated"},

    /* A route to a permission only adds the subject's kind to the typed verb. */
    {"release", SUBJECT_BASE, .to = "release"},
    {"release", SUBJECT_DATASET, .to = "dataset release"},
    {"release", SUBJECT_HOLD, .to = "hold release", .needs_kind = true},
    {"approve", SUBJECT_RECIPE, .to = "recipe approve", .needs_kind = true},
};

/* The kinds for which a bare name is looked up. */
static const enum event_subject_kind named_kinds[] = {
    SUBJECT_MODEL,    SUBJECT_BASE,        SUBJECT_DATASET, SUBJECT_PRINCIPAL, SUBJECT_CODE,
    SUBJECT_ENDPOINT, SUBJECT_ENVIRONMENT, SUBJECT_RECIPE,  SUBJECT_HOLD,      SUBJECT_INCIDENT,
};

/* `list` has commas between its items, and may have spaces after them. */
static bool is_listed(const char *list, const char *wanted)
{
    char item[CLI_SYNTAX_SIZE];

    while (text_part(&list, item, sizeof item))
        if (text_same(item + strspn(item, " "), wanted)) return true;
    return false;
}

static bool has_routes(const char *command)
{
    for (size_t i = 0; i < COUNT(routes); i++)
        if (is_listed(routes[i].from, command)) return true;
    return false;
}

static enum event_subject_kind kind_of_command(const char *name)
{
    return event_type_info(workflow_named(name)->type)->subject;
}

/* ---- the line as it was typed ------------------------------------------------------------ */

struct line {
    struct cli *cli;
    enum event_subject_kind kind; /* that the command takes */
    struct tally_option *options; /* without defaults; a flag has no value */
    uint32_t options_count;
    const char **arguments;
    uint32_t arguments_count;
    bool has_run; /* the command has run, and failed */
};

static struct line read_line(struct cli *cli, int count, const char *const *words)
{
    struct line line = {.cli = cli, .kind = kind_of_command(cli->command->name)};

    for (int i = 0; i < count; i++) {
        if (text_same(words[i], "--")) continue;
        if (!text_begins(words[i], "--")) {
            REGION_APPEND(cli->region, line.arguments, line.arguments_count, words[i]);
            continue;
        }
        char *value = region_strdup(cli->region, words[i] + strlen("--"));
        const char *name = strsep(&value, "=");
        const struct cli_option *known = cli_option_named(cli->command, name);
        const bool takes_value =
            text_same(name, "context") || (known != nullptr && known->type != CLI_FLAG);
        const bool is_split = value == nullptr && takes_value && i + 1 < count;
        const struct tally_option option = {name, is_split ? words[++i] : value};

        REGION_APPEND(cli->region, line.options, line.options_count, option);
    }
    return line;
}

static const char *typed_value(const struct line *line, const char *name)
{
    for (uint32_t i = 0; i < line->options_count; i++)
        if (text_same(line->options[i].name, name)) return line->options[i].value;
    return nullptr;
}

static const char *with_option(struct region *region, const char *command, const char *name,
                               const char *value)
{
    return region_printf(region, "%s --%s%s%s", command, name, value == nullptr ? "" : "=",
                         value == nullptr ? "" : shell_word(region, value));
}

/* ---- the other command ------------------------------------------------------------------- */

static bool carries_over(const struct route *route, const struct tally_option *typed)
{
    const struct cli_command *to = cli_named(route->to);
    const struct cli_option *option = cli_option_named(to, typed->name);
    char choices[WORKFLOW_WORDS_SIZE];

    if (option == nullptr) return workflow_word_in("context verbose", typed->name);
    if (route->status != nullptr && workflow_word_in("cause status", typed->name))
        return false; /* only a quarantine of a base has a cause */
    if ((option->type == CLI_FLAG) != (typed->value == nullptr)) return false;
    return cli_choices(to, option, choices)[0] == '\0' || is_listed(choices, typed->value);
}

/* Adds a placeholder for each value that the user has yet to choose, and lists the choices. */
static const char *with_missing(const struct line *line, const struct route *route,
                                const char *command)
{
    struct cli *cli = line->cli;
    const struct cli_command *to = cli_named(route->to);
    char choices[WORKFLOW_WORDS_SIZE];

    for (size_t i = 1; i < to->options_count; i++) { /* the first one is the subject */
        const struct cli_option *option = &to->options[i];
        const struct tally_option typed = {option->name, typed_value(line, option->name)};
        const bool takes_text =
            option->unless != nullptr && text_same(option->unless[0], "comment");

        if (option->variable != nullptr ||
            (typed.value != nullptr && carries_over(route, &typed)))
            continue;
        if (takes_text && !cli_any(cli, "comment", "comment-file"))
            command = with_option(cli->region, command, "comment", "TEXT");
        if (!option->required || text_same(option->name, "status")) continue;
        char *placeholder = region_strdup(cli->region, option->name);

        for (char *c = placeholder; *c != '\0'; c++) *c = (char)toupper((unsigned char)*c);
        command = with_option(cli->region, command, option->name, placeholder);
        if (cli_choices(to, option, choices)[0] != '\0')
            cli_note(cli, "%s is one of %s", placeholder, choices);
    }
    return command;
}

/* An ordinary revocation would leave the signatures of a stolen key valid. */
static bool reports_compromise(const struct route *route, const struct tally_option *typed)
{
    return text_same(route->to, "key revoke") &&
           (text_begins(typed->name, "compromise") ||
            (text_same(typed->name, "cause") && typed->value != nullptr &&
             strstr(typed->value, "compromise") != nullptr));
}

static const char *with_options(const struct line *line, const struct route *route,
                                const char *command)
{
    struct cli *cli = line->cli;
    const char *cause = typed_value(line, "cause");
    const bool comments_cause = route->status != nullptr && cause != nullptr &&
                                !cli_any(cli, "comment", "comment-file");

    if (route->status != nullptr)
        command = with_option(cli->region, command, "status", route->status);
    if (comments_cause) command = with_option(cli->region, command, "comment", cause);
    for (uint32_t i = 0; i < line->options_count; i++) {
        const struct tally_option *typed = &line->options[i];

        if (text_same(typed->name, event_subject_word(line->kind))) continue;
        if (carries_over(route, typed))
            command = with_option(cli->region, command, typed->name, typed->value);
        else if (reports_compromise(route, typed))
            command = with_option(cli->region, command, "compromised-since", "TIME");
        else if (cli_option_named(cli_named(route->to), typed->name) == nullptr)
            cli_note(cli, "the next command has no --%s, which is left out", typed->name);
    }
    return with_missing(line, route, command);
}

static struct route route_for(const struct line *line, const char *typed, const char *subject)
{
    const enum event_subject_kind kind = event_subject_kind(subject, nullptr);
    const char *name = line->cli->command->name;

    for (size_t i = 0; i < COUNT(routes); i++)
        if (routes[i].kind == kind && is_listed(routes[i].from, name) &&
            (!routes[i].needs_kind || text_same(typed, subject)) &&
            (routes[i].with == nullptr || typed_value(line, routes[i].with) != nullptr))
            return routes[i];
    const bool only_lacks_prefix =
        line->kind == SUBJECT_ANY || (line->kind == SUBJECT_VERSION && kind == SUBJECT_MODEL);

    return (struct route){.kind = kind, .to = only_lacks_prefix ? name : nullptr};
}

static const char *noun_of(struct region *region, enum event_subject_kind kind)
{
    const char *word = kind == SUBJECT_DATASET ? "data set" : event_subject_word(kind);

    if (kind == SUBJECT_CODE) return word;
    return region_printf(region, "%s %s", strchr("aeio", word[0]) != nullptr ? "an" : "a",
                         word);
}

/* `subject` is registered, and `typed` is how the line names it. */
static void advise(const struct line *line, const char *typed, const char *subject)
{
    struct cli *cli = line->cli;
    const struct route route = route_for(line, typed, subject);
    const char *name = text_last_segment(subject);

    cli_note(cli, "%s is %s, but this command takes %s%s", typed,
             noun_of(cli->region, route.kind),
             line->kind == SUBJECT_ANY ? "a whole subject" : noun_of(cli->region, line->kind),
             line->has_run ? "" : "; nothing was recorded");
    if (route.to == nullptr) {
        cli_note(cli, "next: %s",
                 options_repeat_connection(
                     cli, region_printf(cli->region, "tally show %s", subject)));
        return;
    }
    const enum event_subject_kind taken = kind_of_command(route.to);

    if (route.kind == SUBJECT_MODEL && taken == SUBJECT_VERSION) {
        cli_note(cli, "each version needs its own command; 'tally list %s' lists them", name);
        subject = region_printf(cli->region, "%s/VERSION", name);
    } else if (route.kind == taken && name[0] != '-') {
        subject = taken == SUBJECT_VERSION ? typed : name;
    }
    if (route.caveat != nullptr) cli_note(cli, "%s", route.caveat);
    cli_note(cli, "next: %s",
             with_options(line, &route,
                          region_printf(cli->region, "tally %s %s", route.to, subject)));
}

/* ---- a subject of another kind ----------------------------------------------------------- */

/* Returns the subject of this kind for which `text` can stand, or nullptr. */
static const char *read_as(struct region *region, enum event_subject_kind kind,
                           const char *text)
{
    char *subject = region_alloc(region, LIMIT_SUBJECT_SIZE + 1);
    const enum tally_err err =
        workflow_subject(&(struct command_context){}, "", kind, text, subject);

    return err == TALLY_OK ? subject : nullptr;
}

static enum tally_err look_up(struct cluster cluster, const char *subject)
{
    struct found_subject found;

    if (subject == nullptr) return TALLY_E_NOT_FOUND;
    return find_subject(cluster, subject, &found, &(struct tally_diag){""});
}

/* Advises on each registered subject that `text` can name. Returns whether there is one. */
static bool advise_all(const struct line *line, struct cluster cluster, const char *text)
{
    struct region *region = line->cli->region;
    const char *whole = event_subject_kind(text, nullptr) == SUBJECT_NONE ? nullptr : text;
    const char *subjects[COUNT(named_kinds) + 2] = {whole};
    bool advised = false;

    if (whole == nullptr || strchr(text, '/') == strrchr(text, '/'))
        subjects[1] = read_as(region, SUBJECT_VERSION, text);
    for (size_t i = 0; whole == nullptr && i < COUNT(named_kinds); i++)
        subjects[2 + i] = read_as(region, named_kinds[i], text);
    for (size_t i = 0; i < COUNT(subjects); i++) {
        if (look_up(cluster, subjects[i]) != TALLY_OK) continue;
        advise(line, i == 1 && whole != nullptr ? subjects[i] : text, subjects[i]);
        advised = true;
    }
    return advised;
}

/* Can the command take `text` as it is, whatever the ledger has? */
static bool is_plainly_meant(const struct line *line, const char *text)
{
    const char *name = line->cli->command->name;
    const enum event_subject_kind kind = event_subject_kind(text, nullptr);

    if (line->kind == SUBJECT_ANY) return strchr(text, '/') != nullptr;
    if (event_subject_fits(line->kind, kind)) return true;
    if (kind == SUBJECT_BASE && workflow_word_in("quarantine release evaluate", name))
        return true; /* they have their own answer for a base */
    if (line->kind == SUBJECT_BASE && find_is_hub_id(text, false)) return true;
    if (text_same(name, "run start")) return true; /* its MODEL/RUN is not registered yet */
    /* `alias set` and `deploy retire` take a version beside their subject. */
    if (line->kind != SUBJECT_VERSION && cli_version_option(line->cli->command) != nullptr &&
        read_as(line->cli->region, SUBJECT_VERSION, text) != nullptr)
        return kind == SUBJECT_NONE || kind == SUBJECT_VERSION;
    return kind == SUBJECT_NONE && read_as(line->cli->region, line->kind, text) != nullptr;
}

/* A bare name is looked up as other kinds only after the command has failed. */
static int redirect_subject(const struct line *line)
{
    struct cli *cli = line->cli;
    const char *option = typed_value(line, event_subject_word(line->kind));
    const char *text =
        option == nullptr && line->arguments_count == 1 ? line->arguments[0] : option;
    struct tally_client *client = nullptr;

    if (text == nullptr || cli->command->arguments != nullptr || !cli_any(cli, "cluster"))
        return 0;
    const char *own = read_as(cli->region, line->kind, text);

    if (line->has_run ? strchr(text, '/') != nullptr || !has_routes(cli->command->name)
                      : is_plainly_meant(line, text))
        return 0;
    struct cluster_options options = options_cluster(cli);

    options.timeout_ms = TIMEOUT_MS;
    if (cluster_connect(&options, false, &client, &(struct tally_diag){""}) != TALLY_OK)
        return 0;
    const bool advised = look_up(cluster_of(client), own) == TALLY_E_NOT_FOUND &&
                         advise_all(line, cluster_of(client), text);

    cluster_calls->close(client);
    if (!advised) return 0;
    /* These are the statuses with which the parser or the command would fail. */
    if (own != nullptr) return TALLY_E_NOT_FOUND;
    return option != nullptr ? TALLY_E_INVALID : CLI_USAGE;
}

/* ---- a sentence in place of a file ------------------------------------------------------- */

/* "my report.pdf" is a mistyped path, and must not become the report. */
static bool is_sentence(const char *text)
{
    const char *space = strrchr(text, ' '), *dot = strrchr(text, '.');

    return space != nullptr && !disk_exists(text) && strchr(space, '/') == nullptr &&
           (dot == nullptr || dot < space || dot[1] == '\0');
}

static void redirect_sentence(const struct line *line)
{
    struct cli *cli = line->cli;
    const char *note = cli_has(cli, "reason") ? "reason" : "comment", *mistaken = nullptr;
    const char *command = region_printf(cli->region, "tally %s", cli->command->name);

    if (!cli_has(cli, note) || cli_any(cli, note)) return;
    for (uint32_t i = 0; i < line->arguments_count; i++)
        command = region_printf(cli->region, "%s %s", command,
                                shell_word(cli->region, line->arguments[i]));
    for (uint32_t i = 0; i < line->options_count; i++) {
        const struct tally_option *typed = &line->options[i];
        const struct cli_option *option = cli_option_named(cli->command, typed->name);
        const bool is_text = mistaken == nullptr && option != nullptr &&
                             !cli_is_common(option) && text_same(option->argument, "FILE") &&
                             !text_same(option->name, "list") && is_sentence(typed->value);

        if (is_text) mistaken = typed->name;
        command = with_option(cli->region, command, is_text ? note : typed->name, typed->value);
    }
    if (mistaken == nullptr) return;
    cli_note(cli, "--%s takes a file, and --%s takes the text itself", mistaken, note);
    cli_note(cli, "next: %s", command);
}

/* ---- the parser's hook ------------------------------------------------------------------- */

/* `tally list bases` looks for a model of that name. */
static void redirect_list(struct cli *cli)
{
    const struct cli_command *meant =
        cli->arguments_count == 1 ? cli_guess(cli->arguments[0], "list") : nullptr;

    if (meant != nullptr) cli_note(cli, "did you mean 'tally %s'?", meant->name);
}

int cli_redirect(struct cli *cli, int count, const char *const *words, enum tally_err err)
{
    if (err == TALLY_E_NOT_FOUND && text_same(cli->command->name, "list")) redirect_list(cli);
    if (workflow_named(cli->command->name) == nullptr) return 0;
    struct line line = read_line(cli, count, words);

    line.has_run = err != TALLY_OK;
    if (err == TALLY_E_NOT_FOUND || err == TALLY_E_IO) redirect_sentence(&line);
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND && err != TALLY_E_DENIED) return 0;
    return redirect_subject(&line);
}
