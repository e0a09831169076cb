#include "server/api/member_words.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "output/out.h"

struct phrase {
    const char *flags, *members;
};

/* Replaces the phrases that begin in the first `size` bytes. The first matching one wins. */
static json_t *reword(const char *text, size_t size, const struct phrase *phrases)
{
    for (size_t at = 0; at < size; at++)
        for (const struct phrase *phrase = phrases; phrase->flags != NULL; phrase++) {
            const size_t end = at + strlen(phrase->flags);

            if (strncmp(text + at, phrase->flags, end - at) != 0) continue;
            json_t *rest = reword(text + end, size > end ? size - end : 0, phrases);
            json_t *whole = rest == NULL
                                ? NULL
                                : json_sprintf("%.*s%s%s", (int)at, text, phrase->members,
                                               json_string_value(rest));

            json_decref(rest);
            return whole;
        }
    return json_string(text);
}

json_t *member_words_remedy(const char *text)
{
    static const struct phrase phrases[] = {
        {"with --key and --with=NAME; the owner of --key",
         "as a draft's 'signers'; the 'actor'"},
        {"with --with=NAME:responsibility",
         "through a draft's 'signers' with the 'meaning' responsibility"},
        {"with --with=FILE.pub", "through a draft's 'signers'"},
        {"with --with=NAME", "through a draft's 'signers'"},
        {"(--with=NAME)", "(through a draft's 'signers')"},
        {"by passing --key=OLD", "as the first of a draft's 'signers'"},
        {"with --as-root", "on the command line"},
        {"the command with another --out", "the request with another 'event_id'"},
        {"with --uses", "in 'uses'"},
        {"with --commitments", "in 'commitments'"},
        {"such as --expires=90d", "such as 'expires' = 90d"},
        {"without --strict", "without 'strict'"},
        {NULL, NULL}};

    return text == NULL ? NULL : reword(text, strlen(text), phrases);
}

json_t *member_words_denial(const char *text)
{
    static const struct phrase phrases[] = {
        {"register its files again with --licence", "register its files again with 'licence'"},
        {"so evaluate with --tested-on", "so evaluate with 'tested-on'"},
        {"thresholds; evaluate with --result", "thresholds; evaluate with 'result'"},
        {"give one with --recipe", "give one with 'recipe'"},
        {"register it with --run", "register it with 'run'"},
        {NULL, NULL}};
    /* A licence or the name of a metric follows one of these. Other names have no spaces. */
    static const char *const before_users_text[] = {" '", "in suite ", "in the suite ",
                                                    " failed the "};

    if (text == NULL) return NULL;
    size_t size = strlen(text);

    for (size_t i = 0; i < COUNT(before_users_text); i++) {
        const char *found = strstr(text, before_users_text[i]);

        if (found != NULL && (size_t)(found - text) < size) size = (size_t)(found - text);
    }
    return reword(text, size, phrases);
}

json_t *member_words_remark(const char *text)
{
    static const char start[] = "the activation ends the deployment of ";
    static const struct phrase phrases[] = {{"; --add (", "; 'add' ("}, {NULL, NULL}};

    if (text == NULL) return NULL;
    return reword(text, text_begins(text, start) ? strlen(text) : 0, phrases);
}

json_t *member_words_rules(json_t *rules)
{
    JSON_EACH (rules, rule)
        out_put(rule, "remedy", member_words_remedy(out_text_or_null(rule, "remedy")));
    return rules;
}
