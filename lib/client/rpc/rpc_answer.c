#include "client/rpc/rpc_answer.h"

#include <string.h>

#include "base/fail.h"
#include "crypto/hash.h"
#include "rpc.pb-c.h"

/* ---- inputs ---------------------------------------------------------------------------- */

static bool inputs_fill_inputs(struct arena *arena, const struct tally_approvals_result *from,
                               Tally__ApprovalsResponse *to)
{
    Tally__VersionInput *inputs = arena_zalloc(arena, from->inputs_count, sizeof *inputs);

    to->inputs = arena_zalloc(arena, from->inputs_count, sizeof(void *));
    if (inputs == NULL || to->inputs == NULL) return false;
    to->n_inputs = from->inputs_count;
    for (size_t i = 0; i < from->inputs_count; i++) {
        to->inputs[i] = &inputs[i];
        tally__version_input__init(&inputs[i]);
        inputs[i].subject = (char *)from->inputs[i].subject;
        inputs[i].reason = (char *)from->inputs[i].reason;
    }
    return true;
}

static bool fill_judged(struct arena *arena, const struct tally_approvals_result *from,
                        Tally__ApprovalsResponse *to)
{
    Tally__VersionResult *results = arena_zalloc(arena, from->judged_count, sizeof *results);

    to->judged = arena_zalloc(arena, from->judged_count, sizeof(void *));
    if (results == NULL || to->judged == NULL) return false;
    to->n_judged = from->judged_count;
    for (size_t i = 0; i < from->judged_count; i++) {
        const struct tally_version_result *result = &from->judged[i];

        to->judged[i] = &results[i];
        tally__version_result__init(&results[i]);
        results[i].index = result->index;
        results[i].outcome = (char *)result->outcome;
        results[i].artifact = (char *)result->artifact;
        results[i].note = (char *)result->note;
        results[i].counts = result->counts;
        results[i].blocks = result->blocks;
        results[i].deciding = result->deciding;
    }
    to->authors = (char **)from->authors;
    to->n_authors = from->authors_count;
    return true;
}

static enum tally_err take_judged(struct arena *arena, const Tally__ApprovalsResponse *from,
                                  struct tally_approvals_result *to)
{
    struct tally_version_result *results = arena_zalloc(arena, from->n_judged, sizeof *results);

    if (results == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < from->n_judged; i++) {
        const Tally__VersionResult *result = from->judged[i];

        results[i] = (struct tally_version_result){.index = result->index,
                                                   .outcome = result->outcome,
                                                   .artifact = result->artifact,
                                                   .note = result->note,
                                                   .counts = result->counts != 0,
                                                   .blocks = result->blocks != 0,
                                                   .deciding = result->deciding != 0};
    }
    to->judged = results;
    to->judged_count = from->n_judged;
    to->authors = (const char *const *)from->authors;
    to->authors_count = from->n_authors;
    return TALLY_OK;
}

bool rpc_inputs_fill(struct arena *arena, const struct tally_approvals_result *from,
                     Tally__ApprovalsResponse *to)
{
    Tally__InputLicence *licences = arena_zalloc(arena, from->licences_count, sizeof *licences);
    Tally__TrainingContent *training =
        arena_zalloc(arena, from->training_count, sizeof *training);

    to->licences = arena_zalloc(arena, from->licences_count, sizeof(void *));
    to->training = arena_zalloc(arena, from->training_count, sizeof(void *));
    if (licences == NULL || training == NULL || to->licences == NULL || to->training == NULL)
        return false;
    to->n_licences = from->licences_count;
    to->n_training = from->training_count;
    for (size_t i = 0; i < from->licences_count; i++) {
        to->licences[i] = &licences[i];
        tally__input_licence__init(&licences[i]);
        licences[i].input = (char *)from->licences[i].input;
        licences[i].licence = (char *)from->licences[i].licence;
        licences[i].stated_by = (char *)from->licences[i].stated_by;
    }
    for (size_t i = 0; i < from->training_count; i++) {
        to->training[i] = &training[i];
        tally__training_content__init(&training[i]);
        training[i].data_set = (char *)from->training[i].data_set;
        training[i].hash = (ProtobufCBinaryData){.len = sizeof from->training[i].hash,
                                                 .data = (uint8_t *)from->training[i].hash};
    }
    return inputs_fill_inputs(arena, from, to) && fill_judged(arena, from, to);
}

enum tally_err rpc_inputs_take(struct arena *arena, const Tally__ApprovalsResponse *from,
                               struct tally_approvals_result *to, struct tally_diag *diag)
{
    struct tally_input_licence *licences =
        arena_zalloc(arena, from->n_licences, sizeof *licences);
    struct tally_training_content *training =
        arena_zalloc(arena, from->n_training, sizeof *training);
    struct tally_version_input *inputs = arena_zalloc(arena, from->n_inputs, sizeof *inputs);

    if (licences == NULL || training == NULL || inputs == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < from->n_inputs; i++)
        inputs[i] =
            (struct tally_version_input){from->inputs[i]->subject, from->inputs[i]->reason};
    for (size_t i = 0; i < from->n_licences; i++)
        licences[i] = (struct tally_input_licence){
            from->licences[i]->input, from->licences[i]->licence, from->licences[i]->stated_by};
    for (size_t i = 0; i < from->n_training; i++) {
        if (from->training[i]->hash.len != sizeof training[i].hash)
            return fail(diag, TALLY_E_MALFORMED, "a hash must be 32 bytes long");
        training[i].data_set = from->training[i]->data_set;
        memcpy(training[i].hash, from->training[i]->hash.data, sizeof training[i].hash);
    }
    to->inputs = inputs;
    to->inputs_count = from->n_inputs;
    to->licences = licences;
    to->licences_count = from->n_licences;
    to->training = training;
    to->training_count = from->n_training;
    return take_judged(arena, from, to);
}

/* ---- metrics --------------------------------------------------------------------------- */

static bool fill_one(struct arena *arena, const struct tally_approval_metrics *from,
                     Tally__Approval *to)
{
    Tally__ApprovalMetric *rows = arena_zalloc(arena, from->count, sizeof *rows);

    to->metrics = arena_zalloc(arena, from->count, sizeof(void *));
    if (rows == NULL || to->metrics == NULL) return false;
    to->n_metrics = from->count;
    to->metrics_omitted = from->omitted;
    if (from->version_in_use != NULL) to->version_in_use = (char *)from->version_in_use;
    for (size_t i = 0; i < from->count; i++) {
        const struct tally_metric *row = &from->items[i];

        to->metrics[i] = &rows[i];
        tally__approval_metric__init(&rows[i]);
        rows[i].category = (char *)row->category;
        rows[i].suite = (char *)row->suite;
        rows[i].name = (char *)row->name;
        rows[i].group = (char *)row->group;
        rows[i].value = (char *)row->value;
        rows[i].value_in_use = (char *)row->value_in_use;
        rows[i].threshold = (char *)row->threshold;
        rows[i].limit = (char *)row->limit;
        rows[i].outcome = (char *)row->outcome;
    }
    return true;
}

bool rpc_metrics_fill(struct arena *arena, const struct tally_approvals_result *from,
                      Tally__ApprovalsResponse *to)
{
    for (size_t i = 0; from->metrics != NULL && i < from->approvals_count; i++)
        if (!fill_one(arena, &from->metrics[i], to->approvals[i])) return false;
    return true;
}

enum tally_err rpc_metrics_take(struct arena *arena, const Tally__ApprovalsResponse *from,
                                struct tally_approvals_result *to)
{
    struct tally_approval_metrics *lists =
        arena_zalloc(arena, from->n_approvals, sizeof *lists);

    if (lists == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < from->n_approvals; i++) {
        const Tally__Approval *approval = from->approvals[i];
        struct tally_metric *rows = arena_zalloc(arena, approval->n_metrics, sizeof *rows);

        if (rows == NULL) return TALLY_E_NO_MEMORY;
        for (size_t k = 0; k < approval->n_metrics; k++) {
            const Tally__ApprovalMetric *row = approval->metrics[k];

            rows[k] = (struct tally_metric){row->category,  row->suite, row->name,
                                            row->group,     row->value, row->value_in_use,
                                            row->threshold, row->limit, row->outcome};
        }
        lists[i] = (struct tally_approval_metrics){
            approval->version_in_use, rows, approval->n_metrics, approval->metrics_omitted};
    }
    to->metrics = lists;
    return TALLY_OK;
}

/* ---- rpc answer ------------------------------------------------------------------------ */

enum { CODE_MAX = 255 }; /* an exit status */

/* ---- writing ---- */

/* protobuf-c's structs are not const; packing only reads them. */
static ProtobufCBinaryData data_of(const void *data, size_t size)
{
    return (ProtobufCBinaryData){.len = size, .data = (uint8_t *)(uintptr_t)data};
}

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)(text != NULL ? text : "");
}

static bool fill_check(const struct tally_check_result *from, struct arena *arena,
                       Tally__CheckResponse *to)
{
    to->answer = (uint32_t)from->answer;
    to->why = text_of(from->why);
    to->warning = text_of(from->warning);
    to->environment = text_of(from->environment);
    to->manifest_root = data_of(from->manifest_root, sizeof from->manifest_root);
    to->version = text_of(from->version);
    to->index = from->index;
    to->time_ms = from->time_ms;
    to->policy_version = from->policy_version;
    to->size = from->size;
    to->proof = data_of(from->proof.data, from->proof.size);
    to->approvers = arena_zalloc(arena, from->approvers_count, sizeof *to->approvers);
    if (to->approvers == NULL) return false;
    to->n_approvers = from->approvers_count;
    for (size_t i = 0; i < from->approvers_count; i++)
        to->approvers[i] = text_of(from->approvers[i]);
    return true;
}

static Tally__AnswerInput *fill_input(const struct tally_input *from, Tally__AnswerInput *to)
{
    tally__answer_input__init(to);
    to->subject = text_of(from->subject);
    to->manifest_root = data_of(from->manifest_root, sizeof from->manifest_root);
    return to;
}

static bool fill_inputs(const struct tally_answer *from, struct arena *arena,
                        Tally__CheckResponse *to)
{
    const size_t count = from->inputs_count;
    Tally__AnswerInput *inputs = arena_zalloc(arena, count + 1, sizeof *inputs);

    to->inputs = arena_zalloc(arena, count, sizeof *to->inputs);
    if (inputs == NULL || to->inputs == NULL) return false;
    to->n_inputs = count;
    for (size_t i = 0; i < count; i++) to->inputs[i] = fill_input(&from->inputs[i], &inputs[i]);
    if (text_of(from->base.subject)[0] != '\0')
        to->base_model = fill_input(&from->base, &inputs[count]);
    return true;
}

static bool fill_warnings(const struct tally_answer *from, struct arena *arena,
                          Tally__CheckResponse *to)
{
    const size_t count = from->warnings_count;
    Tally__AnswerWarning *warnings = arena_zalloc(arena, count, sizeof *warnings);

    to->warnings = arena_zalloc(arena, count, sizeof *to->warnings);
    if (warnings == NULL || to->warnings == NULL) return false;
    to->n_warnings = count;
    for (size_t i = 0; i < count; i++) {
        to->warnings[i] = &warnings[i];
        tally__answer_warning__init(&warnings[i]);
        warnings[i].type = text_of(from->warnings[i].type);
        warnings[i].text = text_of(from->warnings[i].text);
        warnings[i].index = from->warnings[i].index;
    }
    return true;
}

static ProtobufCBinaryData data_of_contents(struct tally_contents contents)
{
    return data_of(contents.keys, contents.count * sizeof *contents.keys);
}

void *rpc_answer_message(const struct tally_answer *answer, struct arena *arena)
{
    Tally__CheckResponse *to = arena_alloc(arena, sizeof *to);

    if (to == NULL) return NULL;
    tally__check_response__init(to);
    to->as_of_ms = answer->as_of_ms;
    to->reason = text_of(answer->reason);
    to->valid_until_ms = answer->valid_until_ms;
    to->model = text_of(answer->model);
    to->same_weights = text_of(answer->same_weights);
    to->recipe = text_of(answer->recipe);
    to->hosted = text_of(answer->hosted);
    to->contents = data_of_contents(answer->contents);
    to->base_contents = data_of_contents(answer->base_contents);
    if (!hash_is_zero(&answer->behaviour))
        to->behaviour = data_of(answer->behaviour.bytes, TALLY_HASH_BYTES);
    return fill_check(&answer->check, arena, to) && fill_inputs(answer, arena, to) &&
                   fill_warnings(answer, arena, to)
               ? to
               : NULL;
}

static bool fill_item(const struct tally_serving *from, struct arena *arena, Tally__Serving *to)
{
    tally__serving__init(to);
    to->how = (uint32_t)from->how;
    to->subject = text_of(from->subject);
    to->name = text_of(from->name);
    to->environment = text_of(from->environment);
    to->version = text_of(from->version);
    to->manifest_root = data_of(from->manifest_root, sizeof from->manifest_root);
    to->index = from->index;
    to->time_ms = from->time_ms;
    if (from->answer != NULL) to->answer = rpc_answer_message(from->answer, arena);
    if (from->next_answer != NULL)
        to->next_answer = rpc_answer_message(from->next_answer, arena);
    return (from->answer == NULL || to->answer != NULL) &&
           (from->next_answer == NULL || to->next_answer != NULL);
}

void *rpc_serving_message(const struct tally_serving_result *result, struct arena *arena)
{
    const size_t count = result->items_count;
    Tally__Serving *items = arena_zalloc(arena, count, sizeof *items);
    Tally__ServingResponse *to = arena_alloc(arena, sizeof *to);

    if (items == NULL || to == NULL) return NULL;
    tally__serving_response__init(to);
    to->next = text_of(result->next);
    to->size = result->size;
    to->items = arena_zalloc(arena, count, sizeof *to->items);
    if (to->items == NULL) return NULL;
    to->n_items = count;
    for (size_t i = 0; i < count; i++) {
        to->items[i] = &items[i];
        if (!fill_item(&result->items[i], arena, &items[i])) return NULL;
    }
    return to;
}

void *rpc_effects_message(const struct tally_effects *effects, struct arena *arena)
{
    const size_t count = effects->items_count;
    Tally__Effect *items = arena_zalloc(arena, count, sizeof *items);
    Tally__Serving *served = arena_zalloc(arena, count, sizeof *served);
    Tally__Effects *to = arena_alloc(arena, sizeof *to);

    if (items == NULL || served == NULL || to == NULL) return NULL;
    tally__effects__init(to);
    to->total = effects->total;
    to->refused = effects->refused;
    to->complete = effects->complete;
    to->items = arena_zalloc(arena, count, sizeof *to->items);
    if (to->items == NULL) return NULL;
    to->n_items = count;
    for (size_t i = 0; i < count; i++) {
        to->items[i] = &items[i];
        tally__effect__init(&items[i]);
        items[i].kind = (uint32_t)effects->items[i].kind;
        items[i].from_ms = effects->items[i].from_ms;
        items[i].item = &served[i];
        if (!fill_item(&effects->items[i].item, arena, &served[i])) return NULL;
    }
    return to;
}

/* ---- reading ---- */

static enum tally_err take_root(ProtobufCBinaryData from, uint8_t to[32],
                                struct tally_diag *diag)
{
    if (from.len != 32)
        return fail(diag, TALLY_E_MALFORMED, "a manifest root must be 32 bytes long");
    memcpy(to, from.data, 32);
    return TALLY_OK;
}

static enum tally_err take_check(const Tally__CheckResponse *from,
                                 struct tally_check_result *to, struct tally_diag *diag)
{
    if (from->answer > CODE_MAX)
        return fail(diag, TALLY_E_MALFORMED, "the response has an answer code above 255");
    *to = (struct tally_check_result){.answer = (enum tally_err)from->answer,
                                      .why = from->why,
                                      .warning = from->warning,
                                      .environment = from->environment,
                                      .version = from->version,
                                      .index = from->index,
                                      .time_ms = from->time_ms,
                                      .policy_version = from->policy_version,
                                      .approvers = (const char *const *)from->approvers,
                                      .approvers_count = from->n_approvers,
                                      .size = from->size,
                                      .proof = {from->proof.data, from->proof.len}};
    return take_root(from->manifest_root, to->manifest_root, diag);
}

static enum tally_err take_input(const Tally__AnswerInput *from, struct tally_input *to,
                                 struct tally_diag *diag)
{
    to->subject = from->subject;
    return take_root(from->manifest_root, to->manifest_root, diag);
}

static enum tally_err take_contents(ProtobufCBinaryData from, struct tally_contents *to,
                                    struct tally_diag *diag)
{
    *to = (struct tally_contents){(const void *)from.data, from.len / sizeof *to->keys};
    if (from.len % sizeof *to->keys == 0) return TALLY_OK;
    return fail(diag, TALLY_E_MALFORMED, "a content key must be 32 bytes long");
}

static enum tally_err take_behaviour(ProtobufCBinaryData from, struct tally_hash *to,
                                     struct tally_diag *diag)
{
    if (from.len == sizeof to->bytes) memcpy(to->bytes, from.data, from.len);
    if (from.len == sizeof to->bytes || from.len == 0) return TALLY_OK;
    return fail(diag, TALLY_E_MALFORMED, "a behaviour key must be 32 bytes long");
}

enum tally_err rpc_answer_of_check(const struct tally_check_result *check, struct arena *arena,
                                   struct tally_answer *ret_answer)
{
    struct tally_warning *warning = arena_alloc(arena, sizeof *warning);

    if (warning == NULL) return TALLY_E_NO_MEMORY;
    *warning = (struct tally_warning){.type = "unspecified", .text = check->warning};
    *ret_answer =
        (struct tally_answer){.check = *check,
                              .reason = check->answer == TALLY_OK ? "" : "unspecified",
                              .model = "",
                              .base = {.subject = ""},
                              .warnings = warning,
                              .warnings_count = check->warning[0] == '\0' ? 0 : 1,
                              .same_weights = "",
                              .recipe = "",
                              .hosted = ""};
    return TALLY_OK;
}

enum tally_err rpc_answer_read(const void *message, struct arena *arena,
                               struct tally_answer *ret_answer, struct tally_diag *diag)
{
    const Tally__CheckResponse *from = message;
    struct tally_input *inputs = arena_zalloc(arena, from->n_inputs, sizeof *inputs);
    struct tally_warning *warnings = arena_zalloc(arena, from->n_warnings, sizeof *warnings);
    struct tally_check_result check;
    enum tally_err err = take_check(from, &check, diag);

    if (err != TALLY_OK) return err;
    if (from->as_of_ms == 0) return rpc_answer_of_check(&check, arena, ret_answer);
    if (inputs == NULL || warnings == NULL) return TALLY_E_NO_MEMORY;
    *ret_answer = (struct tally_answer){.check = check,
                                        .reason = from->reason,
                                        .as_of_ms = from->as_of_ms,
                                        .valid_until_ms = from->valid_until_ms,
                                        .model = from->model,
                                        .base = {.subject = ""},
                                        .inputs = inputs,
                                        .inputs_count = from->n_inputs,
                                        .warnings = warnings,
                                        .warnings_count = from->n_warnings,
                                        .same_weights = from->same_weights,
                                        .recipe = from->recipe,
                                        .hosted = from->hosted};
    for (size_t i = 0; i < from->n_warnings; i++)
        warnings[i] = (struct tally_warning){from->warnings[i]->type, from->warnings[i]->text,
                                             from->warnings[i]->index};
    err = take_contents(from->contents, &ret_answer->contents, diag);
    if (err == TALLY_OK)
        err = take_contents(from->base_contents, &ret_answer->base_contents, diag);
    if (err == TALLY_OK) err = take_behaviour(from->behaviour, &ret_answer->behaviour, diag);
    if (err == TALLY_OK && from->base_model != NULL)
        err = take_input(from->base_model, &ret_answer->base, diag);
    for (size_t i = 0; i < from->n_inputs && err == TALLY_OK; i++)
        err = take_input(from->inputs[i], &inputs[i], diag);
    return err;
}

/* *ret_answer stays NULL if the message is absent. */
static enum tally_err take_answer(const Tally__CheckResponse *from, struct arena *arena,
                                  const struct tally_answer **ret_answer,
                                  struct tally_diag *diag)
{
    if (from == NULL) return TALLY_OK;
    struct tally_answer *answer = arena_alloc(arena, sizeof *answer);

    *ret_answer = answer;
    return answer == NULL ? TALLY_E_NO_MEMORY : rpc_answer_read(from, arena, answer, diag);
}

static enum tally_err take_item(const Tally__Serving *from, struct arena *arena,
                                struct tally_serving *to, struct tally_diag *diag)
{
    *to = (struct tally_serving){.how = (enum tally_serving_how)from->how,
                                 .subject = from->subject,
                                 .name = from->name,
                                 .environment = from->environment,
                                 .version = from->version,
                                 .index = from->index,
                                 .time_ms = from->time_ms};
    enum tally_err err = take_root(from->manifest_root, to->manifest_root, diag);

    if (err == TALLY_OK) err = take_answer(from->answer, arena, &to->answer, diag);
    return err == TALLY_OK ? take_answer(from->next_answer, arena, &to->next_answer, diag)
                           : err;
}

enum tally_err rpc_serving_read(const void *message, struct arena *arena,
                                struct tally_serving_result *ret_result,
                                struct tally_diag *diag)
{
    const Tally__ServingResponse *from = message;
    struct tally_serving *items = arena_zalloc(arena, from->n_items, sizeof *items);
    enum tally_err err = items == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (size_t i = 0; i < from->n_items && err == TALLY_OK; i++)
        err = take_item(from->items[i], arena, &items[i], diag);
    *ret_result = (struct tally_serving_result){
        .items = items, .items_count = from->n_items, .next = from->next, .size = from->size};
    return err;
}

static bool has_its_answers(const Tally__Effect *effect)
{
    const Tally__Serving *item = effect->item;

    return item != NULL && (item->answer == NULL) == (effect->kind == TALLY_EFFECT_STARTS) &&
           (item->next_answer == NULL) == (effect->kind == TALLY_EFFECT_STOPS);
}

enum tally_err rpc_effects_read(const void *message, struct arena *arena,
                                const struct tally_effects **ret_effects,
                                struct tally_diag *diag)
{
    const Tally__Effects *from = message;
    struct tally_effects *to = arena_alloc(arena, sizeof *to);
    struct tally_effect *items = arena_zalloc(arena, from->n_items, sizeof *items);
    enum tally_err err = TALLY_OK;

    if (to == NULL || items == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < from->n_items && err == TALLY_OK; i++) {
        if (!has_its_answers(from->items[i]) || from->total <= i)
            return fail(diag, TALLY_E_MALFORMED,
                        "an effect in the response lacks an answer or is not counted");
        items[i].kind = (enum tally_effect_kind)from->items[i]->kind;
        items[i].from_ms = from->items[i]->from_ms;
        err = take_item(from->items[i]->item, arena, &items[i].item, diag);
    }
    *to = (struct tally_effects){.items = items,
                                 .items_count = from->n_items,
                                 .total = from->total,
                                 .refused = from->refused,
                                 .complete = from->complete != 0};
    *ret_effects = to;
    return err;
}
