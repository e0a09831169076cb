/* The route that compares two versions, with the schema of diff/diff.h. */
#include "auditor/review/dossier_compare.h"
#include "server/api/diff_turns.h"
#include "server/api/guard.h"
#include "server/api/reads.h"
#include "server/api/routes.h"
#include "server/api/schemas.h"

#define CHANGE TEXT("change", "This is added, changed or removed.")
#define UNKNOWN                                                                                \
    TEXT("reason",                                                                             \
         "Why the state is unknown: missing, erased, damaged, unreadable, withheld, "          \
         "too_large, binary, credential, not_stored, incomplete, restricted or out_of_scope.", \
         MAYBE),                                                                               \
        TEXT("side", "The version that the reason concerns: from or to.", MAYBE)
#define SHOWN TEXT("state", "This is shown or unknown."), UNKNOWN

SCHEMA(run, "DiffRun", "Consecutive lines of a hunk.",
       TEXT("op", "This is a space for common lines, - for old ones and + for new ones."),
       TEXT("text", "The exact lines, with their endings."));
SCHEMA(hunk, "DiffHunk", "A changed part of a text, with the lines around it.",
       NUMBER("from_line", "Its first line in the old text, counted from 1."),
       NUMBER("to_line", "Its first line in the new text."),
       FLAG("coarse", "Some of its old and new lines may be equal.", MAYBE),
       LIST("runs", &run, "Its lines."));
SCHEMA(key, "DiffKey", "A value that differs.", TEXT("key", "Its path, such as a.b[0]."),
       TEXT("change", "This is added, changed or removed, or in a view also moved."),
       NUMBER("from_index", "The old index of a moved element.", MAYBE),
       TEXT("from", "The old value as JSON.", MAYBE),
       TEXT("to", "The new value as JSON.", MAYBE),
       LIST("hunks", &hunk, "In place of both, for a string of several lines.", MAYBE));
#define CONTENT                                                                                \
    SHOWN, LIST("hunks", &hunk, "The differences by line.", MAYBE),                            \
        TEXT("json",                                                                           \
             "For a changed JSON file: keys, order, formatting, duplicate_keys, invalid or "   \
             "too_complex.",                                                                   \
             MAYBE),                                                                           \
        LIST("keys", &key, "The differences by key.", MAYBE),                                  \
        TEXT("new_text", "The whole new text, if only the old one is unknown.", MAYBE)
SCHEMA(content, "DiffContent", "How the content of a file differs.", CONTENT);
SCHEMA(ends, "DiffLineEnds", "Consecutive lines with the same end.",
       TEXT("end", "This is LF, CRLF or CR."), NUMBER("lines", "Their number."));
SCHEMA(saved, "DiffTextForm", "How a text is saved.",
       TEXT("encoding", "This is UTF-8, UTF-16LE, UTF-16BE or Windows-1252."),
       FLAG("bom", "It begins with a byte order mark."),
       LIST("line_ends", &ends, "The ends of all its lines."));
SCHEMA(aligned, "DiffList", "How the elements of two JSON lists correspond.",
       TEXT("key", "The path of the lists."),
       NUMBER("from", "The old index of each new element, or -1.", .list = true),
       NUMBER("moved", "The new indexes of those that have moved.", .list = true));
SCHEMA(view, "DiffView", "How a text differs, apart from its name, encoding and line ends.",
       CONTENT, TEXT("from_path", "The removed file that it is compared with.", MAYBE),
       PART("from", &saved, "The old form.", MAYBE), PART("to", &saved, "The new form.", MAYBE),
       LIST("lists", &aligned, "The lists that are compared by element.", MAYBE));
SCHEMA(metadata, "DiffMetadata",
       "How the metadata of a tensor file differs, as its author states.", SHOWN,
       LIST("keys", &key, "The differences by key.", MAYBE),
       TEXT("compared_with", "The removed file that this one replaces.", MAYBE));
SCHEMA(entry, "DiffEntry", "A file in one version.", NUMBER("size", "Its size in bytes."),
       HASH("sha256", "The hash of its content."));
SCHEMA(file, "DiffFile", "A file that differs.", TEXT("path", "Its path."), CHANGE,
       PART("from", &entry, "The old file.", MAYBE), PART("to", &entry, "The new file.", MAYBE),
       PART("content", &content, "Its content."),
       PART("view", &view, "What to show in place of the content.", MAYBE),
       TEXT("renamed_to", "The added file whose view shows this removed one.", MAYBE),
       PART("metadata", &metadata, "Its metadata, if it is a tensor file.", MAYBE));
SCHEMA(files, "DiffFiles", "How the files differ.",
       TEXT("state", "This is same, different or unknown."), UNKNOWN,
       NUMBER("unchanged", "The number of identical files.", MAYBE),
       LIST("changes", &file, "All other files, unless the state is unknown."));
SCHEMA(form, "DiffForm", "A tensor in one version.", TEXT("dtype", "The type of its elements."),
       NUMBER("shape", "Its dimensions, outermost first.", .list = true));
SCHEMA(tensor, "DiffTensor", "A tensor whose name, shape or type differs.",
       TEXT("name", "Its name."), CHANGE, PART("from", &form, "The old tensor.", MAYBE),
       PART("to", &form, "The new tensor.", MAYBE));
SCHEMA(tensors, "DiffTensors", "How the tensors differ.", SHOWN,
       NUMBER("from_count", "The number of old tensors.", MAYBE),
       NUMBER("to_count", "The number of new tensors.", MAYBE),
       NUMBER("other_values", "The number of tensors that differ only in their values.", MAYBE),
       LIST("changes", &tensor, "The other tensors that differ.", MAYBE));
SCHEMA(known, "DiffKnownWeights", "An earlier registration of the new version's weights.",
       TEXT("subject", "The oldest base or version with these weights."),
       TEXT("warning", "The warning for approvers. An import has none.", MAYBE));
SCHEMA(weights, "DiffWeights", "How the weights differ.",
       TEXT("state", "This is same, different, added, none or unknown."),
       TEXT("text", "The same for people, with any qualification."),
       TEXT("qualifier", "The end of `text` that qualifies the state. It can be empty.", MAYBE),
       PART("known", &known, "It is present if the weights were registered before.", MAYBE),
       TEXT("idle", "The warning for approvers that the adapter changes nothing.", MAYBE),
       PART("tensors", &tensors, "The tensors, unless the state is same or none.", MAYBE));
SCHEMA(hosted, "DiffHosted", "The identifiers of hosted models.",
       TEXT("state", "This is same or different."), TEXT("from", "The old identifier.", MAYBE),
       TEXT("to", "The new identifier.", MAYBE));
SCHEMA(side, "DiffVersion", "A version that is compared.", TEXT("version", "Its subject."),
       HASH("event", "The hash of its registration."),
       HASH("manifest_root", "Its manifest root."));
SCHEMA(runs_on, "DiffRunsOn", "What two versions run on, if either consists of prompts.",
       TEXT("state", "This is same, different or unknown."),
       PART("from", &side, "The old version's source or base, or that version itself.", MAYBE),
       PART("to", &side, "The same for the new version.", MAYBE),
       PART("files", &files, "Their files, if they are different versions.", MAYBE),
       PART("weights", &weights, "Their weights, in the same case.", MAYBE));

SHARED_SCHEMA(diff_schema, "Diff", "The output of `tally diff --json`.",
              PART("from", &side, "The old version. Without one, everything is added.", MAYBE),
              PART("to", &side, "The new version."), PART("files", &files, "The files."),
              PART("weights", &weights, "The weights."),
              PART("hosted", &hosted, "The identifiers, if either version is hosted.", MAYBE),
              PART("runs_on", &runs_on, "The sources, if either version consists of prompts.",
                   MAYBE),
              PART("inputs", &diff_inputs_schema, "The bases, data sets and sources.", MAYBE),
              PART("training", &diff_training_schema, "The training runs.", MAYBE));

static enum tally_err answer_diff(struct call *call)
{
    const struct documents *store = call_documents(call);
    const char *from = NULL, *to = NULL;
    struct json_t *diff = NULL;
    enum tally_err err = call_subject(call, "from", SUBJECT_VERSION, &from);

    if (err == TALLY_OK) err = call_subject(call, "to", SUBJECT_VERSION, &to);
    if (err == TALLY_OK)
        err = dossier_diff(call->client, from, to, store, store == NULL, &diff, &call->diag);
    return err == TALLY_OK ? call_json(call, diff) : err;
}

enum tally_err reads_diff(struct call *call)
{
    return diff_turns_run(call, answer_diff);
}

static const struct api_field parameters[] = {
    TEXT("from", "The old version, given as MODEL/VERSION.", MAYBE),
    TEXT("to", "The new version.", .example = "scorer/1"),
};
READ_ROUTE(route_diff, reads_diff, "/v1/diff", "getDiff", "Compare two versions",
           "Paths, keys and texts are exact, and may contain control characters and markup. If "
           "the server has no document store, each part that needs one is unknown.",
           .asks_nodes = true, ROUTE_PARAMETERS(parameters), .response = &diff_schema,
           ROUTE_ERRORS({404, .text = "A version is not registered."}));
