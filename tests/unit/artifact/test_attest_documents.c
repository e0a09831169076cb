/* Goal: a document is taken for what it is, and one that is broken, or more than one, is
 * refused with the reason. Method: documents as other programs write them, and the same with
 * one fault. */
#include <check.h>
#include <string.h>

#include "artifact/statements/attest.h"
#include "support/check_main.h"
#include "support/signer.h"

static const char zeros[] = "0000000000000000000000000000000000000000000000000000000000000000";

static struct arena *arena;
static struct tally_diag diag;

static void begin(void)
{
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    signer_open(arena);
    diag.text[0] = '\0';
}

static void end(void)
{
    signer_close();
    arena_close(arena);
}

static const char *statement(void)
{
    return signer_statement("https://example.org/p/v1", "f", zeros);
}

static enum tally_err read_text(const char *text, struct attest_view *view)
{
    return attest_read(bytes_of(text, strlen(text)), arena, view, &diag);
}

START_TEST(kinds)
{
    static const struct {
        const char *text;
        enum attest_kind kind;
    } rows[] = {
        {"{\"bomFormat\":\"CycloneDX\",\"specVersion\":\"1.6\"}", ATTEST_CYCLONEDX},
        {"{\"spdxVersion\":\"SPDX-2.3\"}", ATTEST_SPDX},
        {"{\"@context\":\"https://spdx.org/rdf/3.0.1/spdx-context.jsonld\"}", ATTEST_SPDX},
        {"# Model card\n", ATTEST_UNKNOWN},
        {"", ATTEST_UNKNOWN},
        {"{\"a\":1}", ATTEST_UNKNOWN},
    };
    struct attest_view view;

    begin();
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ck_assert_msg(read_text(rows[i].text, &view) == TALLY_OK, "%zu: %s", i, diag.text);
        ck_assert_msg(view.kind == rows[i].kind && !view.has_envelope, "%zu", i);
    }
    ck_assert_int_eq(read_text(statement(), &view), TALLY_OK);
    ck_assert_int_eq(view.kind, ATTEST_IN_TOTO);
    ck_assert_int_eq(
        read_text(signer_statement("https://slsa.dev/provenance/v1", "f", zeros), &view),
        TALLY_OK);
    ck_assert_int_eq(view.kind, ATTEST_SLSA);
    ck_assert_int_eq(read_text(signer_model("./f", zeros), &view), TALLY_OK);
    ck_assert_int_eq(view.kind, ATTEST_OMS);
    ck_assert_str_eq(view.statement.files[0].name, "f");
    for (int i = ATTEST_OMS; i < ATTEST_KINDS; i++)
        ck_assert_int_eq(attest_kind_of(attest_kind_word((enum attest_kind)i)), i);
    end();
}
END_TEST

#define ENVELOPE(payload, type, signatures)                                                    \
    "{\"payload\":\"" payload "\",\"payloadType\":\"" type "\",\"signatures\":[" signatures "]}"

START_TEST(documents_refused)
{
    static const char *const rows[][2] = {
        {"{\"mediaType\":\"application/vnd.dev.sigstore.bundle.v0.3+json\"}",
         "no dsseEnvelope"},
        {"{\"dsseEnvelope\":7}", "no dsseEnvelope"},
        {ENVELOPE("e30=", SIGNER_TYPE, ""), "no signatures"},
        {ENVELOPE("e30=", SIGNER_TYPE, "{\"sig\":\"\"}"), "the 'sig' field"},
        {ENVELOPE("e30=", SIGNER_TYPE, "{\"sig\":\"*AAA\"}"), "not valid base64"},
        {ENVELOPE("", SIGNER_TYPE, "{\"sig\":\"AAAA\"}"), "payload is missing"},
        {ENVELOPE("e30=", "text/plain", "{\"sig\":\"AAAA\"}"), "payloadType is 'text/plain'"},
        {ENVELOPE("e30=", SIGNER_TYPE, "{\"sig\":\"AAAA\"}"), "not an in-toto statement"},
        {ENVELOPE("AAAA", SIGNER_TYPE, "{\"sig\":\"AAAA\"}"), "not valid JSON"},
        {"{\"dsseEnvelope\":" ENVELOPE("e30=", SIGNER_TYPE,
                                       "{\"sig\":\"AAAA\"},{\"sig\":\"AAAA\"}") "}",
         "several signatures, but must have exactly one"},
        {"{\"payload\":\"e30=\",\"payload\":\"e30=\",\"payloadType\":\"x\"}", "twice"},
        {"{\"_type\":\"https://in-toto.io/Statement/v1\"}", "predicateType"},
        {"{\"_type\":\"https://in-toto.io/Statement/v1\",\"predicateType\":\"p\"}",
         "names no files"},
        {"{\"_type\":\"https://in-toto.io/Statement/v1\",\"predicateType\":\"p\","
         "\"subject\":[{\"name\":\"f\"}]}",
         "no digest"},
        {"{\"_type\":\"https://in-toto.io/Statement/v1\",\"predicateType\":\"p\","
         "\"subject\":[{\"name\":\"f\",\"digest\":{\"sha256\":\"AA\"}}]}",
         "the wrong length for its algorithm"},
        {"{\"_type\":\"https://in-toto.io/Statement/v1\",\"predicateType\":"
         "\"https://model_signing/signature/"
         "v1.0\",\"subject\":[{\"digest\":{\"sha256\":\"0\"}}],"
         "\"predicate\":{\"resources\":[{\"name\":\"f\"}]}} {}",
         "one file per statement"},
        {"{\"messageSignature\":{},\"mediaType\":\"application/"
         "vnd.dev.sigstore.bundle.v0.3+json\"}",
         "a signature of a single file"},
        {"{\"base64Signature\":\"AAAA\"}", "a signature of a single file"},
        {"[{\"dsseEnvelope\":{}}]", "nested inside other JSON"},
        {"{\"attestations\":[{\"bundle\":{\"dsseEnvelope\":{}}}]}", "nested inside other JSON"},
    };
    struct attest_view view;

    begin();
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ck_assert_msg(read_text(rows[i][0], &view) == TALLY_E_MALFORMED, "row %zu", i);
        ck_assert_msg(strstr(diag.text, rows[i][1]) != NULL, "row %zu: %s", i, diag.text);
    }
    end();
}
END_TEST

/* The model's digest must follow from its list: one of both would be believed by somebody. */
START_TEST(model_contradicts_itself)
{
    struct attest_view view;

    begin();
    const char *honest = signer_model("f", zeros);
    char *text = (char *)(uintptr_t)arena_copy(arena, bytes_of(honest, strlen(honest))).data;
    char *last = strstr(text, zeros);

    ck_assert_ptr_nonnull(last);
    last[0] = '1';
    ck_assert_int_eq(read_text(text, &view), TALLY_E_MALFORMED);
    ck_assert_ptr_nonnull(strstr(diag.text, "does not match the signature's list of files"));
    end();
}
END_TEST

/* What editors and shells make of a text: the same document, or one that says what it is. */
START_TEST(texts_of_other_systems)
{
    char text[32 * 1024] = "\xef\xbb\xbf", wide[64 * 1024] = "\xff\xfe";
    size_t size = 3;

    struct attest_view view;
    const struct bytes sig = bytes_of("sig", 3);

    begin();
    for (const char *at = signer_envelope(SIGNER_TYPE, statement(), &sig, 1); *at != '\0';
         at++) {
        text[size++] = *at;
        if (*at != ',') continue;
        text[size++] = '\r';
        text[size++] = '\n';
    }
    text[size++] = '\r';
    text[size++] = '\n';
    ck_assert_int_eq(read_text(text, &view), TALLY_OK);
    ck_assert_uint_eq(view.envelope.payload.size, strlen(statement()));
    for (size_t i = 3; i < size; i++) wide[2 * i - 4] = text[i];
    ck_assert_int_eq(attest_read(bytes_of(wide, 2 * size - 4), arena, &view, &diag),
                     TALLY_E_MALFORMED);
    ck_assert_ptr_nonnull(strstr(diag.text, "UTF-16"));
    end();
}
END_TEST

/* An envelope may name the kind of its statement (in-toto, envelope.md). */
START_TEST(payload_types)
{
    static const struct {
        const char *type;
        bool good;
    } rows[] = {
        {"application/vnd.in-toto+json", true},
        {"application/vnd.in-toto.provenance+json", true},
        {"application/vnd.in-totoprovenance+json", false},
        {"application/vnd.in-toto+cbor", false},
        {"application/vnd.in-toto", false},
    };
    struct attest_view view;

    begin();
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct bytes sig = bytes_of("sig", 3);
        const char *text = signer_envelope(rows[i].type, statement(), &sig, 1);

        ck_assert_msg((read_text(text, &view) == TALLY_OK) == rows[i].good, "%s", rows[i].type);
    }
    end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("attest_documents");
    TCase *tcase = tcase_create("attest_documents");

    tcase_add_test(tcase, kinds);
    tcase_add_test(tcase, documents_refused);
    tcase_add_test(tcase, model_contradicts_itself);
    tcase_add_test(tcase, texts_of_other_systems);
    tcase_add_test(tcase, payload_types);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
