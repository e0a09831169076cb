/* docs/internals/status-proofs.md defines the keys. */
#include "status/asked.h"

#include <jansson.h>
#include <string.h>

#include "output/out.h"

enum { QUESTIONS_MAX = 32, ROOT_END = 2 + TALLY_HASH_BYTES };

/* Returns the path in a key that begins with `start`, up to a zero byte; or NULL. */
static json_t *path_in(struct bytes key, const char *start)
{
    if (!bytes_begin_with(key, text_bytes(start))) return NULL;
    const char *path = (const char *)key.data + 1;

    return json_stringn(path, strnlen(path, key.size - 1));
}

/* An answer reads one list of approved versions: that of its artifact in its environment.
 * Returns NULL if the proof has none. */
static json_t *general_question(const struct proof_extra *proof)
{
    json_t *endpoint = NULL;
    struct bytes list = {0};

    for (uint32_t i = 0; i < proof->shown_count; i++) {
        const struct bytes key = proof->shown[i].key;

        if (key.size > ROOT_END && key.data[0] == 'x' && key.data[1] == 0) list = key;
        if (endpoint == NULL) endpoint = path_in(key, "Eendpoint/");
    }
    json_t *root = list.size == 0 ? NULL : out_json_hash(list.data + 2);

    if (endpoint != NULL || root == NULL)
        return json_pack("{s:o, s:o}", "endpoint", endpoint, "root", root);
    return json_pack("{s:s%, s:o}", "environment", list.data + ROOT_END, list.size - ROOT_END,
                     "root", root);
}

json_t *asked_questions(const struct proof_extra *proof)
{
    json_t *questions = json_array(), *general = general_question(proof);

    if (json_array_append_new(questions, general) != 0) return questions;
    /* A proof for one version lacks the entries of the others that have the same files. */
    for (uint32_t i = 0; i < proof->shown_count && json_array_size(questions) < QUESTIONS_MAX;
         i++) {
        json_t *version = path_in(proof->shown[i].key, "xmodel/");
        json_t *narrower = version == NULL ? NULL : json_copy(general);

        out_put(narrower, "version", version);
        out_push(questions, narrower);
    }
    return questions;
}
