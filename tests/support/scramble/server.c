/* Scrambles the sentences in the JSON of the HTTP API and the console, and those of a review
 * that `tally` computes from a mirror. */
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "ledger/answers/approvals.h"
#include "server/api/call.h"
#include "support/scramble/scramble.h"

/* The keys whose strings, or lists of strings, are sentences. */
static const char sentence_keys[] = "detail details lacks lost note notes policy_lacks remarks "
                                    "remedy stuck trouble warning warnings why ";
/* The lists in whose items `text` is a sentence. Elsewhere it can be a document. */
static const char sentence_lists[] =
    "cautions causes concerns demands failed_rules remarks requirements warnings ";

static bool is_one_of(const char *words, const char *word)
{
    return text_word_in(words, word, strlen(word));
}

/* `key` is that of the value or of its list, and `outer` that of the enclosing object. */
/* NOLINTNEXTLINE(misc-no-recursion): the depth is that of the server's own responses */
static void scramble_json(json_t *value, const char *key, const char *outer)
{
    char text[SCRAMBLE_SIZE];
    const char *name;
    json_t *member;

    if (json_is_string(value) &&
        (is_one_of(sentence_keys, key) ||
         (strcmp(key, "text") == 0 && is_one_of(sentence_lists, outer))))
        (void)json_string_set(value, scramble(json_string_value(value), text));
    for (size_t i = 0; i < json_array_size(value); i++)
        scramble_json(json_array_get(value, i), key, outer);
    json_object_foreach(value, name, member) scramble_json(member, name, key);
}

/* Releases the object, and returns a scrambled copy, because a cache may share its parts. */
static json_t *scrambled(json_t *object)
{
    json_t *copy = json_deep_copy(object);

    json_decref(object);
    scramble_json(copy, "response", "response");
    return copy;
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker chooses these names */
__typeof__(call_json) __real_call_json, __wrap_call_json;
__typeof__(call_result) __real_call_result, __wrap_call_result;
__typeof__(call_problem) __real_call_problem, __wrap_call_problem;
__typeof__(call_refuse) __real_call_refuse, __wrap_call_refuse;
__typeof__(ledger_approvals_replayed) __real_ledger_approvals_replayed,
    __wrap_ledger_approvals_replayed;

enum tally_err __wrap_call_json(struct call *call, json_t *object)
{
    return __real_call_json(call, scrambled(object));
}

enum tally_err __wrap_call_result(struct call *call, enum tally_err err, json_t *object)
{
    return __real_call_result(call, err, scrambled(object));
}

enum tally_err __wrap_call_problem(struct call *call, unsigned status, enum tally_err err,
                                   json_t *members)
{
    return __real_call_problem(call, status, err, scrambled(members));
}

__attribute__((format(printf, 3, 4))) enum tally_err __wrap_call_refuse(struct call *call,
                                                                        unsigned status,
                                                                        const char *format, ...)
{
    char message[sizeof call->diag.text], text[SCRAMBLE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    return __real_call_refuse(call, status, "%s", scramble(message, text));
}

enum tally_err __wrap_ledger_approvals_replayed(
    struct store *store, const struct approvals_replayed *replayed, struct arena *arena,
    const struct tally_approvals_query *query, uint64_t now_ms,
    struct tally_approvals_result *ret_result, struct tally_diag *diag)
{
    const enum tally_err err = __real_ledger_approvals_replayed(store, replayed, arena, query,
                                                                now_ms, ret_result, diag);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < ret_result->approvals_count; i++) {
        const struct tally_approval *approval = &ret_result->approvals[i];

        scramble_in(arena, &approval->stuck);
        for (size_t k = 0; k < approval->votes_count; k++)
            scramble_in(arena, &approval->votes[k].lost);
        for (size_t k = 0; k < approval->demands_count; k++) {
            scramble_in(arena, &approval->demands[k].text);
            scramble_in(arena, &approval->demands[k].lacks);
            scramble_in(arena, &ret_result->demand_facts[i][k].warning_text);
        }
    }
    for (size_t i = 0; i < ret_result->judged_count; i++)
        scramble_in(arena, &ret_result->judged[i].note);
    return TALLY_OK;
}
/* NOLINTEND(bugprone-reserved-identifier) */
