/* diff - Compares two registered versions, as JSON.
 *
 * The diff states everything that differs, or says that it cannot tell. The records are
 * unverified responses of a node; every document is verified against them. One thread.
 *
 * Below, "?" marks a member that may be absent. A REASON says why something is not known:
 * "missing", "erased", "damaged", "unreadable", "out_of_scope", "withheld" (by the author),
 * "too_large", "binary", "not_stored" or "restricted" (the document store was not read). Beside
 * it, `side` is "from" or "to", the version that it concerns. Paths, keys, names and texts are
 * exact, and so may contain any character but NUL: make those visible before you show them.
 *
 *   {from?: SIDE, to: SIDE, files, weights, hosted?, runs_on?, inputs?, training?}
 *       Without `from`, everything is added.
 *   SIDE     {version, event, manifest_root}
 *   files    {state: "same" | "different" | "unknown", reason?, side?, unchanged?,
 *             changes: [FILE]}
 *       With "unknown" the artifacts differ, but no file can be named. Otherwise `changes` is
 *       complete and sorted by path, and `unchanged` counts the other files.
 *   FILE     {path, change: "added" | "changed" | "removed", from?: {size, sha256},
 *             to?: {size, sha256}, content: CONTENT, metadata?: METADATA, view?: VIEW,
 *             renamed_to?}
 *       Show `view` in place of `content`. A removed file with `renamed_to` is shown by the
 *       view of that added file, whose `from_path` names it in turn.
 *   CONTENT  {state: "shown" | "unknown", reason?, side?, hunks?: [HUNK], json?, keys?: [KEY],
 *             new_text?}
 *       "shown" always has `hunks`. A changed JSON file also has the members of compare_json().
 *       If only the old text of a changed file is unknown, `new_text` is the whole new one.
 *       compare/compare.h describes HUNK and KEY.
 *   VIEW     {the members of CONTENT, from_path?, from?: FORM, to?: FORM, lists?: [LIST]}
 *       It compares the plain texts, and is absent if it would add nothing to `content`. A
 *       plain text is the file decoded, without one leading U+FEFF, and with "\n" for each line
 *       end. "\r\n" and "\n" are line ends, and so is "\r" in a text without any "\n". It has
 *       `json` if it has both texts and `path` ends with ".json". An "unknown" view with
 *       `from_path` is that of a renamed file whose SHA-256 is the same.
 *   FORM     {encoding, bom: true | false, line_ends: [{end: "LF" | "CRLF" | "CR", lines}]}
 *       With the plain text, it determines the file's bytes. `line_ends` counts consecutive
 *       lines with the same end. `encoding` is "UTF-8", "UTF-16LE", "UTF-16BE" or
 *       "Windows-1252"; docs/spec/formats.md, "Contents of an artifact", says which.
 *   LIST     {key, from: [index], moved: [index]}
 *       It aligns the two JSON lists at `key`, even if their values are plain. Other lists are
 *       compared as in compare_json(). from[i] is the old index of the new element i, or -1. No
 *       old index occurs twice, and they ascend except at the new indexes in `moved`. The
 *       view's `keys` follow from that. For each i, an element with -1 is one KEY "added" at
 *       key[i], with its whole value. Any other is compared with its old element at key[i],
 *       after {key: key[i], change: "moved", from_index} if it has moved. Each remaining old
 *       element j is one KEY "removed" at key[j], with its whole value.
 *   METADATA {state: "shown" | "unknown", reason?, side?, keys?: [KEY], compared_with?}
 *       It is that of a tensor file, and only the author's statement. If a version's only
 *       tensor file has a new path, `compared_with` is the old one.
 *   weights  {state: "same" | "different" | "added" | "none" | "unknown", text, qualifier,
 *             tensors?, known?: {subject, warning?}, idle?}
 *       `known` names an earlier subject with these weights (register/known_weights.h). `text`
 *       then has "known weights" for "new weights". An import has no `warning`.
 *       That subject may have only the weights that a server loads (register/unmerged.h).
 *       `idle` is the warning that an adapter changes nothing (register/idle_adapter.h).
 *       `text` is a phrase for people that begins with "same weights", "different weights",
 *       "new weights", "no weights" or "cannot tell". Always show it, because it can qualify
 *       the state. `qualifier` is the rest of `text` after those words, and may be empty.
 *       "same" and "none" have no `tensors`.
 *   tensors  {state: "shown" | "unknown", reason?, side?, the members of compare_tensors()}
 *       The reason "incomplete" means that a version has weights in another format.
 *   hosted   {state: "same" | "different", from?, to?}, if either version has an identifier
 *   runs_on  {state: "same" | "different" | "unknown", from?: SIDE, to?: SIDE, files?,
 *             weights?}
 *       It is present if either version consists of prompts. A SIDE is the version or the base
 *       that the prompts are for, or else the compared version itself. If they are different
 *       versions, `files` and `weights` compare them. The outer `files` leaves out the files
 *       that only such a side has, unless it replaces a base or is replaced by one.
 *
 * The last two members use an INPUT of dossier_json(). Their `state` is "same", "different"
 * or "unknown", and "unknown" comes with a `reason`, which is a clause for people.
 *   inputs    {state, reason, items [INPUT with kind, change and was_inherited]}
 * `kind` is "base", "data" or "source". `change` is "added", "removed", "kept", or "unknown"
 * with a `reason`: the newer version does not list the input, but may still depend on it.
 * `was_inherited` describes a kept input in the older version. With any state, the outer
 * `reason` says that a list may be incomplete.
 *   training  {state, reason, from RUN, to RUN, parts [PART], missing [text],
 *              reproduced [{run, by, time}], limits [text]}
 * A RUN is {subject, by, time}. A PART is {what, state, reason, from, to, keys [{key, from,
 * to}], keys_omitted}, whose values are texts. `what` is "method", "code", "hyper_parameters",
 * "seed", "image", "accelerator" or "merge". Only hyper-parameters have `keys`; if they differ
 * without any, `reason` says why. `missing` lists what is lacking to repeat the newer run, and
 * `reproduced` the runs of others with the same inputs and the same output. */
#ifndef DIFF_DIFF_H
#define DIFF_DIFF_H

#include <tally/client.h>
#include <tally/err.h>

#include "auditor/compare/compare.h"
#include "base/arena.h"

struct documents;
struct documents_client;
struct json_t;

/* The hunks of two texts, as the system's diff library aligns them. Without one, or with very
 * many lines, they are coarse. Thread-safe. */
extern const struct line_method diff_lines;

struct records; /* diff/records.h */

struct diff_query {
    const struct json_t *from, *to; /* from dossier_json(); `from` may be NULL */
    const struct documents *store;  /* NULL: every document is missing */
    bool restricted;                /* the reader may not read documents */
};

/* json_decref() the result. Errors: those of the client, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err diff_read(struct records records, const struct diff_query *query,
                                         struct json_t **ret_diff);
/* Chooses the store of the client's ledger with documents_choose(), in `space`. *ret_store is
 * NULL if none is given and there is no home folder. Errors: those of both. */
TALLY_NODISCARD enum tally_err diff_choose_store(struct tally_client *client,
                                                 struct documents_client *remote,
                                                 const char *place, struct documents *space,
                                                 const struct documents **ret_store,
                                                 struct tally_diag *diag);

/* Returns the `view` of a FILE, or else its `content`. */
const struct json_t *diff_shown_content(const struct json_t *file);

#endif
