#include <stdio.h>

#include "base/assert.h"
#include "governance/eligibility/legacy/legacy.h"
#include "governance/policy/policy.h"

enum tally_err standing_code(enum standing_answer answer)
{
    static const enum tally_err codes[STANDING_ANSWERS] = {
        [STANDING_APPROVED] = TALLY_OK,          [STANDING_UNKNOWN] = TALLY_E_ABSENT,
        [STANDING_REVOKED] = TALLY_E_REVOKED,    [STANDING_QUARANTINED] = TALLY_E_BLOCKED,
        [STANDING_TAINTED] = TALLY_E_BLOCKED,    [STANDING_DATA] = TALLY_E_WITHDRAWN,
        [STANDING_FAILED] = TALLY_E_FAILED,      [STANDING_RETRACTED] = TALLY_E_FAILED,
        [STANDING_ENDED] = TALLY_E_NOT_APPROVED, [STANDING_NOT_HERE] = TALLY_E_NOT_APPROVED,
        [STANDING_IN_DOUBT] = TALLY_E_IN_DOUBT,
    };

    return codes[answer];
}

void standing_text(const struct standing *standing, char ret_text[STANDING_TEXT_SIZE])
{
    const char *version = standing->version == NULL ? "" : standing->version;
    char cause[2 * sizeof standing->cause.bytes + 1];

    bytes_hex(standing->cause.bytes, sizeof standing->cause.bytes, cause);
#define PUT(...) (void)snprintf(ret_text, STANDING_TEXT_SIZE, __VA_ARGS__)
    switch (standing->answer) {
    case STANDING_APPROVED:
        PUT("approved as %s", version);
        return;
    case STANDING_UNKNOWN:
        PUT("this artifact was never registered as a version");
        return;
    case STANDING_REVOKED:
        PUT("this artifact is revoked");
        return;
    case STANDING_QUARANTINED:
        PUT("this artifact is in quarantine");
        return;
    case STANDING_TAINTED:
        PUT("this artifact is built from a revoked input: %s", cause);
        return;
    case STANDING_DATA:
        PUT("this artifact was trained on data that are withdrawn or in quarantine: %s", cause);
        return;
    case STANDING_FAILED:
        PUT("the newest %s test failed%s%.*s",
            policy_word_text(POLICY_WORD_EVIDENCE, standing->result.kind),
            standing->result.suite.size > 0 ? ": " : "", (int)standing->result.suite.size,
            (const char *)standing->result.suite.data);
        return;
    case STANDING_RETRACTED:
        PUT("a %s test that the approvers relied on was retracted",
            policy_word_text(POLICY_WORD_EVIDENCE, standing->result.kind));
        return;
    case STANDING_ENDED:
        PUT("%s is retired", version);
        return;
    case STANDING_NOT_HERE:
        PUT("not approved for this environment%s%s", version[0] == '\0' ? "" : " as ", version);
        return;
    case STANDING_IN_DOUBT:
        PUT("a vote for %s was signed with a compromised key", version);
        return;
    case STANDING_ANSWERS:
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

enum tally_err standing_tell(const struct entries *entries,
                             const struct standing_question *question,
                             const struct standing *standing, struct tally_check_result *to)
{
    const char **approvers =
        arena_alloc(entries->arena, standing->approvers_count * sizeof *approvers);
    char why[STANDING_TEXT_SIZE];

    if (approvers == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < standing->approvers_count; i++)
        approvers[i] = text_in(entries->arena, standing->approvers[i]);
    standing_text(standing, why);
    *to = (struct tally_check_result){
        .answer = standing_code(standing->answer),
        .why = text_in(entries->arena, text_bytes(why)),
        .warning = text_in(entries->arena, text_bytes(standing->warning)),
        .environment = text_in(entries->arena, question->environment),
        .version = standing->version == NULL
                       ? ""
                       : text_in(entries->arena, text_bytes(standing->version)),
        .approvers = approvers,
        .approvers_count = standing->approvers_count,
        .index = standing->stage.index,
        .time_ms = standing->stage.time_ms,
        .policy_version = standing->stage.policy};
    memcpy(to->manifest_root, question->root.bytes, sizeof to->manifest_root);
    return TALLY_OK;
}
