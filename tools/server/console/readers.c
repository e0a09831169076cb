/* The server stores nothing about a link. Its text has its times, the reader's name, any scope
 * and a signature of these and of the host, and the cookie is that same text. Each request
 * verifies it against the keys as their files are now, so removing a key ends all of its links
 * at once. */
#include "server/console/readers.h"

#include <ctype.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/watched_file.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/keys/keyfile.h"
#include "crypto/pubkey.h"
#include "program/allocated.h"
#include "wire/http/url.h"

/* ---- signing and verifying a link ------------------------------------------------------ */

enum { MESSAGE_SIZE = 16 + HTTP_HOST_SIZE + LINK_TEXT_SIZE };

/* A cookie cannot contain commas, so a link has colons in their place. No name contains a
 * colon, so the exchange can be reversed. */
static void swap_separators(char *text)
{
    for (; *text != '\0'; text++)
        if (*text == ',' || *text == ':') *text = *text == ',' ? ':' : ',';
}

static void put_claims(struct text *text, const struct link *link)
{
    text_put(text, "%llu", (unsigned long long)link->until_s);
    if (link->issued_ms != 0) text_put(text, "-%llu", (unsigned long long)link->issued_ms);
    text_put(text, ".%s", link->name);
}

/* The text ends at `end`. */
static bool parse_times(const char *text, const char *end, struct link *link)
{
    const char *dash = text + strcspn(text, "-.");

    return decimal_parse(text, (size_t)(dash - text), INT64_MAX / 1000, &link->until_s) &&
           (dash == end ||
            (decimal_parse(dash + 1, (size_t)(end - dash - 1), INT64_MAX, &link->issued_ms) &&
             link->issued_ms != 0));
}

/* Builds the message to sign, and returns its size. The scope is hashed, because a signer
 * accepts only short messages. */
static size_t message_of(const struct link *link, const char *host, char to[MESSAGE_SIZE])
{
    struct text message = text_begin(to, MESSAGE_SIZE);
    struct tally_hash scope;

    hash_sha256(link->scope, strlen(link->scope), &scope);
    text_put(&message, "tally/link/v1\n%s\n", host);
    put_claims(&message, link);
    if (link->scope[0] != '\0') text_put(&message, "\n%s", OUT_HEX(scope.bytes));
    return message.at;
}

enum tally_err link_sign(const struct link *link, const char *host,
                         const struct tally_signer *key, char ret_text[LINK_TEXT_SIZE],
                         struct tally_diag *diag)
{
    uint8_t signature[SIGN_SIGNATURE_BYTES];
    char message[MESSAGE_SIZE], hex[2 * SIGN_SIGNATURE_BYTES + 1];

    if (pubkey_type(pubkey_unwrap(key->public_key)) != PUBKEY_ED25519)
        return fail(diag, TALLY_E_INVALID, "only an Ed25519 key can sign a console link");
    const enum tally_err err =
        signer_sign(key, bytes_of(message, message_of(link, host, message)), signature, diag);
    if (err != TALLY_OK) return err;
    bytes_hex(signature, sizeof signature, hex);
    struct text text = text_begin(ret_text, LINK_TEXT_SIZE);

    put_claims(&text, link);
    text_put(&text, "%s%s.%s", link->scope[0] == '\0' ? "" : ",", link->scope, hex);
    swap_separators(ret_text);
    return TALLY_OK;
}

bool link_verify(const char *text, const char *host,
                 const uint8_t public_key[SIGN_PUBLIC_BYTES], struct link *ret_link)
{
    const char *name = strchr(text, '.'), *hex = strrchr(text, '.');
    uint8_t signature[SIGN_SIGNATURE_BYTES];
    char message[MESSAGE_SIZE], claims[LINK_TEXT_SIZE];
    struct link link = {.until_s = 0};

    if (name == hex || !parse_times(text, name, &link) ||
        !bytes_unhex(hex + 1, strlen(hex + 1), signature, sizeof signature))
        return false;
    (void)snprintf(claims, sizeof claims, "%.*s", (int)(hex - name - 1), name + 1);
    swap_separators(claims);
    const size_t size = strcspn(claims, ",");

    (void)snprintf(link.name, sizeof link.name, "%.*s", (int)size, claims);
    if (size > LIMIT_NAME_SIZE || !keyfile_name_valid(link.name) ||
        (claims[size] != '\0' && scope_read(claims + size + 1, link.scope, NULL) != TALLY_OK) ||
        sign_verify(public_key, message, message_of(&link, host, message), signature,
                    sizeof signature) != TALLY_OK)
        return false;
    pubkey_id(bytes_of(public_key, SIGN_PUBLIC_BYTES), &link.signer);
    *ret_link = link;
    return true;
}

/* ---- admitting readers ----------------------------------------------------------------- */

/* Browsers accept a cookie with this prefix only over HTTPS, and only from this host. */
#define COOKIE "__Host-tally="

struct linker {
    char path[DISK_PATH_MAX];
    struct watched_file file;
    bool usable;
    struct vkey key;
};

struct console_readers {
    struct output *output;
    pthread_mutex_t mutex; /* for the linkers */
    size_t count;
    struct linker linkers[READERS_LINKERS_MAX];
};

static enum tally_err load_key(struct linker *linker, struct tally_diag *diag)
{
    enum tally_err err = keyfile_user_public_load(linker->path, &linker->key, diag);

    if (err == TALLY_OK && !keyfile_name_valid(linker->key.name))
        err = fail(diag, TALLY_E_INVALID, "%.120s is not a person's public key", linker->path);
    linker->usable = err == TALLY_OK;
    return err;
}

enum tally_err console_readers_open(const char *files, struct output *output,
                                    struct console_readers **ret_readers,
                                    struct tally_diag *diag)
{
    struct console_readers *readers = *ret_readers = allocated(calloc(1, sizeof *readers));
    enum tally_err err = sign_init();
    char file[DISK_PATH_MAX];

    readers->output = output;
    (void)pthread_mutex_init(&readers->mutex, NULL);
    while (err == TALLY_OK && text_part(&files, file, sizeof file)) {
        if (readers->count == READERS_LINKERS_MAX)
            return fail(diag, TALLY_E_INVALID, "--links-by accepts at most %d keys",
                        READERS_LINKERS_MAX);
        struct linker *linker = &readers->linkers[readers->count++];

        linker->file.path = memcpy(linker->path, file, sizeof file);
        (void)watched_file_changed(&linker->file);
        err = load_key(linker, diag);
    }
    return err;
}

void console_readers_close(struct console_readers *readers)
{
    free(readers);
}

/* Copies the current key of a linker. Returns false if it has none. */
static bool key_of(struct console_readers *readers, size_t n, struct vkey *ret_key)
{
    struct linker *linker = &readers->linkers[n];
    struct tally_diag diag = {""};

    (void)pthread_mutex_lock(&readers->mutex);
    const bool was_usable = linker->usable;

    if (!S_ISFIFO(linker->file.seen.st_mode) && watched_file_changed(&linker->file) &&
        load_key(linker, &diag) != TALLY_OK) {
        linker->file.settled = false;
        if (was_usable)
            output_note(readers->output, "the links of one key are not accepted: %s",
                        diag.text);
    }
    const bool usable = linker->usable;

    *ret_key = linker->key;
    (void)pthread_mutex_unlock(&readers->mutex);
    return usable;
}

struct link_signers console_readers_signers(struct console_readers *readers)
{
    struct link_signers signers = {0};
    struct vkey key;

    for (size_t i = 0; readers != NULL && i < readers->count; i++)
        if (key_of(readers, i, &key))
            pubkey_id(bytes_of(key.public_key, SIGN_PUBLIC_BYTES),
                      &signers.ids[signers.count++]);
    return signers;
}

/* Verifies a link's text, which ends at the next separator of a URL or a cookie. */
static enum tally_err check_link(struct console_readers *readers, const char *from,
                                 const char *host, char ret_text[LINK_TEXT_SIZE],
                                 struct link *ret_link)
{
    struct vkey key;

    (void)snprintf(ret_text, LINK_TEXT_SIZE, "%.*s", (int)strcspn(from, "&; "), from);
    for (size_t i = 0; i < readers->count; i++)
        if (key_of(readers, i, &key) && link_verify(ret_text, host, key.public_key, ret_link))
            return ret_link->until_s > clock_wall_ms() / 1000 ? TALLY_OK : TALLY_E_STALE;
    return TALLY_E_SIGNATURE;
}

static const char page_head[] =
    "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\">"
    "<meta name=\"viewport\" content=\"width=device-width\">"
    "<title>Tally</title><link rel=\"stylesheet\" href=\"style/style.css\">"
    "<main><h1>";

/* Builds a refusal: an HTML page if `page` is set, otherwise a text for a script to display. */
static struct http_response explain_refusal(struct console_readers *readers, enum tally_err err,
                                            const struct link *link, bool page)
{
    char buffer[2048 + READERS_LINKERS_MAX * LIMIT_KEY_NAME_SIZE], until[OUT_TIME_SIZE];
    struct text text = text_begin(buffer, sizeof buffer);
    struct vkey key;
    size_t named = 0;

    if (page) text_put(&text, "%s", page_head);
    text_put(&text, "%s%s",
             err == TALLY_E_NOT_FOUND ? "You need an access link to read this ledger."
             : err == TALLY_E_STALE   ? "This link has expired."
                                      : "This link is not valid for this console.",
             page ? "</h1><p>" : " ");
    if (err == TALLY_E_STALE)
        text_put(&text, "It was issued to %s and was valid until %s. ", link->name,
                 out_time_s(link->until_s, until));
    if (err == TALLY_E_SIGNATURE)
        text_put(&text, "It may be incomplete; check that you copied all of it. ");
    for (size_t i = 0; i < readers->count; i++)
        if (key_of(readers, i, &key))
            text_put(&text, "%s%s", named++ == 0 ? "Ask " : " or ", key.name);
    if (named == 0) text_put(&text, "Ask the operator");
    text_put(&text, " for a link, and open it in this browser.\n");
    return http_response_copy(403, page ? "text/html; charset=utf-8" : "text/plain",
                              bytes_of(buffer, text.at));
}

static enum tally_err check_cookie(struct console_readers *readers,
                                   const struct http_request *request, struct link *ret_link)
{
    const char *cookies = http_header(request, "Cookie");
    const char *cookie = cookies == NULL ? NULL : strstr(cookies, COOKIE);
    char text[LINK_TEXT_SIZE];

    return cookie == NULL
               ? TALLY_E_NOT_FOUND
               : check_link(readers, cookie + strlen(COOKIE), request->host, text, ret_link);
}

void console_readers_identify(struct console_readers *readers,
                              const struct http_request *request, struct caller *caller)
{
    const char *opened = strcmp(request->path, "/") == 0 ? http_query(request, "link") : NULL;
    char text[LINK_TEXT_SIZE];
    struct link link;
    const enum tally_err err = opened != NULL
                                   ? check_link(readers, opened, request->host, text, &link)
                                   : check_cookie(readers, request, &link);

    if (err != TALLY_OK) return;
    *caller = (struct caller){.access = ACCESS_FULL,
                              .browser = true,
                              .signer = link.signer,
                              .issued_ms = link.issued_ms};
    (void)snprintf(caller->person, sizeof caller->person, "%s", link.name);
    (void)snprintf(caller->name, sizeof caller->name, "link %s", link.name);
    memcpy(caller->scope, link.scope, SCOPE_SIZE);
}

struct http_response console_readers_enter(struct console_readers *readers,
                                           const struct http_request *request)
{
    char text[LINK_TEXT_SIZE], cookie[LINK_TEXT_SIZE + 128];
    struct link link = {.until_s = 0};
    const enum tally_err err =
        check_link(readers, http_query(request, "link"), request->host, text, &link);

    if (err != TALLY_OK) return explain_refusal(readers, err, &link, true);
    struct http_response answer = http_response_text(303, "");

    (void)snprintf(cookie, sizeof cookie,
                   COOKIE "%s; Path=/; Max-Age=%llu; Secure; HttpOnly; SameSite=Strict", text,
                   (unsigned long long)(link.until_s - clock_wall_ms() / 1000));
    http_response_header(&answer, "Location", request->base);
    http_response_header(&answer, "Set-Cookie", cookie);
    return answer;
}

struct http_response console_readers_refuse(struct console_readers *readers,
                                            const struct http_request *request)
{
    struct link link = {.until_s = 0};

    if (readers == NULL)
        return http_response_text(
            403, "The console needs full access, and this server accepts no access links. Its "
                 "operator can allow them with the key 'links_by'. With a reader certificate, "
                 "you can run 'tally console' on your own machine.\n");
    const enum tally_err err = check_cookie(readers, request, &link);

    return explain_refusal(readers, err, &link, strcmp(request->path, "/") == 0);
}

/* The sentence is static, so it needs no escapes. */
struct http_response console_refuse_caller(const struct caller *caller,
                                           const struct http_request *request)
{
    const bool page = strcmp(request->path, "/") == 0;
    char buffer[1024];
    struct text text = text_begin(buffer, sizeof buffer);

    if (page) text_put(&text, "%sYou have no access to this ledger.</h1><p>", page_head);
    text_put(&text, "%c%s.\n", toupper((unsigned char)caller->refusal[0]), caller->refusal + 1);
    return http_response_copy(caller->undecided ? 503 : 403,
                              page ? "text/html; charset=utf-8" : "text/plain",
                              bytes_of(buffer, text.at));
}
