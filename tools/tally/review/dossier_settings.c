/* Compares two files of hyper-parameters by key. YAML includes JSON, so one parser reads both.
 * Numbers keep their spelling. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "config/config.h"
#include "review/dossier_work.h"

enum { SETTINGS_SIZE_MAX = 256 * 1024, KEYS_MAX = 100, KEY_SIZE_MAX = 512 };

/* Returns a text in printable ASCII, quoted as in JSON if it needs that; NULL for a NUL. */
static json_t *spelled(const struct config_yaml_node *node, bool quoted, const char *special)
{
    if (strlen(node->text) != node->size) return NULL;
    for (const char *at = node->text; *at != '\0'; at++)
        quoted |= *at < ' ' || *at > '~' || strchr(special, *at) != NULL;
    json_t *plain = json_string(node->size == 0 && !quoted ? "null" : node->text);

    if (!quoted) return plain;
    char *text = json_dumps(plain, JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
    json_t *result = json_string(text);

    json_decref(plain);
    free(text);
    return result;
}

/* Sets `to[path]` to each value below the node. Returns false if a key is ambiguous. The parser
 * limits the depth. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static bool flatten(struct config_yaml *yaml, const struct config_yaml_node *node,
                    const char *path, json_t *to)
{
    const bool is_map = node->kind == CONFIG_YAML_MAP;
    json_t *seen = json_object();
    bool valid = path != NULL && strlen(path) <= KEY_SIZE_MAX;

    if (valid && (node->kind == CONFIG_YAML_SCALAR || (node->count == 0 && path[0] != '\0')))
        valid = json_object_set_new(to, path,
                                    node->kind == CONFIG_YAML_SCALAR
                                        ? spelled(node, node->quoted, "")
                                        : json_string(is_map ? "{}" : "[]")) == 0;
    for (uint32_t i = 0; valid && node->kind != CONFIG_YAML_SCALAR && i < node->count; i++) {
        struct config_yaml_node key, value;
        json_t *below = NULL;

        if (is_map) {
            config_yaml_pair(yaml, node, i, &key, &value);
            json_t *name =
                key.kind == CONFIG_YAML_SCALAR ? spelled(&key, key.size == 0, ".[\"") : NULL;

            if (name != NULL && json_object_get(seen, key.text) == NULL)
                below = json_sprintf("%s%s%s", path, path[0] == '\0' ? "" : ".",
                                     json_string_value(name));
            (void)json_object_set_new(seen, key.text, name);
        } else {
            value = config_yaml_item(yaml, node, i);
            below = json_sprintf("%s[%u]", path, i);
        }
        valid = flatten(yaml, &value, json_string_value(below), to);
        json_decref(below);
    }
    json_decref(seen);
    return valid;
}

/* *ret_values is NULL unless the text is a mapping that the parser accepts. */
static enum tally_err read_settings(struct bytes text, json_t **ret_values)
{
    struct config *faults = NULL;
    struct config_yaml *yaml = NULL;
    enum tally_err err = config_open_text("", text, &faults, NULL);

    *ret_values = NULL;
    if (err == TALLY_OK && config_result(faults) == TALLY_OK)
        err = config_yaml_load(faults, text, &yaml);
    if (yaml != NULL) {
        const struct config_yaml_node root = config_yaml_root(yaml);
        json_t *values = json_object();

        if (root.kind == CONFIG_YAML_MAP && flatten(yaml, &root, "", values))
            *ret_values = json_incref(values);
        json_decref(values);
    }
    config_yaml_free(yaml);
    config_close(faults);
    return err;
}

static void add_keys(json_t *from, json_t *to, json_t *part)
{
    json_t *all = json_copy(to), *unused = NULL;
    const char *key = NULL;
    int count = 0;

    (void)json_object_update_missing(all, from);
    json_object_foreach(all, key, unused)
    {
        json_t *old = json_object_get(from, key), *new = json_object_get(to, key);

        if (!json_equal(old, new) && ++count <= KEYS_MAX)
            dossier_append(part, "keys",
                           json_pack("{s:s, s:O*, s:O*}", "key", key, "from", old, "to", new));
    }
    if (count == 0 && all != NULL) dossier_set(part, "reason", "every key has the same value");
    if (count > KEYS_MAX)
        (void)json_object_set_new(part, "keys_omitted", json_integer(count - KEYS_MAX));
    json_decref(all);
}

enum tally_err dossier_settings_compare(struct bytes from, struct bytes to, json_t *part)
{
    json_t *old = NULL, *new = NULL;

    if (from.size > SETTINGS_SIZE_MAX || to.size > SETTINGS_SIZE_MAX) {
        dossier_set(part, "reason", "a file is too large to compare by key");
        return TALLY_OK;
    }
    enum tally_err err = read_settings(from, &old);

    if (err == TALLY_OK) err = read_settings(to, &new);
    if (old != NULL && new != NULL)
        add_keys(old, new, part);
    else
        dossier_set(
            part, "reason",
            "a file is not plain JSON or YAML with unique keys, so no keys are compared");
    json_decref(old);
    json_decref(new);
    return err;
}
