/* The scan looks at each word once, and at no more than VALUE_MAX bytes of a value after it. */
#include "base/text/leak.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/count.h"
#include "base/text/text.h"

#define HEX     "0123456789abcdef"
#define UPPER   "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define LETTERS UPPER "abcdefghijklmnopqrstuvwxyz"
#define ALNUM   LETTERS "0123456789"
#define WORD    ALNUM "_-"
#define QUOTES  "\\\"'`" /* with the backslash that escapes one in JSON */
#define BLANKS  " \t\r\n"
#define LINKS   BLANKS QUOTES ":=,>|"

enum { TOKEN_MIN = 20, VALUE_MAX = 128 };

/* A token is one of the prefixes, followed by at least `min` characters of the alphabet. */
static const struct {
    const char *prefixes, *alphabet;
    size_t min;
    const char *kind;
} tokens[] = {
    {"hf_ api_org_ ", ALNUM, 30, "a Hugging Face token"},
    {"ghp_ gho_ ghu_ ghs_ ghr_ ", ALNUM, 36, "a GitHub token"},
    {"github_pat_ ", WORD, 60, "a GitHub token"},
    {"glpat- gldt- glrt- glptt- glcbt- ", WORD ".", 20, "a GitLab token"},
    {"AKIA ASIA ", UPPER "0123456789", 16, "an AWS access key"},
    {"AIza ya29. ", WORD, 35, "a Google key"},
    {"sk-proj- sk-svcacct- sk-admin- sk-ant- sk-or-v1- ", WORD, 32, "an API key"},
    {"sk- sk_live_ rk_live_ ", ALNUM, 20, "an API key"},
    {"gsk_ xai- pplx- r8_ ", ALNUM, 37, "an API key"},
    {"nvapi- lsv2_pt_ lsv2_sk_ wandb_v1_ ", WORD, 43, "an API key"},
    {"dapi ", HEX, 32, "a Databricks token"},
    {"xoxb- xoxp- xoxe- xapp- hooks.slack.com/services/ ", WORD "/", 32, "a Slack token"},
    {"pypi-AgE dckr_pat_ dckr_oat_ ", WORD, 27, "a token of a package registry"},
    {"npm_ ", ALNUM, 36, "a token of a package registry"},
    {"hvs. hvb. ", WORD, 90, "a Vault token"},
    {"eyJhbGci eyJ0eXAi eyJraWQi ", WORD ".", 80, "a JSON Web Token"},
    {"tally_ ", HEX, 64, "a Tally token"},
    {"tally_key. ", WORD "+/=.", 64, "a Tally token"},
    /* The last four are base64 for the beginnings of Tally's key file and of keys in PEM. */
    {"AGE-SECRET-KEY-1 dGFsbHkta2V5IHYx LS0tLS1CRUdJTiBQUklWQVRF LS0tLS1CRUdJTiBFQyBQUklW "
     "LS0tLS1CRUdJTiBSU0EgUFJJ ",
     ALNUM "+/=", 40, "a private key"},
};

/* Part of a text. In the lists that these functions take, each word ends with a space. */
struct span {
    const char *at;
    size_t size;
};

static struct span span_until(const char *at, const char *ends)
{
    size_t size = 0;

    while (size < VALUE_MAX && strchr(ends, at[size]) == NULL) size++;
    return (struct span){at, size};
}

enum place { WHOLE, AT_END, ANYWHERE };

static bool has_one_of(struct span text, enum place place, const char *words)
{
    for (size_t size; *words != '\0'; words += size + 1) {
        size = (size_t)(strchr(words, ' ') - words);
        if (size > text.size || (place == WHOLE && size < text.size)) continue;
        for (size_t i = place == AT_END ? text.size - size : 0; i + size <= text.size; i++)
            if (tolower((unsigned char)text.at[i]) == words[0] &&
                strncasecmp(text.at + i, words, size) == 0)
                return true;
    }
    return false;
}

/* Does the value stand for a credential that is elsewhere? */
static bool is_placeholder(struct span value)
{
    return value.size == 0 || strchr("$<{[(*", value.at[0]) != NULL ||
           (value.at[0] == '%' && !isdigit((unsigned char)value.at[1])) ||
           has_one_of(value, WHOLE,
                      "password passwd passphrase pass pwd token xxx xxxx xxxxx string "
                      "required optional hidden !vault !secret token-abc123 ") ||
           has_one_of(value, ANYWHERE,
                      "xxxxxx *** ... ${ {{ :// example your changeme placeholder os.environ "
                      "dummy arn:aws sha256: " LEAK_MARKER " ");
}

/* Does it have a long run of letters and digits, whose kinds alternate more than in a name? */
static bool is_random(struct span value)
{
    size_t changes = 0, run = 1, longest = 0;

    for (size_t i = 1; i < value.size; i++) {
        const unsigned char last = (unsigned char)value.at[i - 1];
        const unsigned char next = (unsigned char)value.at[i];

        run = isalnum(next) ? run + 1 : 0;
        if (run > longest) longest = run;
        if (run > 1 && (!isdigit(last) != !isdigit(next) || (islower(last) && isupper(next))))
            changes++;
    }
    return longest >= 10 && changes >= 3 && changes * 7 >= value.size;
}

/* ---- the kinds of credentials ------------------------------------------------------------ */

/* Each function returns the kind of the credential that `word` begins or announces, or NULL. */

static const char *find_token(struct span word, struct span *ret_value)
{
    if (word.size < TOKEN_MIN && word.at[word.size] != '.') return NULL;
    for (size_t i = 0; i < COUNT(tokens); i++)
        for (const char *at = tokens[i].prefixes; *at != '\0'; at = strchr(at, ' ') + 1) {
            if (at[0] != word.at[0] || strncmp(at, word.at, strcspn(at, " ")) != 0) continue;
            const char *body = word.at + strcspn(at, " ");
            size_t size = 0;

            while (size < tokens[i].min && body[size] && strchr(tokens[i].alphabet, body[size]))
                size++;
            if (size < tokens[i].min || is_placeholder((struct span){body, size})) continue;
            size = strspn(body, tokens[i].alphabet);
            *ret_value = (struct span){word.at, (size_t)(body - word.at) + size};
            ret_value->size += strspn(body + size, WORD);
            return tokens[i].kind;
        }
    return NULL;
}

/* `before` is the character before the word. */
static const char *find_private_key(struct span word, char before, struct span *ret_value)
{
    if (before == '\n' && text_begins(word.at, "seed ") && strspn(word.at + 5, HEX) == 64) {
        *ret_value = (struct span){word.at + 5, 64};
        return "a private key";
    }
    if (before != '-' || !text_begins(word.at, "BEGIN ")) return NULL;
    const struct span label = span_until(word.at, "-");
    const char *body = label.at + label.size + strspn(label.at + label.size, "-");
    const char *key = body + strspn(body, BLANKS "\\nr"); /* the line breaks may be escaped */

    if (memmem(label.at, label.size, " PRIVATE KEY", 12) == NULL ||
        strspn(body, BLANKS "\\") == 0 ||
        (*key != '\0' && is_placeholder(span_until(key, BLANKS))))
        return NULL;
    const char *end = strstr(body, "-----END");
    *ret_value = (struct span){body, end == NULL ? strlen(body) : (size_t)(end - body)};
    return "a private key";
}

static const char *find_url(struct span word, struct span *ret_value)
{
    const char *after = word.at + word.size;

    if (!text_begins(after, "://") && !text_begins(after, ":\\/\\/")) return NULL;
    const char *user = after + 1 + strspn(after + 1, "\\/");
    const size_t size = strcspn(user, BLANKS "/\\\"`");
    const char *host = memrchr(user, '@', size);

    if (host == NULL || text_begins(host, "@sha256")) return NULL; /* an image's digest */
    const char *colon = memchr(user, ':', (size_t)(host - user));
    if (colon != NULL) {
        *ret_value = (struct span){colon + 1, (size_t)(host - colon) - 1};
        if (!is_placeholder(*ret_value) && !has_one_of(*ret_value, WHOLE, "x-oauth-basic "))
            return "a password in a URL";
    }
    *ret_value = (struct span){user, strspn(user, ALNUM)};
    return ret_value->size >= 32 && is_random(*ret_value) ? "a token in a URL" : NULL;
}

/* Returns where the value of a setting begins, with its quote; or NULL if `at` assigns none. */
static const char *skip_assignment(const char *at, bool is_flag)
{
    const char *sign = at + strspn(at, QUOTES "] \t");

    if (text_begins(sign, ": str =")) sign += 6;
    if (*sign == ':' || *sign == '=' || (is_flag && text_begins(sign, ", \"")))
        return sign + 1 + strspn(sign + 1, " \t");
    return is_flag && *at == ' ' ? at + 1 : NULL;
}

/* People choose passwords and some keys. A token must look random: models have tokens too. */
static const char *find_setting(struct span name, char before, struct span *ret_value)
{
    const bool is_scheme = has_one_of(name, WHOLE, "bearer basic token login ");
    const char *at = skip_assignment(name.at + name.size, before == '-' || is_scheme);

    if (at == NULL || has_one_of(name, AT_END,
                                 "eos_token bos_token pad_token page_token "
                                 "existingsecret "))
        return NULL;
    const bool is_password = has_one_of(name, AT_END, "password passwd passphrase ");
    const bool is_key = has_one_of(name, AT_END,
                                   "secret apikey api_key api-key secretkey secret_key "
                                   "secret-key accesskey access_key access-key master_key ");
    if (!is_password && !is_key && !is_scheme &&
        !has_one_of(name, AT_END,
                    "token authorization _pass pwd accountkey account_key subscription-key "
                    "private_key wandb_key openai_key ") &&
        !(strchr("?&(", before) != NULL && has_one_of(name, AT_END, "sig signature key ")))
        return NULL;
    const size_t quotes = strspn(at, QUOTES);
    const struct span value = *ret_value =
        span_until(at + quotes, quotes > 0 ? BLANKS QUOTES : BLANKS QUOTES ",;&()[]{}<>");
    const char *end = value.at + value.size;

    if (value.size < 6 || is_placeholder(value)) return NULL;
    if (strchr(quotes > 0 ? " " : "([", *end) != NULL && *end != '\0') return NULL;
    /* Without quotes, a word is a variable, except in NAME=value and --name=value. */
    const bool literal =
        quotes > 0 || (at[-1] == '=' && (before == '-' || !islower((unsigned char)*name.at)));
    const bool is_name = span_until(value.at, "0123456789!#$%&*+=?@^~").size >= value.size;
    const bool is_word = span_until(value.at, "_./").size >= value.size;
    const bool chosen =
        is_name ? is_password && literal && is_word && islower((unsigned char)*value.at) &&
                      !has_one_of(value, ANYWHERE, "pass - ")
                : (is_password || (is_key && value.size >= 8)) && !strchr("/.~", *value.at) &&
                      (literal || is_word) &&
                      (is_password || span_until(value.at, LETTERS).size < value.size);

    if (!chosen && (value.size < (is_name && !literal ? 24 : 12) || !is_random(value)))
        return NULL;
    if (value.size == VALUE_MAX) ret_value->size += strcspn(end, BLANKS QUOTES);
    return is_password ? "a password" : "the value of a secret setting";
}

/* A random key may also be the next argument, on the next line, or in a member `value`. */
static const char *find_nearby(struct span name, struct span *ret_value)
{
    const char *at = name.at + name.size + strspn(name.at + name.size, LINKS);

    if (text_begins(at, "value")) at += 5 + strspn(at + 5, LINKS);
    *ret_value = span_until(at, LINKS "<()");
    const bool found =
        ret_value->size >= TOKEN_MIN && is_random(*ret_value) &&
        has_one_of(name, AT_END, "apikey api_key secret_key access_token auth_token ");
    return found && !is_placeholder(*ret_value) ? "the value of a secret setting" : NULL;
}

/* ---- the scan ---------------------------------------------------------------------------- */

static const char *scan(const char *at, const char *end, struct span *ret_value)
{
    for (char before = '\n'; at < end; before = *at++) {
        struct span word = {at, 0};

        if (at[0] == '\\' && (at[1] == 'n' || at[1] == 'r' || at[1] == 't')) at++;
        if (at > word.at || !isalnum((unsigned char)*at)) continue;
        while (isalnum((unsigned char)at[1]) || at[1] == '_' || at[1] == '-') at++;
        word.size = (size_t)(at - word.at) + 1;
        const char *kind = find_token(word, ret_value);

        if (kind == NULL) kind = find_private_key(word, before, ret_value);
        if (kind == NULL && at[1] == ':') kind = find_url(word, ret_value);
        if (kind == NULL) kind = find_setting(word, before, ret_value);
        if (kind == NULL && word.size >= 6) kind = find_nearby(word, ret_value);
        if (kind != NULL) return kind;
    }
    return NULL;
}

static bool find_in(const char *text, size_t size, struct leak *ret_leak)
{
    struct span value = {text, 0};

    *ret_leak = (struct leak){scan(text, text + size, &value), 1};
    for (; ret_leak->kind != NULL && text < value.at; text++) ret_leak->line += *text == '\n';
    return ret_leak->kind != NULL;
}

bool leak_find(struct bytes text, struct leak *ret_leak)
{
    if (find_in((const char *)text.data, text.size, ret_leak)) return true;
    if (text.size == 0 || memchr(text.data, '\0', text.size) == NULL) return false;
    /* Without its NULs, the ASCII in UTF-16 of either byte order is plain text. */
    char *narrow = malloc(text.size);
    size_t size = 0;

    ret_leak->kind = "more data than can be checked";
    if (narrow == NULL) return true;
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] != '\0') narrow[size++] = (char)text.data[i];
    narrow[size] = '\0';
    const bool found = find_in(narrow, size, ret_leak);
    free(narrow);
    return found;
}

const char *leak_mask(char *text)
{
    const char *from = text, *end = text + strlen(text), *first = NULL, *kind;
    struct span value;

    for (; (kind = scan(from, end, &value)) != NULL; from = value.at + value.size) {
        const char *marker = value.size >= strlen(LEAK_MARKER) ? LEAK_MARKER : "********";

        memmove(text, from, (size_t)(value.at - from));
        text = mempcpy(text + (value.at - from), marker, strnlen(marker, value.size));
        if (first == NULL) first = kind;
    }
    memmove(text, from, (size_t)(end - from) + 1);
    return first;
}
