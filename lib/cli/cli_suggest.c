/* The part of cli_help.h that names the command or the option which a user may have meant.
 *
 * The words of other programs only lead to a suggestion. None of them runs a command. */
#include <stdlib.h>
#include <string.h>

#include "base/text/text.h"
#include "cli/cli_help.h"
#include "formats/event/event.h"
#include "output/likeness.h"

enum { SUGGESTIONS_MAX = 3, UNLIKE = 3 /* edits */ };

/* ---- a noun and a verb, such as "user add" ----------------------------------------------- */

struct meaning {
    const char *words;
    const char *meant; /* our own words, of which the first that gives a command counts */
};

static const struct meaning nouns[] = {
    {"user person people service account admin bot team", "principal"},
    {"env", "environment"},
    {"data", "dataset"},
    {"node member", "cluster"},
    {"permission", "role"},
    {"threshold rule", "policy"},
    {"approval", "report approvals"},
};
static const struct meaning verbs[] = {
    {"add create new register", "onboard,register,create,open,grant,place,enrol,add"},
    {"remove rm delete", "offboard,archive,revoke,remove"},
    {"disable block", "suspend,quarantine"},
    {"enable unblock", "reinstate,release"},
    {"edit change set", "update,export"},
    {"list ls show get", "list,export"},
};

static const char *meant_by(const struct meaning *table, size_t count, const char *word,
                            size_t size)
{
    for (size_t i = 0; i < count; i++)
        if (text_word_in(table[i].words, word, size)) return table[i].meant;
    return nullptr;
}

const struct cli_command *cli_named(const char *name)
{
    const struct cli_command *command = nullptr;

    for (size_t n = 0; (command = cli_command_at(n)) != nullptr; n++)
        if (text_same(command->name, name)) break;
    return command;
}

const struct cli_command *cli_guess(const char *noun, const char *verb)
{
    const size_t size = strlen(noun) - (text_ends(noun, "s") ? 1 : 0);
    const char *meant = meant_by(nouns, COUNT(nouns), noun, size);
    const char *actions = meant_by(verbs, COUNT(verbs), verb, strlen(verb));
    const bool lists = actions != nullptr && text_begins(actions, "list");
    char group[CLI_SYNTAX_SIZE], action[CLI_SYNTAX_SIZE], name[2 * CLI_SYNTAX_SIZE];

    (void)snprintf(group, sizeof group, "%.*s", (int)size, noun);
    if (lists && (text_same(group, "model") || text_same(group, "version")))
        return cli_named("list");
    if (lists && text_same(meant == nullptr ? group : meant, "role"))
        return cli_named("principal list");
    if (lists && meant != nullptr && cli_named(meant) != nullptr) return cli_named(meant);
    if (actions == nullptr) actions = verb;
    while (text_part(&actions, action, sizeof action)) {
        (void)snprintf(name, sizeof name, "%s %s", meant == nullptr ? group : meant, action);
        if (cli_named(name) != nullptr) return cli_named(name);
    }
    return nullptr;
}

static const struct cli_command *guess_phrase(const char *first, const char *second)
{
    if (second == nullptr || second[0] == '-')
        return cli_is_group(first) ? nullptr : cli_guess(first, "list");
    const struct cli_command *command = cli_guess(first, second);

    return command != nullptr ? command : cli_guess(second, first);
}

/* ---- a kind, a verb and a name, such as "base show llama" -------------------------------- */

static const struct phrase {
    const char *kinds; /* nullptr: every kind of subject */
    const char *verbs;
    const char *before, *after; /* the words around the subject */
} phrases[] = {
    {nullptr, "show get info inspect view describe", "show", ""},
    {nullptr, "log history", "log", ""},
    {"base dataset", "retract unregister", "retract", " --comment=TEXT"},
    {"base", "revoke", "base status", " --status=revoked"},
    {"base", "deprecate", "base status", " --status=deprecated"},
    {"base", "quarantine", "quarantine", " --cause=CAUSE"},
    {"base", "release", "release", " --comment=TEXT"},
};

/* Adds the suggestion, and returns whether there is one. `name` may be nullptr. */
static bool put_phrase(struct text *text, const char *noun, const char *verb, const char *name)
{
    const char *meant = meant_by(nouns, COUNT(nouns), noun, strlen(noun));
    const char *kind = meant == nullptr ? noun : meant;
    char prefix[CLI_SYNTAX_SIZE], sample[2 * CLI_SYNTAX_SIZE];

    (void)snprintf(prefix, sizeof prefix, "%s/", kind);
    (void)snprintf(sample, sizeof sample, "%sx", prefix);
    if (verb == nullptr || event_subject_kind(sample, nullptr) == SUBJECT_NONE) return false;
    if (name != nullptr && text_begins(name, prefix)) name += strlen(prefix);
    if (name == nullptr || name[0] == '-' || !event_segment_valid(name)) name = "NAME";
    for (const struct phrase *phrase = phrases; phrase < phrases + COUNT(phrases); phrase++) {
        if (!text_word_in(phrase->verbs, verb, strlen(verb)) ||
            (phrase->kinds != nullptr && !text_word_in(phrase->kinds, kind, strlen(kind))))
            continue;
        text_put(text, "; did you mean 'tally %s %s%s%s'?", phrase->before,
                 text_begins(phrase->before, kind) ? "" : prefix, name, phrase->after);
        return true;
    }
    return false;
}

/* ---- one word ---------------------------------------------------------------------------- */

/* The words that other programs use for a command. */
static const struct {
    const char *command, *words;
} synonyms[] = {
    {"list", "ls dir"},
    {"show", "info inspect view cat"},
    {"log", "history"},
    {"register", "push commit"},
    {"retire", "rm delete"},
    {"retract", "rm delete undo revert unregister"},
    {"deploy rollback", "revert"},
    {"approve", "vote"},
    {"evaluate", "eval"},
    {"override", "set"},
    {"pending", "expiring expires expiry todo inbox tasks"},
    {"report overdue", "expired"},
    {"key show", "who me id login"},
    {"completion", "completions autocomplete"},
};

/* Count the edits from `typed` to a command's name or its first word. The second word must
 * match exactly, and a word of the summary is a last resort. */
static size_t edits(const struct cli_command *command, const char *typed)
{
    char first[CLI_SYNTAX_SIZE];
    const size_t size = strcspn(command->name, " ");
    size_t least = text_distance(typed, command->name, UNLIKE);

    for (size_t i = 0; i < COUNT(synonyms); i++)
        if (text_same(synonyms[i].command, command->name) &&
            text_word_in(synonyms[i].words, typed, strlen(typed)))
            return 0;
    (void)snprintf(first, sizeof first, "%.*s", (int)size, command->name);
    least = text_distance(typed, first, least);
    if (command->name[size] == ' ' && text_same(typed, command->name + size + 1)) return 0;
    if (least < UNLIKE && 2 * least <= strlen(typed)) return least;
    return text_word_in(command->summary, typed, strlen(typed)) ? UNLIKE - 1 : UNLIKE;
}

const char *cli_unknown(const char *first, const char *second, const char *third,
                        char to[OUTPUT_MESSAGE_SIZE])
{
    const bool group = cli_is_group(first), both = group && second != NULL;
    const struct cli_command *command = guess_phrase(first, second);
    const struct cli_section *section = NULL;
    struct text text = text_begin(to, OUTPUT_MESSAGE_SIZE);
    char typed[CLI_SENTENCE_SIZE];
    size_t found = 0;

    (void)snprintf(typed, sizeof typed, "%s%s%s", first, both ? " " : "", both ? second : "");
    text_put(&text, "'%s' is not a command", typed);
    if (group)
        text_put(&text, "; 'tally help %s' lists the commands that start with '%s'", first,
                 first);
    else if (cli_section_named(first) != NULL)
        text_put(&text, "; 'tally help %s' lists that group", first);
    const bool has_name = third != NULL && third[0] != '-';

    if ((has_name || command == NULL) && put_phrase(&text, first, second, third)) return to;
    if (command != NULL) {
        text_put(&text, "; did you mean 'tally %s'?", command->name);
        return to;
    }
    if (cli_section_named(first) != NULL && !group) return to;
    for (size_t wanted = 0; wanted < UNLIKE && found == 0 && group == both; wanted++)
        for (size_t i = 0; (section = cli_section_at(i)) != NULL; i++)
            for (size_t n = 0; (command = cli_section_command(section, n)) != NULL; n++)
                if (edits(command, typed) == wanted && found++ < SUGGESTIONS_MAX)
                    text_put(&text, "%s 'tally %s'", found == 1 ? "; did you mean" : " or",
                             command->name);
    text_put(&text, "%s", found > 0 ? "?" : "");
    return to;
}

/* ---- options ----------------------------------------------------------------------------- */

/* Return the option that another word stands for, or NULL. Those for a server's TLS files look
 * more like --cert and --cert-key, which a server has too, but for its reader certificate. */
static const char *option_meant(const struct cli_command *command, const char *typed)
{
    static const struct meaning options[] = {
        {"certificate", "tls-cert"},
        {"certificate-key key", "tls-key"},
        {"reason message note m", "comment"},
        {"comment message note m", "reason"},
        {"compromised compromise", "compromised-since"},
    };
    static const struct meaning bounds[] = {{"since after start month year", "from"},
                                            {"until before end", "to"}};
    const char *bound = meant_by(bounds, COUNT(bounds), typed, strlen(typed));
    const struct cli_option *option = bound == NULL ? NULL : cli_option_named(command, bound);

    /* Elsewhere, --from and --to are stages or versions. */
    if (option != NULL && option->type != CLI_FLAG && text_ends(option->argument, "TIME"))
        return bound;
    for (size_t i = 0; i < COUNT(options); i++)
        if (text_word_in(options[i].words, typed, strlen(typed)) &&
            cli_option_named(command, options[i].meant) != NULL)
            return options[i].meant;
    return NULL;
}

/* Adds both ends of the interval if `option` is month=YYYY-MM, and returns whether it is. */
static bool put_month(struct text *text, const char *option)
{
    char year[sizeof "2026"], month[sizeof "03"];
    int size = 0;

    if (sscanf(option, "month=%4[0-9]-%2[0-9]%n", year, month, &size) != 2 ||
        size != (int)strlen("month=2026-03") || option[size] != '\0')
        return false;
    const unsigned long number = strtoul(month, NULL, 10);

    if (number < 1 || number > 12) return false;
    text_put(text, "; did you mean --from=%s-%s --to=%lu-%02lu?", year, month,
             strtoul(year, NULL, 10) + number / 12, number % 12 + 1);
    return true;
}

const char *cli_unknown_option(const struct cli_command *command, const char *word,
                               char to[OUTPUT_MESSAGE_SIZE])
{
    const char *name = word + strspn(word, "-");
    char typed[CLI_SYNTAX_SIZE];
    struct text text = text_begin(to, OUTPUT_MESSAGE_SIZE);

    (void)snprintf(typed, sizeof typed, "%.*s", (int)strcspn(name, "="), name);
    struct likeness likeness = {.typed = typed};

    for (size_t i = 0; i < command->options_count; i++)
        likeness_offer(&likeness, command->options[i].name);
    likeness_offer(&likeness, "help");
    likeness_offer(&likeness, "verbose");
    /* An option that exists was written with one dash. */
    const char *meant = likeness.exists ? typed : option_meant(command, typed);

    if (meant == NULL) meant = likeness.nearest;
    text_put(&text, "%s: no such option", word);
    if (text_same(meant, "from") && put_month(&text, name)) return to;
    if (meant[0] != '\0') text_put(&text, "; did you mean --%s?", meant);
    return to;
}
