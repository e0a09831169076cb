#include "governance/policy/licence.h"

#include <string.h>

/* The C library's functions depend on the locale, and a decision must not. */
static int lower(char c)
{
    return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
}

static bool is_word(struct bytes token, const char *word)
{
    if (strlen(word) != token.size) return false;
    for (size_t i = 0; i < token.size; i++)
        if (lower((char)token.data[i]) != lower(word[i])) return false;
    return true;
}

static bool is_listed(const struct policy_licence_list *list, struct bytes token)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (is_word(token, list->texts[i])) return true;
    return false;
}

/* ---- tokens ---- */

/* The next parenthesis or word; it is empty at the end of the text. */
static struct bytes next_token(const char **at)
{
    const char *start = *at + strspn(*at, " ");
    const size_t size = *start == '(' || *start == ')' ? 1 : strcspn(start, " ()");

    *at = start + size;
    return bytes_of(start, size);
}

/* May an identifier have the token's character at this position? */
static bool fits_identifier(struct bytes token, size_t at)
{
    const int c = lower((char)token.data[at]);

    if (c >= 'a' && c <= 'z') return true;
    if (c >= '0' && c <= '9') return true;
    if (at == 0) return false;
    if (c == '+') return at + 1 == token.size;
    return c == '-' || c == '.' || c == ':';
}

static bool is_identifier(struct bytes token)
{
    for (size_t i = 0; i < token.size; i++)
        if (!fits_identifier(token, i)) return false;
    return token.size > 0 && !is_word(token, "and") && !is_word(token, "or") &&
           !is_word(token, "with");
}

/* ---- expressions ---- */

/* The part of an expression that has been read, within one pair of parentheses. */
struct group {
    bool earlier; /* an alternative before the last OR is accepted */
    bool current; /* every operand since the last OR is accepted */
};

/* Read `A` or `A WITH B`. *token is its first token, and becomes the one after it. */
static bool read_licence(const struct policy_licence_list *list, const char **at,
                         struct bytes *token, struct group *group)
{
    if (!is_identifier(*token)) return false;
    const bool or_later = token->data[token->size - 1] == '+';

    if (!is_listed(list, *token) &&
        !(or_later && is_listed(list, bytes_of(token->data, token->size - 1))))
        group->current = false;
    *token = next_token(at);
    if (!is_word(*token, "with")) return true;
    *token = next_token(at);
    if (!is_identifier(*token)) return false;
    if (!is_listed(list, *token)) group->current = false;
    *token = next_token(at);
    return true;
}

/* Returns false if the text is not an expression. */
static bool evaluate(const struct policy_licence_list *list, const char *at, bool *ret_accepted)
{
    struct group groups[LICENCE_DEPTH_MAX + 1] = {{.current = true}}, *group = groups;

    for (;;) {
        struct bytes token = next_token(&at);

        for (; is_word(token, "("); token = next_token(&at)) {
            if (group == &groups[LICENCE_DEPTH_MAX]) return false;
            *++group = (struct group){.current = true};
        }
        if (!read_licence(list, &at, &token, group)) return false;
        for (; is_word(token, ")"); token = next_token(&at)) {
            if (group == groups) return false;
            if (!group->earlier && !group->current) group[-1].current = false;
            group--;
        }
        *ret_accepted = group->earlier || group->current;
        if (token.size == 0) return group == groups;
        if (is_word(token, "or"))
            *group = (struct group){.earlier = *ret_accepted, .current = true};
        else if (!is_word(token, "and"))
            return false;
    }
}

bool licence_valid(const char *text)
{
    const struct policy_licence_list none = {.count = 0};
    bool accepted;

    return evaluate(&none, text, &accepted);
}

bool licence_accepted(const struct policy_licence_list *list, const char *text)
{
    bool accepted = false;

    if (text[0] == '\0') return false;
    return is_listed(list, text_bytes(text)) || (evaluate(list, text, &accepted) && accepted);
}
