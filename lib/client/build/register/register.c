#include "client/build/register/register.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "artifact/adapter.h"
#include "artifact/kind.h"
#include "base/limits.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/build/defaults/find.h"
#include "client/build/register/adapter_text.h"
#include "client/build/register/contents_take.h"
#include "client/build/register/described.h"
#include "client/build/register/prompts.h"
#include "client/build/register/register_base.h"
#include "client/build/register/register_hosted.h"
#include "client/build/register/register_names.h"
#include "client/build/register/workflow_folder.h"
#include "client/option_words.h"
#include "client/read/history.h"

/* Add a reference to the base model's registration. A retry reuses the earlier reference. */
static enum tally_err add_base(struct workflow_run *run, const char *base, json_t *refs)
{
    const struct tally_subject_result *result = NULL;
    const struct event_ref *earlier =
        run->before != NULL ? event_ref(run->before, REL_BASE) : NULL;
    struct tally_diag diag = {""};

    if (earlier != NULL) {
        (void)json_array_append_new(refs, find_ref("REL_BASE", earlier->event_hash.bytes));
        return TALLY_OK;
    }
    const enum tally_err err =
        run->cluster.calls->subject(run->cluster.client, base, &result, &diag);
    if (err == TALLY_E_NOT_FOUND) return register_base_absent(run->context, base);
    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    (void)json_array_append_new(refs, find_ref("REL_BASE", result->registered));
    run->cluster.calls->free_result(result);
    return TALLY_OK;
}

/* An option that lists inputs. */
struct inputs {
    const char *option, *rel;
    enum event_subject_kind kind;
    const char *what, *command; /* for the message about one that is not registered */
};

static void add_once(json_t *refs, json_t *ref)
{
    bool known = false;

    for (size_t i = 0; i < json_array_size(refs); i++)
        known = known || json_equal(json_array_get(refs, i), ref) != 0;
    if (!known) (void)json_array_append(refs, ref);
    json_decref(ref);
}

/* Refer to the registrations of the subjects that the option names. */
static enum tally_err add_inputs(struct workflow_run *run, const struct inputs *inputs,
                                 json_t *refs)
{
    char name[LIMIT_SUBJECT_SIZE + 1], subject[LIMIT_SUBJECT_SIZE + 1];
    const char *at = context_text(run->context, inputs->option);
    struct tally_diag diag = {""};

    while (text_part(&at, name, sizeof name)) {
        const struct tally_subject_result *result = NULL;
        enum tally_err err =
            workflow_subject(run->context, inputs->option, inputs->kind, name, subject);

        if (err != TALLY_OK) return err;
        err = run->cluster.calls->subject(run->cluster.client, subject, &result, &diag);
        if (err == TALLY_E_NOT_FOUND)
            return context_failf(run->context, err,
                                 "the %s '%s' is not registered; register it with '%s'",
                                 inputs->what, subject, inputs->command);
        if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
        add_once(refs, find_ref(inputs->rel, result->registered));
        run->cluster.calls->free_result(result);
    }
    return TALLY_OK;
}

/* Check the names, and that a quantised copy has only one source. */
static enum tally_err check_names(const struct command_context *context)
{
    const char *source = context_text(context, "quantises");
    const enum tally_err err = register_names_check(context);

    if (err != TALLY_OK || source == NULL || strchr(source, ',') == NULL) return err;
    return context_failf(
        context, TALLY_E_INVALID,
        "--quantises accepts only one version; name further sources with --merges");
}

/* Print the configuration's name for the base next to the chosen base. */
static void tell_base(const struct command_context *context, const char *base,
                      const struct adapter_view *view)
{
    if (view->base_name[0] == '\0') return;
    if (adapter_base_differs(base, view->base_name))
        context_note(
            context,
            "warning: %s calls the base '%s', but --base=%s looks like a different model",
            view->file, view->base_name, base);
    else
        context_note(context, "the base is %s; %s calls it '%s'", base, view->file,
                     view->base_name);
}

/* Check that the folder is a complete adapter, because a registration is permanent. --any-files
 * skips the checks for completeness. */
static enum tally_err check_adapter(const struct command_context *context,
                                    const struct adapter *adapter, const struct kind_view *kind)
{
    const struct adapter_view *config = &adapter->config;
    const struct adapter_weights *broken = adapter_broken(adapter);
    const bool weights =
        adapter->weights_count + adapter->pickles_count > 0 || kind->gguf != NULL;

    if (broken != NULL)
        return context_failf(context, broken->err, "%s: %s; save or copy the file again",
                             broken->path, broken->fault);
    if (kind->whole != NULL || context_flag(context, "any-files")) return TALLY_OK;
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

/* Choose the version's kind from the options and the files, which must not contradict
 * --kind. */
static enum tally_err choose_kind(struct workflow_run *run, const struct kind_view *view,
                                  enum kind *ret_kind)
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
    *ret_kind = implied_kind(context, view);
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
        context_note(context, "using kind %s, as %s indicates%s", kind_word(*ret_kind),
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

/* Print the warnings and notes that precede the registration. */
static void tell(const struct command_context *context, const char *base,
                 const struct adapter *adapter, const struct kind_view *kind)
{
    const struct adapter_view *config = &adapter->config;

    if (context->remote == NULL) adapter_warn(context, adapter);
    adapter_warn_calls(context, kind->config, kind->calls, kind->calls_count);
    tell_base(context, base, config);
    if (strchr(config->file, '/') != NULL)
        context_note(context, "the configuration is %s", config->file);
    if (config->target_modules.count > LIMIT_REPEATED)
        context_note(
            context,
            "the configuration has %u target modules, but an event holds at most %d, so "
            "the list is not recorded",
            config->target_modules.count, LIMIT_REPEATED);
}

/* Query the subject of --run. Returns false if the option is absent or the query fails. */
static bool ask_about_run(struct workflow_run *run,
                          const struct tally_subject_result **ret_result)
{
    const struct register_names names = register_names(run->context);
    char subject[3 * LIMIT_SUBJECT_SIZE];

    if (names.run == NULL) return false;
    (void)snprintf(subject, sizeof subject, "model/%s/run/%.256s", names.model, names.run);
    return run->cluster.calls->subject(run->cluster.client, subject, ret_result, NULL) ==
           TALLY_OK;
}

/* Return whether the run of --run starts from a version; false also if a query fails. */
static bool run_starts_from_version(struct workflow_run *run)
{
    const struct tally_subject_result *result = NULL;
    struct history_event started, input;
    struct tally_hash hash;

    if (!ask_about_run(run, &result)) return false;
    memcpy(hash.bytes, result->registered, sizeof hash.bytes);
    run->cluster.calls->free_result(result);
    if (history_event(run->cluster, &hash, run->arena, &started, NULL) != TALLY_OK)
        return false;
    for (uint32_t i = 0; i < started.event.refs_count; i++) {
        const struct event_ref *ref = &started.event.refs[i];

        if (ref->rel == REL_BASE &&
            history_event(run->cluster, &ref->event_hash, run->arena, &input, NULL) ==
                TALLY_OK &&
            input.event.type == EVENT_VERSION_REGISTERED)
            return true;
    }
    return false;
}

static void advise_on_sources(struct workflow_run *run, enum kind kind)
{
    const struct command_context *context = run->context;

    if ((kind != KIND_MERGE && kind != KIND_QUANTISED) ||
        context_text(context, "merges") != NULL || context_text(context, "quantises") != NULL ||
        run_starts_from_version(run))
        return;
    if (kind == KIND_MERGE)
        context_note(
            context,
            "warning: this merge names no source version, so findings about its sources "
            "cannot reach it, and the default policy keeps it out of production; "
            "register it as a new version with --merges=MODEL/VERSION[,...]");
    else
        context_note(context,
                     "warning: this quantised copy names no source version, so findings "
                     "about its source cannot reach it; if it was made from a version, "
                     "register it as a new version with --quantises=MODEL/VERSION");
}

/* Read the directory. With --run, its manifest root must be the run's recorded output. */
static enum tally_err read_directory(struct workflow_run *run)
{
    const struct tally_subject_result *made = NULL;

    if (!ask_about_run(run, &made)) made = NULL;
    const uint8_t *recorded =
        made != NULL && made->has_manifest_root ? made->manifest_root : NULL;
    const enum tally_err err = workflow_folder(run, "adapter", recorded);

    if (made != NULL) run->cluster.calls->free_result(made);
    return err;
}

static enum tally_err inspect_directory(struct workflow_run *run, struct adapter *adapter,
                                        struct kind_view *view)
{
    const char *directory = run->context->directory;
    struct tally_diag diag = {""};
    enum tally_err err = read_directory(run);

    if (err != TALLY_OK) return err;
    err = adapter_read(directory, &run->manifest, run->arena, adapter, &diag);
    if (err == TALLY_OK)
        err = kind_find(directory, &run->manifest, adapter, run->arena, view, &diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &diag);
    return check_adapter(run->context, adapter, view);
}

/* ---- the event ----------------------------------------------------------------------- */

static enum tally_err set_payload(struct workflow_run *run, const char *base,
                                  const struct adapter *adapter, enum kind kind)
{
    static const char *const kinds[] = {"UNSPECIFIED", "ADAPTER",   "FULL",
                                        "MERGE",       "QUANTISED", "DISTILLED"};
    const char *maker = register_names(run->context).run;
    char name[32];

    (void)snprintf(name, sizeof name, "VERSION_KIND_%s", kinds[kind]);
    enum tally_err err = workflow_set(run, "kind", json_string(name));
    if (err == TALLY_OK) err = workflow_set(run, "base_model", json_string(base));
    if (err == TALLY_OK && adapter->config.found)
        err =
            workflow_set(run, "config", adapter_json_config(&adapter->config, LIMIT_REPEATED));
    if (err == TALLY_OK && adapter->pickles_count > 0)
        err = workflow_set(run, "pickle", json_true());
    if (err == TALLY_OK && maker != NULL) err = workflow_set(run, "run", json_string(maker));
    return err;
}

/* `source` is the registration of a further source version, or NULL. */
static enum tally_err set_refs(struct workflow_run *run, const char *base,
                               const struct tally_hash *source)
{
    static const struct inputs inputs[] = {
        {"trained-on", "REL_TRAINED_ON", SUBJECT_DATASET, "data set", "tally dataset register"},
        {"merges", "REL_MERGES", SUBJECT_VERSION, "source version", "tally register"},
        {"quantises", "REL_MERGES", SUBJECT_VERSION, "source version", "tally register"},
    };
    json_t *refs = json_array();
    enum tally_err err = add_base(run, base, refs);

    if (source != NULL) add_once(refs, find_ref("REL_MERGES", source->bytes));
    for (size_t i = 0; err == TALLY_OK && i < sizeof inputs / sizeof inputs[0]; i++)
        err = add_inputs(run, &inputs[i], refs);
    return find_set_refs(run, err, refs);
}

enum tally_err register_subject(struct workflow_run *run)
{
    const struct command_context *context = run->context;
    const struct register_names names = register_names(context);
    const enum tally_err err = check_names(context);

    if (err == TALLY_OK)
        (void)snprintf(run->subject, sizeof run->subject, "model/%s/version/%s", names.model,
                       names.version);
    return err;
}

/* The provider runs a whole model, however it was tuned. */
static enum tally_err make_hosted(struct workflow_run *run, const char *base)
{
    const struct adapter adapter = {.config = adapter_nothing()};
    const struct kind_view view = {.whole = OPTION_WORDS(run->context, "--hosted")};
    enum kind kind = implied_kind(run->context, &view);
    enum tally_err err = register_hosted(run, "adapter");

    if (err == TALLY_OK && context_text(run->context, "kind") != NULL)
        err = choose_kind(run, &view, &kind);
    if (err == TALLY_OK) err = set_refs(run, base, NULL);
    if (err != TALLY_OK) return err;
    return set_payload(run, base, &adapter, kind == KIND_UNKNOWN ? KIND_FULL : kind);
}

static enum tally_err make_prompts(struct workflow_run *run)
{
    const struct adapter none = {.config = adapter_nothing()};
    struct prompts_weights weights = {.base = ""};
    enum tally_err err = prompts_find(run, &weights);

    if (err == TALLY_OK)
        err = run->context->remote != NULL ? workflow_described(run, "adapter")
                                           : workflow_folder(run, "adapter", NULL);
    if (err == TALLY_OK) err = prompts_set_artifact(run, &weights);
    if (err == TALLY_OK) err = set_refs(run, weights.base, weights.event);
    return err == TALLY_OK ? set_payload(run, weights.base, &none, weights.kind) : err;
}

enum tally_err register_make(struct workflow_run *run)
{
    if (context_text(run->context, PROMPTS_OPTION) != NULL) return make_prompts(run);
    struct adapter adapter = {.pickles_count = 0};
    struct kind_view view = {.calls_count = 0};
    enum kind kind = KIND_UNKNOWN;
    char base[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = register_base(run, base);

    if (err == TALLY_OK && register_is_hosted(run->context)) return make_hosted(run, base);
    if (err == TALLY_OK)
        err = run->context->remote != NULL ? described_inspect(run, &adapter, &view)
                                           : inspect_directory(run, &adapter, &view);
    if (err == TALLY_OK) err = choose_kind(run, &view, &kind);
    /* Some models come with adapters in folders: their configuration is not the model's. */
    if (view.whole != NULL && kind != KIND_ADAPTER) adapter.config = adapter_nothing();
    if (err == TALLY_OK) tell(run->context, base, &adapter, &view);
    if (err == TALLY_OK) err = set_refs(run, base, NULL);
    if (err == TALLY_OK) advise_on_sources(run, kind);
    return err == TALLY_OK ? set_payload(run, base, &adapter, kind) : err;
}

/* The help texts of these options are in the command 'tally register'. */
static const struct workflow_option options[] = {
    {.name = "model", .argument = "NAME", .required = true},
    {.name = "base", .argument = "NAME"}, /* register_base() decides whether it is required */
    {.name = "trained-on", .argument = "DATASET[,...]"},
    {.name = "merges", .argument = "MODEL/VERSION[,...]"},
    {.name = "quantises", .argument = "MODEL/VERSION"},
    {.name = PROMPTS_OPTION, .argument = PROMPTS_ARGUMENT},
    {.name = "run", .argument = "NAME"},
    {.name = "hosted", .argument = REGISTER_HOSTED_ARGUMENT},
    {.name = "kind", .argument = "KIND"},
    {.name = "any-files", .flag = true},
    {.name = "withhold", .argument = CONTENTS_WITHHOLD_ARGUMENT},
    {.name = ""},
};
const struct workflow workflow_register = {
    .name = "register",
    .type = EVENT_VERSION_REGISTERED,
    .found = "kind base_model config pickle run tokenizer_root merge hosted files_root",
    .more = options,
};
