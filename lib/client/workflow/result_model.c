/* Decides whether a result file is about the evaluated version.
 *
 * A file that seems to be about another model gets a remark, which is recorded so that
 * approvers see it. Below feature level 5, the model is not recorded. */
#include "client/workflow/result_model.h"

#include <ctype.h>
#include <dirent.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "artifact/weights.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/offline/offline.h"
#include "client/workflow/result_file.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "formats/event/signed_phrases.h"

enum {
    KIND_ADAPTER = 1, /* of VersionKind in event.proto */
    NAME_SIZE = 64,   /* of each recorded name, so that a remark always fits after two */
    REMARK_SIZE = LIMIT_MEASURED_MODEL_SIZE - 2 * NAME_SIZE - 16,
    FOLDER_MIB_MAX = 2048,
    DEFERRED_NAME_SIZE = 1024,
};

struct question {
    struct workflow_run *run;
    const struct results *results;
    const char *name;            /* the adapter, or else the model */
    const struct event *version; /* the registration of the evaluated version */
    bool is_deferred;            /* `weights` are from a note, so no folder is read */
    bool hashed;                 /* the name is a folder, which has `weights` */
    struct weight_digests weights;
    const struct history_event *measured; /* the version of this model that it names, or NULL */
};

static const char *last_segment(const char *name)
{
    const char *last = name;

    for (const char *at = name; *at != '\0'; at++)
        if (strchr("/\\", *at) != NULL && at[1] != '\0') last = at + 1;
    return last;
}

static bool same_last_segment(const char *a, const char *b)
{
    const size_t size = strcspn(last_segment(a), "/\\");

    return size > 0 && size == strcspn(last_segment(b), "/\\") &&
           strncasecmp(last_segment(a), last_segment(b), size) == 0;
}

/* Is it a model's folder, and small enough to hash without keeping the user waiting? */
static bool is_small_model(const char *path)
{
    DIR *folder = opendir(path);
    uint64_t size = 0;
    bool configured = false;

    if (folder == NULL) return false;
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        struct stat info;

        configured |= workflow_word_in("config.json adapter_config.json", entry->d_name);
        if (fstatat(dirfd(folder), entry->d_name, &info, 0) == 0)
            size += (uint64_t)info.st_size;
    }
    (void)closedir(folder);
    return configured && size >> 20 < FOLDER_MIB_MAX;
}

static bool read_weights(const struct question *question, struct weight_digests *ret_weights)
{
    struct tally_manifest manifest;

    if (question->run->context->remote != NULL || !is_small_model(question->name) ||
        weights_read_folder(question->name, NULL, NULL, &manifest, ret_weights, NULL) !=
            TALLY_OK)
        return false;
    tally_manifest_free(&manifest);
    return true;
}

static bool has_primaries(const struct event *registration,
                          const struct weight_digests *weights)
{
    const struct event_artifact *artifact = event_own_artifact(registration);
    uint32_t shared = 0;

    for (uint32_t i = 0; i < artifact->primary_count; i++)
        if (hash_among(&artifact->digests[i], weights->digests, weights->primary_count))
            shared++;
    return shared == weights->primary_count;
}

static bool has_weights(const struct event *registration, const struct weight_digests *weights)
{
    const struct weight_digests followed = weights_follow(weights);

    return has_primaries(registration, weights) || has_primaries(registration, &followed);
}

static const char *skip_word(const char *at, const char *word)
{
    return strncasecmp(at, word, strlen(word)) == 0 ? at + strlen(word) : at;
}

/* Does the name end in MODEL/VERSION, in a spelling such as scorer-v2 or scorer@2? */
static bool names_version(const char *name, const char *subject)
{
    static const char separators[] = "/\\-_:@";
    char model[LIMIT_SUBJECT_SIZE + 1];
    const char *version = last_segment(subject);
    const size_t size = strcspn(find_short_version(subject, model), "/");

    for (const char *at = name; *at != '\0'; at++) {
        if ((at != name && isalnum((unsigned char)at[-1])) ||
            strncasecmp(at, model, size) != 0 || strspn(at + size, separators) == 0)
            continue;
        const char *rest = at + size + strspn(at + size, separators);
        const char *bare = skip_word(skip_word(rest, "version"), "v");

        bare += strspn(bare, separators);
        if ((rest == last_segment(rest) && same_last_segment(rest, version)) ||
            (bare == last_segment(bare) && same_last_segment(bare, version)))
            return true;
    }
    return false;
}

static bool names_base(const struct question *question)
{
    json_t *payload = event_json_payload(question->version, question->run->arena);
    const char *configured = out_text_in(json_object_get(payload, "config"), "base_name");
    const char *base = question->version->version_registered.base;
    const bool named = same_last_segment(question->name, base) ||
                       same_last_segment(question->name, configured);

    json_decref(payload);
    return named;
}

/* The content of a folder has priority over its name. */
static bool is_measured(void *context, const struct history_event *item)
{
    const struct question *question = context;

    return question->hashed ? has_weights(&item->event, &question->weights)
                            : names_version(question->name, item->event.subject);
}

/* Sets `version` and the members after it, unless the version is not registered. */
static enum tally_err find_measured_version(struct question *question)
{
    struct workflow_run *run = question->run;
    char model[LIMIT_SUBJECT_SIZE + 1];
    struct history_search versions = {.subject = run->subject,
                                      .types = SEARCH_TYPES(EVENT_VERSION_REGISTERED),
                                      .oldest_first = true};
    struct event_terms terms = {0};
    const enum tally_err err = find_first(run, &versions, &question->measured);

    if (err != TALLY_OK || question->measured == NULL) return err;
    question->version = &question->measured->event;
    question->hashed = event_own_artifact(question->version)->primary_count > 0 &&
                       (question->is_deferred ? question->weights.primary_count > 0
                                              : read_weights(question, &question->weights));
    if (is_measured(question, question->measured)) return TALLY_OK;
    question->measured = NULL;
    versions.subject = find_model(run->subject, model);
    versions.accept = is_measured;
    versions.context = question;
    if (question->hashed) {
        const struct weight_digests followed = weights_follow(&question->weights);

        event_terms_add(&terms, run->arena, term_of_digest(&question->weights.digests[0]));
        event_terms_add(&terms, run->arena, term_of_digest(&followed.digests[0]));
        versions.terms = &terms;
    } else if (strcasestr(question->name, last_segment(model)) == NULL) {
        return TALLY_OK;
    }
    return find_first(run, &versions, &question->measured);
}

/* Say why the measured model may not be the version. The text stays empty without a sign of
 * that. Returns whether the model is recognisably another version or the base. */
static bool put_remark(const struct question *question, struct text *text)
{
    const struct results *results = question->results;
    const bool hashed = question->hashed;

    if (question->measured != NULL) {
        if (&question->measured->event == question->version) return false;
        text_put(text, "%s version %s, not of this version",
                 hashed ? "the weights of" : "the name of",
                 last_segment(question->measured->event.subject));
        return true;
    }
    if (results->adapter[0] == '\0' && names_base(question)) {
        text_put(text, "the name of the base, not of this version");
        return true;
    }
    if (results->adapter[0] == '\0' && results->names_adapters &&
        question->version->version_registered.kind == KIND_ADAPTER)
        text_put(text, "the report names no adapter, but this version is one");
    else if (hashed)
        text_put(text, "a folder with other weights than this version");
    return false;
}

/* A path can contain a person's name, and a record is permanent. Only its end is kept. */
static void put_name(const struct result_values *file, struct text *text, const char *name)
{
    const size_t size = strlen(name);
    const char *kept = name;
    char encoded[LIMIT_METRIC_NAME_SIZE + 1];

    if (name[0] == '/' || name[0] == '~' || strchr(name, '\\') != NULL ||
        strstr(name, ":/") != NULL || strstr(name, "../") != NULL)
        kept = last_segment(name);
    if (result_omits_name(file, "model", kept)) kept = name + size;
    if (size - (size_t)(kept - name) > NAME_SIZE) kept = name + size - NAME_SIZE;
    while (*kept != '\0' &&
           (((unsigned char)*kept & 0xc0) == 0x80 || !result_name_encode(kept, encoded) ||
            strlen(encoded) > NAME_SIZE - (kept == name ? 0 : 3)))
        kept++;
    text_put(text, "%s%s", kept == name ? "" : "...", *kept == '\0' ? "" : encoded);
}

/* No approver may ever see what a service records, so a warning would not be enough. */
static enum tally_err refuse_service(struct workflow_run *run, const char *path,
                                     const char *measured)
{
    bool is_machine = false;

    if (run->signer == NULL || run->signer->name == NULL) return TALLY_OK;
    const enum tally_err err = find_is_machine(run, run->signer->name, &is_machine);

    if (!is_machine) return err;
    return context_failf(run->context, TALLY_E_INVALID,
                         "%s seems to be about another model: it names %s; measure the version "
                         "itself under a name of its own, or let a person record this result",
                         path, measured);
}

/* ---- a comparison that waits for the ledger ---- */

static json_t *digests_json(const struct tally_hash *digests, uint32_t count)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++) {
        if (json_array_append_new(list, json_string(OUT_HEX(digests[i].bytes))) == 0) continue;
        json_decref(list);
        return NULL;
    }
    return list;
}

static bool read_digests(const json_t *list, size_t most, struct tally_hash *ret_digests,
                         uint32_t *ret_count)
{
    if (!json_is_array(list) || json_array_size(list) > most) return false;
    *ret_count = 0;
    JSON_EACH (list, item)
        if (!json_is_string(item) ||
            !bytes_unhex(json_string_value(item), json_string_length(item),
                         ret_digests[(*ret_count)++].bytes, TALLY_HASH_BYTES))
            return false;
    return true;
}

/* Returns what result_model_compare() needs, or NULL without memory. The folder is hashed now,
 * because it may be gone by then. Only the end of a name is compared, and subjects are
 * ASCII. */
static json_t *deferred_json(const struct question *question)
{
    const size_t size = strlen(question->name);
    char name[DEFERRED_NAME_SIZE + 1];
    struct weight_digests weights;

    (void)snprintf(name, sizeof name, "%s",
                   question->name + size - min_u64(size, DEFERRED_NAME_SIZE));
    for (char *at = name; *at != '\0'; at++)
        if (!isascii((unsigned char)*at)) *at = '?';
    if (!read_weights(question, &weights)) weights.primary_count = weights.followed_count = 0;
    return json_pack("{s:s, s:b, s:o, s:o}", "name", name, "is_adapter",
                     question->results->adapter[0] != '\0', "weights",
                     digests_json(weights.digests, weights.primary_count), "followed",
                     digests_json(weights.followed, weights.followed_count));
}

enum tally_err result_model_compare(struct workflow_run *run, const json_t *deferred,
                                    struct text *remark, bool *ret_is_other)
{
    const char *name = out_text_in(deferred, "name");
    const struct results results = {
        .adapter = json_is_true(json_object_get(deferred, "is_adapter")) ? name : ""};
    struct question question = {
        .run = run, .results = &results, .name = name, .is_deferred = true};
    struct weight_digests *weights = &question.weights;

    if (!read_digests(json_object_get(deferred, "weights"), COUNT(weights->digests),
                      weights->digests, &weights->primary_count) ||
        !read_digests(json_object_get(deferred, "followed"), COUNT(weights->followed),
                      weights->followed, &weights->followed_count))
        return TALLY_E_MALFORMED;
    weights->count = weights->primary_count;
    const enum tally_err err = find_measured_version(&question);

    if (err == TALLY_OK)
        *ret_is_other = question.version != NULL && put_remark(&question, remark);
    return err;
}

/* ---- the event ---- */

enum tally_err take_measured_model(struct workflow_run *run, const struct result_values *file)
{
    const struct results *results = &file->results;
    const bool has_model = results->model[0] != '\0', has_adapter = results->adapter[0] != '\0';
    struct question question = {.run = run,
                                .results = results,
                                .name = has_adapter ? results->adapter : results->model};
    char measured[LIMIT_MEASURED_MODEL_SIZE + 1], remark[REMARK_SIZE + 1] = "";
    struct text text = text_begin(measured, sizeof measured),
                why = text_begin(remark, sizeof remark);

    if (!has_model && !has_adapter) return TALLY_OK;
    if (workflow_has(run, "measured_model"))
        return context_failf(run->context, TALLY_E_INVALID,
                             "%s names the measured model; leave out --measured-model",
                             file->path);
    enum tally_err err = find_measured_version(&question);

    if ((question.version == NULL || err != TALLY_OK) && offline_lacks(run->subject)) {
        text_put(&why, "drafted offline, and not compared with this version");
        question.version = NULL;
        err = file->is_failure ? TALLY_OK : offline_defer_model(run, deferred_json(&question));
    }
    if (err != TALLY_OK) return err;
    const bool is_other = question.version != NULL && put_remark(&question, &why);

    if (has_model) put_name(file, &text, results->model);
    if (has_model && has_adapter) text_put(&text, " + ");
    if (has_adapter) put_name(file, &text, results->adapter);
    if (remark[0] != '\0') text_put(&text, SIGNED_PHRASE_DOUBT "%s)", remark);
    if (is_other && !file->is_failure) err = refuse_service(run, file->path, measured);
    if (err != TALLY_OK) return err;
    if (remark[0] != '\0' && question.version != NULL) {
        context_note(run->context,
                     "%s may be about another model: it names %s; if so, measure the version "
                     "itself, and retract this result",
                     file->path, measured);
    }
    return !level_has(file->level, FEATURE_MEASURED_MODEL)
               ? TALLY_OK
               : workflow_set(run, "measured_model", json_string(measured));
}
