/* Applies the scanner to a text and to its decoded forms, and maps what it finds back.
 *
 * A text is scanned as it is, and again after each round of removing escapes. Each run of
 * base64 or hexadecimal digits in the last form is then decoded and treated as a text. No form
 * is longer than its source, and the rounds are limited, so the time is linear. */
#include "base/text/leak.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/text/leak_scan.h"
#include "base/text/text.h"

enum {
    ESCAPE_ROUNDS = 3, /* as for a URL in JSON in UTF-16 */
    RUN_ROUNDS = 2,    /* as for a Docker login in a Kubernetes Secret */
    RUN_MIN = 20,      /* digits; fewer hold no credential */
    WRAP_MIN = 60,     /* digits in a full line of a wrapped run */
    PROBE_SIZE = 64,   /* digits that show whether a run encodes text */
};

static const char unchecked[] = "more data than can be checked";

/* One form of a text. */
struct form {
    const char *text; /* a NUL follows it */
    size_t size;
    bool *secret;                  /* receives true for each byte of a credential */
    bool finds_all;                /* otherwise the search ends at the first credential */
    int escape_rounds, run_rounds; /* that led to this form */
};

static const char *search(const struct form *form);

/* ---- escapes ----------------------------------------------------------------------------- */

enum { NO_CHARACTER = 0, NOT_ASCII = 0x80 };

/* A character as it is written. The scanner does not tell non-ASCII characters apart. */
struct written {
    size_t size;
    uint8_t character;
};

static int hex_value(char digit)
{
    if (!isxdigit((unsigned char)digit)) return -1;
    return digit <= '9' ? digit - '0' : tolower((unsigned char)digit) - 'a' + 10;
}

static struct written read_code(const char *at, size_t prefix, size_t digits)
{
    uint32_t code = 0;

    for (size_t i = prefix; i < prefix + digits; i++) {
        if (hex_value(at[i]) < 0) return (struct written){1, (uint8_t)*at};
        code = code * 16 + (uint32_t)hex_value(at[i]);
    }
    return (struct written){prefix + digits, (uint8_t)(code < NOT_ASCII ? code : NOT_ASCII)};
}

/* The escapes of JSON, YAML, Python, shells and Markdown. */
static struct written read_backslash(const char *at)
{
    if (text_begins(at, "\\n\",")) { /* a notebook has a string for each line */
        const size_t size = 4 + strspn(at + 4, " \t\r\n");

        if (at[size] == '"') return (struct written){size + 1, '\n'};
    }
    switch (at[1]) {
    case 'x':
        return read_code(at, 2, 2);
    case 'u':
        return read_code(at, 2, 4);
    case 'U':
        return read_code(at, 2, 8);
    case 'n':
        return (struct written){2, '\n'};
    case 'r':
        return (struct written){2, '\r'};
    case 'e':
        return (struct written){2, '\033'};
    case 'b':
    case 'f':
    case 't':
    case ' ':
        return (struct written){2, ' '};
    case '\r':
    case '\n':
        return (struct written){1 + strspn(at + 1, " \t\r\n"), NO_CHARACTER};
    default:
        break;
    }
    if (ispunct((unsigned char)at[1])) return (struct written){2, (uint8_t)at[1]};
    return (struct written){1, '\\'};
}

/* The character references of HTML and XML. */
static struct written read_reference(const char *at)
{
    static const struct {
        const char *name;
        uint8_t character;
    } named[] = {{"&amp;", '&'}, {"&quot;", '"'}, {"&apos;", '\''},
                 {"&lt;", '<'},  {"&gt;", '>'},   {"&nbsp;", ' '}};

    for (size_t i = 0; i < COUNT(named); i++)
        if (text_begins(at, named[i].name))
            return (struct written){strlen(named[i].name), named[i].character};
    if (at[1] == '#') {
        char *end = NULL;
        const unsigned long code =
            at[2] == 'x' ? strtoul(at + 3, &end, 16) : strtoul(at + 2, &end, 10);

        if (*end == ';' && code < NOT_ASCII)
            return (struct written){(size_t)(end - at) + 1, (uint8_t)code};
    }
    return (struct written){1, '&'};
}

/* A NUL reads as no character, which turns the ASCII in UTF-16 and UTF-32 into plain text. */
static struct written read_character(const char *at)
{
    if (*at == '\\') return read_backslash(at);
    if (*at == '%') return read_code(at, 1, 2);
    if (*at == '&') return read_reference(at);
    if (*at == '\033' && at[1] == '[') { /* a colour in a terminal's output */
        const size_t size = 2 + strspn(at + 2, "0123456789;");

        if (at[size] == 'm') return (struct written){size + 1, NO_CHARACTER};
    }
    return (struct written){1, (uint8_t)*at};
}

static size_t unescape(const struct form *form, char *to)
{
    size_t size = 0;

    for (size_t at = 0; at < form->size;) {
        const struct written written = read_character(form->text + at);

        if (written.character != NO_CHARACTER) to[size++] = (char)written.character;
        at += written.size;
    }
    to[size] = '\0';
    return size;
}

/* Marks the bytes from which unescape() made the secret bytes of `inner`. */
static void mark_escaped(const struct form *form, const struct form *inner)
{
    for (size_t at = 0, position = 0; position < inner->size;) {
        const struct written written = read_character(form->text + at);

        if (inner->secret[position]) memset(form->secret + at, true, written.size);
        if (written.character != NO_CHARACTER) position++;
        at += written.size;
    }
}

/* ---- base64 and hexadecimal -------------------------------------------------------------- */

/* Unlike base64.h, this takes both alphabets, line breaks, and runs without their ends. */
static int base64_value(char digit)
{
    if (digit >= 'a' && digit <= 'z') return digit - 'a' + 26;
    if (digit >= 'A' && digit <= 'Z') return digit - 'A';
    if (digit >= '0' && digit <= '9') return digit - '0' + 52;
    if (digit == '+' || digit == '-') return 62;
    return digit == '/' || digit == '_' ? 63 : -1;
}

/* Copies the digits of the run at `text`, without line breaks. Returns the size of the run. */
static size_t copy_run(const char *text, char *to)
{
    for (size_t size = 0;;) {
        const size_t line = size;

        while (base64_value(text[size]) >= 0) *to++ = text[size++];
        *to = '\0';
        if (size - line < WRAP_MIN || (text[size] != '\r' && text[size] != '\n')) return size;
        const size_t next = size + strspn(text + size, " \t\r\n");

        if (base64_value(text[next]) < 0) return size;
        size = next;
    }
}

/* Returns the number of bytes. `to` may be `digits`, or lie before it. */
static size_t decode(const char *digits, size_t count, bool is_hex, char *to)
{
    const uint32_t width = is_hex ? 4 : 6;
    uint32_t bits = 0, pending = 0;
    size_t size = 0;

    for (size_t i = 0; i < count; i++) {
        const int value = is_hex ? hex_value(digits[i]) : base64_value(digits[i]);

        bits = (bits & 0xff) << width | (uint32_t)value;
        pending += width;
        if (pending < 8) continue;
        pending -= 8;
        to[size++] = (char)(bits >> pending & 0xff);
    }
    return size;
}

/* Probes the middle of a run, because words before and after it can look like its digits. */
static bool encodes_text(const char *digits, size_t count, bool is_hex)
{
    const size_t probed = count / 2 < PROBE_SIZE ? count / 2 : PROBE_SIZE;
    char probe[PROBE_SIZE];
    const size_t size = decode(digits + (count - probed) / 8 * 4, probed, is_hex, probe);

    for (size_t i = 0; i < size; i++) {
        const uint8_t byte = (uint8_t)probe[i];

        if (byte < ' ' && byte != '\0' && byte != '\033' && !isspace(byte)) return false;
        /* In UTF-8, a continuation byte never follows ASCII, and always a leading byte. */
        if (i > 0 && ((byte & 0xc0) == 0x80 ? (uint8_t)probe[i - 1] < 0x80
                                            : (uint8_t)probe[i - 1] >= 0xc0))
            return false;
    }
    return true;
}

/* Decodes a string of digits in place. Returns the size, or 0 if it does not encode text. */
static size_t decode_run(char *digits)
{
    const size_t count = strlen(digits);
    const bool is_hex = strspn(digits, "0123456789abcdefABCDEF") == count;

    for (size_t skipped = 0; skipped < (is_hex ? 1 : 4); skipped++) {
        if (!encodes_text(digits + skipped, count - skipped, is_hex)) continue;
        const size_t size = decode(digits + skipped, count - skipped, is_hex, digits);

        digits[size] = '\0';
        return size;
    }
    return 0;
}

/* ---- the search -------------------------------------------------------------------------- */

/* These mark credentials in form->secret, and return the kind of the first one, or NULL. */

static const char *search_plain(const struct form *form)
{
    const struct bytes text = bytes_of(form->text, form->size);
    const char *first = NULL;

    for (size_t at = 0; first == NULL || form->finds_all;) {
        struct bytes secret;
        const char *kind = leak_scan(text, at, &secret);

        if (kind == NULL) break;
        if (first == NULL) first = kind;
        at = (size_t)(secret.data - text.data);
        memset(form->secret + at, true, secret.size);
        at += secret.size;
    }
    return first;
}

/* The whole of a run with a credential is secret. `space` is as large as the text. */
static const char *search_runs(const struct form *form, char *space)
{
    const char *first = NULL;

    for (size_t at = 0; at < form->size && (first == NULL || form->finds_all);) {
        const size_t size = copy_run(form->text + at, space);
        const struct form inner = {.text = space,
                                   .size = size < RUN_MIN ? 0 : decode_run(space),
                                   .secret = form->secret + at,
                                   .run_rounds = form->run_rounds + 1};
        const char *kind = inner.size == 0 ? NULL : search(&inner);

        if (kind != NULL) memset(form->secret + at, true, size);
        if (first == NULL) first = kind;
        at += size + 1;
    }
    return first;
}

static const char *search_decoded(const struct form *form)
{
    char *space = malloc(form->size + 1);
    struct form inner = *form;
    const char *kind = NULL;

    inner.text = space;
    inner.secret = calloc(form->size + 1, sizeof *inner.secret);
    inner.escape_rounds++;
    if (space == NULL || inner.secret == NULL) {
        memset(form->secret, true, form->size);
        kind = unchecked;
    } else {
        if (form->escape_rounds < ESCAPE_ROUNDS) inner.size = unescape(form, space);
        if (inner.size < form->size) {
            kind = search(&inner);
            if (kind != NULL) mark_escaped(form, &inner);
        } else if (form->run_rounds < RUN_ROUNDS) {
            kind = search_runs(form, space);
        }
    }
    free(inner.secret);
    free(space);
    return kind;
}

static const char *search(const struct form *form)
{
    const char *plain = search_plain(form);
    const char *decoded = plain == NULL || form->finds_all ? search_decoded(form) : NULL;

    return plain != NULL ? plain : decoded;
}

bool leak_find(struct bytes text, struct leak *ret_leak)
{
    bool *secret = calloc(text.size + 1, sizeof *secret);
    const struct form form = {
        .text = (const char *)text.data, .size = text.size, .secret = secret};

    *ret_leak = (struct leak){unchecked, 1};
    if (secret == NULL) return true;
    ret_leak->kind = text.size == 0 ? NULL : search(&form);
    for (size_t i = 0; ret_leak->kind != NULL && i < text.size && !secret[i]; i++)
        ret_leak->line += text.data[i] == '\n';
    free(secret);
    return ret_leak->kind != NULL;
}

/* Returns the end of the marker, which is no longer than the secret. */
static char *put_marker(char *to, size_t secret_size)
{
    const char *marker = secret_size >= strlen(LEAK_MARKER) ? LEAK_MARKER : "********";

    return mempcpy(to, marker, strnlen(marker, secret_size));
}

const char *leak_mask(char *text)
{
    const size_t size = strlen(text);
    bool *secret = calloc(size + 1, sizeof *secret);
    char *to = text;

    if (secret == NULL) {
        *put_marker(text, size) = '\0';
        return unchecked;
    }
    const char *kind =
        search(&(struct form){.text = text, .size = size, .secret = secret, .finds_all = true});

    for (size_t at = 0; at <= size; at++) {
        const size_t from = at;

        while (secret[at]) at++;
        to = put_marker(to, at - from);
        *to++ = text[at];
    }
    free(secret);
    return kind;
}
