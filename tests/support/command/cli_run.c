#include "support/command/cli_run.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/os/file.h"
#include "cli/cli.h"
#include "crypto/vkey.h"
#include "support/command/suggestions.h"
#include "support/folder.h"

enum { LINE_SIZE = 4096, WORDS_MAX = 64, FILE_SIZE_MAX = 1024 * 1024 };

char cli_run_out[512 * 1024], cli_run_err[64 * 1024];

static char folder[PATH_MAX];
static uint8_t *last_read;
static size_t out_size, err_size; /* the bytes that the last command printed */

void cli_run_open(void)
{
    folder_make(folder, sizeof folder);
    ASSERT(chdir(folder) == 0);
}

void cli_run_close(void)
{
    free(last_read);
    last_read = NULL;
    ASSERT(unsetenv("TALLY_VERBOSE") == 0);
    ASSERT(chdir("/") == 0);
    folder_remove(folder);
}

void cli_run_verbose(void)
{
    ASSERT(setenv("TALLY_VERBOSE", "1", 1) == 0);
}

const char *cli_run_folder(void)
{
    return folder;
}

static size_t used(FILE *stream, size_t capacity)
{
    const long position = ftell(stream);

    return position < 0 || (size_t)position > capacity ? capacity : (size_t)position;
}

static void check_suggestions(const char *text)
{
    const char *invalid = suggestions_find_invalid(text);

    if (invalid != NULL) (void)fprintf(stderr, "an invalid suggestion: %.200s\n", invalid);
    ASSERT(invalid == NULL);
}

int cli_run(const char *format, ...)
{
    const char *words[WORDS_MAX] = {"tally"};
    char line[LINE_SIZE];
    int count = 1;
    va_list arguments;

    va_start(arguments, format);
    ASSERT(vsnprintf(line, sizeof line, format, arguments) < (int)sizeof line);
    va_end(arguments);
    char *rest = NULL;
    for (char *word = strtok_r(line, " ", &rest); word != NULL;
         word = strtok_r(NULL, " ", &rest)) {
        ASSERT(count < WORDS_MAX);
        words[count++] = word;
    }
    if (count > 2 && count < WORDS_MAX && strcmp(words[1], "check") == 0 &&
        strstr(format, "--unverified") == NULL)
        words[count++] = "--unverified";
    memset(cli_run_out, 0, out_size);
    memset(cli_run_err, 0, err_size);
    FILE *out = fmemopen(cli_run_out, sizeof cli_run_out - 1, "w");
    FILE *err = fmemopen(cli_run_err, sizeof cli_run_err - 1, "w");
    ASSERT(out != NULL && err != NULL);
    const int status = cli_main(count, words, out, err);
    out_size = used(out, sizeof cli_run_out);
    err_size = used(err, sizeof cli_run_err);
    ASSERT(fclose(out) == 0 && fclose(err) == 0);
    check_suggestions(cli_run_out);
    check_suggestions(cli_run_err);
    return status;
}

void cli_run_write(const char *path, struct bytes data, uint32_t mode)
{
    ASSERT(file_write(path, data, mode, NULL) == TALLY_OK);
}

void cli_run_write_text(const char *path, const char *text)
{
    cli_run_write(path, bytes_of(text, strlen(text)), 0644);
}

void cli_run_write_key(const char *path, const char *name, const struct sign_key *key)
{
    char hex[2 * SIGN_SEED_BYTES + 1], text[256], public_path[256];
    char vkey_text[VKEY_TEXT_MAX];
    struct vkey vkey;

    bytes_hex(key->secret, SIGN_SEED_BYTES, hex);
    (void)snprintf(text, sizeof text, "tally-key v1\nkind user\nname %s\nseed %s\n", name, hex);
    cli_run_write(path, bytes_of(text, strlen(text)), 0600);
    ASSERT(vkey_make(name, VKEY_ED25519, key->public_key, &vkey) == TALLY_OK);
    vkey_format(&vkey, vkey_text);
    (void)snprintf(text, sizeof text, "%s\n", vkey_text);
    (void)snprintf(public_path, sizeof public_path, "%s.pub", path);
    cli_run_write_text(public_path, text);
}

bool cli_run_exists(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0;
}

struct bytes cli_run_read(const char *path)
{
    size_t size = 0;

    free(last_read);
    last_read = NULL;
    ASSERT(file_read(path, FILE_SIZE_MAX, &last_read, &size, NULL) == TALLY_OK);
    return bytes_of(last_read, size);
}
