/* The label of a readers' certificate authority, which the other builds take from OpenSSL.
 *
 * Evidence pages and reports quote the label, so it must be the same here. This reads the form
 * in which `tally` records certificates: PEM blocks without other text. It only finds the
 * common name, and verifies nothing. For any other form the module exits. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/base64.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "crypto/x509/issuer.h"
#include "program/allocated.h"

enum { DER_OID = 0x06, DER_SEQUENCE = 0x30, DER_SET = 0x31, DER_VERSION = 0xa0 };
enum { COMMON_NAME_MAX = 64 };

static void require(bool is_readable)
{
    if (is_readable) return;
    (void)fputs("a record has X.509 certificates in a form that only 'tally' can read\n",
                stderr);
    exit(TALLY_E_LEVEL);
}

static struct bytes take(struct bytes *rest, size_t size)
{
    require(size <= rest->size);
    const struct bytes taken = bytes_of(rest->data, size);

    *rest = bytes_of(rest->data + size, rest->size - size);
    return taken;
}

static bool take_text(struct bytes *rest, const char *text)
{
    const size_t size = strlen(text);
    const bool is_next = rest->size >= size && memcmp(rest->data, text, size) == 0;

    if (is_next) (void)take(rest, size);
    return is_next;
}

/* Decodes the next PEM block into `to`, which is as large as the text. */
static struct bytes take_block(struct bytes *rest, uint8_t *to)
{
    size_t size = 0;

    require(take_text(rest, "-----BEGIN CERTIFICATE-----\n"));
    while (!take_text(rest, "-----END CERTIFICATE-----\n")) {
        const uint8_t *end = memchr(rest->data, '\n', rest->size);

        require(end != NULL);
        const struct bytes line = take(rest, (size_t)(end - rest->data));

        require(line.size > 0 && base64_decode((const char *)line.data, line.size, to + size));
        size += base64_decoded_size((const char *)line.data, line.size);
        (void)take(rest, 1);
    }
    return bytes_of(to, size);
}

/* Returns the content of the next DER element, which must have this tag unless that is 0. */
static struct bytes take_element(struct bytes *rest, uint8_t tag)
{
    const struct bytes head = take(rest, 2);
    size_t size = head.data[1];

    require((tag == 0 || head.data[0] == tag) && size != 0x80 && size <= 0x82);
    if (size > 0x80) {
        const struct bytes digits = take(rest, size - 0x80);

        size = digits.size == 1 ? digits.data[0] : (size_t)digits.data[0] << 8 | digits.data[1];
    }
    return take(rest, size);
}

/* RFC 5280, section 4.1: the subject follows the serial number, the algorithm, the issuer and
 * the validity. */
static struct bytes common_name(struct bytes der)
{
    static const uint8_t oid[] = {0x55, 0x04, 0x03};
    struct bytes certificate = take_element(&der, DER_SEQUENCE);
    struct bytes fields = take_element(&certificate, DER_SEQUENCE);

    require(der.size == 0 && fields.size > 0);
    for (int i = fields.data[0] == DER_VERSION ? 0 : 1; i < 5; i++)
        (void)take_element(&fields, 0);
    for (struct bytes subject = take_element(&fields, DER_SEQUENCE); subject.size > 0;) {
        for (struct bytes set = take_element(&subject, DER_SET); set.size > 0;) {
            struct bytes attribute = take_element(&set, DER_SEQUENCE);

            if (bytes_equal(take_element(&attribute, DER_OID), bytes_of(oid, sizeof oid)))
                return take_element(&attribute, 0);
        }
    }
    return text_bytes("unnamed");
}

bool authority_label(struct bytes certificates, size_t n, char ret_label[AUTHORITY_LABEL_SIZE])
{
    uint8_t *buffer = allocated(malloc(certificates.size + 1));
    struct bytes der = {0};
    size_t count = 0;

    for (; count <= n && certificates.size > 0; count++)
        der = take_block(&certificates, buffer);
    if (count > n) {
        const struct bytes name = common_name(der);
        char text[COMMON_NAME_MAX + 1] = "";
        struct hash_state state;
        struct tally_hash digest;

        for (size_t i = 0; i < name.size && i < COMMON_NAME_MAX && name.data[i] != 0; i++)
            text[i] = name.data[i] < ' ' || name.data[i] > '~' ? '?' : (char)name.data[i];
        hash_begin(&state);
        hash_update(&state, der.data, der.size);
        hash_finish(&state, &digest);
        (void)snprintf(ret_label, AUTHORITY_LABEL_SIZE, "%s (SHA-256 %s)", text,
                       OUT_HEX(digest.bytes));
    }
    free(buffer);
    return count > n;
}
