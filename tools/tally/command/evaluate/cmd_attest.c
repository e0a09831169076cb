/* `tally attest`: verifies a signature or another statement about an artifact, and records
 * the verdict.
 *
 * The steps are to read the document, verify its signature, compare its digests with --dir,
 * and compare that directory with the subject's registration. Policies accept the verdict
 * "verified" as evidence, so it requires all of them. A key or certificate inside the
 * document is never trusted.
 *
 * The result file of a data quality check is an unsigned document, to which attest_check.h adds
 * the name and the result of the check. */
#include <inttypes.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <tally/manifest.h>
#include <tally/verify.h>
#include <time.h>

#include "artifact/manifest.h"
#include "artifact/statements/attest.h"
#include "base/assert.h"
#include "base/os/file.h"
#include "base/scoped.h"
#include "base/text/leak.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/ran_again.h"
#include "client/workflow/register/data_files.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/screen.h"
#include "client/workflow/workflow_documents.h"
#include "command/evaluate/attest_check.h"
#include "command/options.h"
#include "command/subjects/known.h"
#include "command/workflow_command.h"
#include "crypto/hash.h"
#include "crypto/x509/pem.h"
#include "formats/event/event_types.h"

enum attest_verdict {
    ATTEST_VERIFIED = 1,
    ATTEST_TIME_UNPROVEN,
    ATTEST_FAILED,
    ATTEST_UNSIGNED,
    ATTEST_NOT_COMPARED, /* the signature is valid, but the files were not compared */
};

/* The results that `tally attest` collects before it records the event. */
struct attest_found {
    struct attest_view view;
    enum attest_verdict verdict;
    const char *trust_option;       /* "--public-key" or "--root"; NULL: unsigned */
    struct tally_hash trust_digest; /* set if trust_option is not NULL */
    struct dsse_result result;      /* set if the signature verifies */
    struct tally_diag why;          /* set if it does not */
    bool has_directory;
    struct tally_manifest manifest;
    struct compared compared;
    struct data_check check;  /* set if is_check() */
    struct check_names names; /* likewise */
};

enum { LISTED_MAX = 10 };

static const struct {
    const char *word, *name;
} verdicts[] = {
    [ATTEST_VERIFIED] = {"verified", "ATTESTATION_VERDICT_VERIFIED"},
    [ATTEST_TIME_UNPROVEN] = {"time unproven", "ATTESTATION_VERDICT_TIME_UNPROVEN"},
    [ATTEST_FAILED] = {"failed", "ATTESTATION_VERDICT_FAILED"},
    [ATTEST_UNSIGNED] = {"unsigned", "ATTESTATION_VERDICT_UNSIGNED"},
    /* The event format has no verdict for this case, so it uses one that a policy treats as
     * inconclusive. The event's verifier field distinguishes the two. */
    [ATTEST_NOT_COMPARED] = {"not compared", "ATTESTATION_VERDICT_TIME_UNPROVEN"},
};

static bool is_check(const struct attest_found *found)
{
    return found->view.kind == ATTEST_DATA_QUALITY;
}

/* ---- the result as text ---------------------------------------------------------------- */

static void print_signer(struct output *output, const struct holder *signer)
{
    for (size_t i = 0; i < signer->identities_count; i++)
        out_line(output, "signer", "%s", signer->identities[i]);
    if (signer->issuer != NULL) out_line(output, "issuer", "%s", signer->issuer);
}

static void print_signature(struct output *output, const struct attest_found *found)
{
    const struct dsse_result *result = &found->result;

    if (found->verdict == ATTEST_UNSIGNED) {
        out_detail(output, "signature", "none: the document is unsigned");
    } else if (found->verdict == ATTEST_FAILED) {
        out_line(output, "signature", "does not verify with %s: %s", found->trust_option,
                 found->why.text);
    } else {
        out_line(output, "signature", "%" PRIu32 " of %" PRIu32 " verified with %s (%s)",
                 result->verified, found->view.envelope.signatures_count, found->trust_option,
                 result->kind);
    }
    for (uint32_t i = 0; i < result->verified; i++) print_signer(output, &result->signers[i]);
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

/* Prints on standard output which checks were made and which were not. */
static void print_result(struct output *output, const void *details)
{
    const struct attest_found *found = details;

    out_detail(output, "kind", "%s", attest_kind_word(found->view.kind));
    if (found->view.statement.predicate[0] != '\0')
        out_detail(output, "predicate", "%s", found->view.statement.predicate);
    out_detail(output, "digest", "%s", OUT_HEX(found->view.digest.bytes));
    if (is_check(found)) {
        attest_check_print(output, &found->check, &found->names);
        return;
    }
    if (output->verbose || found->verdict != ATTEST_UNSIGNED) /* the first line says that */
        out_line(output, "verdict", "%s", verdicts[found->verdict].word);
    print_signature(output, found);
    print_files(output, found);
    out_detail(output, "unchecked", "%s",
               found->verdict == ATTEST_UNSIGNED
                   ? "whether the document's claims are true"
                   : "whether the document's claims are true; key revocation; timestamps and "
                     "transparency log entries in the bundle");
}

/* Prints a note for each of the first 10 files that do not match the statement. */
static void warn_of_files(struct output *output, const struct attest_found *found)
{
    static const char *const words[] = {
        [COMPARE_DIFFERS] = "differs from the statement",
        [COMPARE_MISSING] = "is listed in the statement but missing from the directory",
        [COMPARE_NOT_COMPARED] =
            "was not compared, because the statement uses the unsupported digest algorithm",
        [COMPARE_NO_PART] = "is listed in the statement but is ignored, so not in the artifact",
    };
    const struct statement *statement = &found->view.statement;
    uint32_t told = 0;

    for (uint32_t i = 0; i < statement->files_count; i++) {
        const enum compare_match match = found->compared.matches[i];
        const struct statement_file *file = &statement->files[i];

        if (match == COMPARE_MATCHES) continue;
        if (told++ < LISTED_MAX)
            output_note(output, "%s %s%s%s",
                        file->name[0] == '\0' ? "an unnamed entry" : file->name, words[match],
                        match == COMPARE_NOT_COMPARED ? " " : "",
                        match == COMPARE_NOT_COMPARED ? file->algorithm : "");
    }
    for (size_t i = 0; i < found->manifest.files_count; i++) {
        if (found->compared.named[i]) continue;
        if (told++ < LISTED_MAX)
            output_note(output, "%s is not listed in the statement",
                        found->manifest.files[i].path);
    }
    if (told > LISTED_MAX) output_note(output, "and %" PRIu32 " more", told - LISTED_MAX);
}

/* ---- the result as JSON ---------------------------------------------------------------- */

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

static json_t *json_signers(const struct dsse_result *result)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < result->verified; i++) {
        const struct holder *signer = &result->signers[i];

        if (signer->issuer == NULL) continue;
        out_push(list, json_pack("{s:o, s:s}", "identities",
                                 out_json_texts(signer->identities, signer->identities_count),
                                 "issuer", signer->issuer));
    }
    return list;
}

/* Returns {"attestation": {...}}, or NULL if memory runs out. */
static json_t *json_result(const struct attest_found *found)
{
    const struct attest_view *view = &found->view;
    json_t *object = json_pack(
        "{s:s, s:o, s:s, s:o, s:o, s:o}", "kind", attest_kind_word(view->kind), "digest",
        out_json_hash(found->view.digest.bytes), "verdict", verdicts[found->verdict].word,
        "signatures", out_json_number(view->envelope.signatures_count), "signatures_verified",
        out_json_number(found->result.verified), "files", json_files(found));

    out_set_text(object, "predicate", view->statement.predicate);
    if (found->trust_option != NULL) {
        out_put(object, "trust", json_string(found->trust_option));
        out_put(object, "trust_digest", out_json_hash(found->trust_digest.bytes));
        out_put(object, "signers", json_signers(&found->result));
    }
    if (found->verdict == ATTEST_FAILED) out_put(object, "why", json_string(found->why.text));
    if (is_check(found)) attest_check_put_json(object, &found->check, &found->names);
    return json_pack("{s:o}", "attestation", object);
}

/* The verifier's name in the record also shows what was not verified. Returns NULL without
 * memory. */
static json_t *json_verifier(struct cli *cli, const struct attest_found *found)
{
    const bool ignores_certificate = cli_flag(cli, "public-key") &&
                                     found->view.envelope.signatures[0].certificates_count > 0;

    if (is_check(found)) return json_string(found->check.tool);
    return json_sprintf("tally-" TALLY_VERSION "%s%s", ignores_certificate ? ATTEST_BY_KEY : "",
                        found->verdict == ATTEST_NOT_COMPARED ? "-signature-only" : "");
}

/* ---- reading the document ------------------------------------------------------------ */

/* If --kind was given, it must agree with the kind that was detected from the content. */
static enum tally_err choose_kind(struct cli *cli, struct attest_view *view)
{
    const char *word = cli_text(cli, "kind");
    const enum attest_kind declared = word == NULL ? ATTEST_UNKNOWN : attest_kind_of(word);

    if (declared == ATTEST_UNKNOWN && view->kind == ATTEST_UNKNOWN)
        return cli_invalid(cli,
                           "cannot determine the kind of document from the content of %s; add "
                           "--kind=KIND, where KIND is model-card, data-sheet, annex-iv, dpia, "
                           "fria, conformity, cyclonedx or spdx",
                           cli->arguments[0]);
    if (view->kind != ATTEST_UNKNOWN && declared != ATTEST_UNKNOWN && declared != view->kind)
        return cli_invalid(
            cli,
            "--kind=%s does not match %s, whose content is of kind %s; correct or omit --kind",
            word, cli->arguments[0], attest_kind_word(view->kind));
    if (view->kind == ATTEST_UNKNOWN && attest_kind_signs(declared))
        return cli_failf(
            cli, TALLY_E_MALFORMED,
            "%s is not a signature bundle, a DSSE envelope or a statement of kind %s",
            cli->arguments[0], word);
    if (view->kind == ATTEST_UNKNOWN) view->kind = declared;
    return TALLY_OK;
}

static enum tally_err read_document(struct cli *cli, struct workflow_run *staging,
                                    struct attest_found *found)
{
    struct document document = {0};
    struct tally_diag diag = {""};
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = file_read(cli->arguments[0], ATTEST_SIZE_MAX, &data, &size, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = attest_read(bytes_of(data, size), staging->arena, &found->view, &diag);
    if (err == TALLY_OK && found->view.kind == ATTEST_UNKNOWN)
        err = attest_check_read(cli, bytes_of(data, size), &found->view, &found->check, &diag);
    document.size = size; /* one that is too large has no content, and causes a warning */
    if (err == TALLY_OK && size <= DOCUMENT_SIZE_MAX)
        err = document_of(bytes_of(data, size), NULL, &document, &diag);
    free(data);
    if (err != TALLY_OK)
        return cli_failf(cli, err, "%s: %s; nothing was recorded", cli->arguments[0],
                         diag.text);
    err = workflow_stage(staging, cli->arguments[0], &document);
    return err == TALLY_OK ? choose_kind(cli, &found->view) : err;
}

/* A failure is a stop, so a credential only keeps its document out of the store. */
static enum tally_err screen_attestation(struct cli *cli, struct workflow_run *staging,
                                         const struct attest_found *found)
{
    struct screen_finding leak;

    if (found->verdict != ATTEST_FAILED && found->check.result != DATA_CHECK_FAILED)
        return workflow_screen_staged(staging);
    if (cli_flag(cli, LEAK_OPTION) || !screen_find(&staging->staged->document, &leak))
        return TALLY_OK;
    cli_note(cli,
             "warning: '%s' is withheld from the document store, because %s appears to contain "
             "%s; 'tally documents add --" LEAK_OPTION "' stores it anyway",
             cli->arguments[0], leak.place, leak.kind);
    workflow_drop_staged(staging);
    return TALLY_OK;
}

/* ---- its signature ------------------------------------------------------------------- */

static enum tally_err load_trust(struct cli *cli, struct attest_found *found,
                                 struct pem_key **ret_key, struct pem_root **ret_root)
{
    const char *key = cli_text(cli, "public-key"), *path = cli_text_or(cli, "root", key);
    struct tally_diag diag = {""};
    struct bytes pem = {0};
    enum tally_err err = disk_read(path, PEM_SIZE_MAX, cli->arena, &pem, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err =
        key != NULL ? pem_key_parse(pem, ret_key, &diag) : pem_root_parse(pem, ret_root, &diag);
    if (err != TALLY_OK) return cli_failf(cli, err, "%s: %s", path, diag.text);
    err = key != NULL ? pem_key_digest(*ret_key, &found->trust_digest)
                      : pem_root_digest(*ret_root, &found->trust_digest);
    return cli_status(cli, err, NULL);
}

static enum tally_err verify_signature(struct cli *cli, struct attest_found *found)
{
    const char *path = cli->arguments[0];
    struct pem_root *root = NULL;
    struct pem_key *key = NULL;

    found->verdict = ATTEST_UNSIGNED;
    if (cli_flag(cli, "public-key")) found->trust_option = "--public-key";
    if (cli_flag(cli, "root")) found->trust_option = "--root";
    /* A signed document requires --public-key or --root; an unsigned one allows neither. */
    if (found->view.has_envelope && found->trust_option == NULL)
        return cli_invalid(cli,
                           "%s is signed, so add --public-key=PEM or --root=PEM to verify it; "
                           "a key or certificate inside the file is not trusted",
                           path);
    if (found->trust_option == NULL) return TALLY_OK;
    if (!found->view.has_envelope)
        return cli_failf(cli, TALLY_E_SIGNATURE,
                         "%s has no signature to verify with %s; nothing was recorded", path,
                         found->trust_option);
    enum tally_err err = load_trust(cli, found, &key, &root);
    const struct dsse_trust trust = {.key = key,
                                     .root = root,
                                     .now_s = (uint64_t)time(NULL),
                                     .identity = cli_text(cli, "identity"),
                                     .issuer = cli_text(cli, "issuer")};

    if (err == TALLY_OK) {
        err =
            dsse_verify(&found->view.envelope, &trust, cli->arena, &found->result, &found->why);
        found->verdict = err != TALLY_OK               ? ATTEST_FAILED
                         : found->result.time_unproven ? ATTEST_TIME_UNPROVEN
                                                       : ATTEST_VERIFIED;
        /* A signature that does not verify is recorded only with --record-failed. */
        if (err == TALLY_E_SIGNATURE && cli_flag(cli, "record-failed")) err = TALLY_OK;
        if (err != TALLY_OK)
            (void)cli_failf(cli, err, "%s: %s; nothing was recorded", path, found->why.text);
    }
    if (found->result.verified > 0 && root != NULL && trust.identity == NULL)
        cli_note(cli, "warning: --root accepts everyone whom that authority certifies; check "
                      "the signer, or require one with --identity and --issuer");
    pem_key_free(key);
    pem_root_free(root);
    return err;
}

/* ---- the directory ------------------------------------------------------------------- */

static enum tally_err compare_files(struct cli *cli, struct attest_found *found)
{
    const struct statement *statement = &found->view.statement;
    const char *directory = cli_text(cli, "dir");

    if (directory == NULL) return TALLY_OK;
    enum tally_err err =
        folder_read(&cli->context, directory,
                    &(struct manifest_reader){.claims = &statement->claims}, &found->manifest);
    if (err != TALLY_OK) return err;
    found->has_directory = true;
    folder_tell(&cli->context, &found->manifest);
    err = compare_directory(&found->view, &found->manifest, cli->arena, &found->compared);
    if (err != TALLY_OK) return cli_fail(cli, err, NULL);
    if (statement->files_count > 0) warn_of_files(cli->output, found);
    if (found->compared.answer != COMPARE_OTHER) return TALLY_OK;
    (void)folder_check(&cli->context, directory, &found->manifest, true);
    const uint32_t *counts = found->compared.counts;

    if (counts[COMPARE_DIFFERS] > 0 || counts[COMPARE_MISSING] > 0)
        return cli_failf(cli, TALLY_E_MISMATCH,
                         "%s: %u files differ and %u are missing, so the statement does not "
                         "describe the artifact in %s; nothing was recorded",
                         cli->arguments[0], counts[COMPARE_DIFFERS], counts[COMPARE_MISSING],
                         directory);
    return cli_failf(cli, TALLY_E_MISMATCH,
                     "%s: the signature does not cover %zu files in %s; ask the signer to sign "
                     "the whole model; nothing was recorded",
                     cli->arguments[0], found->compared.unsigned_count, directory);
}

/* A valid signature is no evidence for an artifact that it was not compared with. */
static void lower_verdict(struct cli *cli, struct attest_found *found)
{
    if (found->result.verified == 0 ||
        (found->has_directory && found->compared.answer == COMPARE_SAME))
        return;
    found->verdict = ATTEST_NOT_COMPARED;
    cli_note(cli,
             "%s: the signature is valid, but the signed digests were not compared with the "
             "artifact's files; %s. The verdict is 'not compared', which a policy treats as "
             "inconclusive",
             cli->arguments[0],
             found->has_directory ? "ask the signer to use SHA-256 digests"
                                  : "add --dir=DIR to compare them");
}

/* Checks whether the directory has the recorded root once the signature file is excluded.
 * Signing tools add that file to the directory after it was registered. */
static bool recorded_without_it(const struct attest_found *found, struct arena *arena,
                                const uint8_t *recorded)
{
    const struct tally_manifest *manifest = &found->manifest;
    struct tally_manifest_file *files =
        arena_alloc(arena, manifest->files_count * sizeof *files);
    struct tally_hash root;
    size_t count = 0;

    for (size_t i = 0; files != NULL && i < manifest->files_count; i++)
        if (!hash_equal(&manifest->files[i].digest, &found->view.digest))
            files[count++] = manifest->files[i];
    if (count == 0) return false;
    manifest_root(files, count, &root);
    return memcmp(root.bytes, recorded, TALLY_HASH_BYTES) == 0;
}

static bool directory_has_root(struct cli *cli, const struct attest_found *found,
                               const struct tally_hash *root)
{
    struct tally_manifest whole = {0};
    const bool same = recorded_without_it(found, cli->arena, root->bytes) ||
                      folder_recorded(&cli->context, cli_text(cli, "dir"), &found->manifest,
                                      root->bytes, &whole) != NULL;

    tally_manifest_free(&whole);
    return same;
}

/* Compares the statement with the registration's file list, or else with its weights. */
static enum tally_err is_about_other_files(struct workflow_run *staging,
                                           const struct attest_view *view,
                                           const struct event *registration, bool *ret_is_other)
{
    const struct event_artifact *artifact = event_own_artifact(registration);
    struct tally_manifest list = {0};
    struct data_lists lists;
    struct tally_hash weights;

    *ret_is_other = false;
    if (artifact == NULL) return TALLY_OK;
    data_lists_open(staging, &lists);
    const enum tally_err err =
        data_files_read_list(&lists, registration, staging->arena, &list);

    if (err == TALLY_OK) return compare_list(view, &list, staging->arena, ret_is_other);
    if (err == TALLY_E_NO_MEMORY) return err;
    *ret_is_other = hash_equal(&artifact->files_root, &artifact->manifest_root) &&
                    !hash_is_zero(&artifact->weights) &&
                    !hash_equal(&artifact->weights, &artifact->manifest_root) &&
                    compare_weights_name(view, staging->arena, &weights) &&
                    !hash_equal(&weights, &artifact->weights);
    return TALLY_OK;
}

/* Without --dir, the registration can still show that the statement is about another model. A
 * failed verification is a stop, and is never refused for that. */
static enum tally_err check_registration(struct cli *cli, struct workflow_run *staging,
                                         const struct attest_found *found,
                                         const struct found_subject *subject)
{
    struct history_event registration;
    struct tally_diag diag = {""};
    bool is_other = false;

    if (found->has_directory || found->verdict == ATTEST_FAILED || !subject->has_root ||
        found->view.statement.files_count == 0)
        return TALLY_OK;
    enum tally_err err =
        history_event(staging->cluster, &subject->registered, cli->arena, &registration, &diag);

    if (err == TALLY_E_NOT_FOUND) return TALLY_OK;
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    err = is_about_other_files(staging, &found->view, &registration.event, &is_other);
    if (err != TALLY_OK || !is_other) return cli_status(cli, err, NULL);
    return cli_failf(cli, TALLY_E_MISMATCH,
                     "%s is about other files than those that were registered for '%s'; add "
                     "--dir=DIR to see which differ; nothing was recorded",
                     cli->arguments[0], cli_text(cli, "subject"));
}

/* Fetches the subject's manifest root, if it has one, and checks --dir against it. The event
 * must contain that root. */
static enum tally_err fetch_root(struct cli *cli, struct cluster cluster,
                                 const struct attest_found *found,
                                 struct found_subject *ret_subject)
{
    const char *subject = cli_text(cli, "subject");
    struct history_event registration;
    struct tally_diag diag = {""};
    enum tally_err err = find_subject(cluster, subject, ret_subject, &diag);

    if (err == TALLY_E_NOT_FOUND)
        return cli_failf(cli, err, "the subject '%s' is not registered", subject);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (!found->has_directory) return TALLY_OK;
    if (!ret_subject->has_root)
        return cli_invalid(cli,
                           "--dir cannot be used because the subject '%s' has no registered "
                           "artifact; omit --dir",
                           subject);
    if (directory_has_root(cli, found, &ret_subject->root)) return TALLY_OK;
    /* The root of prompts or of a hosted model covers more than the files. */
    err = history_event(cluster, &ret_subject->registered, cli->arena, &registration, &diag);
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND)
        return cluster_fail(cli->output, err, &diag);
    if (err == TALLY_OK && registration.event.artifacts_count == 1 &&
        hash_equal(&registration.event.artifacts->manifest_root, &ret_subject->root) &&
        directory_has_root(cli, found, &registration.event.artifacts->files_root))
        return TALLY_OK;
    return cli_failf(cli, TALLY_E_MISMATCH,
                     "the files in %s differ from the artifact that was registered for '%s'",
                     cli_text(cli, "dir"), subject);
}

/* ---- the event ----------------------------------------------------------------------- */

static enum tally_err append_event(struct cli *cli, struct submit_workflow *made,
                                   const struct attest_found *found)
{
    struct submit *submit = &made->submit;
    struct found_subject subject;

    made->run.cluster = cluster_of(submit->client);
    enum tally_err err = fetch_root(cli, made->run.cluster, found, &subject);

    if (err == TALLY_OK && is_check(found)) err = attest_check_require_level(&made->run);
    if (err == TALLY_OK) err = check_registration(cli, &made->run, found, &subject);
    if (err != TALLY_OK) return err;
    json_t *payload =
        json_pack("{s:s, s:o, s:s, s:o}", "kind", attest_kind_name(found->view.kind), "digest",
                  out_json_hash(found->view.digest.bytes), "verdict",
                  verdicts[found->verdict].name, "verifier", json_verifier(cli, found));

    if (found->trust_option != NULL)
        out_put(payload, "trust_digest", out_json_hash(found->trust_digest.bytes));
    if (subject.has_root) out_put(payload, "manifest_root", out_json_hash(subject.root.bytes));
    out_set_text(payload, "predicate", found->view.statement.predicate);
    if (is_check(found))
        attest_check_complete(cli, &found->check, &found->names, payload, submit);
    made->run.event = json_pack("{s:s, s:o}", "subject", cli_text(cli, "subject"),
                                "attestation_attached", payload);
    made->run.signer = &submit->actor;
    made->run.before = submit->has_pending ? &submit->pending.event : NULL;
    err = ran_again_require(&made->run);
    if (err == TALLY_OK)
        err = signers_draft(submit, EVENT_ATTESTATION_ATTACHED, json_incref(made->run.event));
    if (err != TALLY_OK) return err;
    submit->print_details = print_result;
    submit->details = found;
    submit->extra = cli_keep(cli, json_result(found));
    return submit->extra == NULL ? cli_fail(cli, TALLY_E_NO_MEMORY, NULL) : submit_send(submit);
}

/* An event has one name, so a pass that repeats several failed checks needs further events. */
static enum tally_err append_further_passes(struct cli *cli, struct attest_found *found)
{
    const char *first = found->names.current;

    for (size_t i = 0; i < found->names.repeated.count && !cli_flag(cli, "dry-run"); i++) {
        struct submit_workflow made = {.run = {.context = &cli->context, .arena = cli->arena}};

        found->names.current = found->names.repeated.items[i];
        if (text_same(found->names.current, first)) continue;
        enum tally_err err = options_open_step(cli, &made.submit);

        if (err == TALLY_OK) err = append_event(cli, &made, found);
        submit_workflow_close(&made);
        if (err == TALLY_OK) continue;
        cli_note(cli, "the pass may not be recorded for the check %s; run the command again",
                 found->names.current);
        return err;
    }
    return TALLY_OK;
}

static enum tally_err attempt(struct cli *cli, uint32_t skip, struct submit_workflow *made)
{
    struct attest_found found = {.trust_option = NULL};

    *made = (struct submit_workflow){.run = {.context = &cli->context, .arena = cli->arena}};
    options_name_receipt(cli, cli_text(cli, "subject"), EVENT_ATTESTATION_ATTACHED, skip);
    enum tally_err err = options_open_attempt(cli, skip, &made->submit);
    made->submit.run = &made->run;
    if (err == TALLY_OK) err = read_document(cli, &made->run, &found);
    if (err == TALLY_OK) err = attest_check_refuse_options(cli, is_check(&found));
    if (err == TALLY_OK) err = verify_signature(cli, &found);
    if (err == TALLY_OK) err = screen_attestation(cli, &made->run, &found);
    if (err == TALLY_OK) err = compare_files(cli, &found);
    if (err == TALLY_OK) lower_verdict(cli, &found);
    ASSERT(err != TALLY_OK || found.verdict != ATTEST_VERIFIED || found.has_directory);
    if (err == TALLY_OK && is_check(&found))
        err = check_names_choose(cli, made, &found.check, &found.view.digest, &found.names);
    if (err == TALLY_OK) err = append_event(cli, made, &found);
    tally_manifest_free(&found.manifest);
    submit_workflow_close(made);
    return err == TALLY_OK ? append_further_passes(cli, &found) : err;
}

static enum tally_err run(struct cli *cli)
{
    TRY(known_expand(cli));
    const char *subject = cli_text(cli, "subject"), *kind = cli_text(cli, "kind");
    const char *why = "";

    if (event_subject_kind(subject, &why) == SUBJECT_NONE)
        return cli_invalid(cli, "--subject=%.200s: %s", subject, why);
    if (kind != NULL && attest_kind_of(kind) == ATTEST_UNKNOWN)
        return cli_invalid(
            cli,
            "--kind=%.60s is not a known kind; use oms, in-toto, slsa, cyclonedx, "
            "spdx, model-card, data-sheet, data-quality, annex-iv, dpia, fria or conformity",
            kind);
    if (cli_flag(cli, "public-key") && cli_flag(cli, "root"))
        return cli_invalid(cli, "give either --public-key or --root, but not both");
    if (cli_any(cli, "identity", "issuer") && !cli_flag(cli, "root"))
        return cli_invalid(cli, "--identity and --issuer need --root=PEM, because only an "
                                "authority vouches for the names in a certificate");
    for (uint32_t skip = 0;; skip++) {
        struct submit_workflow made;
        const enum tally_err err = attempt(cli, skip, &made);

        if (!made.submit.passed_over) return err;
    }
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    CLI_KEY,
    SIGNERS_WITH,
    OPTION_TEXT(
        "subject", "SUBJECT",
        "subject that the document is about, such as model/M/version/V, base/B or dataset/D",
        .required = true),
    OPTION_TEXT("kind", "KIND",
                "kind of document, if it cannot be detected from FILE: model-card, data-sheet, "
                "dpia, ..."),
    OPTION_TEXT("check", "NAME",
                "name of a data quality check (default: derived from FILE); a pass ends the "
                "failures of that name, whichever tests it ran"),
    OPTION_TEXT("public-key", "PEM", "public key to verify the signature with"),
    OPTION_TEXT("root", "PEM", "root certificate that the signer's certificate must chain to"),
    OPTION_TEXT("identity", "NAME",
                "with --root, the e-mail address, URI or other name that the signer must have"),
    OPTION_TEXT(
        "issuer", "NAME",
        "with --root, the identity provider or authority that must vouch for the signer"),
    OPTION_TEXT("dir", "DIR",
                "adapter directory to compare with the files that the statement lists"),
    OPTION_FLAG(
        "record-failed",
        "if the signature does not verify, record the attestation with the verdict 'failed'"),
    OPTION_FLAG(RAN_AGAIN_OPTION, RAN_AGAIN_TEXT),
    CLI_DOCUMENTS,
    STORE_CREDENTIALS,
    SUBMIT_OPTIONS,
    SUBMIT_DRY_RUN,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID,
     "the options do not apply to FILE, FILE predates a failure or a retraction, or a key type "
     "or digest algorithm is not supported"},
    {TALLY_E_MALFORMED,
     "FILE is not a complete bundle, envelope, statement or check, or a PEM file is invalid"},
    {TALLY_E_SIGNATURE, "the signature is invalid or absent; nothing was recorded"},
    {TALLY_E_NOT_FOUND, "a file does not exist, or the subject is not registered"},
    SUBMIT_TIMED_OUT,
    {TALLY_E_CONFLICT, "FILE.pending contains a different event"},
    SUBMIT_NOT_COSIGNED,
    {TALLY_E_MISMATCH, "the statement, DIR and the subject's registered artifact do not match"},
    SUBMIT_DENIED,
    {TALLY_E_UNKNOWN_KEY, "the event was refused because the key is not enrolled"},
    {TALLY_E_TOO_LARGE, "FILE is larger than 128 MiB, or a PEM file is larger than 64 KiB"},
    {TALLY_E_SIGNERS, "signatures are missing; the output names the signers' command"},
};
const struct cli_command command_attest = {
    .name = "attest",
    .arguments = "FILE",
    CLI_OPTIONS(options),
    .summary = "record a document, a data quality check or a signed statement",
    .description =
        "Records an attestation.attached event with the SHA-256 of FILE, its kind and a "
        "verdict, and saves the receipt. FILE itself goes into the document store.\n\n"
        "The command verifies OpenSSF Model Signing bundles, and in-toto or SLSA statements in "
        "a DSSE envelope. It verifies them against the key of --public-key or the certificate "
        "of --root, and never against a key that appears only in the bundle. The key type "
        "determines the hash: SHA-256 for P-256, SHA-384 for P-384 and SHA-512 for P-521; "
        "Ed25519 defines its own. A certificate that is not currently valid gives the verdict "
        "'time unproven', because timestamps and transparency log entries in a bundle are not "
        "verified. Revocation lists are not checked. FILE must contain one statement, so split "
        "a .jsonl file that has several.\n\n"
        "With --root, the command prints the signer's identity and its issuer. A public "
        "authority such as Sigstore certifies anyone, so require both with --identity and "
        "--issuer. Another signer's signature then counts as invalid. The event does not "
        "record the signer, so a policy cannot require one.\n\n"
        "CycloneDX and SPDX documents in JSON are detected from their content. For other "
        "documents, give the kind with --kind. Documents are recorded as unsigned: the digest "
        "identifies the document but does not show that its claims are true.\n\n"
        "For a data set, FILE can be dbt's run_results.json or a validation result of Great "
        "Expectations. The command records that the check passed, failed or was inconclusive, "
        "and the exit status is 0 for all three. After a failure it names the versions that "
        "use the data. A failure stops none of them; 'tally dataset quarantine' does. A "
        "pass ends a failure only if it ran the failed tests on the same data. The command "
        "cannot "
        "check that the tests ran on the data set's files.\n\n"
        "With --dir, the command compares the files that the statement lists with DIR. It "
        "supports SHA-2, SHA-3, BLAKE2 and BLAKE3 digests, of whole files or of pieces. DIR "
        "must be the artifact that was registered for the subject. The attestation is refused "
        "if a file differs, is missing, or belongs to the model but is not covered by the "
        "signature. Without --dir, or with an unsupported digest such as SHA-1, the verdict is "
        "'not compared', which a policy treats as inconclusive. A statement is also "
        "refused without --dir if the subject's registration shows that it is about other "
        "files.\n\n"
        "The receipt, FILE.pending and retries work as in 'tally append'.",
    .examples = "tally attest credit-scorer/7 --public-key=signer.pem "
                "--dir=./credit-scorer-lora model.sig\n"
                "tally attest credit-scorer/7 --kind=model-card README.md\n"
                "tally attest --subject=dataset/loans-2025 target/run_results.json",
    CLI_EXITS(exits),
    .run = run,
};
