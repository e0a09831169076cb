/* trust_edit - Changes the outside witnesses, the URLs of the log and of the document store,
 * and the requirement of verified answers in the text of a trust file. It also rewrites a file
 * for other members, and reads the URL of the document store.
 *
 * A change of the witnesses writes the recommended quorum, which requires both the members'
 * quorum and a number of the outside witnesses. All other lines are kept. Thread-safe. */
#ifndef NOTE_TRUST_EDIT_H
#define NOTE_TRUST_EDIT_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "formats/note/trust.h"

/* The changes. Names and URLs must be single words; the caller validates the URLs. */
struct trust_edit {
    const char *remove; /* the name of an outside witness, or NULL */
    /* A witness to add after that, or NULL. It replaces an outside witness with the same
     * key. */
    const struct trust_witness *add;
    const char *log_url;       /* NULL keeps the URL, and "" removes it */
    const char *documents_url; /* likewise */
    /* How many outside witnesses the quorum requires. Without `has_need`, it is a majority of
     * them, unless the file required another number. */
    bool has_need;
    uint32_t need;
    bool require_proofs; /* make TRUST_REQUIRE_LINE the first line; no edit removes it */
};

/* Write the changed file. `old` is the parsed form of `text`. The caller must parse the result,
 * which fails if a name or a key is now defined twice.
 *   TALLY_E_NOT_FOUND  the file has no outside witness named `remove`
 *   TALLY_E_INVALID    the key is a member's, a limit or `need` is exceeded, or the quorum has
 *                      a custom form that must be edited by hand
 *   TALLY_E_TOO_LARGE  the writer is full */
TALLY_NODISCARD enum tally_err trust_edit(struct bytes text, const struct trust *old,
                                          const struct trust_edit *edit,
                                          struct bytes_writer *writer, struct tally_diag *diag);

/* ---- carry ----------------------------------------------------------------------------- */

/* Writes a trust file for other members, with the requirements of an old one.
 *
 * Unlike trust_update(), it replaces the old file's rule for its members, so it also works if
 * none of them remains. It keeps the outside witnesses with their URLs, what the quorum needs
 * of them when all members cosign, the log's URL, and every line that the parser ignores.
 * Thread-safe. */

/* Write the new file, without history lines. `old` is the parsed form of `text`. `now` has the
 * new `# tally` lines, logs and voters, and the one group of trust_file_policy(); the function
 * may rename its voters and its group. The caller must parse the result, which fails if it has
 * too many witnesses or groups. */
void trust_carry(struct bytes text, const struct trust *old, struct trust *now,
                 struct bytes_writer *writer);

/* Does the file tell its members apart, for example by site? trust_carry() cannot keep that. */
bool trust_has_custom_members(const struct trust *trust);

/* ---- documents ------------------------------------------------------------------------- */

/* The line of a trust file that names the ledger's document store.
 *
 * It is a comment to verifiers, and trust_edit() writes it. Thread-safe. */

#define TRUST_DOCUMENTS_WORD "tally-documents"

/* Copy the URL, which is not validated, from the text of a trust file. It is "" if the file
 * names none. Errors: TALLY_E_MALFORMED (the line is incomplete or appears twice). */
TALLY_NODISCARD enum tally_err trust_documents_url(struct bytes text,
                                                   char ret_url[TRUST_URL_MAX + 1],
                                                   struct tally_diag *diag);

#endif
