#include "wire/http/token_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/file.h"

enum { FILE_SIZE_MAX = 64 * 1024 };

/* Returns false if the line is neither "TOKEN" nor "URL TOKEN". */
static bool take_token(char *line, const struct http_url *url, bool unbound, char *to)
{
    char *rest = NULL;
    const char *token = strtok_r(line, " \t\r", &rest);
    struct http_url origin;
    bool applies = unbound;

    if (token == NULL) return true;
    if (strstr(token, "://") != NULL) {
        if (!http_url_parse(token, &origin)) return false;
        applies = http_url_same_origin(&origin, url);
        token = strtok_r(NULL, " \t\r", &rest);
    }
    if (token == NULL || strlen(token) > HTTP_TOKEN_MAX ||
        strtok_r(NULL, " \t\r", &rest) != NULL)
        return false;
    if (to[0] == '\0' && applies) (void)snprintf(to, HTTP_TOKEN_MAX + 1, "%s", token);
    return true;
}

enum tally_err http_token_read(const char *variable, const struct http_url *url, bool unbound,
                               char ret_token[HTTP_TOKEN_MAX + 1], struct tally_diag *diag)
{
    const char *path = getenv(variable);
    struct tally_diag why = {"each line must be a token, or a URL and a token"};
    uint8_t *data = NULL;
    size_t size = 0;
    char *rest = NULL;

    ret_token[0] = '\0';
    if (path == NULL || path[0] == '\0') return TALLY_OK;
    const enum tally_err err = file_read_private(path, FILE_SIZE_MAX, &data, &size, &why);
    bool valid = err == TALLY_OK;
    for (char *line = valid ? strtok_r((char *)data, "\n", &rest) : NULL; valid && line != NULL;
         line = strtok_r(NULL, "\n", &rest))
        valid = take_token(line, url, unbound, ret_token);
    if (data != NULL) explicit_bzero(data, size);
    free(data);
    if (valid) return TALLY_OK;
    /* The variable may hold the token itself by mistake, so it is not repeated. */
    return fail(diag, TALLY_E_INVALID, "cannot use %s: %s", variable,
                err == TALLY_E_NOT_FOUND ? "there is no such file" : why.text);
}
