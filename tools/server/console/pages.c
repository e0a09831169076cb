#include "server/console/pages.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/os/file.h"

/* Made by tools/console.cmake: `pages`, a row for each file. */
#include "server/console/pages_table.h"

const struct page *page_named(const char *name)
{
    for (size_t i = 0; i < COUNT(pages); i++)
        if (strcmp(pages[i].name, name) == 0) return &pages[i];
    return NULL;
}

struct http_response page_response(const struct page *page, const struct http_request *request)
{
    const char *kept = http_header(request, "If-None-Match");
    struct http_response answer = kept != NULL && strstr(kept, page->etag) != NULL
                                      ? http_response_copy(304, page->type, bytes_of("", 0))
                                      : http_response_copy(200, page->type, page->text);

    http_response_header(&answer, "ETag", page->etag);
    /* A shared cache must store nothing, because a proxy may restrict even these files, or add
     * a person's cookie to the response. */
    http_response_header(&answer, "Cache-Control",
                         page->immutable ? "private, max-age=31536000, immutable"
                                         : "private, no-cache");
    return answer;
}

/* ---- the verifier in one file ---------------------------------------------------------- */

static void put_page(FILE *file, const char *name)
{
    const struct page *page = page_named(name);

    ASSERT(page != NULL);
    (void)fwrite(page->text.data, 1, page->text.size, file);
}

/* Writes verify.html, replacing the lines that refer to other files with their contents. */
static void put_verifier(FILE *file)
{
    const struct page *page = page_named("verify.html");
    const char *at = (const char *)page->text.data, *end = at + page->text.size;

    while (at < end) {
        const char *next = memchr(at, '\n', (size_t)(end - at));
        const size_t size = (size_t)(next - at) + 1;

        if (strncmp(at, "<link ", 6) == 0) {
            (void)fputs("<meta http-equiv=\"Content-Security-Policy\" content=\"default-src "
                        "'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'\">"
                        "\n<style>\n",
                        file);
            put_page(file, "style/style.css");
            (void)fputs("</style>\n", file);
        } else if (strncmp(at, "<script src=", 12) == 0) {
            (void)fputs("<script>\n", file);
            put_page(file, "early-drop.js");
            (void)fputs("</script>\n", file);
        } else if (strncmp(at, "<script ", 8) == 0) {
            (void)fputs("<script type=\"module\">\n", file);
            put_page(file, "verifier.js");
            (void)fputs("</script>\n", file);
        } else {
            (void)fwrite(at, 1, size, file);
        }
        at += size;
    }
}

enum tally_err page_save_verifier(const char *path, struct tally_diag *diag)
{
    char *text = NULL;
    size_t size = 0;
    FILE *file = open_memstream(&text, &size);

    if (file == NULL) return TALLY_E_NO_MEMORY;
    put_verifier(file);
    const enum tally_err err = fclose(file) == 0
                                   ? file_write(path, bytes_of(text, size), 0644, diag)
                                   : TALLY_E_NO_MEMORY;
    free(text);
    return err;
}
