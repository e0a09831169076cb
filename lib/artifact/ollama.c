#include "artifact/ollama.h"

#include <dirent.h>
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"

#define WORD  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
#define MEDIA "application/vnd.ollama.image."
#define LIST  "application/vnd.ollama.manifest.list.v2+json"
#define PLAIN "application/vnd.docker.distribution.manifest.v2+json"

/* The two names of the public registry. */
#define OLD_HOST OLLAMA_HOST
#define NEW_HOST "ollama.com"

enum { HOST, NAMESPACE, MODEL, TAG, PARTS };
enum { NAME_SIZE = 640, MANIFEST_SIZE_MAX = 4 * 1024 * 1024, REPEATS_MAX = 26 };

bool ollama_is_named(const char *text)
{
    return text_begins(text, OLLAMA_PREFIX);
}

/* ---- the name ---- */

/* Cuts off and returns what follows the last `separator`; NULL if there is none. */
static const char *cut(char *text, char separator)
{
    char *at = strrchr(text, separator);

    if (at == NULL || strchr(at + 1, '/') != NULL) return NULL;
    *at = '\0';
    return at + 1;
}

/* Splits [[HOST/]NAMESPACE/]MODEL[:TAG] in place. False: it is not a valid name. */
static bool split(char *name, const char *parts[PARTS])
{
    static const char *const characters[] = {WORD "-.:", WORD "-", WORD "-.", WORD "-."};
    const char *tag = cut(name, ':'), *model = cut(name, '/');
    const char *space = model == NULL ? NULL : cut(name, '/'), *scheme = strstr(name, "://");

    parts[TAG] = tag != NULL ? tag : "latest";
    parts[MODEL] = model != NULL ? model : name;
    parts[NAMESPACE] = space != NULL ? space : model != NULL ? name : "library";
    parts[HOST] = space == NULL ? OLD_HOST : scheme != NULL ? scheme + 3 : name;
    for (int i = 0; i < PARTS; i++) {
        const size_t size = strlen(parts[i]);

        if (strspn(parts[i], WORD) == 0 || strspn(parts[i], characters[i]) != size ||
            size > (i == HOST ? 350 : 80))
            return false;
    }
    return true;
}

/* Ollama removes spaces and then quotes from both ends of a variable. */
static bool find_store(char to[PATH_MAX])
{
    static const char *const trimmed[] = {" \t\r\n", "\"'"};
    const char *text = getenv("OLLAMA_MODELS"), *home = getenv("HOME");
    size_t size = text == NULL ? 0 : strlen(text);

    for (size_t i = 0; i < 2; i++) {
        for (; size > 0 && strchr(trimmed[i], *text) != NULL; size--) text++;
        while (size > 0 && strchr(trimmed[i], text[size - 1]) != NULL) size--;
    }
    if (size > 0) return snprintf(to, PATH_MAX, "%.*s", (int)size, text) < PATH_MAX;
    return home != NULL && home[0] != '\0' &&
           snprintf(to, PATH_MAX, "%s/.ollama/models", home) < PATH_MAX;
}

/* Appends the entry `part` to `path`. Ollama ignores case, and chooses any of several entries
 * that match, so those are refused. Returns 0 or an errno value; EEXIST: several match. */
static int descend(char path[PATH_MAX], const char *part)
{
    const size_t size = strlen(path);
    DIR *entries = opendir(path);
    int error = ENOENT;

    if (entries == NULL) return errno;
    for (const struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        if (strcasecmp(entry->d_name, part) != 0) continue;
        if (error != ENOENT)
            error = EEXIST;
        else if ((size_t)snprintf(path + size, PATH_MAX - size, "/%s", entry->d_name) <
                 PATH_MAX - size)
            error = 0;
        else
            error = ENAMETOOLONG;
    }
    (void)closedir(entries);
    return error;
}

bool ollama_is_public(const char *host)
{
    return strcasecmp(host, OLD_HOST) == 0 || strcasecmp(host, NEW_HOST) == 0;
}

/* Ollama looks for a blob whose digest begins with such a name before it looks for a model. */
static bool is_digest(const char *const parts[PARTS])
{
    const char *hex = parts[MODEL] + (strncasecmp(parts[MODEL], "sha256-", 7) == 0 ? 7 : 0);

    return ollama_is_public(parts[HOST]) && strcasecmp(parts[NAMESPACE], "library") == 0 &&
           strcasecmp(parts[TAG], "latest") == 0 && strlen(hex) >= 12 &&
           hex[strspn(hex, "0123456789abcdefABCDEF")] == '\0';
}

/* Searches in Ollama's order: manifests-v2, and then manifests under the given host and under
 * its other name. A dangling link does not count. Returns what descend() does. */
static int search(const char *store, const char *const parts[PARTS], char to[PATH_MAX])
{
    const char *host = parts[HOST], *port = strrchr(host, ':');
    const bool renamed = ollama_is_public(host);
    char encoded[NAME_SIZE], path[PATH_MAX];
    const char *const hosts[] = {renamed        ? NEW_HOST
                                 : port != NULL ? encoded
                                                : host,
                                 host, strcasecmp(host, OLD_HOST) == 0 ? NEW_HOST : OLD_HOST};
    const char *found = NULL;

    if (port != NULL)
        (void)snprintf(encoded, sizeof encoded, "%.*s%%3A%s", (int)(port - host), host,
                       port + 1);
    for (int i = 0; i < (renamed ? 3 : 2); i++) {
        const int root = snprintf(path, PATH_MAX, "%s/manifests%s", store, i == 0 ? "-v2" : "");
        int error = root < PATH_MAX ? descend(path, hosts[i]) : ENAMETOOLONG;
        /* The part of the path that is spelled alike in all places begins here. */
        const size_t name = renamed || port != NULL ? strlen(path) : (size_t)root;

        for (int part = NAMESPACE; part < PARTS && error == 0; part++)
            error = descend(path, parts[part]);
        if (error == 0 && access(path, F_OK) != 0) error = errno;
        if (error == ENOENT) continue;
        if (error != 0) return error;
        if (found == NULL) found = (char *)memcpy(to, path, strlen(path) + 1) + name;
        if (strcmp(found, path + name) != 0) return EEXIST;
    }
    return found == NULL ? ENOENT : 0;
}

static enum tally_err find_manifest(const char *text, struct ollama_model *model,
                                    struct tally_diag *diag)
{
    const char *given = text + strlen(OLLAMA_PREFIX), *parts[PARTS];
    char name[NAME_SIZE], store[PATH_MAX];

    if (snprintf(name, sizeof name, "%s", given + strspn(given, "/")) >= NAME_SIZE ||
        !split(name, parts) || is_digest(parts))
        return fail(diag, TALLY_E_INVALID,
                    "%.100s: the name is not valid, or has the form of a digest; write it as "
                    "'ollama list' shows it, such as ollama:llama3.2:3b",
                    text);
    if (!find_store(store) || snprintf(model->blobs, PATH_MAX, "%s/blobs", store) >= PATH_MAX)
        return fail(diag, TALLY_E_NOT_FOUND,
                    "%.100s: set OLLAMA_MODELS to the path of Ollama's store", text);
    const int error = search(store, parts, model->manifest);

    if (error == 0) return TALLY_OK;
    if (error == EEXIST)
        return fail(diag, TALLY_E_INVALID,
                    "%.80s: several names in Ollama's store match, which differ only in "
                    "letter case; remove all but one",
                    text);
    tally_diag_set(diag,
                   "%.60s: %s in %.80s; OLLAMA_MODELS must name the store that Ollama uses",
                   text, error == ENOENT ? "there is no such model" : strerror(error), store);
    return error == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO;
}

/* ---- the manifest ---- */

/* Ollama also accepts a key in another case, including Unicode's, so such a key could make it
 * load other blobs than those that are hashed. */
static bool is_plain(json_t *object)
{
    static const char *const used[] = {"config", "layers", "mediaType", "digest", "manifests"};
    const char *key;
    json_t *value;

    json_object_foreach(object, key, value)
    {
        for (const char *at = key; *at != '\0'; at++)
            if ((unsigned char)*at > '~') return false;
        for (size_t i = 0; i < COUNT(used); i++)
            if (strcasecmp(key, used[i]) == 0 && strcmp(key, used[i]) != 0) return false;
    }
    return json_is_object(object);
}

/* The file name for a media type, or NULL. */
static const char *name_of(const char *type)
{
    static const char *const names[][2] = {
        {MEDIA "model", "model.gguf"},         {MEDIA "adapter", "adapter.gguf"},
        {MEDIA "projector", "projector.gguf"}, {MEDIA "draft", "draft.gguf"},
        {MEDIA "template", "template.txt"},    {MEDIA "prompt", "template.txt"},
        {MEDIA "system", "system.txt"},        {MEDIA "params", "params.json"},
        {MEDIA "messages", "messages.json"},   {MEDIA "license", "LICENSE.txt"},
        {MEDIA "embed", "embed.txt"}};

    for (size_t i = 0; i < COUNT(names); i++)
        if (strcmp(type, names[i][0]) == 0) return names[i][1];
    return NULL;
}

const struct ollama_file *ollama_file_named(const struct ollama_model *model, const char *name)
{
    for (size_t i = 0; i < model->count; i++)
        if (strcmp(model->files[i].name, name) == 0) return &model->files[i];
    return NULL;
}

/* The order of layers of one type matters. Later ones get a letter, because numbered files
 * would count as shards. False: the layer is malformed, or there are too many. */
static bool add_file(struct ollama_model *model, json_t *layer, const char *name)
{
    const char *digest = out_text_in(layer, "digest");
    const int stem = (int)strcspn(name, ".");
    struct ollama_file file = {.stated_size =
                                   json_integer_value(json_object_get(layer, "size"))};

    if (!is_plain(layer) || model->count == OLLAMA_FILES_MAX ||
        (!text_begins(digest, "sha256:") && !text_begins(digest, "sha256-")) ||
        !bytes_unhex(digest + 7, strlen(digest + 7), file.stated.bytes, TALLY_HASH_BYTES))
        return false;
    (void)snprintf(file.blob, sizeof file.blob, "sha256-%.64s", digest + 7);
    (void)snprintf(file.name, sizeof file.name, "%s", name);
    for (int i = 1; ollama_file_named(model, file.name) != NULL; i++) {
        if (i == REPEATS_MAX) return false;
        (void)snprintf(file.name, sizeof file.name, "%.*s-%c%s", stem, name, 'a' + i,
                       name + stem);
    }
    if (strcmp(file.name, "model.gguf") == 0)
        (void)snprintf(model->parent, sizeof model->parent, "%s", out_text_in(layer, "from"));
    model->files[model->count++] = file;
    return true;
}

/* Ollama 0.40 adds such layers to a manifest for older releases, which would otherwise delete
 * the blobs of a manifest list. No release loads them. */
static bool is_manifest_layer(json_t *layer)
{
    return is_plain(layer) &&
           (out_is(layer, "mediaType", PLAIN) || out_is(layer, "mediaType", LIST));
}

static enum tally_err add_files(const char *text, json_t *manifest, struct ollama_model *model,
                                struct tally_diag *diag)
{
    json_t *config = json_object_get(manifest, "config");
    const json_t *layers = json_object_get(manifest, "layers");
    /* In a checked copy, Ollama would follow a list to other layers than these. */
    bool good = is_plain(manifest) && (config == NULL || is_plain(config)) &&
                !out_is(manifest, "mediaType", LIST);
    bool known = true;

    if (good && !out_is(config, "digest", "")) good = add_file(model, config, "ollama.json");
    for (size_t i = 0; good && known && i < json_array_size(layers); i++) {
        json_t *layer = json_array_get(layers, i);
        const char *name = name_of(out_text_in(layer, "mediaType"));

        if (is_manifest_layer(layer)) continue;
        known = name != NULL;
        if (known) good = add_file(model, layer, name);
    }
    if (!good)
        return fail(diag, TALLY_E_MALFORMED,
                    "%.60s: its manifest %.130s is damaged; pull or create it again", text,
                    model->manifest);
    if (known && ollama_file_named(model, "model.gguf") != NULL) return TALLY_OK;
    if (out_number_in(manifest, "schemaVersion") > 2 ||
        !(out_is(manifest, "mediaType", PLAIN) || out_is(manifest, "mediaType", "")))
        return fail(diag, TALLY_E_INVALID,
                    "%.80s: this release of Tally does not understand the format of its "
                    "manifest; upgrade Tally, or write the store with Ollama " OLLAMA_RELEASES,
                    text);
    return fail(diag, TALLY_E_INVALID,
                "%.100s: %s; only local models in the GGUF format are supported", text,
                known ? "the store has no weights for it"
                      : "it has a layer of an unsupported media type");
}

/* A manifest as it was read. */
struct document {
    uint8_t *data;
    size_t size;
    json_t *json; /* NULL if it is not JSON */
};

static void clear_document(struct document *document)
{
    free(document->data);
    json_decref(document->json);
    *document = (struct document){0};
}

static enum tally_err read_manifest(const char *path, struct document *to,
                                    struct tally_diag *diag)
{
    const enum tally_err err = file_read(path, MANIFEST_SIZE_MAX, &to->data, &to->size, diag);

    if (err != TALLY_OK) return err == TALLY_E_TOO_LARGE ? TALLY_E_MALFORMED : err;
    const enum tally_err parsed =
        json_tree_parse(bytes_of(to->data, to->size), &to->json, NULL);

    return parsed == TALLY_E_NO_MEMORY ? parsed : TALLY_OK;
}

/* Replaces a manifest list by its variant. A list has one for each runner, and a pull fetches
 * only one of them. A request can select any that is in the store, so several are refused. */
static enum tally_err select_variant(const char *text, const char *blobs,
                                     struct document *manifest, struct tally_diag *diag)
{
    const json_t *variants = json_object_get(manifest->json, "manifests");
    char path[PATH_MAX + 80], stored[sizeof path] = "";
    bool good = is_plain(manifest->json);
    size_t count = 0;

    if (!out_is(manifest->json, "mediaType", LIST)) return TALLY_OK;
    for (size_t i = 0; good && i < json_array_size(variants); i++) {
        json_t *variant = json_array_get(variants, i);
        const char *digest = out_text_in(variant, "digest");

        good = is_plain(variant) && json_array_size(json_object_get(variant, "layers")) == 0 &&
               strlen(digest) == 71 && strspn(digest + 7, "0123456789abcdef") == 64;
        if (good) (void)snprintf(path, sizeof path, "%s/sha256-%.64s", blobs, digest + 7);
        if (!good || (access(path, F_OK) != 0 && errno == ENOENT)) continue;
        memcpy(stored, path, strlen(path) + 1);
        count++;
    }
    clear_document(manifest);
    if (!good) return TALLY_OK; /* add_files() reports the damage */
    if (count == 1) return read_manifest(stored, manifest, diag);
    return fail(diag, TALLY_E_INVALID,
                "%.80s: the store has %zu variants of it for different runners, and only one "
                "can be checked; remove the model, and pull or create one variant",
                text, count);
}

enum tally_err ollama_read(const char *text, struct arena *arena,
                           struct ollama_model *ret_model, struct bytes *ret_manifest,
                           struct tally_diag *diag)
{
    struct document manifest = {0};
    enum tally_err err = find_manifest(text, ret_model, diag);

    ret_model->count = 0;
    if (err == TALLY_OK) err = read_manifest(ret_model->manifest, &manifest, diag);
    if (err == TALLY_OK) err = select_variant(text, ret_model->blobs, &manifest, diag);
    if (err == TALLY_OK) err = add_files(text, manifest.json, ret_model, diag);
    if (err == TALLY_OK && ret_manifest != NULL) {
        *ret_manifest = arena_copy(arena, bytes_of(manifest.data, manifest.size));
        if (ret_manifest->data == NULL) err = TALLY_E_NO_MEMORY;
    }
    clear_document(&manifest);
    return err;
}

enum tally_err ollama_find(const char *text, struct ollama_model *ret_model,
                           struct tally_diag *diag)
{
    return ollama_read(text, NULL, ret_model, NULL, diag);
}

enum tally_err ollama_parse(const char *text, struct bytes manifest,
                            struct ollama_model *ret_model, struct tally_diag *diag)
{
    json_t *json = json_tree_of(manifest);

    *ret_model = (struct ollama_model){.count = 0};
    const enum tally_err err = add_files(text, json, ret_model, diag);

    json_decref(json);
    return err;
}
