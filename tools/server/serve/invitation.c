#include "server/serve/invitation.h"

#include <string.h>

#include "base/os/disk.h"
#include "base/os/setting.h"
#include "base/text/lines.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/note/trust.h"
#include "server/api/call.h"
#include "server/serve/parts.h"

#define BEGIN "-----BEGIN CERTIFICATE-----\n"
#define END   "-----END CERTIFICATE-----\n"

enum { CERTIFICATES_MAX = 8, PEM_SIZE_MAX = 1024 * 1024 };

static void add(struct invitations *all, struct bytes trust, const char *certificate,
                struct region *region)
{
    const size_t size = trust.size + strlen(certificate);
    struct bytes_writer writer = bytes_writer(region_alloc(region, size), size);
    struct bytes line;

    while (lines_take(&trust, &line)) {
        if (line.size == 0 ||
            bytes_begin_with(trust_unindent(line), text_bytes("# tally checkpoint ")))
            continue;
        bytes_put(&writer, line.data, line.size);
        bytes_put_text(&writer, "\n");
    }
    bytes_put_text(&writer, certificate);
    REGION_APPEND(region, all->texts, all->count, bytes_of(writer.data, writer.at));
}

void invitations_add_plain(struct invitations *all, struct bytes trust, struct region *region)
{
    add(all, trust, "", region);
}

/* The file may also have a private key, so only the lines of a certificate are copied. */
void invitations_add_pinned(struct invitations *all, struct bytes trust, const char *pem_file,
                            struct region *region)
{
    struct bytes pem;

    if (pem_file == nullptr ||
        disk_read_note(pem_file, PEM_SIZE_MAX, region_arena(region), &pem, nullptr) != TALLY_OK)
        return;
    const char *rest = region_printf(region, "%.*s", (int)pem.size, pem.data);

    for (unsigned n = 0; n < CERTIFICATES_MAX && (rest = strstr(rest, BEGIN)) != nullptr; n++) {
        const char *end = strstr(rest + strlen(BEGIN), "-----");

        if (end == nullptr || !text_begins(end, END)) return;
        add(all, trust, region_printf(region, "%.*s" END, (int)(end - rest), rest), region);
        rest = end;
    }
}

void invitation_split(struct bytes text, struct bytes *ret_trust, struct bytes *ret_certificate)
{
    const uint8_t *found = memmem(text.data, text.size, "\n" BEGIN, strlen("\n" BEGIN));
    const size_t size = found == nullptr ? text.size : (size_t)(found + 1 - text.data);

    *ret_trust = bytes_of(text.data, size);
    *ret_certificate = bytes_of(text.data + size, text.size - size);
}

static struct http_response find(const struct server *server, const char *fingerprint,
                                 struct region *region)
{
    struct invitations all = {};
    struct tally_hash hash;
    struct bytes trust;

    if (api_trust(server->api, region_arena(region), &trust, nullptr) != TALLY_OK)
        return http_response_text(503,
                                  "the server's trust file is unusable; tell its operator\n");
    invitations_add_plain(&all, trust, region);
    invitations_add_pinned(&all, trust, server->settings->listen.certificate, region);
    invitations_add_pinned(&all, trust, setting("TALLY_LOG_CA"), region);
    for (uint32_t i = 0; i < all.count; i++) {
        hash_sha256(all.texts[i].data, all.texts[i].size, &hash);
        if (strcmp(OUT_HEX(hash.bytes), fingerprint) == 0)
            return http_response_copy(200, "text/plain", all.texts[i]);
    }
    return http_response_text(
        404, "the link is incomplete or outdated; ask for a new one from 'tally invite'\n");
}

struct http_response invitation_handle(const struct server *server,
                                       const struct http_request *request)
{
    struct region *region = region_open();
    const struct http_response response =
        find(server, request->path + strlen(INVITATION_PATH), region);

    region_close(region);
    return response;
}
