/* diff_typed - The JSON of a diff (diff.h) as C structures, for the code that prints it.
 *
 * diff.h gives the meaning of each member. The structures borrow their texts from the JSON, and
 * their lists belong to a region. An absent text is "", unless a comment says NULL. Reading
 * cannot fail. One thread. */
#ifndef DIFF_DIFF_TYPED_H
#define DIFF_DIFF_TYPED_H

#include <stdbool.h>
#include <stddef.h>

struct json_t;
struct region;

enum diff_state {
    DIFF_STATE_ABSENT, /* the diff does not have this part */
    DIFF_STATE_SAME,
    DIFF_STATE_DIFFERENT,
    DIFF_STATE_SHOWN,
    DIFF_STATE_UNKNOWN,
};

enum diff_change {
    DIFF_CHANGE_KEPT,
    DIFF_CHANGE_ADDED,
    DIFF_CHANGE_CHANGED,
    DIFF_CHANGE_REMOVED,
    DIFF_CHANGE_MOVED,
    DIFF_CHANGE_UNKNOWN,
};
/* Returns the word that the JSON has for a change, such as "added". */
const char *diff_change_name(enum diff_change change);

/* Why the state of a part is unknown. */
struct diff_gap {
    const char *reason;  /* a REASON */
    const char *version; /* that of the side which it concerns */
};

struct diff_texts {
    const char **items;
    size_t count;
};

/* ---- files ---- */

struct diff_run {
    char op; /* ' ', '-' or '+' */
    const char *text;
};

struct diff_hunk {
    long long from_line, to_line;
    bool coarse;
    struct diff_run *runs;
    size_t runs_count;
};

struct diff_hunks {
    bool present; /* the texts were compared by line, so an empty list means equal texts */
    struct diff_hunk *items;
    size_t count;
};

struct diff_key {
    const char *path; /* "" for the whole value */
    enum diff_change change;
    long long from_index; /* of a moved element */
    const char *from, *to;
    struct diff_hunks hunks;
};

struct diff_keys {
    bool present; /* the texts were compared by key */
    struct diff_key *items;
    size_t count;
};

/* A FORM. */
struct diff_encoding {
    const char *name;
    bool has_bom;
    bool has_mixed_ends;
    const char *line_end; /* of the first line, or NULL if no line ends */
};

/* A VIEW or a CONTENT. */
struct diff_content {
    enum diff_state state;
    struct diff_gap gap;
    struct diff_hunks hunks;
    struct diff_keys keys;
    const char *json_result;               /* the member `json` */
    const char *new_text, *from_path;      /* or NULL */
    const struct diff_encoding *from, *to; /* or NULL */
};

struct diff_metadata {
    bool present;
    struct diff_gap gap; /* if there are no keys */
    struct diff_keys keys;
    const char *compared_with;
};

struct diff_file {
    const char *path;
    enum diff_change change;
    bool in_from, in_to;
    long long from_size, to_size; /* bytes */
    bool has_new_path;            /* it was renamed, and is shown under that path */
    struct diff_content content;  /* its view, if it has one */
    struct diff_metadata metadata;
};

struct diff_files {
    enum diff_state state;
    struct diff_gap gap;
    size_t unchanged_count;
    struct diff_file *items;
    size_t count;
};

/* ---- tensors ---- */

struct diff_tensor_type {
    const char *dtype;
    long long *shape;
    size_t shape_count;
};

struct diff_tensor {
    const char *name;
    enum diff_change change;
    const struct diff_tensor_type *from, *to; /* or NULL */
};

struct diff_tensors {
    bool present;
    bool compared; /* otherwise `gap` says why not */
    struct diff_gap gap;
    long long to_count;
    size_t other_values_count;
    struct diff_tensor *items;
    size_t count;
};

/* ---- two artifacts ---- */

struct diff_hosted {
    enum diff_state state;
    const char *from, *to; /* or NULL */
};

struct diff_artifacts {
    bool has_from; /* otherwise everything is added */
    const char *from_version, *to_version;
    const char *weights_text;
    struct diff_tensors tensors;
    struct diff_hosted hosted;
    struct diff_files files;
    /* What the two run on, if either consists of prompts; otherwise NULL. */
    const struct diff_artifacts *runs_on;
    enum diff_state runs_on_state;
};

/* ---- inputs and training ---- */

enum diff_input_kind { DIFF_INPUT_SOURCE, DIFF_INPUT_BASE, DIFF_INPUT_DATA };

enum diff_inheritance {
    DIFF_NOT_INHERITED,
    DIFF_INHERITED_FROM_SOURCE,
    DIFF_INHERITED_BY_DERIVATION,
    DIFF_INHERITED_BY_CONTENT,
};

struct diff_input {
    const char *subject;
    enum diff_input_kind kind;
    enum diff_change change;
    const char *reason; /* why the change is unknown */
    enum diff_inheritance inheritance;
    const char *inherited_from;
    bool is_newly_inherited; /* the older version did not inherit it in this way */
};

struct diff_inputs {
    enum diff_state state;
    const char *reason; /* why the list may be incomplete */
    struct diff_input *items;
    size_t count;
};

struct diff_setting {
    const char *key;
    const char *from, *to; /* or NULL */
};

/* A PART. */
struct diff_training_part {
    const char *what;
    bool is_hyper_parameters;
    enum diff_state state;
    const char *reason;
    const char *from, *to; /* or NULL */
    struct diff_setting *settings;
    size_t settings_count;
    long long omitted_count; /* further settings that differ */
};

struct diff_reproduction {
    const char *run, *by, *time;
};

struct diff_training {
    bool present;
    const char *from_run, *to_run; /* subjects, or NULL */
    const char *reason;
    struct diff_training_part *parts;
    size_t parts_count;
    struct diff_texts missing, limits;
    struct diff_reproduction *reproductions;
    size_t reproductions_count;
};

/* These three read the parts of a whole diff, which may be NULL. */
struct diff_artifacts diff_typed_artifacts(const struct json_t *diff, struct region *region);
struct diff_inputs diff_typed_inputs(const struct json_t *diff, struct region *region);
struct diff_training diff_typed_training(const struct json_t *diff, struct region *region);

/* Reads a [HUNK], which may be NULL. */
struct diff_hunks diff_typed_hunks(const struct json_t *hunks, struct region *region);
/* Reads an INPUT. */
struct diff_input diff_typed_input(const struct json_t *input);

#endif
