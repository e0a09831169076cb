/* The models, and how each kind gets a new version. */
#include <stdio.h>

#include "ageing/organisation.h"
#include "base/assert.h"
#include "formats/event/feature.h"

enum {
    RETRAINED_SHARE = 17, /* one in so many further models is retrained: 20 of 300 in all */
    LISTED_FILES = 64,
    MAIN_FILES = 20,
};

const char *const model_kind_names[MODEL_KINDS] = {"continual", "weekly",    "monthly",
                                                   "quarterly", "cleaned",   "assistant",
                                                   "helpdesk",  "automatic", "unchanged"};

struct model models[MODELS_MAX];
unsigned models_count;

static struct arena *versions;
static struct input shared_base, hosted_base, code;

const struct input *models_code(void)
{
    return &code;
}

bool model_is_hosted(const struct model *model)
{
    return model->kind == MODEL_ASSISTANT || model->kind == MODEL_HELPDESK;
}

bool model_has_one_version(const struct model *model)
{
    return model->kind >= MODEL_HELPDESK;
}

/* ---- versions ---- */

static const struct actor *author_of(const struct model *model)
{
    return model->kind == MODEL_AUTOMATIC ? &staff[PIPELINE] : staff_author(model->number);
}

static struct recorded register_prompts(const struct model *model, struct input *version)
{
    const char *identity = input_host(version, version->subject);

    return record("version.registered", author_of(model), version->subject,
                  "{'kind': 'VERSION_KIND_FULL', 'base_model': '%s', %s}, 'refs': [%s], %s",
                  model->base.subject, identity, reference("BASE", &model->base.registration),
                  input_hosted_weights(version, "adapter", version->subject));
}

/* Returns the name of the run, or "" if it was denied. */
static const char *train(const struct model *model, const struct input *version,
                         const char *inputs)
{
    const char *name = text("%u", model->versions_count);
    const char *subject = text("model/%s/run/%s", model->name, name);
    const struct recorded start =
        record("run.started", author_of(model), subject,
               "{'method': 'METHOD_LORA', 'hyper_parameters_digest': '%s'}, 'refs': [%s, %s]",
               digest(subject), inputs, reference("PRODUCED_BY", &code.registration));

    if (!start.allowed) return "";
    record("run.completed", author_of(model), subject,
           "{'output_root': '%s', 'effort': {'compute_flop': {'value': 1, 'exponent': 18}}}",
           version->root);
    return name;
}

/* The pipeline names the person who started its job. */
static const char *named_authors(const struct model *model)
{
    if (model->kind != MODEL_AUTOMATIC || !level_has(recorder_level(), FEATURE_NAMED_AUTHORS))
        return "";
    return text(", 'authors': ['principal/%s']", staff_author(model->number)->name);
}

static struct recorded register_weights(struct model *model, const struct input *version)
{
    const char *inputs = text("%s, %s", reference("BASE", &model->base.registration),
                              reference("TRAINED_ON", &model->data.newest.registration));

    if (!model->oldest_data.registration.allowed) {
        model->oldest_data = model->data.newest;
        model->oldest_ancestor = *version;
    } else if (model->kind == MODEL_CONTINUAL) {
        inputs =
            text("%s, %s", inputs, reference("MERGES", &model->newest->input.registration));
    }
    const char *run = train(model, version, inputs);

    return record(
        "version.registered", author_of(model), version->subject,
        "{'kind': 'VERSION_KIND_ADAPTER', 'base_model': '%s', 'run': '%s'%s}, 'refs': [%s], %s",
        model->base.subject, run, named_authors(model), inputs,
        input_weights(version, "adapter"));
}

static void prepare_data(struct model *model)
{
    if (model->kind != MODEL_CLEANED || model->live == NULL) {
        inputs_register_edition(&model->data);
        return;
    }
    if (model->live->deadline_ms == 0)
        model->live->deadline_ms = now_ms() + GRACE_DAYS * DAY_MS;
    inputs_clean(&model->data);
}

static bool register_version(struct model *model)
{
    struct version *version = arena_zalloc(versions, 1, sizeof *version);

    ASSERT(version != NULL);
    struct input *input = &version->input;

    *input = input_named(text("model/%s/version/%u", model->name, ++model->versions_count));
    if (model_is_hosted(model)) {
        input->registration = register_prompts(model, input);
    } else {
        prepare_data(model);
        input->registration = register_weights(model, input);
    }
    if (input->registration.allowed) model->newest = version;
    return input->registration.allowed;
}

void model_release(struct model *model)
{
    evaluate_all(model->newest);
    if (approve(model, model->newest)) serving_deploy(model, model->newest);
}

void model_update(struct model *model)
{
    if (register_version(model)) model_release(model);
}

void model_change_base(struct model *model)
{
    model->base = inputs_register_base(text("%s-%u", model->name, today()));
    model->oldest_data = (struct input){0};
}

/* ---- models ---- */

static struct series series_of(const struct model *model)
{
    if (model->kind == MODEL_CLEANED)
        return (struct series){.name = "main", .kind = SERIES_REVISED, .files = MAIN_FILES};
    if (model->kind >= MODEL_WEEKLY && model->kind <= MODEL_QUARTERLY)
        return (struct series){
            .name = model->name, .kind = SERIES_GROWING, .files = LISTED_FILES};
    return (struct series){.name = model->name, .kind = SERIES_SEPARATE, .files = 1};
}

void model_create(struct model *model)
{
    const struct actor *owner = staff_author(model->number);

    record("model.created", owner, text("model/%s", model->name),
           "{'name': '%s', 'owner': 'principal/%s', 'risk_tier': 'RISK_TIER_%s'}", model->name,
           owner->name, model->kind == MODEL_AUTOMATIC ? "LOW" : "MEDIUM");
    model->data = series_of(model);
    if (model_is_hosted(model))
        model->base = hosted_base;
    else if (model->number < MODEL_KINDS) /* its base will be revoked */
        model_change_base(model);
    else
        model->base = shared_base;
    register_version(model);
    ASSERT(model->newest != NULL);
}

static enum model_kind kind_at(unsigned number)
{
    if (number < MODEL_KINDS) return (enum model_kind)number;
    if (number % RETRAINED_SHARE != 0) return MODEL_UNCHANGED;
    return (enum model_kind)(MODEL_WEEKLY + number / RETRAINED_SHARE % 3);
}

void models_begin(unsigned count)
{
    must(arena_open(0, &versions));
    shared_base = inputs_register_base("shared");
    hosted_base = inputs_register_hosted_base();
    code = inputs_register_code();
    models_count = count;
    for (unsigned i = 0; i < count; i++) {
        struct model *model = &models[i];

        *model = (struct model){.kind = kind_at(i), .number = i};
        (void)snprintf(model->name, sizeof model->name, "%s%s", model_kind_names[model->kind],
                       i < MODEL_KINDS ? "" : text("-%u", i));
        model_create(model);
        record("endpoint.registered", &staff[ADMINS], serving_endpoint(model),
               "{'environment': 'production', 'kind': 'ENDPOINT_KIND_ONLINE'}");
        model_release(model);
        ASSERT(model->live != NULL);
    }
}

void models_end(void)
{
    arena_close(versions);
}
