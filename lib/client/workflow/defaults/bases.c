/* Finds the registered base model that a directory or a hub id stands for.
 *
 * A base's name and revision are only its registrant's word. A hub id therefore selects a base
 * only if no other one matches, and the local Hugging Face cache does not contradict it. */
#include "client/workflow/defaults/defaults.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <tally/inputs.h>

#include "artifact/adapter.h"
#include "base/os/disk.h"
#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/remote.h"
#include "crypto/hash.h"
#include "formats/event/canon.h"

/* ---- by its files ------------------------------------------------------------------------ */

/* `ret_base` stays empty if no base was registered with this root. */
static enum tally_err find_by_root(const struct command_context *context,
                                   const struct history *bases, const struct tally_hash *root,
                                   char ret_base[LIMIT_SUBJECT_SIZE + 1])
{
    for (uint32_t i = 0; i < bases->count; i++) {
        const struct event *event = &bases->events[i].event;
        const struct event_artifact *artifact = event_artifact(event, "weights");

        if (artifact == NULL || !hash_equal(&artifact->manifest_root, root)) continue;
        if (ret_base[0] != '\0')
            return context_failf(context, TALLY_E_INVALID,
                                 "the base model's files are registered as both %s and %s; "
                                 "give one of these names",
                                 ret_base, event->subject);
        (void)snprintf(ret_base, LIMIT_SUBJECT_SIZE + 1, "%s", event->subject);
    }
    return TALLY_OK;
}

enum tally_err find_base_by_files(struct workflow_run *run, const char *directory,
                                  char ret_base[LIMIT_SUBJECT_SIZE + 1])
{
    struct tally_manifest manifest = {0}, whole = {0};
    struct history bases;
    enum tally_err err = find_history(run, NULL, EVENT_BASE_MODEL_REGISTERED, &bases);

    ret_base[0] = '\0';
    if (err == TALLY_OK)
        err = find_checked(run, mistakes_remove(run->cluster, run->arena, &bases, &run->diag));
    if (err == TALLY_OK) err = folder_read(run->context, directory, NULL, &manifest);
    if (err == TALLY_OK) err = find_by_root(run->context, &bases, &manifest.root, ret_base);
    if (err == TALLY_OK && ret_base[0] == '\0' &&
        folder_with_leftovers(directory, &manifest, &whole))
        err = find_by_root(run->context, &bases, &whole.root, ret_base);
    tally_manifest_free(&whole);
    tally_manifest_free(&manifest);
    if (ret_base[0] != '\0' && err == TALLY_OK)
        context_routine(run->context, "%s has the files of %s", directory, ret_base);
    return err;
}

/* ---- by its hub id ----------------------------------------------------------------------- */

enum { FIELD_OF_NAME = 1, FIELD_OF_REVISION = 3 }; /* of BaseModelRegistered in event.proto */
enum { COMMIT_SIZE = 40, SHORT_COMMIT_SIZE = 7 };

bool find_is_hub_id(const char *text, bool bare)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-/@";

    return adapter_base_kind(text) == ADAPTER_BASE_NAME && text[0] != '-' &&
           text[strspn(text, allowed)] == '\0' && strlen(text) <= LIMIT_SUBJECT_SIZE &&
           !text_begins(text, "base/") && event_subject_kind(text, NULL) == SUBJECT_NONE &&
           (bare || strpbrk(text, "/@") != NULL);
}

struct hub_search {
    struct bytes name, revision; /* of the id; `revision` may be empty */
    struct bytes commit;         /* that the id has in the cache; or empty */
    uint32_t named, fitting;     /* the bases with the name; those with the revision too */
    bool has_unnamed;            /* some base was registered without a hub id */
    char *base;                  /* the last that fits */
    struct text list;            /* of those with the name */
    struct history mistakes;
};

static bool is_revision(struct bytes recorded, struct bytes wanted)
{
    const bool abbreviated = recorded.size >= SHORT_COMMIT_SIZE &&
                             wanted.size >= SHORT_COMMIT_SIZE &&
                             (recorded.size == COMMIT_SIZE || wanted.size == COMMIT_SIZE);

    return wanted.size > 0 && (bytes_equal(recorded, wanted) ||
                               (abbreviated && (bytes_begin_with(recorded, wanted) ||
                                                bytes_begin_with(wanted, recorded))));
}

static enum tally_err visit_base(void *context, const struct history_event *item)
{
    struct hub_search *search = context;
    const struct bytes payload = canon_find(item->event.bytes, item->event.type);
    const struct bytes name = canon_find(payload, FIELD_OF_NAME);
    const struct bytes revision = canon_find(payload, FIELD_OF_REVISION);

    if (mistakes_have(&search->mistakes, item->event.subject)) return TALLY_OK;
    if (!bytes_contain(name, "/")) search->has_unnamed = true;
    if (name.size == 0 || name.size != search->name.size ||
        strncasecmp((const char *)name.data, (const char *)search->name.data, name.size) != 0)
        return TALLY_OK;
    text_put(&search->list, "%s%s", search->named++ == 0 ? "" : ", ", item->event.subject);
    if (revision.size > 0)
        text_put(&search->list, " (revision %.*s)", (int)revision.size, revision.data);
    if (is_revision(revision, search->revision) || is_revision(revision, search->commit) ||
        (search->revision.size == 0 && (search->commit.size == 0 || revision.size == 0))) {
        search->fitting++;
        (void)snprintf(search->base, LIMIT_SUBJECT_SIZE + 1, "%s", item->event.subject);
    }
    return TALLY_OK;
}

/* Proposes the commands that register the id, under a name that is free. */
static void advise(struct workflow_run *run, const char *id, const struct hub_search *search,
                   struct text *advice)
{
    const int size = (int)search->name.size;
    char name[LIMIT_SUBJECT_SIZE + 1], subject[LIMIT_SUBJECT_SIZE + 1];
    struct found_subject taken;

    (void)snprintf(name, sizeof name, "%.*s", size, id);
    if (!adapter_base_subject(name, subject, sizeof subject) ||
        find_subject(run->cluster, subject, &taken, NULL) == TALLY_OK)
        (void)snprintf(subject, sizeof subject, "base/NAME");
    if (search->named == 0)
        text_put(advice, "no base is registered with this hub id; to register it, run ");
    else
        text_put(advice, "%s is registered as %s; give the name of the one that you mean", name,
                 search->list.to);
    if (search->named > 0 && search->fitting > 0) return;
    if (search->named > 0)
        text_put(advice, ". To register %s%.*s, run ",
                 search->commit.size > 0 ? "the cached revision " : "this revision",
                 (int)search->commit.size, search->commit.data);
    if (search->commit.size == 0 && (remote_is_confined(run->context) || !disk_exists(id)))
        text_put(advice, "'hf download %s%s%s' and ", name,
                 search->revision.size > 0 ? " --revision=" : "", search->revision.data);
    text_put(advice, "'tally base register --base=%s %s', and give --base=%s",
             text_last_segment(subject), id, subject);
}

enum tally_err find_base_by_id(struct workflow_run *run, const char *id,
                               char ret_base[LIMIT_SUBJECT_SIZE + 1],
                               char advice[FIND_ADVICE_SIZE])
{
    char snapshot[DISK_PATH_MAX], list[FIND_ADVICE_SIZE / 2];
    struct text text = text_begin(advice, FIND_ADVICE_SIZE);
    const size_t size = strcspn(id, "@");
    const bool cached = !remote_is_confined(run->context) &&
                        tally_hub_find(id, snapshot, sizeof snapshot, NULL) == TALLY_OK;
    struct hub_search search = {.name = bytes_of(id, size),
                                .revision = text_bytes(id + size + (id[size] == '@' ? 1 : 0)),
                                .commit = text_bytes(cached ? text_last_segment(snapshot) : ""),
                                .base = ret_base,
                                .list = text_begin(list, sizeof list)};
    enum tally_err err =
        mistakes_read(run->cluster, "base", run->arena, &search.mistakes, &run->diag);

    if (err == TALLY_OK)
        err = history_scan_type(run->cluster, EVENT_BASE_MODEL_REGISTERED, visit_base, &search,
                                &run->diag);
    err = find_checked(run, err);
    /* The cache's main branch may have moved since the training, so it selects no revision. */
    if (search.fitting != 1 || (search.named > 1 && search.revision.size == 0))
        ret_base[0] = '\0';
    if (err == TALLY_OK && search.named == 0 && cached && search.has_unnamed)
        err = find_base_by_files(run, snapshot, ret_base);
    if (err == TALLY_OK && ret_base[0] == '\0') advise(run, id, &search, &text);
    return err;
}

enum tally_err find_base(struct workflow_run *run, const char *text, enum tally_err absent,
                         char ret_base[LIMIT_SUBJECT_SIZE + 1])
{
    char why[FIND_ADVICE_SIZE];

    if (!find_is_hub_id(text, false))
        return workflow_subject(run->context, "base", SUBJECT_BASE, text, ret_base);
    const enum tally_err err = find_base_by_id(run, text, ret_base, why);

    if (err != TALLY_OK) return err;
    if (ret_base[0] == '\0')
        return context_failf(run->context, absent, "%s does not identify a registered base: %s",
                             text, why);
    context_routine(run->context, "%s is registered as %s", text, ret_base);
    return TALLY_OK;
}
