#include "output/attest_text.h"

#include <inttypes.h>
#include <jansson.h>

#include "output/out.h"

enum { LISTED_MAX = 10 };

static const struct {
    const char *word, *name;
} verdicts[] = {
    [ATTEST_VERIFIED] = {"verified", "ATTESTATION_VERDICT_VERIFIED"},
    [ATTEST_TIME_UNPROVEN] = {"time unproven", "ATTESTATION_VERDICT_TIME_UNPROVEN"},
    [ATTEST_FAILED] = {"failed", "ATTESTATION_VERDICT_FAILED"},
    [ATTEST_UNSIGNED] = {"unsigned", "ATTESTATION_VERDICT_UNSIGNED"},
    /* The event format has no verdict for this case, so it uses one that no policy accepts as
     * evidence. The event's verifier field distinguishes the two. */
    [ATTEST_NOT_COMPARED] = {"not compared", "ATTESTATION_VERDICT_TIME_UNPROVEN"},
};

const char *attest_verdict_name(enum attest_verdict verdict)
{
    return verdicts[verdict].name;
}

/* ---- lines --------------------------------------------------------------------------- */

static void print_signature(struct output *output, const struct attest_found *found)
{
    const struct dsse_result *result = &found->result;

    if (found->verdict == ATTEST_UNSIGNED) {
        out_line(output, "signature",
                 "none: the document is unsigned, and only its digest is recorded");
    } else if (found->verdict == ATTEST_FAILED) {
        out_line(output, "signature", "does not verify with %s: %s", found->trust_option,
                 found->why.text);
    } else {
        out_line(output, "signature", "%" PRIu32 " of %" PRIu32 " verified with %s (%s)",
                 result->verified, found->view.envelope.signatures_count, found->trust_option,
                 result->kind);
    }
    if (result->time_unproven)
        out_line(output, "time",
                 "unproven: the certificate is not currently valid, and no trusted timestamp "
                 "shows that it was valid at the time of signing");
}

static void print_files(struct output *output, const struct attest_found *found)
{
    const uint32_t *counts = found->compared.counts;

    if (found->view.statement.files_count == 0) return;
    if (!found->has_directory) {
        out_line(output, "files",
                 "%" PRIu32
                 " listed in the statement but not compared; add --dir=DIR to compare them",
                 found->view.statement.files_count);
        return;
    }
    out_line(output, "files",
             "%" PRIu32 " match, %" PRIu32 " differ, %" PRIu32 " missing, %" PRIu32
             " not compared; %zu in the directory but not in the statement",
             counts[COMPARE_MATCHES], counts[COMPARE_DIFFERS], counts[COMPARE_MISSING],
             counts[COMPARE_NOT_COMPARED] + counts[COMPARE_NO_PART], found->compared.unnamed);
}

void attest_print(struct output *output, const struct attest_found *found)
{
    char hex[OUT_HEX_SIZE];

    out_line(output, "kind", "%s", attest_kind_word(found->view.kind));
    if (found->view.statement.predicate[0] != '\0')
        out_line(output, "predicate", "%s", found->view.statement.predicate);
    out_line(output, "digest", "%s", out_hex(found->view.digest.bytes, hex));
    out_line(output, "verdict", "%s", verdicts[found->verdict].word);
    print_signature(output, found);
    print_files(output, found);
    out_line(output, "unchecked", "%s",
             found->verdict == ATTEST_UNSIGNED
                 ? "whether the document's claims are true"
                 : "whether the document's claims are true; key revocation; timestamps and "
                   "transparency log entries in the bundle");
}

void attest_warn(struct output *output, const struct attest_found *found)
{
    static const char *const words[] = {
        [COMPARE_DIFFERS] = "differs from the statement",
        [COMPARE_MISSING] = "is listed in the statement but missing from the directory",
        [COMPARE_NOT_COMPARED] =
            "was not compared, because the statement uses the unsupported digest algorithm",
        [COMPARE_NO_PART] = "is listed in the statement but is ignored, so not in the artifact",
    };
    const struct statement *statement = &found->view.statement;
    uint32_t told = 0, left = 0;

    for (uint32_t i = 0; i < statement->files_count; i++) {
        const enum compare_match match = found->compared.matches[i];
        const struct statement_file *file = &statement->files[i];

        if (match == COMPARE_MATCHES) continue;
        if (told++ < LISTED_MAX)
            output_note(output, "%s %s%s%s",
                        file->name[0] == '\0' ? "an unnamed entry" : file->name, words[match],
                        match == COMPARE_NOT_COMPARED ? " " : "",
                        match == COMPARE_NOT_COMPARED ? file->algorithm : "");
        else
            left++;
    }
    for (size_t i = 0; i < found->manifest.files_count; i++) {
        if (found->compared.named[i]) continue;
        if (told++ < LISTED_MAX)
            output_note(output, "%s is not listed in the statement",
                        found->manifest.files[i].path);
        else
            left++;
    }
    if (left > 0) output_note(output, "and %" PRIu32 " more", left);
}

/* ---- JSON ---------------------------------------------------------------------------- */

static json_t *json_files(const struct attest_found *found)
{
    const uint32_t *counts = found->compared.counts;

    if (!found->has_directory)
        return json_pack("{s:o, s:b}", "named",
                         out_json_number(found->view.statement.files_count), "compared", 0);
    return json_pack("{s:o, s:b, s:o, s:o, s:o, s:o, s:o}", "named",
                     out_json_number(found->view.statement.files_count), "compared", 1, "match",
                     out_json_number(counts[COMPARE_MATCHES]), "differ",
                     out_json_number(counts[COMPARE_DIFFERS]), "missing",
                     out_json_number(counts[COMPARE_MISSING]), "not_compared",
                     out_json_number(counts[COMPARE_NOT_COMPARED] + counts[COMPARE_NO_PART]),
                     "unnamed", out_json_number(found->compared.unnamed));
}

json_t *attest_json(const struct attest_found *found)
{
    const struct attest_view *view = &found->view;
    json_t *object =
        json_pack("{s:s, s:o, s:s, s:o, s:o, s:o}", "kind", attest_kind_word(view->kind),
                  "digest", out_json_hex(found->view.digest.bytes, TALLY_HASH_BYTES), "verdict",
                  verdicts[found->verdict].word, "signatures",
                  out_json_number(view->envelope.signatures_count), "signatures_verified",
                  out_json_number(found->result.verified), "files", json_files(found));

    if (object == NULL) return NULL;
    if (view->statement.predicate[0] != '\0')
        (void)json_object_set_new(object, "predicate", json_string(view->statement.predicate));
    if (found->trust_option != NULL) {
        (void)json_object_set_new(object, "trust", json_string(found->trust_option));
        (void)json_object_set_new(object, "trust_digest",
                                  out_json_hex(found->trust_digest.bytes, TALLY_HASH_BYTES));
    }
    if (found->verdict == ATTEST_FAILED)
        (void)json_object_set_new(object, "why", json_string(found->why.text));
    return json_pack("{s:o}", "attestation", object);
}
