/* pack_findings - The lists of a pack's faults, and of the files that were not verified.
 *
 * Everything is allocated in the pack's region. Each function appends to pack->findings, and
 * returns the error of its fault. One thread. */
#ifndef PACK_PACK_FINDINGS_H
#define PACK_PACK_FINDINGS_H

#include <tally/err.h>

#include "base/bytes.h"

/* Ends the text of a fault that shows a changed pack. Mail, editors and version control change
 * files too, but a verifier cannot tell their changes from an attacker's. */
#define PACK_GET_AGAIN                                                                         \
    "; get the pack again as a zip file, in which line ends are not converted"

struct pack;

struct pack_fault {
    const char *file;   /* usually a path below the pack; it need not be UTF-8 */
    const char *text;   /* what is wrong with it */
    enum tally_err err; /* never TALLY_OK */
    const char *cause;  /* "beside_pack", or NULL for a fault of the pack itself */
};

struct pack_findings {
    struct pack_fault *faults; /* in the order in which they were found */
    uint32_t faults_count;
    const char **ignored; /* paths below the folder that the user gave; a folder ends in "/" */
    uint32_t ignored_count;
};

/* Append a fault with a text of its own. */
enum tally_err pack_fault(const struct pack *pack, const char *file, enum tally_err err,
                          const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Append the fault that a file is not as Tally writes it. */
enum tally_err pack_changed(const struct pack *pack, const char *path, enum tally_err err);
/* Append the fault that a file or folder lies beside the pack: TALLY_E_MISMATCH. */
enum tally_err pack_beside(const struct pack *pack, const char *path);
/* Append the fault that a file does not belong to the pack: TALLY_E_MISMATCH. */
enum tally_err pack_foreign(const struct pack *pack, const char *path);
/* Append the fault that a file is missing: TALLY_E_NOT_FOUND. */
enum tally_err pack_missing(const struct pack *pack, const char *path);
/* Append the fault that a proof failed verification with `err`. `file` is its content, and has
 * no data if it could not be read. */
enum tally_err pack_refused(const struct pack *pack, const char *path, struct bytes file,
                            enum tally_err err, const struct tally_diag *diag);

#endif
