#include "client/build/register/register_base.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "artifact/adapter.h"
#include "artifact/location.h"
#include "base/os/disk.h"
#include "base/text/text.h"
#include "client/build/register/folder.h"
#include "client/read/history.h"
#include "crypto/hash.h"

/* ---- errors -------------------------------------------------------------------------- */

static bool is_directory(const struct command_context *context, const char *path)
{
    struct stat info;

    return context->remote == NULL &&
           (location_is_virtual(path) || (stat(path, &info) == 0 && S_ISDIR(info.st_mode)));
}

/* Read the adapter's configuration, to get its name for the base without hashing all files. The
 * configuration may be in a subfolder. The name is "" if there is none. */
static void find_hint(const struct command_context *context, struct arena *arena,
                      struct adapter_view *ret_view)
{
    static const char *const suffixes[] = {"", "/*"};
    const char *directory = context->directory;
    char pattern[DISK_PATH_MAX];
    struct bytes json = {0};
    glob_t found;

    *ret_view = adapter_nothing();
    if (directory == NULL) return;
    for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0] && !ret_view->found; i++) {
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

/* Refuse a missing --base, or a hub name or missing path, which does not identify an artifact.
 * The error suggests a subject. */
static enum tally_err refuse(const struct command_context *context, struct arena *arena)
{
    static const char *const kinds[] = {"", "a name", "a path"};
    const char *base = context_text(context, "base");
    struct adapter_view view;
    char hint[512] = "", subject[LIMIT_SUBJECT_SIZE + 1];

    find_hint(context, arena, &view);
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

enum tally_err register_base_absent(const struct command_context *context, const char *base)
{
    const char *text = context_text(context, "base");
    const bool also_directory = text != NULL && is_directory(context, text);

    return context_failf(
        context, TALLY_E_NOT_FOUND,
        "the base model '%s' is not registered; register it with 'tally base register'%s%s",
        base, also_directory ? ", or, if you mean the directory, write --base=./" : "",
        also_directory ? text : "");
}

/* ---- from a directory ---------------------------------------------------------------- */

/* Find the base that was registered with this root. `ret_base` stays empty if there is none. */
static enum tally_err find_by_root(const struct command_context *context,
                                   const struct history *bases, const struct tally_hash *root,
                                   char ret_base[LIMIT_SUBJECT_SIZE + 1])
{
    const char *role = event_type_info(EVENT_BASE_MODEL_REGISTERED)->artifact;

    for (uint32_t i = 0; i < bases->count; i++) {
        const struct event *event = &bases->events[i].event;
        const struct event_artifact *artifact = event_artifact(event, role);

        if (artifact == NULL || !hash_equal(&artifact->manifest_root, root)) continue;
        if (ret_base[0] != '\0')
            return context_failf(context, TALLY_E_INVALID,
                                 "--base=%.200s: these files are registered as both %s and %s; "
                                 "give the name instead of the directory",
                                 context_text(context, "base"), ret_base, event->subject);
        (void)snprintf(ret_base, LIMIT_SUBJECT_SIZE + 1, "%s", event->subject);
    }
    return TALLY_OK;
}

static enum tally_err from_directory(struct workflow_run *run, const char *directory,
                                     char ret_base[LIMIT_SUBJECT_SIZE + 1])
{
    const struct command_context *context = run->context;
    struct tally_manifest manifest = {0}, whole = {0};
    struct tally_diag diag = {""};
    struct history bases;
    enum tally_err err = history_read(run->cluster, NULL, EVENT_BASE_MODEL_REGISTERED,
                                      run->arena, &bases, &diag);

    if (err != TALLY_OK) return cluster_refused(context, err, &diag);
    err = folder_read(context, directory, NULL, &manifest);
    if (err == TALLY_OK) err = find_by_root(context, &bases, &manifest.root, ret_base);
    if (err == TALLY_OK && ret_base[0] == '\0' &&
        folder_with_leftovers(directory, &manifest, &whole))
        err = find_by_root(context, &bases, &whole.root, ret_base);
    tally_manifest_free(&whole);
    tally_manifest_free(&manifest);
    if (err != TALLY_OK) return err;
    if (ret_base[0] == '\0')
        return context_failf(context, TALLY_E_NOT_FOUND,
                             "--base=%.200s: no registered base model has the files of this "
                             "directory; register it with 'tally base register'",
                             directory);
    context_note(context, "%s has the files of %s", directory, ret_base);
    return TALLY_OK;
}

/* ---- from the source versions -------------------------------------------------------- */

/* Return the base of a registered version. The text is in the run's arena. */
static enum tally_err base_of(struct workflow_run *run, const char *version,
                              const char **ret_base)
{
    const struct tally_subject_result *result = NULL;
    struct tally_diag diag = {""};
    struct history_event registration;
    struct tally_hash hash;
    enum tally_err err =
        run->cluster.calls->subject(run->cluster.client, version, &result, &diag);

    if (err == TALLY_E_NOT_FOUND)
        return context_failf(
            run->context, err,
            "the source version '%s' is not registered; register it with 'tally register'",
            version);
    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    memcpy(hash.bytes, result->registered, sizeof hash.bytes);
    run->cluster.calls->free_result(result);
    err = history_event(run->cluster, &hash, run->arena, &registration, &diag);
    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    if (registration.event.type != EVENT_VERSION_REGISTERED)
        return context_failf(run->context, TALLY_E_MALFORMED,
                             "the node did not return the registration of %s", version);
    *ret_base = registration.event.version_registered.base;
    return TALLY_OK;
}

/* Take the base of each version that the option lists. It must equal `base` unless that is
 * empty. */
static enum tally_err from_sources(struct workflow_run *run, const char *option,
                                   char base[LIMIT_SUBJECT_SIZE + 1])
{
    char name[LIMIT_SUBJECT_SIZE + 1], version[LIMIT_SUBJECT_SIZE + 1];
    const char *at = context_text(run->context, option);

    while (text_part(&at, name, sizeof name)) {
        const char *found = "";
        enum tally_err err =
            workflow_subject(run->context, option, SUBJECT_VERSION, name, version);

        if (err == TALLY_OK) err = base_of(run, version, &found);
        if (err != TALLY_OK) return err;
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

/* ---- any form ------------------------------------------------------------------------ */

enum tally_err register_base(struct workflow_run *run, char ret_base[LIMIT_SUBJECT_SIZE + 1])
{
    const struct command_context *context = run->context;
    const char *text = context_text(context, "base");

    ret_base[0] = '\0';
    if (text == NULL) {
        enum tally_err err = from_sources(run, "merges", ret_base);

        if (err == TALLY_OK) err = from_sources(run, "quantises", ret_base);
        if (err != TALLY_OK) return err;
        if (ret_base[0] == '\0') return refuse(context, run->arena);
        context_note(context, "using %s, the base of every source version", ret_base);
        return TALLY_OK;
    }
    const char *name = workflow_bare_name(SUBJECT_BASE, text);
    if (event_segment_valid(name)) {
        (void)snprintf(ret_base, LIMIT_SUBJECT_SIZE + 1, "base/%s", name);
        return TALLY_OK;
    }
    /* A program that puts base/ before an untrusted name must never make Tally read a path. */
    if (strncmp(text, "base/", strlen("base/")) != 0 && is_directory(context, text))
        return from_directory(run, text, ret_base);
    return refuse(context, run->arena);
}
