/* Implements tally/watch.h with one watch (watch.h) for each content that the files have had.
 * The end of any of them is the end of all. */
#include <stdlib.h>
#include <string.h>
#include <tally/watch.h>

#include "artifact/adapter_base.h"
#include "artifact/manifest.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/scoped.h"
#include "client/perform.h"
#include "gate/check/result.h"
#include "gate/enforcement/assessment.h"
#include "gate/watch/replacements.h"

enum {
    ALONE_MS = 500,   /* how soon a wait notices a replacement */
    TOGETHER_MS = 100 /* how soon it notices the end of an earlier content's yes */
};

struct content {
    struct watch *watch;
    struct tally_question question;
};

struct tally_watch {
    struct arena *arena; /* owns this structure and the questions */
    struct replacements *replacements;
    struct content contents[REPLACEMENTS_MAX];
    size_t count;
    size_t current; /* the content that the folder has now, or that has ended the watch */
    bool has_ended;
    struct tally_assessment refusal; /* of new files, if `code` is not TALLY_OK */
};

/* ---- opening ---- */

/* A caller may have freed the manifest. The files are then hashed once more. */
static struct replacements_folder folder_of(const struct tally_gate_files *files)
{
    const struct tally_manifest *manifest = files->manifest;

    if (files->directory == nullptr || files->copied) return (struct replacements_folder){};
    return (struct replacements_folder){
        files->directory, .origin = {manifest, .is_copy = manifest != nullptr &&
                                                          manifest_is_from_elsewhere(
                                                              manifest, files->directory)}};
}

static bool is_named_base(const struct adapter_need *need, const char *base)
{
    char named[DISK_PATH_MAX], given[DISK_PATH_MAX];

    return need->needs_base && base != nullptr &&
           adapter_base_locate("", need, named, nullptr) == TALLY_OK &&
           file_resolve(base, false, given) && strcmp(named, given) == 0;
}

static enum tally_err follow_files(struct tally_watch *watch,
                                   const struct tally_watch_options *options,
                                   const struct tally_gate_result *yes, struct tally_diag *diag)
{
    struct replacements_options files = {*options,
                                         yes->question,
                                         folder_of(&options->gate.artifact),
                                         folder_of(&options->gate.base),
                                         yes->waivers,
                                         .proof_age_ms = yes->max_proof_age_ms};
    const struct tally_gate_files *lowest =
        yes->question->base_root != nullptr ? &options->gate.base : &options->gate.artifact;
    struct adapter_need need = {};

    if ((yes->waivers & TALLY_WAIVE_BASE) == 0) TRY(adapter_base_require_whole(lowest, diag));
    if (files.base.name != nullptr)
        (void)!adapter_base_need(&options->gate.artifact, &need, nullptr);
    /* A loader may then find the base by that name, which can come to mean other files. */
    if (is_named_base(&need, files.base.name)) files.base_name = files.base.name = need.name;
    return replacements_open(&files, &watch->replacements, diag);
}

static enum tally_err add_content(struct tally_watch *watch,
                                  const struct tally_question *question, struct watch **of_yes)
{
    struct content *content = &watch->contents[watch->count];

    TRY(gate_question_copy(question, watch->arena, &content->question));
    content->watch = *of_yes;
    *of_yes = nullptr;
    watch->current = watch->count++;
    return TALLY_OK;
}

enum tally_err tally_watch_open(const struct tally_watch_options *options,
                                const struct tally_gate_result *yes,
                                struct tally_watch **ret_watch, struct tally_diag *diag)
{
    const struct gate_withheld *unproven = gate_without_proof(&options->gate, yes->waivers);
    struct watch *first = nullptr;

    TRY(forks_check(diag));
    if (yes->answer->check.answer != TALLY_OK)
        return fail(diag, TALLY_E_INVALID, "cannot watch an answer that is not a yes");
    if (unproven != nullptr && options->trust_file == nullptr)
        return fail(diag, TALLY_E_INVALID, "%s", unproven->why.text);
    SCOPED_ARENA(arena, diag);
    struct tally_watch *watch = arena_zalloc(arena, 1, sizeof *watch);

    if (watch == nullptr) return TALLY_E_NO_MEMORY;
    watch->arena = arena;
    arena = nullptr;
    enum tally_err err = watch_open(options, yes, false, &first, diag);

    if (err == TALLY_OK) err = add_content(watch, yes->question, &first);
    if (err == TALLY_OK) err = follow_files(watch, options, yes, diag);
    watch_close(first);
    if (err != TALLY_OK)
        tally_watch_close(watch);
    else
        *ret_watch = watch;
    return err;
}

void tally_watch_close(struct tally_watch *watch)
{
    if (watch == nullptr || forks_check(nullptr) != TALLY_OK) return;
    (void)replacements_close(watch->replacements);
    for (size_t i = 0; i < watch->count; i++) watch_close(watch->contents[i].watch);
    arena_close(watch->arena);
}

/* ---- waiting ---- */

/* Takes a replacement, and returns its answer if the caller must see it. */
static struct tally_gate_result *take_replacement(struct tally_watch *watch,
                                                  struct replacement *new,
                                                  struct tally_diag *diag)
{
    size_t at = 0;

    while (at < watch->count && !replacement_is_of(new, &watch->contents[at].question)) at++;
    if (at == watch->current) return nullptr;
    if (at < watch->count) {
        watch->current = at; /* its own watch decides */
        if (new->watch == nullptr) return nullptr;
    } else {
        if (watch->count == COUNT(watch->contents) && new->watch != nullptr)
            replacement_refuse(new);
        if (new->watch == nullptr)
            watch->refusal = new->assessment;
        else if (add_content(watch, new->result->question, &new->watch) != TALLY_OK)
            watch->refusal = assessment_of_error(TALLY_E_NO_MEMORY, "");
    }
    struct tally_gate_result *result = new->result;

    watch->has_ended = watch->refusal.code != TALLY_OK;
    if (result == nullptr || (watch->has_ended && watch->refusal.outcome != TALLY_OUTCOME_NO))
        return nullptr;
    tally_diag_set(diag, "%s", new->what.text);
    new->result = nullptr;
    return result;
}

/* Asks one watch. A changed yes for an earlier content is no news. */
static enum tally_err take_from(struct tally_watch *watch, size_t at, uint32_t wait_ms,
                                struct tally_gate_result **result, struct tally_diag *diag)
{
    const enum tally_err err = watch_next(watch->contents[at].watch, wait_ms, result, diag);

    if (err != TALLY_OK ||
        (*result != nullptr && (*result)->answer->check.answer != TALLY_OK)) {
        watch->has_ended = true;
        watch->current = at;
    } else if (at != watch->current) {
        tally_gate_result_free(*result);
        *result = nullptr;
    }
    return err;
}

static enum tally_err take_turn(struct tally_watch *watch, uint32_t wait_ms,
                                struct tally_gate_result **result, struct tally_diag *diag)
{
    for (size_t at = 0; at < watch->count && !watch->has_ended; at++) {
        if (at != watch->current) TRY(take_from(watch, at, 0, result, diag));
        if (*result != nullptr || diag->text[0] != '\0') return TALLY_OK;
    }
    while (!watch->has_ended && *result == nullptr) {
        struct replacement *new = replacements_take(watch->replacements);

        if (new == nullptr) break;
        *result = take_replacement(watch, new, diag);
        replacement_free(new);
    }
    if (*result != nullptr) return TALLY_OK;
    if (watch->refusal.code != TALLY_OK)
        return fail(diag, watch->refusal.code, "%s", watch->refusal.why.text);
    return take_from(watch, watch->current, wait_ms, result, diag);
}

enum tally_err tally_watch_next(struct tally_watch *watch, uint32_t wait_ms,
                                struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    const uint64_t until_ms = clock_boot_ms() + wait_ms;
    struct tally_diag note = {""};
    enum tally_err err = forks_check(&note);

    *ret_result = nullptr;
    for (uint64_t left_ms = wait_ms; err == TALLY_OK;) {
        const uint64_t turn_ms = min_u64(left_ms, watch->count == 1 ? ALONE_MS : TOGETHER_MS);

        err = take_turn(watch, (uint32_t)turn_ms, ret_result, &note);
        left_ms = until_ms - min_u64(until_ms, clock_boot_ms());
        if (*ret_result != nullptr || note.text[0] != '\0' || left_ms == 0) break;
    }
    if (diag != nullptr) *diag = note;
    return err;
}

void tally_watch_assess(struct tally_watch *watch, struct tally_assessment *ret_assessment)
{
    if (watch->refusal.code != TALLY_OK)
        *ret_assessment = watch->refusal;
    else
        watch_assess(watch->contents[watch->current].watch, ret_assessment);
}
