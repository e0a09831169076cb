/* Builds the version.registered event of `tally register`.
 *
 * The artifact is a folder, a remote caller's list of files, a hosted model, or prompts for
 * other weights. register_make() chooses among them, and each ends in the same payload and
 * references. A registration is permanent, so what is incomplete or contradicts the files is
 * refused, and what is inferred is said in a note. The base is never taken from a
 * configuration, whose name for it identifies no artifact. */
#include "client/workflow/register/register.h"

#include <glob.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "artifact/adapter.h"
#include "artifact/kind.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/weights.h"
#include "artifact/weights/classify.h"
#include "base/count.h"
#include "base/limits.h"
#include "base/os/disk.h"
#include "base/scoped.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/command_context.h"
#include "client/read/history.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/register/adapter_text.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/register/description.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/register/links.h"
#include "client/workflow/register/prompts.h"
#include "client/workflow/register/run_output.h"
#include "client/workflow/remote.h"
#include "client/workflow/workflow.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/hosted.h"

/* ---- a hosted model -------------------------------------------------------------------- */

/* Adds a model that runs at a provider to the registration of a base or a version, with its
 * folder of prompts and settings if there is one. */

/* Does a remote caller declare a pickle, or list a file that is named like one? An inspection
 * has read the files, and knows that a harmless training_args.bin does not count. */
static bool register_describes_pickle(const struct remote_artifact *artifact)
{
    for (size_t i = 0; artifact->inspection == NULL && i < artifact->manifest.files_count; i++)
        if (pickle_by_name(artifact->manifest.files[i].path) != PICKLE_NONE) return true;
    return artifact->pickle;
}

enum tally_err register_find_pickles(struct workflow_run *run, struct adapter *ret_files)
{
    const enum tally_err err = adapter_read_files(run->context->directory, &run->manifest,
                                                  run->arena, ret_files, &run->diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    adapter_warn(run->context, ret_files);
    return TALLY_OK;
}

/* Weights in the folder would have no digest, so no finding against them would apply. The root
 * of run->manifest stays zero if there is no folder. */
static enum tally_err take_files(struct workflow_run *run)
{
    const struct command_context *context = run->context;
    const struct remote_artifact *described =
        context->remote != NULL ? context->remote->artifact : NULL;
    struct adapter found = {.pickles_count = 0};
    struct tally_hash weights;

    if (described != NULL) run->manifest = described->manifest;
    if (context->directory != NULL) {
        enum tally_err err = folder_read(context, context->directory, NULL, &run->manifest);

        if (err != TALLY_OK) return err;
        folder_tell(context, &run->manifest);
        err = folder_check(context, context->directory, &run->manifest, true);
        if (err == TALLY_OK) err = register_find_pickles(run, &found);
        if (err != TALLY_OK) return err;
    }
    if (weights_name(&run->manifest, &weights) ||
        (described != NULL && described->inspection == NULL &&
         (described->weights.count > 0 || described->pickle)))
        return context_failf(context, TALLY_E_INVALID,
                             "the folder of a hosted model holds its prompts and settings, but "
                             "this one has weights; remove them, or omit --hosted");
    if (described != NULL && register_describes_pickle(described)) found.pickles_count = 1;
    if (found.pickles_count == 0 || run->row->type != EVENT_VERSION_REGISTERED) return TALLY_OK;
    return workflow_set(run, "pickle", json_true());
}

/* NULL without memory. */
static json_t *artifacts_of(const struct tally_manifest *manifest, const char *role,
                            const struct hosted *hosted)
{
    struct tally_hash digest, root, files = manifest->root;
    struct weight_digests contents = {.count = 0};

    if (manifest->files_count > 0 && weights_of_data(manifest, &contents) != TALLY_OK)
        return NULL;
    if (!weights_have_content(manifest)) hosted_no_files(&contents.digests[0]);
    if (hash_is_zero(&files)) hosted_no_files(&files);
    hosted_digest(hosted->identifier, &digest);
    hosted_root(&digest, &files, &root);
    return json_pack(
        "[{s:s, s:o, s:o, s:o, s:[o, o, o*, o*]}]", "role", role, "manifest_root",
        out_json_hex(root.bytes, TALLY_HASH_BYTES), "size", out_json_number(manifest->size),
        "file_count", out_json_number(manifest->files_count), "aliases",
        workflow_alias(EVENT_ALIAS_PRIMARY, &hosted->weights),
        workflow_alias(EVENT_ALIAS_BEHAVIOUR, &root),
        hash_is_zero(&hosted->wider) ? NULL
                                     : workflow_alias(EVENT_ALIAS_SECONDARY, &hosted->wider),
        contents.count == 0 ? NULL
                            : workflow_alias(EVENT_ALIAS_CONTENTS, &contents.digests[0]));
}

enum tally_err register_hosted(struct workflow_run *run, const char *role)
{
    const struct command_context *context = run->context;
    struct hosted hosted;
    enum tally_err err = hosted_parse(context_text(context, "hosted"), &hosted, &run->diag);

    if (err != TALLY_OK) return context_fail(context, err, &run->diag);
    err = find_require_level(run, FEATURE_LEVEL(FEATURE_HOSTED_MODELS), "--hosted");
    if (err == TALLY_OK) err = take_files(run);
    if (err == TALLY_OK) err = workflow_set(run, "hosted", json_string(hosted.identifier));
    if (err == TALLY_OK && !hash_is_zero(&run->manifest.root))
        err = workflow_set_hash(run, "files_root", run->manifest.root.bytes);
    if (err == TALLY_OK)
        err = workflow_put(run, run->event, "artifacts",
                           artifacts_of(&run->manifest, role, &hosted));
    if (err != TALLY_OK) return err;
    context_routine(context, "the model is %s; its identity rests on the provider's word",
                    hosted.identifier);
    if (hosted.movable != NULL)
        context_note(context, "warning: the model behind %s can change without a record: %s",
                     hosted.identifier, hosted.movable);
    return contents_take(run, NULL);
}

/* ---- a list of files from a remote caller ------------------------------------------------ */

/* Set the payload's `config`, which the event's encoder checks. `config` gets only what the
 * notes about the base need. */
static enum tally_err take_inspected_config(struct workflow_run *run,
                                            const struct remote_inspection *inspection,
                                            struct adapter_view *config)
{
    if (inspection->config == NULL) return TALLY_OK;
    json_t *fields = json_tree_of(text_bytes(inspection->config));

    if (!json_is_object(fields) || inspection->config_file == NULL) {
        json_decref(fields);
        return context_failf(run->context, TALLY_E_INVALID,
                             "'config' must hold a JSON object, and needs 'config_file'; send "
                             "the artifact as 'tally adapter root --describe' prints it");
    }
    config->file = inspection->config_file;
    config->base_name = out_text_in(fields, "base_name");
    return workflow_set(run, "config", fields);
}

/* A recipe can promote a version with a run, and only the alias tells it that a list of files
 * was not inspected. Such a draft therefore gets the alias even if its client does not expect
 * it. A bare root shows by itself that it was not inspected. */
static enum tally_err needs_mark(struct workflow_run *run, bool *ret_needs)
{
    uint32_t level = 0;

    *ret_needs = remote_may_add(run->context, REMOTE_ADDS_UNINSPECTED);
    if (*ret_needs || !workflow_has(run, "run") || run->manifest.files_count == 0)
        return TALLY_OK;
    TRY(find_level(run, &level));
    *ret_needs = level_has(level, FEATURE_RECIPES_NEED_INSPECTION);
    if (*ret_needs)
        context_note(run->context,
                     "warning: the version names a run, so its artifact gets the alias "
                     "'uninspected' although the request does not accept that");
    return TALLY_OK;
}

/* Tell the caller, and through an alias the approvers and the recipes, that the facts do not
 * come from the files' contents. */
static enum tally_err mark_uninspected(struct workflow_run *run)
{
    const struct command_remote *remote = run->context->remote;
    const json_t *artifact = json_array_get(json_object_get(run->event, "artifacts"), 0);

    if (remote == NULL || remote->artifact == NULL || remote->artifact->inspection != NULL)
        return TALLY_OK;
    if (remote->local_caller)
        context_note(run->context, "warning: a root does not show the version's kind, or "
                                   "whether a file can run code (pickle), so the version is "
                                   "recorded as uninspected; register the folder if you can");
    else
        context_note(
            run->context,
            "warning: the artifact has no 'inspection', so the server cannot determine its "
            "kind, or whether a file can run code (pickle); send the artifact that 'tally "
            "adapter root --describe' prints");
    bool is_marked = false;

    TRY(needs_mark(run, &is_marked));
    if (!is_marked) return TALLY_OK;
    return workflow_append(run->context, json_object_get(artifact, "aliases"),
                           workflow_alias(EVENT_ALIAS_UNINSPECTED, &run->manifest.root));
}

/* Add the artifact to the event, and fill the zeroed `adapter` and `view` from its inspection,
 * or else from the files' names and an uploaded adapter_config.json. adapter->pickles stays
 * NULL. Errors, reported: those of workflow_described() and adapter_parse(), and
 * TALLY_E_TOO_LARGE. */
static enum tally_err inspect_described(struct workflow_run *run, struct adapter *adapter,
                                        struct kind_view *view)
{
    static const char name[] = "adapter_config.json";
    const struct remote_artifact *artifact = run->context->remote->artifact;
    struct tally_diag diag = {""};
    struct document config;
    enum tally_err err = workflow_described(run, "adapter");

    adapter->config = adapter_nothing();
    if (err != TALLY_OK) return err;
    adapter->pickles_count = register_describes_pickle(artifact) ? 1 : 0;
    if (artifact->inspection != NULL) {
        view->adapter = artifact->inspection->adapter;
        view->whole = artifact->inspection->whole;
        view->merged = artifact->inspection->merged;
        view->quantised = artifact->inspection->quantised;
        return take_inspected_config(run, artifact->inspection, &adapter->config);
    }
    /* Other names are too weak to contradict the caller, or what it expects of a draft. */
    if (manifest_find(&run->manifest, name) != NULL)
        view->adapter = name;
    else if (remote_may_add(run->context, REMOTE_ADDS_UNINSPECTED) &&
             context_text(run->context, "kind") == NULL &&
             context_text(run->context, "quantises") == NULL)
        *view = kind_by_names(&run->manifest);
    err = remote_file(run, name, &config);
    if (config.data == NULL) return err;
    const bool fits = config.size <= ADAPTER_CONFIG_SIZE_MAX;

    if (fits)
        err = adapter_parse(bytes_of(config.data, (size_t)config.size), run->arena,
                            &adapter->config, &diag);
    document_free(&config);
    if (!fits) return context_failf(run->context, TALLY_E_TOO_LARGE, "%s is too large", name);
    adapter->config.file = name;
    return err == TALLY_OK ? err : context_failf(run->context, err, "%s: %s", name, diag.text);
}

/* ---- the base model ---------------------------------------------------------------------- */

/* Determines the base model of a version that `tally register` records.
 *
 *   --base=NAME, --base=base/NAME   that subject, even if a path has the same name
 *   --base=DIR                      the only registered base that has the directory's files
 *   --base=ORG/NAME[@REVISION]      the only registered base that has this hub id
 *   no --base                       the base that all source versions share
 *
 * A remote caller cannot name a directory. */

static bool is_directory(const struct command_context *context, const char *path)
{
    struct stat info;

    return !remote_is_confined(context) &&
           (location_is_virtual(path) || (stat(path, &info) == 0 && S_ISDIR(info.st_mode)));
}

/* Read the adapter's configuration, to get its name for the base without hashing all files. The
 * configuration may be in a subfolder. The name is "" if there is none. */
static void find_hint(const char *directory, struct arena *arena, struct adapter_view *ret_view)
{
    static const char *const suffixes[] = {"", "/*"};
    char pattern[DISK_PATH_MAX];
    struct bytes json = {0};
    glob_t found;

    *ret_view = adapter_nothing();
    if (directory == NULL) return;
    for (size_t i = 0; i < COUNT(suffixes) && !ret_view->found; i++) {
        (void)snprintf(pattern, sizeof pattern, "%s%s/adapter_config.json", directory,
                       suffixes[i]);
        if (glob(pattern, 0, NULL, &found) != 0) continue;
        if (disk_read(found.gl_pathv[0], ADAPTER_CONFIG_SIZE_MAX, arena, &json, NULL) ==
                TALLY_OK &&
            adapter_parse(json, arena, ret_view, NULL) == TALLY_OK)
            ret_view->file = "adapter_config.json";
        globfree(&found);
    }
}

/* Refuse a missing --base, and say which base has the hub id in the configuration. */
static enum tally_err fail_with_hub_id(struct workflow_run *run, const char *file,
                                       const char *id)
{
    char base[LIMIT_SUBJECT_SIZE + 1], why[FIND_ADVICE_SIZE];
    const enum tally_err err = find_base_by_id(run, id, base, why);

    if (err != TALLY_OK) return err;
    if (base[0] != '\0')
        (void)snprintf(why, sizeof why,
                       "if the version was trained on that model, give --base=%s", base);
    return context_failf(run->context, TALLY_E_INVALID,
                         "--base is missing; %s calls it '%s': %s", file, id, why);
}

/* Refuse a missing --base, or a value that identifies no artifact. The error suggests a
 * subject. */
static enum tally_err fail_unidentified_base(struct workflow_run *run)
{
    const struct command_context *context = run->context;
    static const char *const kinds[] = {"", "a name", "a path"};
    const char *base = context_text(context, "base");
    struct adapter_view view;
    char hint[512] = "", subject[LIMIT_SUBJECT_SIZE + 1];

    find_hint(context->directory, run->arena, &view);
    const char *id =
        view.base_revision[0] == '\0'
            ? view.base_name
            : arena_printf(run->arena, "%s@%s", view.base_name, view.base_revision);

    if (base == NULL && id != NULL && view.base_name[0] != '\0' && find_is_hub_id(id, true))
        return fail_with_hub_id(run, view.file, id);
    if (view.base_name[0] != '\0')
        (void)snprintf(hint, sizeof hint, "; %s calls it '%.200s', which is only %s", view.file,
                       view.base_name, kinds[adapter_base_kind(view.base_name)]);
    if (!adapter_base_subject(base != NULL ? base : view.base_name, subject, sizeof subject))
        (void)snprintf(subject, sizeof subject, "base/<name>");
    if (base == NULL)
        return context_failf(
            context, TALLY_E_INVALID,
            "--base is missing: it must name the registered base model that this "
            "version was trained on%s. Register the base with 'tally base "
            "register' if necessary, and give --base=%s",
            hint, subject);
    return context_failf(
        context, TALLY_E_INVALID,
        "--base=%.200s is %s that does not identify a registered base model%s. Register the "
        "model with 'tally base register' if necessary, and give --base=%s",
        base, kinds[adapter_base_kind(base)], hint, subject);
}

/* Report that `base`, a result of choose_base(), is not registered. Returns
 * TALLY_E_NOT_FOUND. */
static enum tally_err fail_absent_base(struct workflow_run *run, const char *base)
{
    const struct command_context *context = run->context;
    const char *text = context_text(context, "base");
    const bool also_directory = text != NULL && is_directory(context, text);
    char other[LIMIT_SUBJECT_SIZE + 1], unused[FIND_ADVICE_SIZE];

    /* Some hub ids, such as gpt2, are also valid names. */
    if (text != NULL && !also_directory && find_is_hub_id(text, true) &&
        find_base_by_id(run, text, other, unused) == TALLY_OK && other[0] != '\0')
        return context_failf(
            context, TALLY_E_NOT_FOUND,
            "the base model '%s' is not registered; if you mean the hub id %s, "
            "give --base=%s",
            base, text, other);
    return context_failf(
        context, TALLY_E_NOT_FOUND,
        "the base model '%s' is not registered; register it with 'tally base register'%s%s",
        base, also_directory ? ", or, if you mean the directory, write --base=./" : "",
        also_directory ? text : "");
}

/* Looks up a source version or a data set. */
static enum tally_err find_input(struct workflow_run *run, const char *subject,
                                 struct found_subject *ret_found)
{
    const bool is_data = text_begins(subject, "dataset/");
    const enum tally_err err = find_subject(run->cluster, subject, ret_found, &run->diag);

    if (err != TALLY_E_NOT_FOUND) return find_checked(run, err);
    return context_failf(
        run->context, err, "the %s '%s' is not registered; register it with 'tally %sregister'",
        is_data ? "data set" : "source version", subject, is_data ? "dataset " : "");
}

/* Reads the registration of the version that `option` calls `name`. */
static enum tally_err find_source(struct workflow_run *run, const char *option,
                                  const char *name, struct history_event *ret_source)
{
    char version[LIMIT_SUBJECT_SIZE + 1];
    struct found_subject subject;
    enum tally_err err = workflow_subject(run->context, option, SUBJECT_VERSION, name, version);

    if (err == TALLY_OK) err = find_input(run, version, &subject);
    if (err == TALLY_OK) err = find_event(run, &subject.registered, ret_source);
    if (err != TALLY_OK || ret_source->event.type == EVENT_VERSION_REGISTERED) return err;
    return context_failf(run->context, TALLY_E_MALFORMED,
                         "the node did not return the registration of %s", version);
}

/* Take the base of each version that the option lists. It must equal `base` unless that is
 * empty. */
static enum tally_err base_from_sources(struct workflow_run *run, const char *option,
                                        char base[LIMIT_SUBJECT_SIZE + 1])
{
    char name[LIMIT_SUBJECT_SIZE + 1];
    const char *at = context_text(run->context, option);

    while (text_part(&at, name, sizeof name)) {
        struct history_event source;
        const enum tally_err err = find_source(run, option, name, &source);

        if (err != TALLY_OK) return err;
        const char *found = source.event.version_registered.base;

        if (base[0] != '\0' && strcmp(base, found) != 0)
            return context_failf(
                run->context, TALLY_E_INVALID,
                "the source versions have different bases, %s and %s; give the "
                "base of the new version with --base",
                base, found);
        (void)snprintf(base, LIMIT_SUBJECT_SIZE + 1, "%s", found);
    }
    return TALLY_OK;
}

/* Write the subject of the base model. A subject that --base names need not be registered.
 * Errors, reported: TALLY_E_INVALID, TALLY_E_NOT_FOUND, those of the client and of
 * folder_read(). */
static enum tally_err choose_base(struct workflow_run *run,
                                  char ret_base[LIMIT_SUBJECT_SIZE + 1])
{
    const struct command_context *context = run->context;
    const char *text = context_text(context, "base");

    ret_base[0] = '\0';
    if (text == NULL) {
        enum tally_err err = base_from_sources(run, "merges", ret_base);

        if (err == TALLY_OK) err = base_from_sources(run, "quantises", ret_base);
        if (err == TALLY_OK) err = base_from_sources(run, "converts", ret_base);
        if (err != TALLY_OK) return err;
        if (ret_base[0] == '\0') return fail_unidentified_base(run);
        context_routine(context, "using %s, the base of every source version", ret_base);
        return TALLY_OK;
    }
    const char *name = workflow_bare_name(SUBJECT_BASE, text);
    if (event_segment_valid(name)) {
        (void)snprintf(ret_base, LIMIT_SUBJECT_SIZE + 1, "base/%s", name);
        return TALLY_OK;
    }
    /* A program that puts base/ before an untrusted name must never make Tally read a path. */
    if (text_begins(text, "base/") || !is_directory(context, text))
        return find_is_hub_id(text, false) ? find_base(run, text, TALLY_E_INVALID, ret_base)
                                           : fail_unidentified_base(run);
    const enum tally_err err = find_base_by_files(run, text, ret_base);

    if (err != TALLY_OK || ret_base[0] != '\0') return err;
    return context_failf(context, TALLY_E_NOT_FOUND,
                         "--base=%.200s: no registered base model has the files of this "
                         "directory; register it with 'tally base register'",
                         text);
}

/* ---- the names of the model, the version and the run ------------------------------------- */

/* Parses the options of `tally register` that name a subject.
 *
 * Each option accepts a bare name or a full subject, and both give the same event:
 *
 *   --model    scorer      model/scorer
 *   --version  7           scorer/7      model/scorer/version/7
 *   --run      r12         scorer/r12    model/scorer/run/r12
 *
 * The returned names point into the options. */

/* The bare names. `run` is NULL without --run. */
struct register_names {
    const char *model, *version, *run;
};

/* Strip "MODEL/" or "model/MODEL/KIND/" from a version or run of this model. */
static const char *name_in_model(const char *model, enum event_subject_kind kind,
                                 const char *text)
{
    char prefix[2 * LIMIT_SUBJECT_SIZE];

    if (text == NULL) return NULL;
    if (event_subject_kind(text, NULL) == kind)
        (void)snprintf(prefix, sizeof prefix, "model/%s/%s/", model, event_subject_word(kind));
    else
        (void)snprintf(prefix, sizeof prefix, "%s/", model);
    if (!text_begins(text, prefix)) return text;
    const char *name = text + strlen(prefix);

    return name[0] != '\0' && strchr(name, '/') == NULL ? name : text;
}

/* Return the names in the options. They may be invalid. */
static struct register_names register_names(const struct command_context *context)
{
    const char *model = workflow_bare_name(SUBJECT_MODEL, context_text(context, "model"));

    return (struct register_names){
        .model = model,
        .version = name_in_model(model, SUBJECT_VERSION, context_text(context, "version")),
        .run = name_in_model(model, SUBJECT_RUN, context_text(context, "run"))};
}

/* Check the bare `name` of an option. `model` is NULL for the model's own name. */
static enum tally_err check_name(const struct command_context *context, const char *option,
                                 const char *name, const char *model, enum tally_err invalid)
{
    if (name != NULL && event_segment_valid(name)) return TALLY_OK;
    if (name != NULL && model != NULL && strchr(name, '/') != NULL)
        return context_failf(
            context, TALLY_E_INVALID,
            "--%s=%.200s does not name a %s of model/%s; give its bare name, or %s/NAME",
            option, context_text(context, option), option, model, model);
    return context_failf(
        context, invalid,
        "--%s=%.200s is not a valid name; use a-z 0-9 . _ - (at most %d characters)%s", option,
        context_text(context, option), LIMIT_NAME_SIZE, NAME_REMEDY(name));
}

static enum tally_err check_converts(const struct command_context *context)
{
    const char *source = context_text(context, "converts");

    if (source == NULL) return TALLY_OK;
    if (source[0] == '\0' || strchr(source, ',') != NULL ||
        context_text(context, "merges") != NULL || context_text(context, "quantises") != NULL)
        return context_failf(context, TALLY_E_INVALID,
                             "--converts names the only source of a version; if there are "
                             "several, name them all with --merges instead");
    return TALLY_OK;
}

/* The names must be valid and belong to one model, and a copy has only one source. */
enum tally_err register_subject(struct workflow_run *run)
{
    const struct command_context *context = run->context;
    const char *source = context_text(context, "quantises");
    const struct register_names names = register_names(context);
    enum tally_err err = check_name(context, "model", names.model, NULL, TALLY_E_INVALID);

    if (err == TALLY_OK)
        err = check_name(context, "version", names.version, names.model, TALLY_E_INVALID);
    if (err == TALLY_OK && names.run != NULL)
        err = check_name(context, "run", names.run, names.model, TALLY_E_MALFORMED);
    if (err == TALLY_OK) err = check_converts(context);
    if (err != TALLY_OK) return err;
    if (source != NULL && strchr(source, ',') != NULL)
        return context_failf(
            context, TALLY_E_INVALID,
            "--quantises accepts only one version; name further sources with --merges");
    (void)snprintf(run->subject, sizeof run->subject, "model/%s/version/%s", names.model,
                   names.version);
    return TALLY_OK;
}

/* ---- inputs ------------------------------------------------------------------------------ */

/* Add a reference to the base model's registration. A retry reuses the earlier reference. */
static enum tally_err add_base(struct workflow_run *run, const char *base)
{
    const struct event_ref *earlier =
        run->before != NULL ? event_ref(run->before, REL_BASE) : NULL;
    struct found_subject found;

    if (earlier != NULL) return find_add_ref(run, "REL_BASE", &earlier->event_hash, true);
    const enum tally_err err = find_subject(run->cluster, base, &found, &run->diag);

    if (err == TALLY_E_NOT_FOUND) return fail_absent_base(run, base);
    if (err != TALLY_OK) return find_checked(run, err);
    return find_add_ref(run, "REL_BASE", &found.registered, true);
}

/* Refer to the registrations of the subjects that the option names. */
static enum tally_err add_inputs(struct workflow_run *run, const char *option, const char *rel,
                                 enum event_subject_kind kind)
{
    char name[LIMIT_SUBJECT_SIZE + 1], subject[LIMIT_SUBJECT_SIZE + 1];
    const char *at = context_text(run->context, option);

    while (text_part(&at, name, sizeof name)) {
        struct found_subject found;
        enum tally_err err = workflow_subject(run->context, option, kind, name, subject);

        if (err == TALLY_OK) err = find_input(run, subject, &found);
        if (err == TALLY_OK) err = find_add_ref(run, rel, &found.registered, true);
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

/* ---- the folder and its kind ------------------------------------------------------------- */

/* Check that the folder is a complete adapter, because a registration is permanent. --any-files
 * skips the checks for completeness. */
static enum tally_err check_adapter(struct workflow_run *run, const struct adapter *adapter,
                                    const struct kind_view *kind)
{
    const struct command_context *context = run->context;
    const struct adapter_view *config = &adapter->config;
    const struct adapter_weights *broken = adapter_broken(adapter);
    bool weights = adapter->weights_count + adapter->pickles_count > 0 || kind->gguf != NULL;

    if (broken != NULL)
        return context_failf(context, broken->err, "%s: %s; save or copy the file again",
                             broken->path, broken->fault);
    if (kind->whole != NULL || context_flag(context, "any-files")) return TALLY_OK;
    if (!weights) {
        const enum tally_err err =
            classify_has_weights(context->directory, &run->manifest, &weights, &run->diag);

        if (err != TALLY_OK) return context_fail(context, err, &run->diag);
    }
    if (!weights)
        return context_failf(
            context, TALLY_E_INVALID,
            "%s has %s no recognised weight files; check that it is the adapter's complete "
            "directory, use --prompts-for if it holds only prompts and settings, or use "
            "--any-files to register it anyway",
            context->directory, config->found ? "a configuration but" : "no configuration and");
    if (strchr(config->file, '/') != NULL && config->other != NULL)
        return context_failf(context, TALLY_E_INVALID,
                             "%s and %s belong to two different adapters; register each folder "
                             "separately, or use --any-files",
                             config->file, config->other);
    return TALLY_OK;
}

/* The kind that --quantises or --merges implies, unless the files show another one.
 * KIND_UNKNOWN without these options. */
static enum kind implied_kind(const struct command_context *context,
                              const struct kind_view *view)
{
    const bool quantises = context_text(context, "quantises") != NULL;

    if (quantises && kind_denied(view, KIND_QUANTISED) == NULL) return KIND_QUANTISED;
    if (context_text(context, "merges") != NULL)
        return kind_of(view) == KIND_QUANTISED ? KIND_QUANTISED : KIND_MERGE;
    if (!quantises) return KIND_UNKNOWN;
    context_note(
        context,
        "using kind %s, because no file indicates a quantised model; --quantises still "
        "records the source",
        kind_word(kind_of(view)));
    return kind_of(view);
}

/* A conversion keeps the kind of its source, unless the files show another one. */
static enum kind converted_kind(const struct kind_view *view, enum kind source)
{
    const enum kind shown = kind_of(view);

    if (shown == KIND_QUANTISED) return shown;
    if (kind_denied(view, source) == NULL) return source;
    return source == KIND_ADAPTER ? KIND_MERGE : shown;
}

/* The kind of the version of --converts, or KIND_UNKNOWN without that option. */
static enum tally_err find_source_kind(struct workflow_run *run, enum kind *ret_kind)
{
    const char *name = context_text(run->context, "converts");
    struct history_event source;

    *ret_kind = KIND_UNKNOWN;
    if (name == NULL) return TALLY_OK;
    const enum tally_err err = find_source(run, "converts", name, &source);

    if (err == TALLY_OK) *ret_kind = (enum kind)source.event.version_registered.kind;
    return err;
}

/* Choose the version's kind from the options and the files, which must not contradict
 * --kind. `source` is the result of find_source_kind(). */
static enum tally_err choose_kind(struct workflow_run *run, const struct kind_view *view,
                                  enum kind source, enum kind *ret_kind)
{
    const struct command_context *context = run->context;
    const char *word = context_text(context, "kind");
    const enum kind declared = word == NULL ? KIND_UNKNOWN : kind_of_word(word);
    const enum kind shown = kind_of(view);
    const char *denied = kind_denied(view, declared);

    *ret_kind = declared;
    if (word != NULL && declared == KIND_UNKNOWN)
        return context_failf(
            context, TALLY_E_INVALID,
            "--kind=%.60s: the value must be adapter, full, merge, quantised or distilled",
            word);
    if (denied != NULL)
        return context_failf(context, TALLY_E_INVALID,
                             "--kind=%s contradicts the files: %s indicates the kind %s", word,
                             denied, kind_word(shown));
    if (declared != KIND_UNKNOWN) return TALLY_OK;
    *ret_kind =
        source != KIND_UNKNOWN ? converted_kind(view, source) : implied_kind(context, view);
    if (*ret_kind != KIND_UNKNOWN) return TALLY_OK;
    *ret_kind = shown;
    if (run->before != NULL && run->before->type == EVENT_VERSION_REGISTERED)
        *ret_kind = (enum kind)run->before->version_registered.kind;
    else if (view->adapter != NULL && view->whole != NULL)
        return context_failf(
            context, TALLY_E_INVALID,
            "the folder contains both an adapter (%s) and a whole model (%s); register them "
            "separately, or choose one with --kind=adapter or --kind=full",
            view->adapter, view->whole);
    else if (shown == KIND_UNKNOWN)
        *ret_kind = KIND_ADAPTER;
    if (*ret_kind != KIND_ADAPTER)
        context_routine(context, "using kind %s, as %s indicates%s", kind_word(*ret_kind),
                        shown == KIND_QUANTISED ? view->quantised
                        : shown == KIND_MERGE   ? view->merged
                                                : view->whole,
                        *ret_kind == KIND_FULL
                            ? OPTION_WORDS(context,
                                           "; if an adapter or another version was merged into "
                                           "it, give --merges=MODEL/VERSION")
                            : "");
    else if (shown == KIND_UNKNOWN)
        context_note(context, "no file indicates the kind, so the version is registered as an "
                              "adapter; use --kind to choose another kind");
    return TALLY_OK;
}

void register_tell_config(const struct command_context *context, const char *base,
                          const char *file, const char *base_name)
{
    const bool same_name =
        text_begins(base, "base/") && text_same(base + strlen("base/"), base_name);

    if (adapter_base_differs(base, base_name) &&
        !text_same(context_text(context, "base"), base_name))
        context_note(
            context,
            "warning: %s calls the base '%s', but --base=%s looks like a different model", file,
            base_name, base);
    else if (base_name[0] != '\0' && !same_name)
        context_routine(context, "the base is %s; %s calls it '%s'", base, file, base_name);
    if (strchr(file, '/') != NULL) context_routine(context, "the configuration is %s", file);
}

static void note_of_modules(const struct command_context *context,
                            const struct adapter_view *config)
{
    if (config->target_modules.count > LIMIT_REPEATED)
        context_note(
            context,
            "the configuration has %u target modules, but an event holds at most %d, so "
            "the list is not recorded",
            config->target_modules.count, LIMIT_REPEATED);
}

/* Print the warnings and notes that precede the registration. */
static void note_findings_in_files(const struct command_context *context, const char *base,
                                   const struct adapter *adapter, const struct kind_view *kind)
{
    const struct adapter_view *config = &adapter->config;

    if (context->remote == NULL) adapter_warn(context, adapter);
    adapter_warn_calls(context, kind->config, kind->calls, kind->calls_count);
    register_tell_config(context, base, config->file, config->base_name);
    if (kind->gguf != NULL && kind->whole == NULL && context_text(context, "base") == NULL)
        context_note(context,
                     "the approval will hold only on the weights of %s; to run the adapter on "
                     "a GGUF file that was converted from them, register that file as a base, "
                     "and name it with --base",
                     base);
    note_of_modules(context, config);
}

/* Query the subject of --run. Returns false if the option is absent or the query fails. */
static bool ask_about_run(struct workflow_run *run, struct found_subject *ret_found)
{
    const struct register_names names = register_names(run->context);
    char subject[3 * LIMIT_SUBJECT_SIZE];

    if (names.run == NULL) return false;
    (void)snprintf(subject, sizeof subject, "model/%s/run/%.256s", names.model, names.run);
    return find_subject(run->cluster, subject, ret_found, NULL) == TALLY_OK;
}

/* Read what the files of run->manifest are, and refuse them unless they are a model. */
static enum tally_err inspect_files(struct workflow_run *run, struct adapter *adapter,
                                    struct kind_view *view)
{
    const char *directory = run->context->directory;
    struct tally_diag diag = {""};
    enum tally_err err = adapter_read(directory, &run->manifest, run->arena, adapter, &diag);

    if (err == TALLY_OK)
        err = kind_find(directory, &run->manifest, adapter, run->arena, view, &diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &diag);
    return check_adapter(run, adapter, view);
}

enum tally_err register_check_version(struct workflow_run *run)
{
    struct adapter adapter = {.pickles_count = 0};
    struct kind_view view = {.calls_count = 0};
    enum kind kind = KIND_UNKNOWN;
    const enum tally_err err = inspect_files(run, &adapter, &view);

    return err == TALLY_OK ? choose_kind(run, &view, KIND_UNKNOWN, &kind) : err;
}

/* With --run, the directory's manifest root must be the run's recorded output. */
static enum tally_err inspect_directory(struct workflow_run *run, struct adapter *adapter,
                                        struct kind_view *view)
{
    struct found_subject made;
    const bool has_output = ask_about_run(run, &made) && made.has_root;
    enum tally_err err = workflow_folder(run, "adapter", has_output ? made.root.bytes : NULL);

    return err == TALLY_OK ? inspect_files(run, adapter, view) : err;
}

/* ---- the event --------------------------------------------------------------------------- */

/* Some models come with adapters in folders: their configuration is not the model's. */
static bool config_applies(const struct kind_view *view, enum kind kind)
{
    return view->whole == NULL || kind == KIND_ADAPTER;
}

/* Set the fields of the payload that come from the files. */
static enum tally_err set_facts(struct workflow_run *run, const struct adapter *adapter,
                                enum kind kind)
{
    static const char *const kinds[] = {"UNSPECIFIED", "ADAPTER",   "FULL",
                                        "MERGE",       "QUANTISED", "DISTILLED"};
    enum tally_err err =
        workflow_set(run, "kind", json_sprintf("VERSION_KIND_%s", kinds[kind]));

    if (err == TALLY_OK && adapter->config.found)
        err =
            workflow_set(run, "config", adapter_json_config(&adapter->config, LIMIT_REPEATED));
    if (err == TALLY_OK && adapter->pickles_count > 0)
        err = workflow_set(run, "pickle", json_true());
    return err;
}

enum tally_err register_inspect(struct workflow_run *run, struct adapter *ret_adapter,
                                struct kind_view *ret_view)
{
    const char *word = context_text(run->context, "source-kind");
    const enum kind source = word == NULL ? KIND_UNKNOWN : kind_of_word(word);
    enum kind kind = KIND_UNKNOWN;
    enum tally_err err = inspect_files(run, ret_adapter, ret_view);

    if (err == TALLY_OK) err = choose_kind(run, ret_view, source, &kind);
    if (err != TALLY_OK) return err;
    struct adapter own = *ret_adapter;

    if (!config_applies(ret_view, kind)) own.config = adapter_nothing();
    adapter_warn(run->context, &own);
    adapter_warn_calls(run->context, ret_view->config, ret_view->calls, ret_view->calls_count);
    note_of_modules(run->context, &own.config);
    return set_facts(run, &own, kind);
}

static enum tally_err set_payload(struct workflow_run *run, const char *base,
                                  const struct adapter *adapter, enum kind kind)
{
    const char *maker = register_names(run->context).run;
    enum tally_err err = set_facts(run, adapter, kind);

    if (err == TALLY_OK) err = workflow_set(run, "base_model", json_string(base));
    if (err == TALLY_OK && maker != NULL) err = workflow_set(run, "run", json_string(maker));
    return err == TALLY_OK ? mark_uninspected(run) : err;
}

/* `source` is the registration of a further source version, or NULL. */
static enum tally_err set_refs(struct workflow_run *run, const char *base,
                               const struct tally_hash *source)
{
    enum tally_err err = add_base(run, base);

    if (err == TALLY_OK && source != NULL) err = find_add_ref(run, "REL_MERGES", source, true);
    if (err == TALLY_OK) err = add_inputs(run, "trained-on", "REL_TRAINED_ON", SUBJECT_DATASET);
    if (err == TALLY_OK) err = add_inputs(run, "merges", "REL_MERGES", SUBJECT_VERSION);
    if (err == TALLY_OK) err = add_inputs(run, "converts", "REL_MERGES", SUBJECT_VERSION);
    return err == TALLY_OK ? add_inputs(run, "quantises", "REL_MERGES", SUBJECT_VERSION) : err;
}

/* The provider runs a whole model, however it was tuned. */
static enum tally_err make_hosted(struct workflow_run *run, const char *base, enum kind source)
{
    const struct adapter adapter = {.config = adapter_nothing()};
    const struct kind_view view = {.whole = OPTION_WORDS(run->context, "--hosted")};
    enum kind kind = implied_kind(run->context, &view);
    enum tally_err err = register_hosted(run, "adapter");

    if (err == TALLY_OK &&
        (source != KIND_UNKNOWN || context_text(run->context, "kind") != NULL))
        err = choose_kind(run, &view, source, &kind);
    if (err == TALLY_OK) err = set_refs(run, base, NULL);
    if (err == TALLY_OK)
        err = set_payload(run, base, &adapter, kind == KIND_UNKNOWN ? KIND_FULL : kind);
    return err == TALLY_OK ? links_take_hosted(run) : err;
}

static enum tally_err make_prompts(struct workflow_run *run)
{
    const struct command_context *context = run->context;
    struct adapter files = {.config = adapter_nothing()};
    struct prompts_weights weights = {.base = ""};
    enum tally_err err = prompts_find(run, &weights);

    if (err == TALLY_OK)
        err = context->remote != NULL ? workflow_described(run, "adapter")
                                      : folder_take_prompts(run, weights.source);
    if (err == TALLY_OK) err = prompts_set_artifact(run, &weights);
    if (err == TALLY_OK && context->remote == NULL) err = register_find_pickles(run, &files);
    if (err != TALLY_OK) return err;
    if (context->remote != NULL && context->remote->artifact->pickle) files.pickles_count = 1;
    err = set_refs(run, weights.base, weights.event);
    return err == TALLY_OK ? set_payload(run, weights.base, &files, weights.kind) : err;
}

enum tally_err register_make(struct workflow_run *run)
{
    if (context_text(run->context, PROMPTS_OPTION) != NULL) return make_prompts(run);
    struct adapter adapter = {.pickles_count = 0};
    struct kind_view view = {.calls_count = 0};
    enum kind kind = KIND_UNKNOWN, source = KIND_UNKNOWN;
    char base[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = choose_base(run, base);

    if (err == TALLY_OK) err = find_source_kind(run, &source);
    if (err == TALLY_OK && register_is_hosted(run->context))
        return make_hosted(run, base, source);
    if (err == TALLY_OK)
        err = run->context->remote != NULL ? inspect_described(run, &adapter, &view)
                                           : inspect_directory(run, &adapter, &view);
    if (err == TALLY_OK) err = choose_kind(run, &view, source, &kind);
    if (!config_applies(&view, kind)) {
        adapter.config = adapter_nothing();
        (void)json_object_del(run->payload, "config"); /* of an inspection */
    }
    if (err == TALLY_OK) note_findings_in_files(run->context, base, &adapter, &view);
    if (err == TALLY_OK && run->context->remote == NULL) run_output_tell_checkpoints(run);
    if (err == TALLY_OK) err = set_refs(run, base, NULL);
    if (err == TALLY_OK) err = set_payload(run, base, &adapter, kind);
    return err == TALLY_OK ? links_take(run, NULL) : err;
}

/* These texts describe the HTTP API. 'tally register' reads a folder, and has its own. */
static const struct workflow_option options[] = {
    {"model", .argument = "NAME", .required = true, .text = "the version's model"},
    /* choose_base() decides whether a base is required. */
    {"base", .argument = "NAME", .text = "the name or hub id of the registered base model"},
    {"trained-on", .argument = "DATASET[,...]", .text = "the data sets used in training"},
    {"merges", .argument = "MODEL/VERSION[,...]", .text = "the versions merged into this one"},
    {"quantises", .argument = "MODEL/VERSION", .text = "the source of this quantised version"},
    {"converts", .argument = "MODEL/VERSION", .text = "the source of this converted version"},
    {PROMPTS_OPTION, .argument = PROMPTS_ARGUMENT, .text = "the prompts' version or base"},
    {"run", .argument = "NAME", .text = "the completed training run that produced the version"},
    {"hosted", .argument = REGISTER_HOSTED_ARGUMENT, .text = "a hosted model, as PROVIDER:ID"},
    {"kind", .argument = "KIND", .text = "adapter, full, merge, quantised or distilled"},
    {"any-files", .flag = true, .text = "accept an incomplete folder; has no effect over HTTP"},
    {"withhold", .argument = CONTENTS_WITHHOLD_ARGUMENT, .text = CONTENTS_WITHHOLD_TEXT},
    {CONTENTS_EXEMPT, .argument = CONTENTS_WITHHOLD_ARGUMENT, .text = CONTENTS_EXEMPT_TEXT},
    {.name = ""},
};
const struct workflow workflow_register = {
    .name = "register",
    .type = EVENT_VERSION_REGISTERED,
    .found = "kind base_model config pickle run tokenizer_root merge hosted files_root",
    .more = options,
};
