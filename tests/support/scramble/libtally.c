/* Scrambles error messages, eligibility answers, and the sentences in a node's responses. */
#include <protobuf-c/protobuf-c.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/text/text.h"
#include "client/rpc/proto.h"
#include "crypto/hash.h"
#include "governance/eligibility/eligibility.h"
#include "rpc.pb-c.h"
#include "support/scramble/scramble.h"

/* ---- sentences ---- */

enum { LETTERS_COUNT = SCRAMBLE_SIZE - 3 };
static const char letters[] = "bcdfghjklmnpqrst";

const char *scramble(const char *sentence, char ret_text[SCRAMBLE_SIZE])
{
    struct tally_hash hash;

    if (sentence == NULL || sentence[0] == '\0') return sentence;
    if (sentence[0] == '~' && strspn(sentence + 1, letters) == LETTERS_COUNT &&
        strcmp(sentence + 1 + LETTERS_COUNT, "~") == 0)
        return sentence;
    hash_sha256(sentence, strlen(sentence), &hash);
    ret_text[0] = '~';
    for (size_t i = 0; i < LETTERS_COUNT; i++) ret_text[1 + i] = letters[hash.bytes[i] % 16];
    memcpy(ret_text + 1 + LETTERS_COUNT, "~", sizeof "~");
    return ret_text;
}

void scramble_in(struct arena *arena, const char *const *sentence)
{
    char text[SCRAMBLE_SIZE];

    if (scramble(*sentence, text) != text) return;
    const char *copy = arena_strdup(arena, text);

    ASSERT(copy != NULL);
    *(const char **)sentence = copy;
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker chooses these names */
__typeof__(tally_diag_set) __real_tally_diag_set, __wrap_tally_diag_set;
__typeof__(eligibility_answer) __real_eligibility_answer, __wrap_eligibility_answer;
__typeof__(eligibility_review) __real_eligibility_review, __wrap_eligibility_review;
__typeof__(eligibility_obstacle_find) __real_eligibility_obstacle_find,
    __wrap_eligibility_obstacle_find;
__typeof__(proto_encode) __real_proto_encode, __wrap_proto_encode;

/* ---- error messages ---- */

__attribute__((format(printf, 2, 3))) void __wrap_tally_diag_set(struct tally_diag *diag,
                                                                 const char *format, ...)
{
    char message[sizeof diag->text], text[SCRAMBLE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    __real_tally_diag_set(diag, "%s", scramble(message, text));
}

/* ---- answers ---- */

enum tally_err __wrap_eligibility_answer(const struct entries *entries,
                                         const struct eligibility_question *asked,
                                         struct eligibility *ret_eligibility)
{
    const struct tally_answer *answer = &ret_eligibility->answer;
    const enum tally_err err = __real_eligibility_answer(entries, asked, ret_eligibility);

    if (err != TALLY_OK) return err;
    scramble_in(entries->arena, &answer->check.why);
    scramble_in(entries->arena, &answer->check.warning);
    for (size_t i = 0; i < answer->warnings_count; i++)
        scramble_in(entries->arena, &answer->warnings[i].text);
    return TALLY_OK;
}

enum tally_err __wrap_eligibility_review(const struct entries *entries, const char *version,
                                         struct bytes environment, uint64_t time_ms,
                                         const struct tally_warning **ret_warnings,
                                         const struct tally_cause **ret_causes,
                                         size_t *ret_count)
{
    const enum tally_err err = __real_eligibility_review(entries, version, environment, time_ms,
                                                         ret_warnings, ret_causes, ret_count);

    for (size_t i = 0; err == TALLY_OK && i < *ret_count; i++)
        scramble_in(entries->arena, &(*ret_warnings)[i].text);
    return err;
}

enum tally_err __wrap_eligibility_obstacle_find(const struct entries *entries,
                                                const char *version, uint64_t time_ms,
                                                struct obstacle *ret_obstacle)
{
    const enum tally_err err =
        __real_eligibility_obstacle_find(entries, version, time_ms, ret_obstacle);

    if (err == TALLY_OK) scramble_in(entries->arena, &ret_obstacle->text);
    return err;
}

/* ---- responses ---- */

/* The string fields of proto/rpc.proto that hold sentences. */
static const char sentence_fields[] =
    "detail lacks lost message note remarks stuck text trouble warning warning_text why ";

/* NOLINTNEXTLINE(misc-no-recursion): no message of the schema contains itself */
static void scramble_message(struct arena *arena, const ProtobufCMessage *message)
{
    const char *base = (const char *)message;

    for (unsigned f = 0; message != NULL && f < message->descriptor->n_fields; f++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[f];
        const void *quantifier = base + field->quantifier_offset, *items = base + field->offset;
        size_t count = 1;

        if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
            *(const uint32_t *)quantifier != field->id)
            continue;
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            count = *(const size_t *)quantifier;
            items = *(const void *const *)items;
        }
        for (size_t i = 0; i < count; i++) {
            if (field->type == PROTOBUF_C_TYPE_MESSAGE)
                scramble_message(arena, ((const ProtobufCMessage *const *)items)[i]);
            else if (field->type == PROTOBUF_C_TYPE_STRING &&
                     text_word_in(sentence_fields, field->name, strlen(field->name)))
                scramble_in(arena, (const char *const *)items + i);
        }
    }
}

/* The caller has built the message for this call alone, so it can be changed in place. */
enum tally_err __wrap_proto_encode(const void *message, size_t size_max,
                                   struct buffer **ret_bytes, struct tally_diag *diag)
{
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err != TALLY_OK) return err;
    if (((const ProtobufCMessage *)message)->descriptor == &tally__response__descriptor)
        scramble_message(arena, message);
    err = __real_proto_encode(message, size_max, ret_bytes, diag);
    arena_close(arena);
    return err;
}
/* NOLINTEND(bugprone-reserved-identifier) */
