#include <stdio.h>

#include "base/assert.h"
#include "governance/eligibility/legacy/legacy.h"
#include "governance/policy/policy.h"

enum tally_err legacy_code(enum legacy_answer answer)
{
    static const enum tally_err codes[LEGACY_ANSWERS] = {
        [LEGACY_APPROVED] = TALLY_OK,
        [LEGACY_UNKNOWN] = TALLY_E_ABSENT,
        [LEGACY_REVOKED] = TALLY_E_REVOKED,
        [LEGACY_QUARANTINED] = TALLY_E_BLOCKED,
        [LEGACY_TAINTED] = TALLY_E_BLOCKED,
        [LEGACY_DATA] = TALLY_E_WITHDRAWN,
        [LEGACY_FAILED] = TALLY_E_FAILED,
        [LEGACY_RETRACTED] = TALLY_E_FAILED,
        [LEGACY_ENDED] = TALLY_E_NOT_APPROVED,
        [LEGACY_NOT_HERE] = TALLY_E_NOT_APPROVED,
        [LEGACY_COMPROMISED] = TALLY_E_IN_DOUBT,
    };

    return codes[answer];
}

void legacy_text(const struct legacy_result *legacy_result, char ret_text[LEGACY_TEXT_SIZE])
{
    const char *version = legacy_result->version == NULL ? "" : legacy_result->version;
    char cause[2 * sizeof legacy_result->cause.bytes + 1];

    bytes_hex(legacy_result->cause.bytes, sizeof legacy_result->cause.bytes, cause);
#define PUT(...) (void)snprintf(ret_text, LEGACY_TEXT_SIZE, __VA_ARGS__)
    switch (legacy_result->answer) {
    case LEGACY_APPROVED:
        PUT("approved as %s", version);
        return;
    case LEGACY_UNKNOWN:
        PUT("this artifact was never registered as a version");
        return;
    case LEGACY_REVOKED:
        PUT("this artifact is revoked");
        return;
    case LEGACY_QUARANTINED:
        PUT("this artifact is in quarantine");
        return;
    case LEGACY_TAINTED:
        PUT("this artifact is built from a revoked input: %s", cause);
        return;
    case LEGACY_DATA:
        PUT("this artifact was trained on data that are withdrawn or in quarantine: %s", cause);
        return;
    case LEGACY_FAILED:
        PUT("the newest %s test failed%s%.*s",
            policy_word_text(POLICY_WORD_EVIDENCE, legacy_result->result.kind),
            legacy_result->result.suite.size > 0 ? ": " : "",
            (int)legacy_result->result.suite.size,
            (const char *)legacy_result->result.suite.data);
        return;
    case LEGACY_RETRACTED:
        PUT("a %s test that the approvers relied on was retracted",
            policy_word_text(POLICY_WORD_EVIDENCE, legacy_result->result.kind));
        return;
    case LEGACY_ENDED:
        PUT("%s is retired", version);
        return;
    case LEGACY_NOT_HERE:
        PUT("not approved for this environment%s%s", version[0] == '\0' ? "" : " as ", version);
        return;
    case LEGACY_COMPROMISED:
        PUT("a vote for %s was signed with a compromised key", version);
        return;
    case LEGACY_ANSWERS:
        break;
    }
#undef PUT
    UNREACHABLE("enum standing_answer");
}

static const char *text_in(struct arena *arena, struct bytes text)
{
    const struct bytes copy = arena_copy(arena, text);

    return copy.data == NULL ? "" : (const char *)copy.data;
}

enum tally_err legacy_to_answer(const struct entries *entries,
                                const struct legacy_question *question,
                                const struct legacy_result *legacy_result,
                                struct tally_check_result *to)
{
    const char **approvers =
        arena_alloc(entries->arena, legacy_result->approvers_count * sizeof *approvers);
    char why[LEGACY_TEXT_SIZE];

    if (approvers == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < legacy_result->approvers_count; i++)
        approvers[i] = text_in(entries->arena, legacy_result->approvers[i]);
    legacy_text(legacy_result, why);
    *to = (struct tally_check_result){
        .answer = legacy_code(legacy_result->answer),
        .why = text_in(entries->arena, text_bytes(why)),
        .warning = text_in(entries->arena, text_bytes(legacy_result->warning)),
        .environment = text_in(entries->arena, question->environment),
        .version = legacy_result->version == NULL
                       ? ""
                       : text_in(entries->arena, text_bytes(legacy_result->version)),
        .approvers = approvers,
        .approvers_count = legacy_result->approvers_count,
        .index = legacy_result->stage.index,
        .time_ms = legacy_result->stage.time_ms,
        .policy_version = legacy_result->stage.policy};
    memcpy(to->manifest_root, question->root.bytes, sizeof to->manifest_root);
    return TALLY_OK;
}
