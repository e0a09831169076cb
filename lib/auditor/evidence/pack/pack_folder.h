/* pack_folder - Finds a pack in a folder, lists its files, and sorts out those of other
 * programs.
 *
 * A verdict seems to cover the whole folder that the user gave. Every entry below that folder
 * is therefore verified, refused, or listed as ignored. One thread. */
#ifndef PACK_PACK_FOLDER_H
#define PACK_PACK_FOLDER_H

#include "auditor/evidence/pack/pack.h"

/* Return whether the path leads to a folder. */
bool pack_is_folder(const char *path);
/* Move pack->directory down to the only pack in it, unless it is a pack itself, and set
 * pack->prefix. Errors: TALLY_E_MISMATCH, with a fault for each entry beside the pack;
 * TALLY_E_IO, with a text in the diag, if the folder is unreadable or has no pack or
 * several. The last two set *ret_cause, as for struct output. */
TALLY_NODISCARD enum tally_err pack_locate(struct pack *pack, const char **ret_cause,
                                           struct tally_diag *diag);
/* If an operating system or an editor adds such an entry, list it as ignored and return true.
 * `path` is below the pack, and must not be one of the pack's own files. */
bool pack_ignore(const struct pack *pack, const char *path);

/* Visit the entries of a subfolder in the byte order of their
 * names. `path` is below the pack. A missing folder counts as empty. It returns the error with
 * the lowest number. */
typedef enum tally_err pack_visit(void *context, const char *path);
enum tally_err pack_each_file(const struct pack *pack, const char *folder, pack_visit *visit,
                              void *context);

#endif
