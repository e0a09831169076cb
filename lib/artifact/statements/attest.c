#include "artifact/statements/attest.h"

#include <jansson.h>
#include <string.h>

#include "artifact/statements/members.h"
#include "base/assert.h"
#include "base/text/json_scan.h"
#include "base/text/lines.h"
#include "crypto/hash.h"

static const struct {
    const char *word, *name;
} kinds[ATTEST_KINDS] = {
    [ATTEST_UNKNOWN] = {"unknown", "ATTESTATION_KIND_UNSPECIFIED"},
    [ATTEST_OMS] = {"oms", "ATTESTATION_KIND_OMS"},
    [ATTEST_IN_TOTO] = {"in-toto", "ATTESTATION_KIND_IN_TOTO"},
    [ATTEST_SLSA] = {"slsa", "ATTESTATION_KIND_SLSA"},
    [ATTEST_CYCLONEDX] = {"cyclonedx", "ATTESTATION_KIND_CYCLONEDX"},
    [ATTEST_SPDX] = {"spdx", "ATTESTATION_KIND_SPDX"},
    [ATTEST_MODEL_CARD] = {"model-card", "ATTESTATION_KIND_MODEL_CARD"},
    [ATTEST_DATA_SHEET] = {"data-sheet", "ATTESTATION_KIND_DATA_SHEET"},
    [ATTEST_ANNEX_IV] = {"annex-iv", "ATTESTATION_KIND_ANNEX_IV"},
    [ATTEST_DPIA] = {"dpia", "ATTESTATION_KIND_DPIA"},
    [ATTEST_FRIA] = {"fria", "ATTESTATION_KIND_FRIA"},
    [ATTEST_CONFORMITY] = {"conformity", "ATTESTATION_KIND_CONFORMITY"},
};

const char *attest_kind_word(enum attest_kind kind)
{
    return kinds[kind].word;
}

const char *attest_kind_name(enum attest_kind kind)
{
    return kinds[kind].name;
}

enum attest_kind attest_kind_of(const char *word)
{
    for (int i = ATTEST_OMS; i < ATTEST_KINDS; i++)
        if (strcmp(kinds[i].word, word) == 0) return (enum attest_kind)i;
    return ATTEST_UNKNOWN;
}

bool attest_kind_signs(enum attest_kind kind)
{
    return kind == ATTEST_OMS || kind == ATTEST_IN_TOTO || kind == ATTEST_SLSA;
}

/* ---- documents ----------------------------------------------------------------------- */

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text == NULL ? "" : text;
}

/* "application/vnd.in-toto+json", or with the name of a predicate:
 * "...in-toto.provenance+json". */
static bool is_statement_type(const char *type)
{
    static const char begin[] = "application/vnd.in-toto", end[] = "+json";
    const size_t size = strlen(type), shortest = sizeof begin + sizeof end - 2;

    return size >= shortest && strncmp(type, begin, sizeof begin - 1) == 0 &&
           (size == shortest || type[sizeof begin - 1] == '.') &&
           strcmp(type + size - (sizeof end - 1), end) == 0;
}

static enum tally_err read_statement(struct bytes json, struct arena *arena,
                                     struct attest_view *view, struct tally_diag *diag)
{
    const enum tally_err err = statement_read(json, arena, &view->statement, diag);

    if (err != TALLY_OK) return err;
    view->kind = view->statement.is_model ? ATTEST_OMS
                 : strncmp(view->statement.predicate, "https://slsa.dev/", 17) == 0
                     ? ATTEST_SLSA
                     : ATTEST_IN_TOTO;
    return TALLY_OK;
}

static enum tally_err read_envelope(const json_t *root, struct arena *arena,
                                    struct attest_view *view, struct tally_diag *diag)
{
    const enum tally_err err = dsse_read(root, arena, &view->envelope, diag);

    if (err != TALLY_OK) return err;
    if (!is_statement_type(view->envelope.payload_type)) {
        tally_diag_set(diag, "payloadType is '%.100s', not application/vnd.in-toto+json",
                       view->envelope.payload_type);
        return TALLY_E_MALFORMED;
    }
    view->has_envelope = true;
    return read_statement(view->envelope.payload, arena, view, diag);
}

static enum attest_kind kind_of_document(const json_t *root)
{
    if (strcmp(text_of(root, "bomFormat"), "CycloneDX") == 0) return ATTEST_CYCLONEDX;
    if (strncmp(text_of(root, "spdxVersion"), "SPDX-", 5) == 0 ||
        strncmp(text_of(root, "@context"), "https://spdx.org/rdf/3", 22) == 0)
        return ATTEST_SPDX;
    return ATTEST_UNKNOWN;
}

/* Is this UTF-16 that begins like JSON after its byte order mark? */
static bool is_wide_json(struct bytes text)
{
    return text.size >= 4 &&
           (memchr(text.data, '{', 4) != NULL || memchr(text.data, '[', 4) != NULL);
}

/* Does invalid or unrecognised JSON contain markers of a signed statement? */
static bool looks_signed(struct bytes text)
{
    static const char *const marks[] = {"\"payloadType\"", "\"dsseEnvelope\"",
                                        "https://in-toto.io/Statement/"};
    size_t at = 0;

    while (at < text.size && memchr(" \t\r\n", text.data[at], 4) != NULL) at++;
    if (at == text.size || (text.data[at] != '{' && text.data[at] != '[')) return false;
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
        if (memmem(text.data, text.size, marks[i], strlen(marks[i])) != NULL) return true;
    return false;
}

/* Does another object follow the first one? */
static bool is_several(struct bytes text)
{
    struct json_scan scan = json_scan(text);
    struct json_item item;

    return json_scan_next(&scan, &item) == JSON_KIND_OBJECT && json_scan_skip(&scan, &item) &&
           json_scan_next(&scan, &item) == JSON_KIND_BAD && text.data[scan.at] == '{';
}

static enum tally_err refuse_inner(struct tally_diag *diag)
{
    tally_diag_set(diag, "the statement is nested inside other JSON; put the bundle or "
                         "envelope into a file of its own");
    return TALLY_E_MALFORMED;
}

/* A syntax error matters only if the document seems to contain something signed. */
static enum tally_err read_broken(struct bytes text, struct tally_diag *diag)
{
    struct json_scan scan = json_scan(text);
    struct json_item item;

    if (!looks_signed(text)) return TALLY_OK;
    if (json_scan_next(&scan, &item) == JSON_KIND_ARRAY) return refuse_inner(diag);
    if (is_several(text))
        tally_diag_set(diag,
                       "the file contains several statements, and each needs its own record; "
                       "split it into one file per statement ('split -l 1 FILE')");
    return TALLY_E_MALFORMED;
}

enum tally_err attest_read(struct bytes document, struct arena *arena,
                           struct attest_view *ret_view, struct tally_diag *diag)
{
    const char *wanted[16] = {"_type", "bomFormat", "spdxVersion", "@context"};
    struct attest_view view = {.statement = {.predicate = ""}};
    json_t *root = NULL;
    size_t count = 4;

    if (document.size > ATTEST_SIZE_MAX) {
        tally_diag_set(diag, "the document is larger than 128 MiB");
        return TALLY_E_TOO_LARGE;
    }
    hash_sha256(document.data, document.size, &view.digest);
    struct bytes text = document;
    if (lines_utf8(&text, diag) != TALLY_OK && is_wide_json(document)) return TALLY_E_MALFORMED;
    for (size_t i = 0; dsse_members[i] != NULL; i++) wanted[count++] = dsse_members[i];
    ASSERT(count < sizeof wanted / sizeof wanted[0]);
    enum tally_err err = members_read(text, wanted, arena, &root, diag);
    if (err == TALLY_E_MALFORMED) {
        err = read_broken(text, diag);
    } else if (err != TALLY_OK) {
        return err;
    } else if (dsse_is(root)) {
        err = read_envelope(root, arena, &view, diag);
    } else if (statement_is(text_of(root, "_type"))) {
        err = read_statement(text, arena, &view, diag);
    } else {
        view.kind = kind_of_document(root);
        if (view.kind == ATTEST_UNKNOWN && looks_signed(text)) err = refuse_inner(diag);
    }
    json_decref(root);
    if (err == TALLY_OK) *ret_view = view;
    return err;
}
