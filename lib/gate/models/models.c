/* The turns of a store. Only they publish and withdraw, each time on what is known then. */
#include <jansson.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/inert.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/cause_json.h"
#include "crypto/hash.h"
#include "gate/enforcement/assessment.h"
#include "gate/models/bases.h"
#include "gate/models/models_internal.h"
#include "gate/models/thread.h"
#include "output/out.h"

struct turn {
    struct model_store *store;
    enum tally_enforcement mode;
    struct models_view view;
    struct store_model *models; /* those of the view */
    struct tally_diag *diag;
};

/* ---- the log ---- */

static json_t *json_of_text(struct region *region, const char *text)
{
    char *copy = region_strdup(region, text);

    if (!bytes_utf8(copy, strlen(copy))) (void)inert_copy(text_bytes(copy), false, copy);
    return json_string(copy);
}

static json_t *known_cause_json(const struct known *known)
{
    const struct held_cause *held = &known->cause;
    const struct tally_cause cause = {.kind = held->kind[0] != '\0' ? held->kind
                                                                    : known->assessment.reason,
                                      .record = held->record,
                                      .subject = held->subject,
                                      .deadline_ms = held->deadline_ms,
                                      .suite = held->suite};

    return known->assessment.outcome == TALLY_OUTCOME_NO ? cause_json(&cause) : json_null();
}

static void print_json(const struct turn *turn, const struct model *model, const char *change,
                       const struct known *known)
{
    struct region *region = turn->store->view;
    const bool is_yes = known->assessment.outcome == TALLY_OUTCOME_YES;
    json_t *line =
        json_pack("{s:o, s:s, s:b, s:s, s:i}", "model", json_of_text(region, model->entry.name),
                  "change", change, "in_copy", model->copy == MODEL_PUBLISHED, "manifest_root",
                  hash_is_zero(&known->root) ? "" : OUT_HEX(known->root.bytes), "status",
                  (int)known->assessment.code);

    out_put(line, "version", json_of_text(region, is_yes ? known->version : ""));
    out_put(line, "reason", json_of_text(region, known->assessment.reason));
    out_put(line, "cause", known_cause_json(known));
    out_put(line, "why", json_of_text(region, known->assessment.why.text));
    out_put(line, "warning", json_of_text(region, is_yes ? known->warning.text : ""));
    (void)!out_json(turn->store->options.tracker.output, line);
}

/* The ledger gives the same answer for a registered base as for unknown files. */
static const char *cause_of(const struct turn *turn, const struct known *known)
{
    if (known->assessment.code != TALLY_E_ABSENT) return known->assessment.why.text;
    if (!turn->store->options.source.is_ollama)
        return "not a version: it is only a base, or is unregistered; if it should be a "
               "version, 'tally check' shows which files differ";
    return "not a version: it is only a base, is unregistered, or has prompts for a base that "
           "the gate has not found";
}

static void print_change(const struct turn *turn, const struct model *model, const char *change,
                         const struct known *known)
{
    struct output *output = turn->store->options.tracker.output;
    const char *name = model->entry.name, *why = cause_of(turn, known);

    if (output->json) {
        print_json(turn, model, change, known);
    } else if (known->assessment.outcome == TALLY_OUTCOME_YES) {
        if (!output->quiet) output_note(output, "%s: %s: %s", name, change, known->version);
        if (known->warning.text[0] != '\0')
            output_note(output, "%s: warning: %s", name, known->warning.text);
    } else if (model->copy == MODEL_PUBLISHED) {
        output_note(output, "%s: %s: tolerated under %s, without a yes: %s", name, change,
                    tally_enforcement_name(turn->mode), why);
    } else {
        output_note(output, "%s: %s: %s", name, change, why);
    }
}

/* The message of an outage names a node and an age, so it differs although the cause does
 * not. */
static void log_if_changed(const struct turn *turn, struct model *model, const char *change,
                           const struct known *known)
{
    const struct tally_assessment *found = &known->assessment;
    const bool is_published = model->copy == MODEL_PUBLISHED,
               is_yes = found->outcome == TALLY_OUTCOME_YES;
    char state[sizeof model->logged];

    (void)snprintf(state, sizeof state, "%d %d %d %d %s %s", is_published,
                   is_published && !is_yes ? (int)turn->mode : 0, found->outcome, found->code,
                   is_yes ? known->version : found->reason, is_yes ? known->warning.text : "");
    if (strcmp(state, model->logged) == 0) return;
    memcpy(model->logged, state, sizeof state);
    print_change(turn, model, change, known);
}

/* ---- one model ---- */

static struct known known_error(const struct model *model, enum tally_err err, const char *why)
{
    return (struct known){.checked = true,
                          .assessment = assessment_of_error(err, why),
                          .root = model->files.manifest.root};
}

/* As in a check, the cause replaces a yes and an outage, so that only `report` tolerates it. */
static struct known withhold(struct known known, const struct gate_withheld *cause)
{
    const bool may_run = known.assessment.outcome == TALLY_OUTCOME_YES ||
                         known.assessment.outcome == TALLY_OUTCOME_OUTAGE;

    if (cause != NULL && may_run)
        known.assessment = assessment_of_error(cause->err, cause->why.text);
    return known;
}

static struct known find_answer(const struct model_store *store, const struct model *model)
{
    struct known answers[IDENTITIES_MAX];

    if (model->identities_count == 0) return (struct known){.checked = false};
    for (size_t i = 0; i < model->identities_count; i++) {
        struct tally_assessment *found = &answers[i].assessment;

        answers[i] = tracker_read(store->tracker, model->identities[i].followed);
        if (answers[i].not_deployed && !model->had_yes && found->outcome == TALLY_OUTCOME_YES)
            *found = assessment_of_no(TALLY_E_WARNING, "warning", answers[i].warning.text,
                                      found->size);
    }
    const size_t last = model->identities_count - 1;
    const bool has_old = model->identities[last].has_leftovers;
    const struct known *usual =
        identities_decide(answers, has_old ? last : last + 1, model->copy == MODEL_PUBLISHED);
    const struct known *decisive =
        has_old ? identities_fall_back(usual, &answers[last]) : usual;

    return withhold(withhold(*decisive, store->options.withheld), base_withheld(model->base));
}

static void wake_files(struct model_store *store)
{
    store->has_work = true;
    (void)pthread_cond_signal(&store->changed);
}

/* Only the copy has the files of an earlier version, so it keeps them through a no that may
 * end, such as a quarantine. */
static bool outlasts_no(const struct model *model, const struct tally_assessment *no)
{
    static const char *const lasting[] = {"revoked", "input_revoked", "data_withdrawn",
                                          "retired"};

    return model->source == MODEL_OUTDATED && model->is_noted &&
           !text_among(no->reason, lasting, COUNT(lasting));
}

/* Sets whether the model belongs in the copy, and returns why. */
static struct known decide(const struct turn *turn, struct model *model)
{
    const struct known known = find_answer(turn->store, model);
    const bool blocked =
        !known.checked ||
        tally_enforcement_decide(turn->mode, &known.assessment) == TALLY_ACTION_BLOCK;
    const bool wanted = !blocked && model->source != MODEL_DELETED;
    const bool has_no = blocked && known.assessment.outcome == TALLY_OUTCOME_NO;
    const bool refused = has_no && !outlasts_no(model, &known.assessment);

    ASSERT(IMPLIES(wanted && turn->mode == TALLY_ENFORCE,
                   known.assessment.outcome == TALLY_OUTCOME_YES));
    if (wanted != model->wanted || refused != model->refused) wake_files(turn->store);
    model->wanted = wanted;
    model->refused = refused;
    if (model->source == MODEL_DELETED)
        return known_error(model, TALLY_E_NOT_FOUND, "the store no longer has it");
    if (model->fault != TALLY_OK && !has_no)
        return known_error(model, model->fault, model->fault_why.text);
    return known;
}

static struct model *find_published(const struct model_store *store, const char *name)
{
    for (struct model *model = store->models; model != NULL; model = model->next)
        if (model->source != MODEL_CURRENT && model->copy == MODEL_PUBLISHED &&
            strcmp(model->entry.name, name) == 0)
            return model;
    return NULL;
}

static struct model *find_restored(const struct model_store *store, const char *name)
{
    for (struct model *model = store->models; model != NULL; model = model->next)
        if (model->is_restored && model->is_noted && strcmp(model->entry.name, name) == 0)
            return model;
    return NULL;
}

/* With its first yes in the copy, a model ends the earlier version of its name. */
static void take_answer(struct model_store *store, struct model *model,
                        const struct known *known)
{
    if (model->had_yes || known->assessment.outcome != TALLY_OUTCOME_YES) return;
    model->had_yes = true;
    if (model->is_restored) return;
    checked_copy_note(&store->options.copy, model->number, model->entry.name);
    for (struct model *other = store->models; other != NULL; other = other->next)
        if (strcmp(other->entry.name, model->entry.name) == 0) other->is_noted = other == model;
    wake_files(store);
}

static void mark_removed(struct turn *turn, struct model *model)
{
    model->copy = MODEL_ASSEMBLED;
    model->had_yes = false;
    turn->view.removed = true;
    wake_files(turn->store);
}

static enum tally_err withdraw(struct turn *turn, struct model *model)
{
    ASSERT(model->copy == MODEL_PUBLISHED); /* otherwise its path may be another model's */
    const enum tally_err err = checked_copy_withdraw(&turn->store->options.copy, model->number,
                                                     model->entry.path, turn->diag);

    if (err == TALLY_OK) mark_removed(turn, model);
    return err;
}

/* `earlier` has the same name in the copy, or is NULL. Ollama keeps serving, so its manifest is
 * replaced in one step. */
static enum tally_err publish(struct turn *turn, struct model *model, struct model *earlier)
{
    ASSERT(model->wanted);
    ASSERT(model->copy == MODEL_ASSEMBLED); /* every file of it has been hashed in the copy */
    const struct checked_copy *copy = &turn->store->options.copy;
    const enum tally_err err =
        earlier == NULL || copy->is_ollama ? TALLY_OK : withdraw(turn, earlier);

    if (err != TALLY_OK) return err;
    model->fault =
        checked_copy_publish(copy, model->number, model->entry.path, &model->fault_why);
    if (model->fault != TALLY_OK) {
        model->retry_ms = clock_monotonic_ms() + STORE_RETRY_MS;
        wake_files(turn->store);
        return TALLY_OK;
    }
    if (earlier != NULL) mark_removed(turn, earlier);
    model->copy = MODEL_PUBLISHED;
    turn->view.added = true;
    return TALLY_OK;
}

static void show_base(struct turn *turn, const struct model *model)
{
    const char *folder = base_question(model->base).files.directory;
    struct models_view *view = &turn->view;

    view->has_bases |= model->base != NULL;
    if (model->copy != MODEL_PUBLISHED) return;
    view->base_changed_ms = max_u64(view->base_changed_ms, model->base_changed_ms);
    if (folder == NULL || text_same(view->base, folder)) return;
    view->base = view->base == NULL ? region_strdup(turn->store->view, folder) : "";
}

static void show(struct turn *turn, const struct model *model, const struct known *known)
{
    struct region *region = turn->store->view;
    struct store_model shown = {region_strdup(region, model->entry.name),
                                known->root,
                                known->assessment,
                                TALLY_ACTION_BLOCK,
                                model->had_yes,
                                model->fault != TALLY_OK,
                                base_withheld(model->base) != NULL};

    if (model->copy == MODEL_PUBLISHED)
        shown.action = known->assessment.outcome == TALLY_OUTCOME_YES ? TALLY_ACTION_RUN
                                                                      : TALLY_ACTION_TOLERATE;
    REGION_APPEND(region, turn->models, turn->view.count, shown);
}

static enum tally_err visit_published(struct turn *turn, struct model *model)
{
    const struct known known = decide(turn, model);

    take_answer(turn->store, model, &known);
    const enum tally_err err = model->wanted ? TALLY_OK : withdraw(turn, model);

    if (err != TALLY_OK) return err;
    log_if_changed(turn, model, model->wanted ? "kept" : "removed", &known);
    if (model->wanted || model->source == MODEL_CURRENT) show(turn, model, &known);
    return TALLY_OK;
}

static void await_model(struct turn *turn, const struct model *model)
{
    turn->view.busy = true;
    if (model->is_initial) turn->view.started = false;
}

/* Visits a restored model whose name is not in the copy. No mode brings it back during a no.
 * Sets *ret_waits if it waits for its first check or for its copy. */
static enum tally_err visit_restored(struct turn *turn, struct model *model, bool *ret_waits)
{
    const struct known known = decide(turn, model);
    const bool is_due = model->wanted && model->fault == TALLY_OK &&
                        known.assessment.outcome != TALLY_OUTCOME_NO;
    const enum tally_err err =
        is_due && model->copy == MODEL_ASSEMBLED ? publish(turn, model, NULL) : TALLY_OK;

    *ret_waits = model->copy != MODEL_PUBLISHED && (is_due || !known.checked);
    if (*ret_waits)
        await_model(turn, model);
    else
        log_if_changed(turn, model, model->copy == MODEL_PUBLISHED ? "added" : "left out",
                       &known);
    return err;
}

/* Visits a current model that may not run. `earlier` is as in publish(). */
static enum tally_err visit_blocked(struct turn *turn, struct model *model,
                                    const struct model *earlier, const struct known *known)
{
    struct model *restored =
        earlier == NULL ? find_restored(turn->store, model->entry.name) : NULL;
    bool waits = false;
    const enum tally_err err =
        restored == NULL ? TALLY_OK : visit_restored(turn, restored, &waits);

    if (restored != NULL && restored->copy == MODEL_PUBLISHED) earlier = restored;
    if (!waits)
        log_if_changed(turn, model, earlier == NULL ? "left out" : "not replaced", known);
    if (earlier == NULL) show(turn, model, known);
    return err;
}

static enum tally_err visit_unpublished(struct turn *turn, struct model *model)
{
    struct model *earlier = find_published(turn->store, model->entry.name);
    const struct known known = decide(turn, model);
    const bool is_due = model->wanted && model->fault == TALLY_OK;
    const enum tally_err err =
        is_due && model->copy == MODEL_ASSEMBLED ? publish(turn, model, earlier) : TALLY_OK;

    if (model->copy == MODEL_PUBLISHED) {
        take_answer(turn->store, model, &known);
        log_if_changed(turn, model, earlier == NULL ? "added" : "replaced", &known);
        show(turn, model, &known);
    } else if (is_due || !known.checked) {
        await_model(turn, model);
    } else {
        return visit_blocked(turn, model, earlier, &known);
    }
    return err;
}

/* ---- the store ---- */

enum tally_err models_turn(struct model_store *store, enum tally_enforcement mode,
                           struct models_view *ret_view, struct tally_diag *diag)
{
    struct turn turn = {.store = store, .mode = mode, .diag = diag};
    enum tally_err err = TALLY_OK;

    region_reset(store->view);
    (void)pthread_mutex_lock(&store->lock);
    turn.view.started = store->listed;
    for (struct model *model = store->models; model != NULL && err == TALLY_OK;
         model = model->next)
        if (model->source == MODEL_CURRENT)
            err = model->copy == MODEL_PUBLISHED ? visit_published(&turn, model)
                                                 : visit_unpublished(&turn, model);
    /* Those that no successor has replaced come last, so that the view has each name once. */
    for (struct model *model = store->models; model != NULL && err == TALLY_OK;
         model = model->next)
        if (model->source != MODEL_CURRENT && model->copy == MODEL_PUBLISHED)
            err = visit_published(&turn, model);
        else if (model->is_restored)
            (void)decide(&turn, model); /* a no can end it behind a tolerated successor */
    for (const struct model *model = store->models; model != NULL; model = model->next)
        show_base(&turn, model);
    /* After an error, the caller stops the server instead. */
    for (const struct model *model = store->models; model != NULL && err == TALLY_OK;
         model = model->next)
        ASSERT(IMPLIES(model->copy == MODEL_PUBLISHED, model->wanted));
    /* Ollama does not start if a blob disappears meanwhile. */
    if (store->has_work || store->is_tidying) turn.view.started = false;
    (void)pthread_mutex_unlock(&store->lock);
    *ret_view = turn.view;
    ret_view->models = turn.models;
    return err;
}

struct model_store *models_open(const struct models_options *options)
{
    struct model_store *store = alloc_or_stop(sizeof *store);

    *store = (struct model_store){.options = *options,
                                  .tracker = tracker_open(&options->tracker),
                                  .view = region_open(),
                                  .lock = PTHREAD_MUTEX_INITIALIZER};
    clock_condition_init(&store->changed);
    thread_start(models_run_files, store);
    return store;
}

void models_close(struct model_store *store)
{
    const struct checked_copy *copy = &store->options.copy;

    (void)pthread_mutex_lock(&store->lock);
    for (const struct model *model = store->models; model != NULL; model = model->next)
        if (model->copy == MODEL_PUBLISHED &&
            checked_copy_withdraw(copy, model->number, model->entry.path, NULL) == TALLY_OK)
            checked_copy_discard(copy, model->number);
    (void)pthread_mutex_unlock(&store->lock);
}
