#include "client/rpc/rpc_inputs.h"

#include <string.h>

#include "rpc.pb-c.h"

static bool fill_inputs(struct arena *arena, const struct tally_approvals_result *from,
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
    return fill_inputs(arena, from, to) && fill_judged(arena, from, to);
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
        if (from->training[i]->hash.len != sizeof training[i].hash) {
            tally_diag_set(diag, "a hash must be 32 bytes long");
            return TALLY_E_MALFORMED;
        }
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
