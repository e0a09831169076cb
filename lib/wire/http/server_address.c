#include "wire/http/server_address.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/arena.h"
#include "base/fail.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "formats/note/trust_edit.h"
#include "wire/trust_holder.h"

const char *server_address_url(const char *address)
{
    return address + (text_begins(address, SERVER_FROM_TRUST) ? strlen(SERVER_FROM_TRUST) : 0);
}

bool server_is_address(const char *urls)
{
    if (urls == NULL) return false;
    const char *url = server_address_url(urls);

    return strncasecmp(url, "https://", strlen("https://")) == 0 ||
           strncasecmp(url, "http://", strlen("http://")) == 0;
}

/* No message repeats an invalid URL, which may contain a password. */
enum tally_err server_address_parse(const char *address, struct server_address *ret_address,
                                    struct tally_diag *diag)
{
    const char *url = server_address_url(address);
    struct server_address parsed = {.from_trust = url != address};
    size_t size = strlen(url);

    if (strchr(url, ',') != NULL)
        return fail(diag, TALLY_E_INVALID,
                    "a server's address cannot be part of a list; give either one https:// "
                    "address, or the nodes' URLs");
    if (size >= LIMIT_URL_SIZE || !http_url_parse_base(url, &parsed.url))
        return fail(
            diag, TALLY_E_INVALID,
            "the server's address is not valid; use the form https://HOST[:PORT][/PATH] "
            "in at most %d bytes, without a user name or a query",
            LIMIT_URL_SIZE - 1);
    if (!parsed.url.tls && !http_host_is_loopback(parsed.url.host))
        return fail(diag, TALLY_E_INVALID,
                    "http:// is allowed only for a server on this machine; use https://%.120s",
                    parsed.url.authority);
    if (url[size - 1] == '/') size--;
    memcpy(parsed.text, url, size);
    *ret_address = parsed;
    return TALLY_OK;
}

bool server_address_of_trust(const char *trust_file, char ret_address[LIMIT_URL_SIZE + 1])
{
    char url[TRUST_URL_MAX + 1] = "";
    struct arena *arena = NULL;
    struct bytes text;

    if (trust_file == NULL || arena_open(0, &arena) != TALLY_OK) return false;
    const bool named = trust_holder_copy(trust_file, arena, &text, NULL) == TALLY_OK &&
                       trust_documents_url(text, url, NULL) == TALLY_OK &&
                       server_is_address(url);

    arena_close(arena);
    return named && snprintf(ret_address, LIMIT_URL_SIZE + 1, SERVER_FROM_TRUST "%s", url) <=
                        LIMIT_URL_SIZE;
}

static char chosen[LIMIT_URL_SIZE + 1];

void server_address_choose(const char *address)
{
    if (strlen(address) < sizeof chosen) (void)snprintf(chosen, sizeof chosen, "%s", address);
}

bool server_address_has_origin(const char *address, const struct http_url *url,
                               struct server_address *ret_address)
{
    return server_is_address(address) &&
           server_address_parse(address, ret_address, NULL) == TALLY_OK &&
           http_url_same_origin(&ret_address->url, url);
}

bool server_address_of_user(const struct http_url *url, struct server_address *ret_address)
{
    return server_address_has_origin(setting("TALLY_CLUSTER"), url, ret_address) ||
           server_address_has_origin(setting("TALLY_GATEWAY"), url, ret_address) ||
           server_address_has_origin(chosen, url, ret_address);
}
