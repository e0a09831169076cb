#include "client/build/measured_run.h"

#include <ctype.h>
#include <dirent.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "artifact/weights.h"
#include "base/text/text.h"
#include "client/build/defaults/find.h"
#include "formats/event/level.h"

enum {
    KIND_ADAPTER = 1, /* of VersionKind in event.proto */
    KIND_HUMAN = 1,   /* of PrincipalKind */
    NAME_SIZE = 64,   /* of each recorded name, so that a remark always fits after two */
    REMARK_SIZE = LIMIT_MEASURED_MODEL_SIZE - 2 * NAME_SIZE - 16,
    FOLDER_MIB_MAX = 2048,
};

enum tally_err measured_run_samples(struct workflow_run *run, const struct result_values *file)
{
    const uint64_t samples = file->task->samples;
    const uint64_t typed = context_number(run->context, "samples", samples);

    if (samples == 0 || samples > METRIC_SAMPLES_MAX || file->level < LEVEL_EVIDENCE)
        return TALLY_OK;
    if (typed != samples)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--samples=%" PRIu64 " contradicts %s, which has %" PRIu64
                             " samples; leave the option out",
                             typed, file->path, samples);
    return workflow_set(run, "samples", json_integer((json_int_t)samples));
}

/* ---- which model was measured ---- */

struct question {
    struct workflow_run *run;
    const struct results *results;
    const char *name;            /* the adapter, or else the model */
    const struct event *version; /* the registration of the evaluated version */
    struct history versions;     /* the registrations of its model */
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

static const struct event_artifact *artifact_of(const struct event *registration)
{
    return event_artifact(registration, event_type_info(registration->type)->artifact);
}

static bool has_weights(const struct event *registration, const struct weight_digests *weights)
{
    const struct event_artifact *artifact = artifact_of(registration);
    uint32_t shared = 0;

    for (uint32_t i = 0; i < artifact->primary_count; i++)
        for (uint32_t k = 0; k < weights->primary_count; k++)
            if (hash_equal(&artifact->digests[i], &weights->digests[k])) shared++;
    return shared == weights->primary_count;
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
    json_t *payload = history_payload(question->version, question->run->arena);
    const char *configured =
        json_string_value(json_object_get(json_object_get(payload, "config"), "base_name"));
    const char *base = question->version->version_registered.base;
    const bool named = same_last_segment(question->name, base) ||
                       (configured != NULL && same_last_segment(question->name, configured));

    json_decref(payload);
    return named;
}

/* Say why the measured model may not be the version. The text stays empty without a sign of
 * that. The content of a folder has priority over its name. Returns whether the model is
 * recognisably another version or the base. */
static bool put_remark(const struct question *question, struct text *text)
{
    const struct results *results = question->results;
    struct weight_digests weights;
    const bool hashed =
        artifact_of(question->version)->primary_count > 0 && read_weights(question, &weights);

    if (hashed ? has_weights(question->version, &weights)
               : names_version(question->name, question->version->subject))
        return false;
    for (uint32_t i = 0; i < question->versions.count; i++) {
        const struct event *other = &question->versions.events[i].event;

        if (hashed ? !has_weights(other, &weights)
                   : !names_version(question->name, other->subject))
            continue;
        text_put(text, "%s version %s, not of this version",
                 hashed ? "the weights of" : "the name of", last_segment(other->subject));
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
static void put_name(struct text *text, const char *name)
{
    const size_t size = strlen(name);
    const char *kept = name;
    char encoded[LIMIT_METRIC_NAME_SIZE + 1];

    if (name[0] == '/' || name[0] == '~' || strchr(name, '\\') != NULL ||
        strstr(name, ":/") != NULL || strstr(name, "../") != NULL)
        kept = last_segment(name);
    if (size - (size_t)(kept - name) > NAME_SIZE) kept = name + size - NAME_SIZE;
    while (*kept != '\0' &&
           (((unsigned char)*kept & 0xc0) == 0x80 || !result_name_encode(kept, encoded) ||
            strlen(encoded) > NAME_SIZE - (kept == name ? 0 : 3)))
        kept++;
    text_put(text, "%s%s", kept == name ? "" : "...", *kept == '\0' ? "" : encoded);
}

static enum tally_err find_versions(struct question *question)
{
    const char *subject = question->run->subject;
    char model[LIMIT_SUBJECT_SIZE + 1];
    const size_t kind_size = strcspn(subject, "/") + 1;

    (void)snprintf(model, sizeof model, "%.*s",
                   (int)(kind_size + strcspn(subject + kind_size, "/")), subject);
    const enum tally_err err =
        find_history(question->run, model, EVENT_VERSION_REGISTERED, &question->versions);

    for (uint32_t i = 0; err == TALLY_OK && i < question->versions.count; i++)
        if (strcmp(question->versions.events[i].event.subject, subject) == 0)
            question->version = &question->versions.events[i].event;
    return err;
}

/* No approver may ever see what a service records, so a warning would not be enough. */
static enum tally_err refuse_service(struct workflow_run *run, const char *path,
                                     const char *measured)
{
    char principal[LIMIT_SUBJECT_SIZE + 1];
    struct history history = {0};

    if (run->signer == NULL || run->signer->name == NULL) return TALLY_OK;
    (void)snprintf(principal, sizeof principal, "principal/%s", run->signer->name);
    const enum tally_err err =
        find_history(run, principal, EVENT_PRINCIPAL_REGISTERED, &history);

    if (err != TALLY_OK || history.count == 0 ||
        history.events[0].event.principal_registered.kind == KIND_HUMAN)
        return err;
    return context_failf(run->context, TALLY_E_INVALID,
                         "%s seems to be about another model: it names %s; measure the version "
                         "itself under a name of its own, or let a person record this result",
                         path, measured);
}

enum tally_err measured_run_model(struct workflow_run *run, const struct result_values *file)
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
    enum tally_err err = find_versions(&question);

    if (err != TALLY_OK) return err;
    const bool is_other = question.version != NULL && put_remark(&question, &why);

    if (has_model) put_name(&text, results->model);
    if (has_model && has_adapter) text_put(&text, " + ");
    if (has_adapter) put_name(&text, results->adapter);
    if (remark[0] != '\0') text_put(&text, MEASURED_RUN_WARNING "%s)", remark);
    if (is_other && !file->is_failure) err = refuse_service(run, file->path, measured);
    if (err != TALLY_OK) return err;
    if (remark[0] != '\0') {
        context_note(run->context,
                     "%s may be about another model: it names %s; if so, measure the version "
                     "itself, and retract this result",
                     file->path, measured);
    }
    return file->level < LEVEL_EVIDENCE
               ? TALLY_OK
               : workflow_set(run, "measured_model", json_string(measured));
}
