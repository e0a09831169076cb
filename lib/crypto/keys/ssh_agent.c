#include "crypto/keys/ssh_agent.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/base64.h"

enum {
    AGENT_SIGN_REQUEST = 13,
    AGENT_SIGN_RESPONSE = 14,
    PACKET_SIZE_MAX = 1024,
    BLOB_SIZE_MAX = 128,
    SCALAR_BYTES = 32,
};

static const char ed25519_name[] = "ssh-ed25519", p256_name[] = "ecdsa-sha2-nistp256";

/* ---- encoding (RFC 4251 section 5, RFC 5656, RFC 8709) ------------------------------- */

static struct bytes blob_of(struct bytes key, uint8_t to[BLOB_SIZE_MAX])
{
    struct bytes_writer writer = bytes_writer(to, BLOB_SIZE_MAX);

    if (pubkey_type(key) == PUBKEY_ED25519) {
        bytes_put_sized(&writer, text_bytes(ed25519_name), 4);
        bytes_put_sized(&writer, key, 4);
    } else {
        bytes_put_sized(&writer, text_bytes(p256_name), 4);
        bytes_put_sized(&writer, text_bytes("nistp256"), 4);
        bytes_put_sized(&writer, bytes_of(key.data + 1, P256_POINT_BYTES), 4);
    }
    return bytes_of(to, writer.at);
}

enum tally_err ssh_agent_parse_key(struct bytes text, struct pubkey *ret_key,
                                   struct tally_diag *diag)
{
    uint8_t blob[BLOB_SIZE_MAX], again[BLOB_SIZE_MAX];
    size_t length = 0;

    if (bytes_begin_with(text, bytes_of("sk-", 3)))
        return fail(diag, TALLY_E_INVALID,
                    "a FIDO key (sk-) signs its own data instead of the message; use "
                    "an ssh-ed25519 or ecdsa-sha2-nistp256 key");
    const bool ed25519 = bytes_skip(&text, text_bytes("ssh-ed25519 "));
    if (!ed25519 && !bytes_skip(&text, text_bytes("ecdsa-sha2-nistp256 ")))
        return fail(diag, TALLY_E_INVALID,
                    "this is not an OpenSSH public key of the type ssh-ed25519 or "
                    "ecdsa-sha2-nistp256; 'ssh-add -L' lists the agent's keys");
    while (length < text.size && text.data[length] > ' ') length++;
    const size_t size = base64_decoded_size((const char *)text.data, length);
    const size_t key_size = ed25519 ? SIGN_PUBLIC_BYTES : P256_POINT_BYTES;

    if (size >= key_size && size <= sizeof blob &&
        base64_decode((const char *)text.data, length, blob)) {
        const uint8_t *key = blob + size - key_size;

        *ret_key = ed25519 ? pubkey_of_ed25519(key) : pubkey_of_p256(key);
        if (pubkey_check(pubkey_bytes(ret_key)) == TALLY_OK &&
            bytes_equal(blob_of(pubkey_bytes(ret_key), again), bytes_of(blob, size)))
            return TALLY_OK;
    }
    return fail(diag, TALLY_E_MALFORMED, "the OpenSSH public key is damaged");
}

/* Reads a non-negative mpint into a fixed-size big-endian number. */
static bool get_scalar(struct bytes_reader *reader, uint8_t to[SCALAR_BYTES])
{
    struct bytes number = bytes_get_sized(reader, 4);

    if (number.size > 0 && number.data[0] == 0)
        number = bytes_of(number.data + 1, number.size - 1);
    if (number.size == 0 || number.size > SCALAR_BYTES) return false;
    memset(to, 0, SCALAR_BYTES);
    memcpy(to + SCALAR_BYTES - number.size, number.data, number.size);
    return true;
}

static bool get_signature(struct bytes key, struct bytes blob,
                          uint8_t ret_signature[SIGN_SIGNATURE_BYTES])
{
    struct bytes_reader reader = bytes_reader(blob.data, blob.size);
    uint8_t raw[SIGN_SIGNATURE_BYTES];

    (void)bytes_get_sized(&reader, 4); /* the algorithm; verification rejects a wrong one */
    struct bytes signature = bytes_get_sized(&reader, 4);
    if (pubkey_type(key) == PUBKEY_P256) {
        reader = bytes_reader(signature.data, signature.size);
        if (!get_scalar(&reader, raw) || !get_scalar(&reader, raw + SCALAR_BYTES)) return false;
        signature = bytes_of(raw, sizeof raw);
    }
    return pubkey_signature_import(key, signature, ret_signature) == TALLY_OK;
}

/* ---- the socket; these functions return false and set errno on failure --------------- */

/* Makes the next call on the socket end at the deadline. */
static bool limit(int fd, uint64_t deadline_ms)
{
    const uint64_t now_ms = clock_monotonic_ms();

    errno = EAGAIN;
    if (now_ms >= deadline_ms) return false;
    const struct timeval left = {.tv_sec = (time_t)((deadline_ms - now_ms) / 1000),
                                 .tv_usec =
                                     (suseconds_t)((deadline_ms - now_ms) % 1000 * 1000)};

    return setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &left, sizeof left) == 0 &&
           setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &left, sizeof left) == 0;
}

static bool reach(int fd, const char *path, uint64_t deadline_ms)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    errno = ENAMETOOLONG;
    if (strlen(path) >= sizeof address.sun_path) return false;
    memcpy(address.sun_path, path, strlen(path));
    while (limit(fd, deadline_ms)) {
        if (connect(fd, (const struct sockaddr *)&address, sizeof address) == 0) return true;
        if (errno != EINTR) break;
    }
    return false;
}

static bool transfer(int fd, bool sending, uint8_t *data, size_t size, uint64_t deadline_ms)
{
    for (size_t at = 0; at < size;) {
        if (!limit(fd, deadline_ms)) return false;
        const ssize_t done = sending ? send(fd, data + at, size - at, MSG_NOSIGNAL)
                                     : recv(fd, data + at, size - at, 0);

        if (done == 0) errno = ECONNRESET;
        if (done <= 0 && errno != EINTR) return false;
        if (done > 0) at += (size_t)done;
    }
    return true;
}

/* Sends the packet and replaces it with the response, without its length field. */
static bool exchange(int fd, struct bytes_writer *packet, uint64_t deadline_ms)
{
    uint32_t length = htobe32((uint32_t)packet->at);

    if (!transfer(fd, true, (uint8_t *)&length, sizeof length, deadline_ms) ||
        !transfer(fd, true, packet->data, packet->at, deadline_ms) ||
        !transfer(fd, false, (uint8_t *)&length, sizeof length, deadline_ms))
        return false;
    packet->at = be32toh(length);
    errno = EMSGSIZE;
    return packet->at <= packet->size &&
           transfer(fd, false, packet->data, packet->at, deadline_ms);
}

static enum tally_err ask(struct bytes_writer *packet, uint64_t deadline_ms,
                          struct tally_diag *diag)
{
    const char *path = secure_getenv("SSH_AUTH_SOCK");

    if (path == NULL || path[0] == '\0')
        return fail(diag, TALLY_E_IO,
                    "the key is held by ssh-agent, but SSH_AUTH_SOCK is not set; "
                    "start an agent and add the key with ssh-add");
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const bool done =
        fd >= 0 && reach(fd, path, deadline_ms) && exchange(fd, packet, deadline_ms);

    if (!done)
        tally_diag_set(diag,
                       "ssh-agent at '%.120s' did not respond: %s; check that SSH_AUTH_SOCK "
                       "names a running agent",
                       path, strerror(errno == EAGAIN ? ETIMEDOUT : errno));
    if (fd >= 0) close(fd);
    return done ? TALLY_OK : TALLY_E_IO;
}

enum tally_err ssh_agent_sign(struct bytes key, struct bytes message, uint64_t deadline_ms,
                              uint8_t ret_signature[SIGN_SIGNATURE_BYTES],
                              struct tally_diag *diag)
{
    uint8_t data[PACKET_SIZE_MAX], space[BLOB_SIZE_MAX];
    struct bytes_writer packet = bytes_writer(data, sizeof data);
    const struct bytes blob = blob_of(key, space);

    bytes_put_u8(&packet, AGENT_SIGN_REQUEST);
    bytes_put_sized(&packet, blob, 4);
    bytes_put_sized(&packet, message, 4);
    bytes_put_u32(&packet, 0); /* flags */
    const enum tally_err err = ask(&packet, deadline_ms, diag);
    if (err != TALLY_OK) return err;

    struct bytes_reader reader = bytes_reader(data, packet.at);
    if (bytes_get_u8(&reader) != AGENT_SIGN_RESPONSE)
        return fail(diag, TALLY_E_IO,
                    "ssh-agent refused to sign; add the key with ssh-add, unlock the "
                    "agent, or confirm the use of the key");
    if (get_signature(key, bytes_get_sized(&reader, 4), ret_signature)) return TALLY_OK;
    return fail(diag, TALLY_E_IO, "ssh-agent returned a malformed signature");
}
