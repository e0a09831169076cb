#include "server/api/tokens.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/os/watched_file.h"
#include "base/text/decimal.h"
#include "base/text/duration.h"
#include "base/text/moment.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "formats/event/event_types.h"
#include "output/out.h"
#include "program/allocated.h"

#define SCOPE_WORD  "scope="
#define PERSON_WORD "for="
#define ISSUED_LINE "# issued: %s "
enum { FILE_SIZE_MAX = 1024 * 1024, LINE_SIZE = 512 + SCOPE_SIZE, LINE_SIZE_MIN = 64 };

struct list {
    struct token *items;
    size_t count;
    bool open_line; /* the file does not end with a newline */
};

struct tokens {
    pthread_mutex_t lock;
    struct output *output;
    struct watched_file file;
    struct list list;
    struct tally_diag warned;
};

enum access access_named(const char *text)
{
    if (text_same(text, "full")) return ACCESS_FULL;
    return text_same(text, "gate") ? ACCESS_GATE : ACCESS_NONE;
}

const char *access_name(enum access access)
{
    return access == ACCESS_FULL ? "full" : access == ACCESS_GATE ? "gate" : "none";
}

/* ---- reading ---- */

static bool parse_line(char *line, struct token *ret_token)
{
    char *scope = strstr(line, SCOPE_WORD), *rest = NULL;
    const char *words[5];

    if (scope != NULL) {
        text_cut_end(scope);
        if (scope_read(scope + strlen(SCOPE_WORD), ret_token->scope, NULL) != TALLY_OK)
            return false;
        *scope = '\0';
    }
    char *person = strstr(line, PERSON_WORD);
    if (person != NULL) {
        *person = '\0';
        person = strtok_r(person + strlen(PERSON_WORD), " \t\r", &rest);
        if (person == NULL || !event_segment_valid(person)) return false;
        if (strtok_r(NULL, " \t\r", &rest) != NULL) return false;
        (void)snprintf(ret_token->person, sizeof ret_token->person, "%s", person);
    }
    for (size_t i = 0; i < COUNT(words); i++)
        words[i] = strtok_r(i == 0 ? line : NULL, " \t\r", &rest);
    if (words[2] == NULL || words[4] != NULL || !event_segment_valid(words[0])) return false;
    (void)snprintf(ret_token->name, sizeof ret_token->name, "%s", words[0]);
    ret_token->access = access_named(words[1]);
    return ret_token->access != ACCESS_NONE &&
           bytes_unhex(words[2], strlen(words[2]), ret_token->hash.bytes, TALLY_HASH_BYTES) &&
           (words[3] == NULL ||
            (moment_parse(words[3], &ret_token->expires_ms) && ret_token->expires_ms > 0));
}

/* Returns 0 unless the comment has the time of issue of the token with this name. */
static uint64_t issued_ms_in(const char *comment, const char *name)
{
    char start[sizeof ISSUED_LINE + LIMIT_NAME_SIZE];
    uint64_t issued_ms = 0;

    (void)snprintf(start, sizeof start, ISSUED_LINE, name);
    if (!text_begins(comment, start)) return 0;
    const char *digits = comment + strlen(start);

    return decimal_parse(digits, strcspn(digits, " \t\r"), INT64_MAX, &issued_ms) ? issued_ms
                                                                                  : 0;
}

/* Returns the valid lines even after an error. The caller frees ret_list->items. */
static enum tally_err read_list(const char *path, struct list *ret_list,
                                struct tally_diag *diag)
{
    struct stat info;
    const char *comment = "";
    uint8_t *data = NULL;
    size_t size = 0, number = 0;
    enum tally_err err = file_read(path, FILE_SIZE_MAX, &data, &size, diag);

    *ret_list = (struct list){0};
    if (err != TALLY_OK) return err;
    if (stat(path, &info) == 0 && (info.st_mode & S_IWOTH) != 0) {
        free(data);
        return fail(diag, TALLY_E_INVALID,
                    "anyone may write to the token file '%s'; run 'chmod o-w' on it", path);
    }
    ret_list->open_line = size > 0 && data[size - 1] != '\n';
    ret_list->items = alloc_or_stop((size / LINE_SIZE_MIN + 1) * sizeof *ret_list->items);
    for (size_t at = 0, length; at < size; at += length + 1) {
        char *line = (char *)data + at;
        struct token token = {.offset = at};

        length = strcspn(line, "\n");
        line[length] = '\0';
        number++;
        if (line[0] == '#') comment = line;
        if (line[0] == '#' || strspn(line, " \t\r") == length) continue;
        if (parse_line(line, &token)) {
            token.issued_ms = issued_ms_in(comment, token.name);
            ret_list->items[ret_list->count++] = token;
        } else if (err == TALLY_OK) {
            err = fail(diag, TALLY_E_MALFORMED,
                       "line %zu of the token file '%s' is not 'NAME full|gate SHA256 [EXPIRY] "
                       "[for=PERSON] [scope=SCOPE]'; correct it or delete it",
                       number, path);
        }
    }
    free(data);
    return err;
}

enum tally_err tokens_list(const char *path, struct token **ret_items, size_t *ret_count,
                           struct tally_diag *diag)
{
    struct list list;
    const enum tally_err err = read_list(path, &list, diag);

    *ret_items = list.items;
    *ret_count = list.count;
    return err;
}

enum tally_err tokens_open(const char *path, struct output *output, struct tokens **ret_tokens,
                           struct tally_diag *diag)
{
    struct tokens *tokens = *ret_tokens = alloc_or_stop(sizeof *tokens);

    *tokens =
        (struct tokens){.lock = PTHREAD_MUTEX_INITIALIZER, .output = output, .file.path = path};
    const enum tally_err err = read_list(path, &tokens->list, diag);
    if (err == TALLY_E_NOT_FOUND)
        tally_diag_set(
            diag, "the token file '%s' does not exist; create it with 'tally gateway token'",
            path);
    return err;
}

void tokens_close(struct tokens *tokens)
{
    if (tokens != NULL) free(tokens->list.items);
    free(tokens);
}

/* Takes the lock, and reads the file again if it has changed. */
static void lock_current(struct tokens *tokens)
{
    struct tally_diag diag = {""};

    (void)pthread_mutex_lock(&tokens->lock);
    if (!watched_file_changed(&tokens->file)) return;
    free(tokens->list.items);
    const enum tally_err err = read_list(tokens->file.path, &tokens->list, &diag);
    if (err != TALLY_OK && strcmp(diag.text, tokens->warned.text) != 0)
        output_note(tokens->output, "%zu tokens are valid now: %s", tokens->list.count,
                    diag.text);
    tokens->warned = diag;
    if (err == TALLY_E_IO || err == TALLY_E_NO_MEMORY) tokens->file.settled = false; /* retry */
}

bool tokens_find(struct tokens *tokens, const char *token, struct caller *ret_caller)
{
    struct tally_hash hash;
    bool found = false;

    /* Comparing hashes reveals nothing about a token, so it need not take constant time. */
    hash_sha256(token, strlen(token), &hash);
    lock_current(tokens);
    for (size_t i = 0; i < tokens->list.count && !found; i++) {
        const struct token *item = &tokens->list.items[i];

        found = hash_equal(&item->hash, &hash) &&
                (item->expires_ms == 0 || clock_wall_ms() < item->expires_ms);
        if (!found) continue;
        *ret_caller = (struct caller){.access = item->access, .issued_ms = item->issued_ms};
        (void)snprintf(ret_caller->name, sizeof ret_caller->name, "token %s", item->name);
        (void)snprintf(ret_caller->person, sizeof ret_caller->person, "%s", item->person);
        memcpy(ret_caller->scope, item->scope, SCOPE_SIZE);
    }
    (void)pthread_mutex_unlock(&tokens->lock);
    return found;
}

bool tokens_usable(struct tokens *tokens)
{
    lock_current(tokens);
    const bool usable = tokens->list.count > 0 || tokens->warned.text[0] == '\0';
    (void)pthread_mutex_unlock(&tokens->lock);
    return usable;
}

struct expiry tokens_expiry(struct tokens *tokens, char *ret_name, size_t size)
{
    const uint64_t now_s = clock_wall_ms() / 1000;
    uint64_t first_s = 0;

    lock_current(tokens);
    for (size_t i = 0; i < tokens->list.count; i++) {
        const uint64_t end_s = tokens->list.items[i].expires_ms / 1000;

        if (end_s + EXPIRY_DAY_S < now_s || (first_s != 0 && first_s <= end_s)) continue;
        first_s = end_s;
        (void)snprintf(ret_name, size, "%s", tokens->list.items[i].name);
    }
    (void)pthread_mutex_unlock(&tokens->lock);
    return expiry_of(0, first_s);
}

void tokens_warn_unscoped(struct tokens *tokens)
{
    (void)pthread_mutex_lock(&tokens->lock);
    for (size_t i = 0; i < tokens->list.count; i++) {
        const struct token *item = &tokens->list.items[i];

        if (item->scope[0] == '\0' &&
            (item->expires_ms == 0 || clock_wall_ms() < item->expires_ms))
            output_note(tokens->output,
                        "warning: the token %s has no scope, so it reads the %s of every team; "
                        "replace it with one from 'tally gateway token --scope'",
                        item->name, item->access == ACCESS_FULL ? "documents" : "reports");
    }
    (void)pthread_mutex_unlock(&tokens->lock);
}

/* ---- changing ---- */

static enum tally_err cannot_write(const char *path, struct tally_diag *diag)
{
    const int error = errno;

    tally_diag_set(diag, "cannot write to the token file '%s': %s", path, strerror(error));
    return error == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO;
}

static enum tally_err append_line(int fd, const char *path, const char *name, const char *line,
                                  struct tally_diag *diag)
{
    struct list list = {0};
    enum tally_err err =
        flock(fd, LOCK_EX) == 0 ? read_list(path, &list, diag) : cannot_write(path, diag);

    for (size_t i = 0; err == TALLY_OK && i < list.count; i++) {
        if (strcmp(list.items[i].name, name) != 0) continue;
        err = fail(diag, TALLY_E_CONFLICT,
                   "'%s' already has a token named %s; choose another name, or revoke "
                   "that token with --revoke",
                   path, name);
    }
    free(list.items);
    if (err != TALLY_OK) return err;
    if (!list.open_line) line++;
    if (!file_write_on(fd, bytes_of(line, strlen(line))) || fsync(fd) != 0)
        return cannot_write(path, diag);
    return file_sync_directory(path, diag);
}

enum tally_err tokens_lifetime(const char *path, uint64_t *ret_ms, struct tally_diag *diag)
{
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = file_read(path, FILE_SIZE_MAX, &data, &size, diag);

    *ret_ms = 0;
    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    char *value = strstr((char *)data, TOKENS_LIFETIME);
    if (value != NULL) {
        value += strlen(TOKENS_LIFETIME);
        value[strcspn(value, "\n")] = '\0';
        text_cut_end(value);
        if (!duration_parse(value + strspn(value, " \t"), ret_ms) || *ret_ms < 1000)
            err = fail(diag, TALLY_E_MALFORMED,
                       "the default lifetime in the token file '%s' is invalid; write, for "
                       "example, '" TOKENS_LIFETIME " 90d'",
                       path);
    }
    free(data);
    return err;
}

enum tally_err tokens_add(const char *path, const char *name, const char *person,
                          enum access access, const char *scope, uint64_t expires_ms,
                          char ret_token[TOKEN_SIZE], struct tally_diag *diag)
{
    char line[LINE_SIZE], hex[OUT_HEX_SIZE], time[OUT_TIME_SIZE];
    struct tally_hash hash;
    uint8_t secret[32];

    if (!event_segment_valid(name))
        return fail(diag, TALLY_E_INVALID,
                    "the name of a token must have 1 to %d of the characters a-z, 0-9, '.', "
                    "'_' and '-'%s",
                    LIMIT_NAME_SIZE, NAME_REMEDY(name));
    secret_random(secret, sizeof secret);
    (void)snprintf(ret_token, TOKEN_SIZE, TOKEN_PREFIX "%s", out_hex(secret, hex));
    secret_wipe(secret, sizeof secret);
    hash_sha256(ret_token, strlen(ret_token), &hash);
    (void)snprintf(line, sizeof line, "\n" ISSUED_LINE "%llu\n%s %s %s%s%s%s%s%s%s\n", name,
                   (unsigned long long)clock_wall_ms(), name, access_name(access),
                   out_hex(hash.bytes, hex), expires_ms == 0 ? "" : " ",
                   expires_ms == 0 ? "" : out_time_s(expires_ms / 1000, time),
                   person[0] == '\0' ? "" : " " PERSON_WORD, person,
                   scope[0] == '\0' ? "" : " " SCOPE_WORD, scope);
    const int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0) return cannot_write(path, diag);
    const enum tally_err err = append_line(fd, path, name, line, diag);
    (void)close(fd);
    return err;
}

/* One byte is written atomically, so neither a crash nor a reader sees a damaged file. */
enum tally_err tokens_revoke(const char *path, const char *name, struct tally_diag *diag)
{
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    struct list list = {0};
    bool found = false;

    if (fd < 0) return cannot_write(path, diag);
    enum tally_err err =
        flock(fd, LOCK_EX) == 0 ? read_list(path, &list, diag) : cannot_write(path, diag);
    if (err == TALLY_E_MALFORMED) err = TALLY_OK; /* another line must not prevent this */
    for (size_t i = 0; err == TALLY_OK && i < list.count; i++) {
        if (strcmp(list.items[i].name, name) != 0) continue;
        found = true;
        if (pwrite(fd, "#", 1, (off_t)list.items[i].offset) != 1 || fsync(fd) != 0)
            err = cannot_write(path, diag);
    }
    free(list.items);
    (void)close(fd);
    if (err != TALLY_OK || found) return err;
    return fail(diag, TALLY_E_NOT_FOUND, "'%s' has no token named %.64s", path, name);
}
