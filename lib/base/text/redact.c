#include "base/text/redact.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum { SEED_DIGITS = 64, ENCODED_MIN = 40, SHOWN_DIGITS = 8 };

static const char pem[] = "PRIVATE KEY-----";
static const char hex[] = "0123456789abcdefABCDEF";

static const char *earlier(const char *a, const char *b)
{
    return a == NULL || (b != NULL && b < a) ? b : a;
}

/* A seed counts if it starts a line, or follows the first line of a key file. Elsewhere, the
 * word is more likely to describe a training run. */
static const char *find_seed(const char *text)
{
    const char *header = strstr(text, "tally-key v1");

    for (const char *at = strstr(text, "seed "); at != NULL; at = strstr(at + 1, "seed ")) {
        const size_t digits = strspn(at + 5, hex);

        if (header != NULL && header < at && digits > 0 && strstr(header, "kind ") != NULL)
            return header;
        if ((at == text || at[-1] == '\n') && digits == SEED_DIGITS) return at;
    }
    return NULL;
}

const char *redact_find(const char *text)
{
    /* The beginnings, in base64, of a key file and of PKCS #8, EC and RSA keys in PEM. */
    static const char *const encoded[] = {"dGFsbHkta2V5IHYx", "LS0tLS1CRUdJTiBQUklWQVRF",
                                          "LS0tLS1CRUdJTiBFQyBQUklW",
                                          "LS0tLS1CRUdJTiBSU0EgUFJJ"};
    const char *found = strstr(text, pem);

    if (found != NULL) found = earlier(found, strstr(text, "-----BEGIN"));
    for (size_t i = 0; i < sizeof encoded / sizeof encoded[0]; i++)
        found = earlier(found, strstr(text, encoded[i]));
    return earlier(found, find_seed(text));
}

bool redact_refuses(const void *data, size_t size, const char *kind, struct tally_diag *diag)
{
    if (size == 0 || memmem(data, size, pem, sizeof pem - 1) == NULL) return false;
    tally_diag_set(diag, "%s: the file contains a private key, so it is not a %s", kind, kind);
    return true;
}

bool redact_is_seed(const char *text)
{
    return strspn(text, hex) == SEED_DIGITS && text[SEED_DIGITS] == '\0';
}

bool redact_suspects(const char *text)
{
    static const char base64[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=";
    const size_t encoded = strspn(text, base64);

    if (strchr(text, '\n') != NULL) return true;
    if (text[0] != '/' && encoded >= ENCODED_MIN && text[encoded] == '\0') return true;
    for (; *text != '\0'; text++)
        if (strspn(text, hex) >= SEED_DIGITS) return true;
    return false;
}

void redact(char *message, size_t size)
{
    const char *found = redact_find(message);

    if (found == NULL) return;
    const size_t at = (size_t)(found - message);
    (void)snprintf(message + at, size - at,
                   "[a secret key, not shown]: the text of a key is not accepted here; %s",
                   REDACT_REMEDY);
}

static void shorten(char *message, const char *seed)
{
    static const char dots[] = "...";

    for (char *at = message; *at != '\0'; at++) {
        size_t same = 0;

        while (same < SEED_DIGITS &&
               tolower((unsigned char)at[same]) == tolower((unsigned char)seed[same]))
            same++;
        if (same < SHOWN_DIGITS + sizeof dots - 1) continue;
        memcpy(at + SHOWN_DIGITS, dots, sizeof dots - 1);
        memmove(at + SHOWN_DIGITS + sizeof dots - 1, at + same, strlen(at + same) + 1);
    }
}

void redact_shorten(char *message, const char *input, bool is_path)
{
    for (const char *at = input; at != NULL && *at != '\0';) {
        const size_t digits = strspn(at, hex);
        const bool is_file = is_path && at > input && at[-1] == '/';

        if (digits == SEED_DIGITS && !is_file) shorten(message, at);
        at += digits > 0 ? digits : 1;
    }
}

void redact_shorten_words(char *message, char *const *words)
{
    for (; words != NULL && *words != NULL; words++) redact_shorten(message, *words, true);
}

int redact_find_word(int count, const char *const *words)
{
    int header = -1;

    for (int i = 0; i < count; i++) {
        if (redact_find(words[i]) != NULL) return i;
        if (strstr(words[i], "tally-key") != NULL || strstr(words[i], "-----BEGIN") != NULL)
            header = i;
        if (header >= 0 && i > header &&
            (strcmp(words[i], "KEY-----") == 0 ||
             (strcmp(words[i - 1], "seed") == 0 && redact_is_seed(words[i]))))
            return header;
    }
    return -1;
}
