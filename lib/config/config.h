/* config - A table-driven YAML reader that reports all errors of a file at once.
 *
 * A table lists the keys that a mapping may have, their types, and where each value goes in a C
 * struct. Reading collects every error ("fault") with its line and column: unknown, duplicate
 * and missing keys, wrong types, and values out of range. Aliases, tags, a second document and
 * an empty file are rejected.
 *
 * Call config_open() and config_read(), report the caller's own checks with config_fault(), and
 * then call config_result(). If that fails, print config_faults(). Values live until
 * config_close(). A config belongs to one thread at a time. */
#ifndef CONFIG_CONFIG_H
#define CONFIG_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"

struct config;

/* A position in the file, counted from 1. Line 0 means that the key is absent. */
struct config_location {
    uint32_t line, column;
};

/* The structs that receive values. They are all zero if the key is absent. */
struct config_text {
    struct config_location location;
    const char *text; /* UTF-8 without NUL */
};
struct config_number {
    struct config_location location;
    uint64_t value;
};
struct config_texts {
    struct config_location location;
    uint32_t count;
    const struct config_text *items;
};
struct config_maps {
    struct config_location location;
    uint32_t count;
    const void *items; /* `count` structs of the field's table */
};

enum config_type {
    CONFIG_TEXT,   /* struct config_text: a scalar; `min`..`max` bytes */
    CONFIG_PATH,   /* the same; a relative path is relative to the file's folder */
    CONFIG_CHOICE, /* struct config_text: one of `choices` */
    CONFIG_NUMBER, /* struct config_number: decimal digits; `min`..`max`; UINT32_MAX: any */
    CONFIG_BOOL,   /* struct config_number: true (1) or false (0) */
    CONFIG_TEXTS,  /* struct config_texts: a list of `min`..`max` CONFIG_TEXT (1..1024 bytes) */
    CONFIG_PATHS,  /* the same of CONFIG_PATH */
    CONFIG_PAIRS,  /* struct config_texts: `min`..`max` free keys and their values in turn */
    CONFIG_MAP,    /* a struct that begins with a struct config_location, by `table` */
    CONFIG_MAPS,   /* struct config_maps: a list of `min`..`max` of them */
};

struct config_table;

struct config_field {
    const char *key;
    enum config_type type;
    bool required;
    uint32_t min, max;
    size_t offset;                    /* in the table's struct */
    const char *const *choices;       /* CONFIG_CHOICE: NULL-terminated */
    const struct config_table *table; /* CONFIG_MAP, CONFIG_MAPS */
};

/* Tables may nest, but not recursively. */
struct config_table {
    const struct config_field *fields;
    size_t count;
    size_t size; /* of its struct, which begins with a struct config_location */
};

/* A row of a table, such as CONFIG_KEY("id", struct peer, id, NUMBER, .min = 1, .max = 9). */
#define CONFIG_KEY(name, structure, member, of_type, ...)                                      \
    {.key = (name),                                                                            \
     .type = CONFIG_##of_type,                                                                 \
     .offset = offsetof(structure, member),                                                    \
     __VA_ARGS__}
#define CONFIG_TABLE(rows, structure)                                                          \
    {(rows), sizeof(rows) / sizeof(rows)[0], sizeof(structure)}
/* The row of a nested mapping, whose keys are the array `rows`. */
#define CONFIG_SECTION(name, structure, member, rows, needed)                                  \
    CONFIG_KEY(name, structure, member, MAP, .required = (needed),                             \
               .table =                                                                        \
                   &(const struct config_table)CONFIG_TABLE(rows, ((structure *)0)->member))

/* Load a file. YAML syntax errors are collected as faults and do not fail this call. Errors:
 * TALLY_E_NOT_FOUND, TALLY_E_IO, TALLY_E_TOO_LARGE (LIMIT_CONFIG_FILE_SIZE),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err config_open(const char *path, struct config **ret_config,
                                           struct tally_diag *diag);
/* The same for a text in memory; faults use `path` as its name. */
TALLY_NODISCARD enum tally_err config_open_text(const char *path, struct bytes text,
                                                struct config **ret_config,
                                                struct tally_diag *diag);
void config_close(struct config *config); /* NULL is accepted */

/* Zero the struct of `table` at `to`, and fill it. Invalid values stay zero. Errors:
 * TALLY_E_MALFORMED (the config has faults), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err config_read(struct config *config,
                                           const struct config_table *table, void *to);
/* Did a list have the wrong type or length? It then looks empty to the caller's own checks. */
bool config_refused_list(const struct config *config);
/* Add a fault that a table cannot express. Duplicates are dropped. */
void config_fault(struct config *config, struct config_location location, const char *format,
                  ...) __attribute__((format(printf, 3, 4)));

/* Add the fault `text` if the key at `given` is present, and its condition is not `met`. */
void config_require(struct config *config, struct config_location given, bool met,
                    const char *text);
/* Add a fault if the path is given, but does not exist. */
void config_check_path(struct config *config, const struct config_text *path);
/* Add a fault, and return true, if `text` is given and repeats `earlier`. */
bool config_check_repeat(struct config *config, const struct config_text *text,
                         const struct config_text *earlier);
/* Allocate a zeroed list, or copy a text (NULL counts as ""). Without memory they return NULL
 * and "", and config_result() reports the failure. */
void *config_alloc(struct config *config, struct arena *arena, size_t count, size_t size);
const char *config_copy(struct config *config, struct arena *arena, const char *text);

/* TALLY_E_NO_MEMORY after a failed allocation, else TALLY_E_MALFORMED if there is a fault. */
TALLY_NODISCARD enum tally_err config_result(const struct config *config);
/* Return one line `path:line:column: text` per fault, sorted by position, or "" if there is
 * none. The string is valid until the next call for this config. */
const char *config_faults(struct config *config);

/* ---- YAML documents -------------------------------------------------------------------- */

/* These wrap libyaml, and present one YAML document as nodes with positions.
 *
 * No other module uses libyaml. A node's text belongs to the document, and a document belongs
 * to one thread at a time. */

enum config_yaml_kind { CONFIG_YAML_SCALAR, CONFIG_YAML_LIST, CONFIG_YAML_MAP };

struct config_yaml_node {
    enum config_yaml_kind kind;
    uint32_t id;
    struct config_location location;
    uint32_t count;   /* items of a list, pairs of a map */
    const char *text; /* scalar: `size` bytes and a NUL; "" otherwise */
    size_t size;
    bool quoted; /* or a block scalar; then never a number, boolean or null */
};

/* config_result() must have been TALLY_OK when the config was opened. */
struct config_yaml_node config_yaml_root(struct config *config);
/* index < list->count */
struct config_yaml_node config_yaml_item(struct config *config,
                                         const struct config_yaml_node *list, uint32_t index);
/* index < map->count */
void config_yaml_pair(struct config *config, const struct config_yaml_node *map, uint32_t index,
                      struct config_yaml_node *ret_key, struct config_yaml_node *ret_value);

#endif
