#include "governance/rules/tentative.h"

#include "governance/state/key_text.h"
#include "governance/state/subject.h"

/* While a block is applied, only subject() has the current state of a subject. */
static enum tally_err get_subject(const struct entries *state, const struct entry_key *key,
                                  struct arena *arena, struct bytes *ret_value,
                                  struct tally_diag *diag)
{
    uint8_t value[SUBJECT_STATE_SIZE_MAX];
    struct subject_state subject;
    bool found = false;
    const enum tally_err err = state->subject(state->context, key, &found, &subject, diag);

    if (err != TALLY_OK || !found) return err;
    *ret_value = arena_copy(arena, bytes_of(value, subject_state_encode(&subject, value)));
    return ret_value->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err get(void *context, const struct entry_key *key, struct arena *arena,
                          struct bytes *ret_value, struct tally_diag *diag)
{
    const struct tentative *tentative = context;
    const struct entries *state = tentative->state;
    char text[KEY_TEXT_SIZE];
    const struct bytes *written = MAP_GET(&tentative->writes, key_text(key, text));

    if (written != NULL) {
        *ret_value = arena_copy(arena, *written);
        return ret_value->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    }
    if (state->subject != NULL && key->family == ENTRY_STATE && key->data[0] == 's')
        return get_subject(state, key, arena, ret_value, diag);
    return state->get(state->context, key, arena, ret_value, diag);
}

static enum tally_err put(void *context, const struct entry_key *key, struct bytes value)
{
    struct tentative *tentative = context;
    struct arena *arena = tentative->state->arena;
    char text[KEY_TEXT_SIZE];
    struct bytes *written = MAP_PUT(arena, &tentative->writes, key_text(key, text));

    if (written == NULL) return TALLY_E_NO_MEMORY;
    *written = arena_copy(arena, value);
    return written->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

struct entries tentative_entries(struct tentative *tentative)
{
    return (struct entries){.get = get,
                            .put = put,
                            .context = tentative,
                            .arena = tentative->state->arena,
                            .diag = tentative->state->diag};
}
