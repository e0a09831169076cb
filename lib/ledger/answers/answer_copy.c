#include "ledger/answers/answer_copy.h"

#include "governance/state/entry.h"

_Static_assert(sizeof(struct tally_answer) ==
                   offsetof(struct tally_answer, hosted) + sizeof(const char *),
               "answer_copy() must copy whatever a new member of an answer points to");

const char *answer_copy_text(struct answer_copier *copier, const char *text)
{
    const struct bytes copy = arena_copy(copier->arena, text_bytes(text));

    copier->no_memory |= copy.data == NULL;
    return copy.data == NULL ? "" : (const char *)copy.data;
}

const struct tally_answer *answer_copy(struct answer_copier *copier,
                                       const struct tally_answer *from)
{
    struct arena *arena = copier->arena;
    struct tally_answer *to = arena_alloc(arena, sizeof *to);
    const char **approvers =
        arena_zalloc(arena, from->check.approvers_count, sizeof *approvers);
    struct tally_input *inputs = arena_zalloc(arena, from->inputs_count, sizeof *inputs);
    struct tally_warning *warnings =
        arena_zalloc(arena, from->warnings_count, sizeof *warnings);

    if (to == NULL || approvers == NULL || inputs == NULL || warnings == NULL) {
        copier->no_memory = true;
        return NULL;
    }
    for (size_t i = 0; i < from->check.approvers_count; i++)
        approvers[i] = answer_copy_text(copier, from->check.approvers[i]);
    for (size_t i = 0; i < from->inputs_count; i++) {
        inputs[i] = from->inputs[i];
        inputs[i].subject = answer_copy_text(copier, inputs[i].subject);
    }
    for (size_t i = 0; i < from->warnings_count; i++)
        warnings[i] = (struct tally_warning){answer_copy_text(copier, from->warnings[i].type),
                                             answer_copy_text(copier, from->warnings[i].text),
                                             from->warnings[i].index};
    *to = *from;
    to->check.approvers = approvers;
    to->check.proof = (struct tally_bytes){0};
    to->inputs = inputs;
    to->warnings = warnings;
    to->contents = to->base_contents = (struct tally_contents){.count = 0};
    to->behaviour = (struct tally_hash){{0}};
    const char **const texts[] = {
        &to->check.why, &to->check.warning, &to->check.environment, &to->check.version,
        &to->reason,    &to->model,         &to->base.subject,      &to->same_weights,
        &to->recipe,    &to->hosted};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        *texts[i] = answer_copy_text(copier, *texts[i]);
    return to;
}
