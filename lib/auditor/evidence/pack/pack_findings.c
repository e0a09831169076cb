#include "auditor/evidence/pack/pack_findings.h"

#include <stdarg.h>
#include <stdio.h>

#include "auditor/evidence/pack/pack.h"
#include "formats/note/note.h"
#include "formats/note/tlogproof.h"
#include "program/region.h"

enum { TEXT_SIZE = 2048 };

static enum tally_err append(const struct pack *pack, struct pack_fault fault)
{
    fault.file = region_strdup(pack->region, fault.file);
    fault.text = region_strdup(pack->region, fault.text);
    REGION_APPEND(pack->region, pack->findings->faults, pack->findings->faults_count, fault);
    return fault.err;
}

enum tally_err pack_fault(const struct pack *pack, const char *file, enum tally_err err,
                          const char *format, ...)
{
    char text[TEXT_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return append(pack, (struct pack_fault){file, text, err, nullptr});
}

enum tally_err pack_changed(const struct pack *pack, const char *path, enum tally_err err)
{
    return pack_fault(pack, path, err, "the file was changed" PACK_GET_AGAIN);
}

enum tally_err pack_beside(const struct pack *pack, const char *path)
{
    static const char text[] = "anything beside the pack cannot be verified and could be "
                               "mistaken for evidence; give the pack's own folder";

    return append(pack, (struct pack_fault){path, text, TALLY_E_MISMATCH, "beside_pack"});
}

enum tally_err pack_foreign(const struct pack *pack, const char *path)
{
    return pack_fault(pack, path, TALLY_E_MISMATCH,
                      "the file does not belong to the pack; remove it");
}

enum tally_err pack_missing(const struct pack *pack, const char *path)
{
    return pack_fault(pack, path, TALLY_E_NOT_FOUND, "the file is missing");
}

static bool has_form_of_proof(struct bytes file)
{
    struct tlogproof proof;
    struct note note;

    return tlogproof_parse(file.data, file.size, &proof, nullptr) == TALLY_OK &&
           note_parse(proof.checkpoint.data, proof.checkpoint.size, &note, nullptr) == TALLY_OK;
}

enum tally_err pack_refused(const struct pack *pack, const char *path, struct bytes file,
                            enum tally_err err, const struct tally_diag *diag)
{
    /* A well-formed proof may be unchanged, and fail because of the trust file. */
    if (file.data != nullptr && !has_form_of_proof(file)) return pack_changed(pack, path, err);
    return pack_fault(pack, path, err, "%s%s%s", tally_err_text(err),
                      diag->text[0] == '\0' ? "" : ": ", diag->text);
}
