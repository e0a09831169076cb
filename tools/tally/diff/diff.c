#include "diff/diff.h"

#include <jansson.h>
#include <string.h>

#include "base/fail.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/read/history.h"
#include "crypto/hash.h"
#include "diff/diff_prompts.h"
#include "diff/diff_side.h"
#include "formats/event/prompts.h"
#include "log/cluster.h"
#include "output/out.h"
#include "review/dossier.h"

/* Reads the registration of the side's dossier, with the erasures of its documents. */
static enum tally_err side_open(struct cluster cluster, const struct diff_query *query,
                                struct arena *arena, struct diff_side *side,
                                struct tally_diag *diag)
{
    const char *version = out_text_in(side->dossier, "version");
    const struct history_event *registered = NULL;
    struct history history;
    struct tally_hash hash;
    enum tally_err err = history_read(cluster, version, 0, arena, &history, diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++)
        err = erasure_index_add(&side->erasures, history.events[i].index,
                                &history.events[i].event);
    if (err != TALLY_OK) return err;
    if (out_hash_in(side->dossier, "event", &hash)) registered = history_find(&history, &hash);
    if (registered != NULL) side->artifact = event_artifact(&registered->event, "adapter");
    if (registered == NULL || side->artifact == NULL)
        return fail(diag, TALLY_E_NOT_FOUND, "the node that answered has no registration of %s",
                    version);
    side->registered = &registered->event;
    side->is_prompts = event_is_prompts(side->registered);
    if (event_is_hosted(&registered->event)) side->hosted = registered->event.hosted;
    if (side->hosted != NULL &&
        hash_equal(&side->artifact->files_root, &(struct tally_hash){0}))
        return TALLY_OK; /* it has no files */
    err = diff_prompts_source(cluster, side->registered, arena, &side->runs_on, diag);
    if (err != TALLY_OK) return err;
    side->restricted = query->restricted;
    err = contents_open(&registered->event, query->restricted ? NULL : query->store,
                        &side->erasures, &side->contents);
    if (err != TALLY_OK) return err;
    side->files_state =
        contents_files(side->contents, &side->manifest.files, &side->manifest.files_count);
    side->tensors_state = contents_tensors(side->contents, &side->tensors);
    return TALLY_OK;
}

static void side_close(struct diff_side *side)
{
    contents_close(side->contents);
    erasure_index_free(&side->erasures);
}

static json_t *name_of(const json_t *dossier)
{
    if (dossier == NULL) return NULL;
    return json_pack("{s:s, s:s, s:s}", "version", out_text_in(dossier, "version"), "event",
                     out_text_in(dossier, "event"), "manifest_root",
                     out_text_in(dossier, "manifest_root"));
}

static json_t *hosted_of(const char *from, const char *to)
{
    if (from == NULL && to == NULL) return NULL;
    return json_pack("{s:s, s:s*, s:s*}", "state",
                     from != NULL && to != NULL && strcmp(from, to) == 0 ? "same" : "different",
                     "from", from, "to", to);
}

/* Adds `files` and `weights` to `runs_on` if its sides are different versions. */
static enum tally_err compare_sources(struct cluster cluster, const struct diff_query *query,
                                      struct arena *arena, json_t *runs_on,
                                      struct tally_diag *diag)
{
    struct diff_side sides[] = {{.name = "from"}, {.name = "to"}};
    json_t *dossiers[] = {NULL, NULL};
    enum tally_err err = TALLY_OK;

    if (!out_is(runs_on, "state", "different")) return TALLY_OK;
    for (size_t i = 0; i < 2; i++)
        if (!text_begins(out_text_in(json_object_get(runs_on, sides[i].name), "version"),
                         "model/"))
            return TALLY_OK;
    for (size_t i = 0; i < 2 && err == TALLY_OK; i++) {
        sides[i].dossier = dossiers[i] = json_copy(json_object_get(runs_on, sides[i].name));
        err = side_open(cluster, query, arena, &sides[i], diag);
        if (err == TALLY_OK)
            err = json_object_set_new(
                      dossiers[i], "base",
                      json_pack("{s:s*}", "subject",
                                sides[i].registered->version_registered.base)) == 0
                      ? TALLY_OK
                      : TALLY_E_NO_MEMORY;
    }
    if (err == TALLY_OK) {
        json_t *files = diff_files(&sides[0], &sides[1]);

        if (json_object_update_new(runs_on,
                                   json_pack("{s:o, s:o}", "files", files, "weights",
                                             diff_weights(&sides[0], &sides[1], files))) != 0)
            err = TALLY_E_NO_MEMORY;
    }
    for (size_t i = 0; i < 2; i++) {
        side_close(&sides[i]);
        json_decref(dossiers[i]);
    }
    return err;
}

static enum tally_err diff_read_from(struct cluster cluster, const struct diff_query *query,
                                     struct arena *arena, struct json_t **ret_diff,
                                     struct tally_diag *diag)
{
    struct diff_side from = {.name = "from", .dossier = query->from};
    struct diff_side to = {.name = "to", .dossier = query->to};
    const struct dossier_source source = {cluster, query->store, query->restricted, arena,
                                          diag};
    json_t *diff = NULL;
    enum tally_err err = side_open(cluster, query, arena, &to, diag);

    if (err == TALLY_OK && query->from != NULL)
        err = side_open(cluster, query, arena, &from, diag);
    json_t *runs_on = err == TALLY_OK ? diff_prompts_runs_on(&from, &to) : NULL;

    if (runs_on != NULL) err = compare_sources(cluster, query, arena, runs_on, diag);
    if (err == TALLY_OK) {
        json_t *files = diff_files(&from, &to);

        diff_prompts_trim(&from, &to, runs_on, files);
        diff = json_pack("{s:o*, s:o, s:o, s:o, s:o*, s:O*}", "from", name_of(query->from),
                         "to", name_of(query->to), "files", files, "weights",
                         diff_weights(&from, &to, files), "hosted",
                         hosted_of(from.hosted, to.hosted), "runs_on", runs_on);
        diff_prompts_settle(diff);
        err = diff == NULL ? TALLY_E_NO_MEMORY
                           : dossier_diff_add(&source, query->from, query->to, diff);
    }
    json_decref(runs_on);
    side_close(&from);
    side_close(&to);
    if (err == TALLY_OK)
        *ret_diff = diff;
    else
        json_decref(diff);
    return err;
}

enum tally_err diff_read(struct tally_client *client, const struct diff_query *query,
                         struct arena *arena, struct json_t **ret_diff, struct tally_diag *diag)
{
    return diff_read_from(cluster_of(client), query, arena, ret_diff, diag);
}

enum tally_err diff_read_versions(struct tally_client *client, const char *from, const char *to,
                                  const struct documents *store, bool restricted,
                                  struct json_t **ret_diff, struct tally_diag *diag)
{
    enum { ARENA_SIZE_MAX = 256 * 1024 * 1024 };
    const char *const versions[] = {from, to};
    json_t *dossiers[] = {NULL, NULL};
    struct arena *arena = NULL;
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &arena);

    for (size_t i = from == NULL ? 1 : 0; err == TALLY_OK && i < 2; i++) {
        err = i == 0 ? dossier_read_other(client, from, arena, &dossiers[i], diag)
                     : dossier_read(client, to, NULL, arena, &dossiers[i], diag);
        if (err == TALLY_E_NOT_FOUND)
            tally_diag_set(diag, "%s is not registered; check the model and the version",
                           versions[i]);
    }
    const struct diff_query query = {dossiers[0], dossiers[1], store, restricted};

    if (err == TALLY_OK) err = diff_read(client, &query, arena, ret_diff, diag);
    json_decref(dossiers[0]);
    json_decref(dossiers[1]);
    arena_close(arena);
    return err;
}

enum tally_err diff_choose_store(struct tally_client *client, struct documents_client *remote,
                                 const char *place, struct documents *space,
                                 const struct documents **ret_store, struct tally_diag *diag)
{
    const struct tally_status_result *status = NULL;
    struct tally_hash ledger_id;
    enum tally_err err = cluster_calls->status(client, &status, diag);

    if (err != TALLY_OK) return err;
    memcpy(ledger_id.bytes, status->ledger_id, sizeof ledger_id.bytes);
    cluster_calls->free_result(status);
    err = documents_choose(remote, place, &ledger_id, space, diag);
    *ret_store = err == TALLY_OK ? space : NULL;
    return space->configured ? err : TALLY_OK;
}
