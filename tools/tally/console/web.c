#include "console/web.h"

#include <ctype.h>
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/assert.h"
#include "base/queue.h"
#include "base/text/address.h"
#include "base/text/text.h"
#include "console/secure.h"
#include "console/visitors.h"

enum { NAME_SIZE = 80 };

/* Security headers: only the console's own files may run or load, and other sites may not embed
 * or read responses. Responses are not cached. */
static const char headers[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "connect-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Cross-Origin-Opener-Policy: same-origin\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "Cache-Control: no-store\r\n";

struct web {
    const struct web_options *options;
    const char *scheme;      /* http:// */
    struct secure *secure;   /* NULL: HTTP */
    char local[NAME_SIZE];   /* localhost:7700 */
    struct queue *questions; /* the struct question items that wait for a worker */
};

struct question {
    const struct web_request *request;
    struct web_answer answer;
    sem_t answered;
};

/* The data received on a connection. It starts with the head of the current request: the
 * request line and then the headers, each terminated by a NUL. */
struct inbox {
    size_t size; /* bytes received */
    size_t headers, end;
    char text[WEB_HEAD_SIZE];
};

/* ---- requests ------------------------------------------------------------------------ */

/* Reads the head of the next request. Returns false if none arrives or it is too long. */
static bool take_head(struct inbox *inbox, struct visitor *visitor)
{
    static const char end[] = "\r\n\r\n";
    char *found = NULL;

    inbox->size -= inbox->end;
    memmove(inbox->text, inbox->text + inbox->end, inbox->size);
    inbox->end = 0;
    while ((found = memmem(inbox->text, inbox->size, end, sizeof end - 1)) == NULL) {
        const size_t got =
            visitor_read(visitor, inbox->text + inbox->size, sizeof inbox->text - inbox->size);

        if (got == 0) return false;
        inbox->size += got;
    }
    inbox->end = (size_t)(found - inbox->text) + sizeof end - 1;
    inbox->headers = (size_t)((char *)memchr(inbox->text, '\r', inbox->end) - inbox->text);
    for (size_t i = 0; i < inbox->end; i++)
        if (inbox->text[i] == '\r' || inbox->text[i] == '\n') inbox->text[i] = '\0';
    return true;
}

/* Returns the value of a header, or "" if it is absent. */
static const char *header(const struct inbox *inbox, const char *name)
{
    const char *const end = inbox->text + inbox->end;
    const size_t size = strlen(name);

    for (const char *line = inbox->text + inbox->headers; line < end; line += strlen(line) + 1)
        if (strncasecmp(line, name, size) == 0 && line[size] == ':')
            return line + size + 1 + strspn(line + size + 1, " \t");
    return "";
}

/* Terminates `text` at the first of the characters in `at`, and returns the remainder. */
static char *cut(char *text, const char *at)
{
    text += strcspn(text, at);
    if (*text != '\0') *text++ = '\0';
    return text;
}

void web_host(const char *authority, char ret_host[WEB_HOST_SIZE])
{
    const bool six = authority[0] == '[';
    const char *from = authority + (six ? 1 : 0);

    (void)snprintf(ret_host, WEB_HOST_SIZE, "%.*s", (int)strcspn(from, six ? "]" : ":/"), from);
    for (char *at = ret_host; *at != '\0'; at++) *at = (char)tolower((unsigned char)*at);
}

/* Returns true for a request with a foreign Host header, or from another site's page. */
static bool is_foreign(const struct web *web, const struct inbox *inbox,
                       const struct web_request *request)
{
    const char *host = header(inbox, "Host"), *origin = header(inbox, "Origin");
    const bool ours = web->secure == NULL ? strcmp(host, web->options->address) == 0 ||
                                                strcmp(host, web->local) == 0
                                          : secure_has_name(web->secure, request->host);

    if (!ours) return true;
    if (*origin != '\0' && (strncmp(origin, web->scheme, strlen(web->scheme)) != 0 ||
                            strcmp(origin + strlen(web->scheme), host) != 0))
        return true;
    return request->linked && strcmp(request->path, "/") != 0;
}

/* ---- answers ------------------------------------------------------------------------- */

struct web_answer web_answer_copy(const char *type, struct bytes body)
{
    struct web_answer answer = {
        .status = 200, .type = type, .body = malloc(body.size + 1), .size = body.size};

    if (answer.body != NULL && body.size > 0) memcpy(answer.body, body.data, body.size);
    return answer;
}

static struct web_answer say(unsigned status, const char *text)
{
    struct web_answer answer = web_answer_copy("text/plain", bytes_of(text, strlen(text)));

    answer.status = status;
    return answer;
}

static void *work(void *argument)
{
    const struct web *web = argument;
    struct question *question;

    while ((question = queue_pop(web->questions, UINT64_MAX)) != NULL) {
        web->options->answer(web->options->context, question->request, &question->answer);
        (void)sem_post(&question->answered);
    }
    return NULL;
}

static struct web_answer respond(const struct web *web, const struct inbox *inbox,
                                 const char *method, const struct web_request *request)
{
    struct question question = {.request = request};

    if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
        return say(405, "the console accepts only GET and HEAD requests\n");
    if (request->path[0] != '/') return say(400, "the HTTP request is malformed\n");
    if (is_foreign(web, inbox, request))
        return say(403, "the request must come from a page of this console and use one of its "
                        "host names\n");
    if (strlen(request->path) + strlen(request->query) >= WEB_QUERY_SIZE)
        return say(414, "the URL is too long\n");
    if (web->options->answer_now(web->options->context, request, &question.answer))
        return question.answer;
    (void)sem_init(&question.answered, 0, 0);
    const bool queued = queue_push(web->questions, &question);
    ASSERT(queued); /* the queue has a slot for each connection */
    while (sem_wait(&question.answered) != 0) ASSERT(errno == EINTR);
    (void)sem_destroy(&question.answered);
    return question.answer;
}

/* Sends a response. Returns false if the connection cannot serve another request. */
static bool give(struct visitor *visitor, struct web_answer answer, bool with_body, bool last)
{
    char buffer[sizeof headers + WEB_HEADERS_SIZE + 256];
    struct text head = text_begin(buffer, sizeof buffer);

    text_put(&head, "HTTP/1.1 %u \r\n%s%s%sContent-Type: %s\r\nContent-Length: %zu\r\n\r\n",
             answer.body == NULL ? 500 : answer.status, headers, answer.headers,
             last ? "Connection: close\r\n" : "", answer.type,
             answer.body == NULL ? 0 : answer.size);
    visitor_within(visitor, WEB_ANSWER_MS + answer.size / WEB_SLOWEST);
    const bool given =
        visitor_write(visitor, buffer, head.at) &&
        (!with_body || answer.body == NULL || visitor_write(visitor, answer.body, answer.size));
    free(answer.body);
    return given && !last;
}

/* Serves one request. Returns false if the connection cannot serve another. */
static bool answer_one(const struct web *web, struct inbox *inbox, struct visitor *visitor)
{
    char *method = inbox->text, *path = cut(method, " "), *version = cut(path, " ");
    char host[WEB_HOST_SIZE];
    const char *site = header(inbox, "Sec-Fetch-Site");
    const struct web_request request = {
        .query = cut(path, "?"),
        .path = path,
        .cookies = header(inbox, "Cookie"),
        .host = host,
        .linked =
            *site != '\0' && strcmp(site, "same-origin") != 0 && strcmp(site, "none") != 0,
    };
    /* Request bodies are not read, so the start of a request after one could not be found. */
    const bool last = strcmp(version, "HTTP/1.1") != 0 ||
                      strcasecmp(header(inbox, "Connection"), "close") == 0 ||
                      *header(inbox, "Content-Length") != '\0' ||
                      *header(inbox, "Transfer-Encoding") != '\0';

    web_host(header(inbox, "Host"), host);
    return give(visitor, respond(web, inbox, method, &request), strcmp(method, "HEAD") != 0,
                last);
}

static void context(void *context, struct visitor *visitor)
{
    struct inbox inbox = {.size = 0};

    do {
        visitor_within(visitor, WEB_REQUEST_MS);
        if (!take_head(&inbox, visitor)) {
            if (inbox.size == sizeof inbox.text)
                (void)give(visitor, say(431, "the request headers are too long\n"), true, true);
            return;
        }
        visitor_within(visitor, 0);
    } while (answer_one(context, &inbox, visitor));
}

/* ---- the server ---------------------------------------------------------------------- */

static void renew(void *context)
{
    const struct web *web = context;
    struct tally_diag diag = {""};

    if (web->secure != NULL && secure_renew(web->secure, &diag) != TALLY_OK)
        web->options->warn(web->options->context, diag.text);
}

static enum tally_err check(const struct web_options *options, struct address *ret_address,
                            struct tally_diag *diag)
{
    const char *address = options->address;

    if (!address_parse(address, ret_address) || strlen(address) >= NAME_SIZE) {
        tally_diag_set(
            diag, "cannot listen on '%.80s': expected ADDRESS:PORT, such as 127.0.0.1:7700",
            address);
        return TALLY_E_INVALID;
    }
    if (options->certificate == NULL && strncmp(address, "127.", 4) != 0 &&
        strncmp(address, "[::1]:", 6) != 0) {
        tally_diag_set(diag,
                       "%s is reachable from other machines, whose browsers require HTTPS; add "
                       "--certificate=FILE --key=FILE",
                       address);
        return TALLY_E_INVALID;
    }
    return TALLY_OK;
}

enum tally_err web_run(const struct web_options *options, struct tally_diag *diag)
{
    static struct web web; /* for as long as the process lives */
    char name[WEB_HOST_SIZE] = "", url[WEB_HOST_SIZE + NAME_SIZE];
    struct address address;
    pthread_t thread;
    enum tally_err err = check(options, &address, diag);

    if (err != TALLY_OK) return err;
    web.options = options;
    web.scheme = options->certificate == NULL ? "http://" : "https://";
    (void)snprintf(web.local, sizeof web.local, "localhost%s", strrchr(options->address, ':'));
    if (options->certificate != NULL)
        err = secure_open(options->certificate, options->key, &web.secure, diag);
    if (err == TALLY_OK) err = queue_open(VISITORS_MAX, &web.questions);
    if (err != TALLY_OK) return err;
    const int listener = address_listen(&address, SOMAXCONN);
    if (listener < 0) {
        tally_diag_set(diag, "cannot listen on %s: %s", options->address, strerror(errno));
        return TALLY_E_IO;
    }
    for (int i = 0; i < WEB_THREADS; i++)
        if (pthread_create(&thread, NULL, work, &web) != 0 || pthread_detach(thread) != 0)
            return TALLY_E_NO_MEMORY;
    if (web.secure != NULL) secure_first_name(web.secure, name, sizeof name);
    if (name[0] == '\0')
        (void)snprintf(url, sizeof url, "%s%s/", web.scheme, options->address);
    else
        (void)snprintf(url, sizeof url, "%s%s%s/", web.scheme, name,
                       strrchr(options->address, ':'));
    options->begun(options->context, url);
    visitors_run(listener, web.secure, context, renew, &web);
}
