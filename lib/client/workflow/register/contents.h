/* contents - Stores, reads and verifies what a registration tells about its artifact: the list
 * of files, the small text files, and the list of tensors.
 *
 * docs/spec/formats.md, "Contents of an artifact", defines the documents. No function
 * returns bytes that failed a check; each gives a state instead. Paths, texts, names and
 * metadata are the registrant's bytes, so make them inert before you print them. One thread. */
#ifndef REGISTER_CONTENTS_H
#define REGISTER_CONTENTS_H

#include <tally/manifest.h>

#include "artifact/weights/tensors.h"
#include "client/documents/documents.h"
#include "client/workflow/workflow.h"
#include "formats/event/erasure_index.h"

struct json_t;

/* The kinds of the commitments, beside those of the model card. */
#define CONTENTS_TEXTS   "texts"
#define CONTENTS_TENSORS "tensors"
#define CONTENTS_KINDS   "model_card file_list texts tensors"

/* Every state but the first means "cannot tell". The last five are the registrant's word. */
enum content_state {
    CONTENT_PRESENT,
    CONTENT_MISSING,      /* the event names the document, but the store does not have it */
    CONTENT_ERASED,       /* the ledger has erased it for this event; it is not read */
    CONTENT_DAMAGED,      /* it does not match its commitment, its format or the file list */
    CONTENT_UNREADABLE,   /* the store cannot be read, or there is no memory */
    CONTENT_OUT_OF_SCOPE, /* the server does not give it to this reader */
    CONTENT_WITHHELD,     /* the registrant chose not to store it */
    CONTENT_TOO_LARGE,
    CONTENT_BINARY,     /* it is not UTF-8 text */
    CONTENT_CREDENTIAL, /* it was withheld, because it appears to contain a credential */
    CONTENT_NOT_STORED, /* an earlier release, a vocabulary, a file that was not uploaded */
};
/* "present", "missing", "erased", "damaged", "unreadable", "out_of_scope", "withheld",
 * "too_large", "binary", "credential" or "not_stored". */
const char *content_state_word(enum content_state state);

struct contents;

/* Prepares to read the contents of a version's or a base's registration. Each document is read
 * once, when it is first needed. A NULL `store` is empty. `erasures` must hold the erasures of
 * the event's subject. All arguments must outlive the result, and whatever the functions return
 * lives until contents_close(). Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err contents_open(const struct event *registered,
                                             const struct documents *store,
                                             const struct erasure_index *erasures,
                                             struct contents **ret_contents);
/* The same for a registration that is being built, whose documents are only `staged`. */
TALLY_NODISCARD enum tally_err contents_open_staged(const struct event *registration,
                                                    const struct workflow_staged *staged,
                                                    struct contents **ret_contents);
void contents_close(struct contents *contents); /* NULL is accepted */

/* Gets all files of the artifact, in the byte order of their paths. The list hashes to the
 * event's manifest root. In any other state than CONTENT_PRESENT, the count is 0. */
enum content_state contents_files(struct contents *contents, struct tally_manifest *ret_list);

/* Gets the whole content of a file, which has the size and the SHA-256 that the file list gives
 * it. It is valid UTF-8 without a NUL, and a NUL follows it. This includes the model card.
 * Without a file list, the result is the state of that list; for a path that is not in it,
 * CONTENT_NOT_STORED. In any other state than CONTENT_PRESENT, the text is empty. */
enum content_state contents_text(struct contents *contents, const char *path,
                                 struct bytes *ret_text);

/* Like contents_text(), but also gets a file that is stored although it is not UTF-8, and no
 * NUL need follow it. encoding_decode_stored() of base/text/encoding.h reads it. */
enum content_state contents_bytes(struct contents *contents, const char *path,
                                  struct bytes *ret_file);

struct content_tensor {
    const char *name;
    const char *dtype; /* "F32", "BF16", "GGML_12" */
    uint32_t rank;
    const uint64_t *shape;  /* outermost dimension first */
    struct tally_hash data; /* the SHA-256 of its bytes */
};

/* A safetensors or GGUF file. A header cannot be checked against a file's SHA-256 without the
 * whole file, so NOTHING here is bound to the manifest root. The registrant has signed it. */
struct content_tensor_file {
    const char *path;   /* it is in the file list */
    const char *format; /* "safetensors" or "gguf" */
    /* True: the tensors hash to a weight digest of the event, which the registrant has stated
     * too, and which anyone who has the files can recompute. False: they are only stated. */
    bool matches_digest;
    struct tally_hash digest; /* that digest, preferably a primary one; or zeros */
    size_t count;
    const struct content_tensor *tensors; /* those with elements, in the order of their names */
    /* The header's metadata, which is always only stated: an object with a member for each key,
     * such as "tokenizer.chat_template". A value that is long or is not readable is the object
     * {size, sha256}. It is NULL unless the state is CONTENT_PRESENT. */
    enum content_state metadata_state;
    const struct json_t *metadata;
};

struct content_tensors {
    size_t count;
    const struct content_tensor_file *files; /* in the order of their paths */
    /* Every file has `matches_digest`, and they account for every primary weight digest of the
     * event. If false, the artifact may have tensors that are not listed, as in a pickle, so a
     * tensor that is absent here must not be called removed. */
    bool complete;
};

/* Gets the list of tensors. Without a file list, the result is the state of that list. An
 * artifact without safetensors or GGUF files has CONTENT_NOT_STORED. In any other state than
 * CONTENT_PRESENT, the result is zeroed. */
enum content_state contents_tensors(struct contents *contents,
                                    struct content_tensors *ret_tensors);

/* ---- storing ----------------------------------------------------------------------------- */

#define CONTENTS_WITHHOLD_ARGUMENT "PATTERN[,...]"
#define CONTENTS_WITHHOLD_TEXT                                                                 \
    "files whose text is kept out of the document store, as paths inside DIR in which * "      \
    "matches anything"
#define CONTENTS_EXEMPT      "store-anyway"
#define CONTENTS_EXEMPT_TEXT "files of DIR to store even if they appear to contain a credential"

/* Stage the documents of run->manifest, except for the files of the option "withhold" and those
 * with a credential, and say in notes what they hold and what they lack. `tally documents add`
 * repeats this to supply them again, so a folder and its options must keep giving the same
 * bytes. `tensors` was opened as a listed table, or is NULL. A remote caller's texts are those
 * of its inspection, or else those that it has uploaded. Errors, reported: TALLY_E_INVALID (a
 * pattern matches no file), TALLY_E_MISMATCH (a file changed after it was hashed),
 * TALLY_E_NO_MEMORY, and those of files. */
TALLY_NODISCARD enum tally_err contents_take(struct workflow_run *run, struct tensors *tensors);
/* Receives a document, which is valid only during the call. It reports its own errors. */
typedef enum tally_err contents_sink(void *context, const char *kind, struct bytes content);
/* Like contents_take() for a local folder, but it only passes the documents to `sink`, in the
 * order of the event's commitments. */
TALLY_NODISCARD enum tally_err contents_describe(struct workflow_run *run,
                                                 struct tensors *tensors, contents_sink *sink,
                                                 void *context);
/* Returns the document with this member `files`; free it. NULL without memory. */
char *contents_json(struct json_t *files);

/* The model card is the README.md of a version, which contents_take() stores as a document.
 *
 * A second document lists the artifact's files. It hashes to the manifest root, and so proves
 * to a reader without the artifact that the card is one of them. Neither document is an
 * attestation, so neither satisfies a policy's `model_card` evidence. */

/* The kinds of the two commitments. */
#define MODEL_CARD_KIND  "model_card"
#define MODEL_CARD_FILES "file_list"
enum { MODEL_CARD_SIZE_MAX = 1024 * 1024 }; /* of each document */

/* The file that is the model card, or NULL. */
const struct tally_manifest_file *model_card_find(const struct tally_manifest *manifest);
/* Does the file list prove that `card` is the README.md of the artifact with this root? */
bool model_card_is_proven(const struct document *card, const struct document *files,
                          const struct tally_hash *manifest_root, struct arena *arena);

#endif
