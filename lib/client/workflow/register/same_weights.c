#include "client/workflow/register/same_weights.h"

#include <string.h>

#include "base/map.h"
#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/register/known_weights.h"
#include "client/workflow/register/prompts.h"
#include "client/workflow/register/register.h"
#include "client/workflow/register/untuned.h"
#include "crypto/hash.h"
#include "formats/event/prompts.h"

/* No search term selects the versions on a base, so only the newest ones are read. */
enum { MODELS_SHOWN = 8, VERSIONS_READ_MAX = 50000 };
enum { MODELS_TEXT_SIZE = MODELS_SHOWN * (LIMIT_NAME_SIZE + 16) + 32 };

struct owners {
    struct workflow_run *run;
    struct arena *arena;
    char model[LIMIT_SUBJECT_SIZE + 1];    /* of the new version */
    const struct event_artifact *artifact; /* of the new version */
    struct tally_hash *own;                /* the digests to which its findings attach */
    uint32_t own_count;
    struct history mistakes;
    bool knows_mistakes;
    MAP_OF(bool) bases;  /* those that have these weights */
    MAP_OF(bool) models; /* the other models concerned */
    const char *first;   /* the oldest base with these weights, or else such a version */
    uint32_t read_count;
    const struct event *version;
    bool has_copy; /* any subject has some of the weights */
    struct known_weights known;
    struct false_input claim;
    bool has_more; /* further models are or may be concerned */
};

/* ---- the version's own weights ---- */

/* A version owns the primary weights that no direct input contains, or else all of them. */
static enum tally_err find_own(struct owners *owners, const struct event *event)
{
    const struct event_artifact *artifact = owners->artifact;
    const size_t size = artifact->primary_count * sizeof *owners->own;
    enum tally_err err = TALLY_OK;

    if (artifact->primary_count == 0) return TALLY_OK;
    owners->own = arena_alloc(owners->arena, size);
    if (owners->own == NULL) return TALLY_E_NO_MEMORY;
    memcpy(owners->own, artifact->digests, size);
    owners->own_count = artifact->primary_count;
    for (uint32_t i = 0; i < event->refs_count && artifact->primary_count > 1; i++) {
        struct history_event input;
        uint32_t kept = 0;

        if (event->refs[i].rel != REL_BASE && event->refs[i].rel != REL_MERGES) continue;
        err = history_event(owners->run->cluster, &event->refs[i].event_hash, owners->arena,
                            &input, &owners->run->diag);
        if (err != TALLY_OK) return err;
        const struct event_artifact *contained = event_own_artifact(&input.event);

        for (uint32_t k = 0; k < owners->own_count; k++)
            if (contained == NULL ||
                !hash_among(&owners->own[k], contained->digests, contained->digests_count))
                owners->own[kept++] = owners->own[k];
        owners->own_count = kept;
    }
    if (owners->own_count > 0) return TALLY_OK;
    memcpy(owners->own, artifact->digests, size);
    owners->own_count = artifact->primary_count;
    return TALLY_OK;
}

static bool has_own_weights(const struct owners *owners, const struct event *event)
{
    const struct event_artifact *ours = owners->artifact, *theirs = event_own_artifact(event);

    if (theirs == NULL) return false;
    if (hash_equal(&ours->manifest_root, &theirs->manifest_root)) return true;
    if (!hash_is_zero(&ours->weights) && hash_equal(&ours->weights, &theirs->weights))
        return true;
    for (uint32_t i = 0; i < owners->own_count; i++)
        if (hash_among(&owners->own[i], theirs->digests, theirs->primary_count)) return true;
    return false;
}

/* ---- who else has them ---- */

/* Most registrations find nothing, and then need no list of retractions. */
static enum tally_err is_retracted(struct owners *owners, const char *subject, bool *ret_is)
{
    const enum tally_err err = owners->knows_mistakes
                                   ? TALLY_OK
                                   : mistakes_read(owners->run->cluster, NULL, owners->arena,
                                                   &owners->mistakes, &owners->run->diag);

    owners->knows_mistakes = true;
    *ret_is = err == TALLY_OK && mistakes_have(&owners->mistakes, subject);
    return err;
}

static enum tally_err add_model(struct owners *owners, const char *version, bool *ret_stop)
{
    char model[LIMIT_SUBJECT_SIZE + 1];
    bool retracted = false;

    if (strcmp(find_model(version, model), owners->model) == 0 ||
        MAP_GET(&owners->models, model) != NULL)
        return TALLY_OK;
    const enum tally_err err = is_retracted(owners, version, &retracted);

    if (err != TALLY_OK || retracted) return err;
    if (owners->models.map.count == MODELS_SHOWN) {
        owners->has_more = *ret_stop = true;
        return TALLY_OK;
    }
    if (owners->first == NULL) owners->first = arena_strdup(owners->arena, version);
    return owners->first != NULL && MAP_PUT(owners->arena, &owners->models, model) != NULL
               ? TALLY_OK
               : TALLY_E_NO_MEMORY;
}

/* What is built on a retracted base has been retracted before it. */
static enum tally_err visit_base(void *context, const struct history_event *item,
                                 bool *ret_stop)
{
    struct owners *owners = context;
    const char *subject = item->event.subject;
    bool retracted = false;

    *ret_stop = false;
    if (!has_own_weights(owners, &item->event)) return TALLY_OK;
    owners->has_copy = true;
    const enum tally_err err = is_retracted(owners, subject, &retracted);

    if (err != TALLY_OK || retracted) return err;
    if (owners->first == NULL) owners->first = arena_strdup(owners->arena, subject);
    return owners->first != NULL && MAP_PUT(owners->arena, &owners->bases, subject) != NULL
               ? TALLY_OK
               : TALLY_E_NO_MEMORY;
}

static enum tally_err visit_copy(void *context, const struct history_event *item,
                                 bool *ret_stop)
{
    struct owners *owners = context;

    *ret_stop = false;
    if (!has_own_weights(owners, &item->event)) return TALLY_OK;
    owners->has_copy = true;
    return add_model(owners, item->event.subject, ret_stop);
}

static enum tally_err visit_user(void *context, const struct history_event *item,
                                 bool *ret_stop)
{
    struct owners *owners = context;

    *ret_stop = ++owners->read_count == VERSIONS_READ_MAX;
    owners->has_more |= *ret_stop;
    return MAP_GET(&owners->bases, item->event.version_registered.base) != NULL
               ? add_model(owners, item->event.subject, ret_stop)
               : TALLY_OK;
}

static enum tally_err find_owners(struct owners *owners)
{
    struct workflow_run *run = owners->run;
    struct event_terms terms = {0};
    const struct history_search bases = {.types = SEARCH_TYPES(EVENT_BASE_MODEL_REGISTERED),
                                         .terms = &terms,
                                         .oldest_first = true,
                                         .context = owners};
    const struct history_search users = {.types = SEARCH_TYPES(EVENT_VERSION_REGISTERED),
                                         .context = owners};
    struct history_search copies = bases;

    copies.types = users.types;
    event_terms_add(&terms, owners->arena, term_of_digest(&owners->artifact->manifest_root));
    if (!hash_is_zero(&owners->artifact->weights))
        event_terms_add(&terms, owners->arena, term_of_digest(&owners->artifact->weights));
    for (uint32_t i = 0; i < owners->own_count; i++)
        event_terms_add(&terms, owners->arena, term_of_digest(&owners->own[i]));
    enum tally_err err = search_each(run->cluster, &bases, visit_base, &run->diag);

    if (err == TALLY_OK) err = search_each(run->cluster, &copies, visit_copy, &run->diag);
    if (err != TALLY_OK || owners->bases.map.count == 0 || owners->has_more) return err;
    return search_each(run->cluster, &users, visit_user, &run->diag);
}

/* ---- the warning ---- */

static void warn(const struct owners *owners)
{
    struct workflow_run *run = owners->run;
    char models[MODELS_TEXT_SIZE];
    struct text text = text_begin(models, sizeof models);

    MAP_EACH (&owners->models, each)
        text_put(&text, "%s%s", text.at == 0 ? "" : ", ", map_key(each));
    if (owners->has_more)
        text_put(&text, "%s", text.at == 0 ? "possibly older models" : " and possibly others");
    context_note(run->context,
                 "warning: %s has the weights of %s, so a failed result, a quarantine or a "
                 "revocation of it can also stop everything that has those weights or is built "
                 "on them; %s%s",
                 run->subject, owners->first,
                 text.at == 0 ? "no other model uses them yet" : "that concerns ", models);
    if (run->context->remote == NULL && prompts_are_layers_for(run, owners->first))
        context_note(run->context, "--prompts-for=%s registers only the model's other layers",
                     owners->first);
    else if (owners->bases.map.count > 0)
        context_note(run->context,
                     "register prompts for the base with --prompts-for=%s, and keep a score of "
                     "the untuned base as a document of your own version, with 'tally attest'",
                     owners->first);
}

static bool names_origin(const struct event *version)
{
    return version->version_registered.run[0] != '\0' || event_ref(version, REL_MERGES) != NULL;
}

/* Other warnings advise registering the same files again to add a run or a source. */
static bool adds_origin(const struct event *version, const struct event *holder)
{
    if (holder->type != EVENT_VERSION_REGISTERED || holder->version_registered.run[0] != '\0')
        return false;
    return version->version_registered.run[0] != '\0' ||
           (names_origin(version) && !names_origin(holder));
}

/* Say what warn() leaves out: weights of the same model, and a conversion of the base. */
static void tell_known(const struct owners *owners)
{
    const struct command_context *context = owners->run->context;
    const struct known_weights *known = &owners->known;

    if (known->holder == NULL || known->is_declared) return;
    if (known->converted != NULL)
        context_note(context,
                     "warning: %s is converted from %s, whose weights are identical to those "
                     "of %s, so it contains no fine-tune",
                     owners->run->subject, known->converted, known->holder->event.subject);
    else if (!text_same(owners->first, known->holder->event.subject))
        context_note(
            context,
            "%sthe weights are identical to those of %s, and approvers will be told so; "
            "if you expected other weights, check the step that wrote the files",
            adds_origin(owners->version, &known->holder->event) ? "" : NOTE_WARNING_LABEL,
            known->holder->event.subject);
}

#define FALSE_INPUT "the weights are identical to those of %s, %s, so %s did not make them"

static const char *relation_of(const struct false_input *claim)
{
    return claim->is_ancestor ? "with which the work began" : "which has another origin";
}

/* Returns NULL without memory. */
static const char *refusal_of(const struct false_input *claim, struct arena *arena)
{
    return arena_printf(
        arena,
        FALSE_INPUT "; repeat the training, merge or conversion and register "
                    "its output%s%s",
        claim->holder, relation_of(claim), claim->input,
        /* A stop of a base's copy would stop every version on that base. */
        text_begins(claim->holder, "base/") ? ""
                                            : ", or register these files without that input",
        claim->is_ancestor ? "" : "; if the earlier registration is wrong, retract it first");
}

static enum tally_err judge_with_run(struct owners *owners, struct origins origins)
{
    struct event claimed = *origins.version;
    struct known_weights known = owners->known;

    claimed.version_registered.run =
        text_last_segment(context_text(owners->run->context, "run"));
    origins.version = &claimed;
    known.is_declared = false;
    return known_weights_judge(&origins, &known, &owners->claim);
}

static enum tally_err find_copies(struct owners *owners, const struct origins *origins)
{
    struct workflow_run *run = owners->run;
    const struct event *event = origins->version;
    enum tally_err err = find_own(owners, event);

    if (err == TALLY_OK) err = find_owners(owners);
    if (err != TALLY_OK) return err;
    if (!owners->has_copy) return known_weights_find_converted(origins, &owners->known);
    err = known_weights_find(origins, &owners->known);
    /* After an edit of the folder, the event names the run's inputs in place of the run. */
    if (err == TALLY_OK && run->row == &workflow_register &&
        event->version_registered.run[0] == '\0' && context_text(run->context, "run") != NULL)
        return judge_with_run(owners, *origins);
    return err == TALLY_OK ? known_weights_judge(origins, &owners->known, &owners->claim) : err;
}

static enum tally_err search(struct owners *owners)
{
    struct workflow_run *run = owners->run;
    struct event *event = arena_alloc(owners->arena, sizeof *event);
    struct bytes encoded = {0};

    if (event == NULL) return TALLY_E_NO_MEMORY;
    /* An invalid event is refused later. An application does not own the weights. */
    if (workflow_encode(run, 1, NULL, &encoded, &run->diag) != TALLY_OK ||
        event_decode(encoded, owners->arena, event, NULL) != TALLY_OK ||
        event_is_hosted(event) || event_is_prompts(event))
        return TALLY_OK;
    owners->version = event;
    owners->artifact = event_own_artifact(event);
    const struct origins origins = {
        .cluster = run->cluster, .arena = owners->arena, .diag = &run->diag, .version = event};
    const enum tally_err err = find_copies(owners, &origins);
    const enum tally_err told =
        untuned_tell(run, &origins, err == TALLY_OK && owners->known.holder == NULL);

    return err == TALLY_OK ? told : err;
}

enum tally_err same_weights_tell(struct workflow_run *run, const char **ret_refusal)
{
    const struct command_context *context = run->context;
    struct owners owners = {.run = run};

    if (run->repeated != NULL) return TALLY_OK;
    (void)find_model(run->subject, owners.model);
    enum tally_err err = arena_open(0, &owners.arena);

    if (err == TALLY_OK) err = search(&owners);
    /* An event that may be recorded only causes a warning. */
    if (owners.claim.input != NULL && run->earlier == NULL) {
        const char *refusal = refusal_of(&owners.claim, run->arena);

        if (refusal == NULL || ret_refusal == NULL) {
            arena_close(owners.arena);
            return refusal == NULL ? context_fail(context, TALLY_E_NO_MEMORY, NULL)
                                   : context_failf(context, TALLY_E_INVALID, "%s", refusal);
        }
        *ret_refusal = refusal;
    }
    if (owners.claim.input != NULL)
        context_note(context, "warning: " FALSE_INPUT, owners.claim.holder,
                     relation_of(&owners.claim), owners.claim.input);
    if (err != TALLY_OK)
        context_note(context, "warning: cannot tell which other models have these weights: %s",
                     tally_err_text(err));
    owners.has_more |= err != TALLY_OK;
    const bool is_shared = owners.first != NULL;

    if (is_shared) warn(&owners);
    tell_known(&owners);
    arena_close(owners.arena);
    if (!is_shared || run->earlier != NULL || context->ask == NULL ||
        workflow_ask(run, "Findings against this version can stop other models. Register it?"))
        return TALLY_OK;
    return context_failf(context, TALLY_E_SIGNERS,
                         "nothing was signed, because the answer was not 'yes'");
}

enum tally_err same_weights_disprove(const struct origins *origins, const char **ret_refusal)
{
    struct known_weights known;
    struct false_input claim;
    enum tally_err err = known_weights_find(origins, &known);

    *ret_refusal = NULL;
    if (err == TALLY_OK) err = known_weights_judge(origins, &known, &claim);
    if (err != TALLY_OK || claim.input == NULL) return err;
    *ret_refusal = refusal_of(&claim, origins->arena);
    return *ret_refusal == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}
