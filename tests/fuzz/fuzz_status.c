/* Any bytes as what a status proof shows, asked what they seem to be about: from whatever
 * entries there are comes an answer or an error, in the time of a few thousand of them. Who
 * checks a proof looks at its signatures first; here they keep nobody away. */
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "formats/record/proof_extra.h"
#include "formats/record/record.h"
#include "governance/proof/status.h"
#include "governance/state/shown.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { ARENA_SIZE_MAX = 16 * 1024 * 1024, ROOT_AT = 2 };

/* The question whose answer is looked up first: which version has these bytes there? */
static bool find_question(const struct status_notes *notes,
                          struct eligibility_question *question)
{
    for (uint32_t i = 0; i < notes->count; i++) {
        const struct bytes key = notes->items[i].key;

        if (key.data[0] != 'x' || key.data[1] != 0) continue;
        memcpy(question->root.bytes, key.data + ROOT_AT, sizeof question->root.bytes);
        question->environment = bytes_of(key.data + ROOT_AT + TALLY_HASH_BYTES,
                                         key.size - ROOT_AT - TALLY_HASH_BYTES);
        return question->environment.size <= LIMIT_NAME_SIZE;
    }
    return false;
}

static void answer(struct status_notes *notes, struct arena *arena)
{
    struct eligibility_question question = {.time_ms = UINT64_C(1790000000000)};
    struct status_answer *answer = arena_zalloc(arena, 1, sizeof *answer);
    struct tally_diag diag = {""};
    const struct entries entries = status_entries(notes, arena, &diag);

    ASSERT(answer != NULL);
    if (!find_question(notes, &question) ||
        status_find(&entries, &question, answer) != TALLY_OK)
        return;
    const struct tally_answer *found = &answer->eligibility.answer;
    ASSERT((found->check.answer == TALLY_OK) == (found->reason[0] == '\0'));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct status_notes notes = {.from = NULL};
    struct arena *arena = NULL;
    struct proof_extra extra;
    struct record record;

    ASSERT(arena_open(ARENA_SIZE_MAX, &arena) == TALLY_OK);
    if (proof_extra_decode(bytes_of(data, size), arena, &extra, NULL) == TALLY_OK) {
        for (uint32_t i = 0; i < extra.shown_count; i++)
            if (shown(extra.shown[i].key))
                ASSERT(status_notes_add(&notes, extra.shown[i], arena) == TALLY_OK);
        if (notes.count > 0 && record_decode(extra.record, arena, &record, NULL) == TALLY_OK)
            (void)state_tree_verify(&record.state.map_root, status_leaves(&notes, arena),
                                    notes.count, extra.map_proof);
        answer(&notes, arena);
    }
    arena_close(arena);
    return 0;
}
