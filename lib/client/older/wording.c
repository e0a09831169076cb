#include "client/older/wording.h"

#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/text/duration.h"
#include "base/text/moment.h"
#include "base/text/text.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/miss_phrases.h"
#include "governance/eligibility/cause.h"
#include "governance/eligibility/notice.h"

/* Returns what follows the last occurrence of a phrase, or NULL. Users' text, such as the name
 * of a metric, comes before the phrases that are searched for in this way. */
static const char *after_last(const char *text, const char *phrase)
{
    const char *found = NULL;

    while ((text = strstr(text, phrase)) != NULL) found = text += strlen(phrase);
    return found;
}

/* ---- answers up to release 0.7 ---- */

/* Returns the index of the record that a text about a finding names, or 0. */
static uint64_t record_in(const char *text)
{
    const char *record = after_last(text, " (record ");

    return record == NULL ? 0 : strtoull(record, NULL, 10);
}

bool wording_is_withdrawal(enum tally_err code, const char *why)
{
    /* The second text is that of a withdrawal that only a question's weight digests reveal. */
    return code == TALLY_E_NOT_APPROVED &&
           (strstr(why, "not approved for this environment: the approval of ") != NULL ||
            strstr(why, " was withdrawn (record ") != NULL);
}

/* Returns the subject with which `text` begins, or "". Returns NULL without memory. */
static const char *subject_at(struct arena *arena, const char *text)
{
    const size_t size = text == NULL ? 0 : strcspn(text, " ,;)");

    if (size == 0 || memchr(text, '/', size) == NULL) return "";
    return arena_printf(arena, "%.*s", (int)size, text);
}

/* Returns the time that follows a phrase, in milliseconds since 1970; or 0. */
static uint64_t time_after_phrase(const char *text, const char *phrase)
{
    const char *at = after_last(text, phrase);
    char moment[sizeof "2026-03-01 12:00:05"] = "";
    uint64_t time_ms = 0;

    if (at != NULL) memcpy(moment, at, strnlen(at, sizeof moment - 1));
    return moment_parse(moment, &time_ms) ? time_ms : 0;
}

static uint64_t deadline_in(const char *text)
{
    static const char *const phrases[] = {" expired at ", "; the grace period ended at ",
                                          "the artifact may run only until "};
    uint64_t time_ms = 0;

    for (size_t i = 0; i < sizeof phrases / sizeof *phrases && time_ms == 0; i++)
        time_ms = time_after_phrase(text, phrases[i]);
    return time_ms;
}

/* Where a text names the subject of its record, or NULL. */
static const char *find_subject(const char *kind, const char *text)
{
    const char *about = after_last(text, ", about ");
    const char *covering = after_last(text, " was withdrawn with that of ");

    /* These two warnings quote the text of a no, which is about another record. */
    if (text_same(kind, "next_level")) return NULL;
    if (text_same(kind, "stopped_application")) return after_last(text, "the caller may be ");
    if (about != NULL) return about;
    if (covering != NULL) return covering;
    if (text_same(kind, CAUSE_APPROVAL_WITHDRAWN)) return after_last(text, "the approval of ");
    if (text_same(kind, "monitoring_breach")) return after_last(text, "monitoring of ");
    if (text_same(kind, "rejected")) return after_last(text, " rejected ");
    return text_same(kind, "untraced") || strstr(text, " (record ") != NULL ? text : NULL;
}

static enum tally_err read_cause(struct arena *arena, const char *kind, const char *text,
                                 struct tally_cause *ret_cause)
{
    struct tally_cause cause = cause_of_kind(kind);

    cause.record = record_in(text);
    cause.deadline_ms = deadline_in(text);
    cause.subject = subject_at(arena, find_subject(kind, text));
    cause.runs_on = subject_at(arena, after_last(text, "; this version runs on "));
    if (cause.subject == NULL || cause.runs_on == NULL) return TALLY_E_NO_MEMORY;
    *ret_cause = cause;
    return TALLY_OK;
}

enum tally_err wording_read_causes(struct arena *arena, struct tally_answer *answer)
{
    const struct tally_check_result *check = &answer->check;
    struct tally_cause *causes = arena_zalloc(arena, answer->warnings_count, sizeof *causes);
    enum tally_err err = causes == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (size_t i = 0; i < answer->warnings_count && err == TALLY_OK; i++) {
        const struct tally_warning *warning = &answer->warnings[i];

        err = read_cause(arena, warning->type, warning->text, &causes[i]);
        causes[i].record = warning->index;
        /* Other warnings can quote the deadline of a no. */
        if (!text_same(warning->type, "data_withdrawal")) causes[i].deadline_ms = 0;
    }
    if (err != TALLY_OK) return err;
    answer->warning_causes = causes;
    if (check->answer == TALLY_OK) {
        answer->cause = cause_of_kind("");
    } else if (check->answer == TALLY_E_WARNING && answer->warnings_count > 0) {
        answer->cause = cause_of_strict(&causes[0]);
    } else {
        const bool is_withdrawal = wording_is_withdrawal(check->answer, check->why);

        err = read_cause(arena, is_withdrawal ? CAUSE_APPROVAL_WITHDRAWN : answer->reason,
                         check->why, &answer->cause);
    }
    return err;
}

/* ---- dry runs ---- */

static bool has(const char *text, const char *phrase)
{
    return strstr(text, phrase) != NULL;
}

static const char *after_word(const char *text)
{
    return text + strcspn(text, " ");
}

static const char *after_number(const char *text)
{
    return text + strspn(text, "0123456789");
}

static bool is_request_change(const char *remark)
{
    static const char *const starts[] = {
        "the event ends the open request of ",
        "when the policy takes effect, it ends the open request of ",
        "the event takes a vote from the open request of ",
        "the event ends the finding that blocked the open request of ",
        "the event will later block the open request of ",
        "the event blocks the open request of ",
        "after this event, the open request of "};

    for (size_t i = 0; i < COUNT(starts); i++)
        if (text_begins(remark, starts[i])) return true;
    return false;
}

static bool says_incomplete(const char *remark)
{
    return text_begins(remark, "the event may change more, ") ||
           text_begins(remark, "the node could not determine whether the event ") ||
           text_begins(after_number(remark), " more remarks are left out");
}

static struct tally_remark_facts facts_of_remark(const char *remark)
{
    struct tally_remark_facts facts = {.kind = REMARK_ADVICE, .subject = "", .environment = ""};

    if (text_begins(remark, "the event changes ")) {
        facts.kind = REMARK_CLAIM_CHANGE;
    } else if (text_begins(remark, "the policy still requires ")) {
        facts.kind = has(remark, " requires a wait of ") ? REMARK_WAIT : REMARK_REQUIREMENT;
    } else if (text_begins(after_word(remark), " is approved for ")) {
        facts.kind = REMARK_APPROVAL_CHANGE;
        facts.stops = has(remark, " it may not run there: ");
    } else if (is_request_change(remark)) {
        facts.kind = REMARK_REQUEST_CHANGE;
        facts.stops = has(remark, " ends the open request of ");
    } else if (text_begins(after_number(remark), " more change")) {
        facts.kind = REMARK_UNLISTED_CHANGES;
        facts.stops = true;
    } else {
        facts.stops = says_incomplete(remark);
    }
    return facts;
}

/* The words that can follow the name of a policy's rule. */
static const struct sequel {
    const char *words, *kind;
} sequels[] = {
    {": ", WHY_LACK},
    {" would permit it with ", WHY_PERMIT},
    {" applies because ", WHY_CLASS_APPLIES},
    {" does not apply because ", WHY_CLASS_EXCLUDES},
};

/* Returns NULL unless the text begins with a name and one of the sequels. */
static const struct sequel *sequel_of(const char *text)
{
    const size_t name_size = strcspn(text, " :;");

    for (size_t i = 0; i < COUNT(sequels) && name_size > 0; i++)
        if (text_begins(text + name_size, sequels[i].words)) return &sequels[i];
    return NULL;
}

static bool is_miss_part(const char *text)
{
    return text_begins(text, "if it is allowed");
}

/* A part can contain "; " itself, so it ends only where the beginning of another follows. */
static size_t part_size(const char *text)
{
    for (const char *at = strstr(text, "; "); at != NULL; at = strstr(at + 2, "; "))
        if (sequel_of(at + 2) != NULL || is_miss_part(at + 2)) return (size_t)(at - text);
    return strlen(text);
}

static enum tally_err read_part(struct bytes words, struct arena *arena,
                                struct tally_why_part *ret_part)
{
    const char *text = (const char *)arena_copy(arena, words).data;

    if (text == NULL) return TALLY_E_NO_MEMORY;
    const struct sequel *sequel = sequel_of(text);
    struct tally_why_part part = {
        .kind = WHY_BUILT_IN, .text = text, .detail = "", .rule_name = ""};

    if (is_miss_part(text)) {
        part.kind = WHY_MISS;
    } else if (text_begins(text, "the emergency")) {
        part.kind = WHY_EMERGENCY;
    } else if (sequel != NULL) {
        const size_t name_size = strcspn(text, " :;");

        part.kind = sequel->kind;
        part.detail = text + name_size + strlen(sequel->words);
        part.rule_name = (const char *)arena_copy(arena, bytes_of(text, name_size)).data;
    }
    *ret_part = part;
    return part.rule_name == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err split_why(struct tally_ask_result *result, struct arena *arena)
{
    struct tally_why_part *parts = NULL;
    size_t count = 0;

    for (const char *at = result->why; *at != '\0' && count < WHY_PARTS_MAX;) {
        const size_t size = part_size(at);
        struct tally_why_part part;
        enum tally_err err = read_part(bytes_of(at, size), arena, &part);

        if (err == TALLY_OK) err = ARENA_APPEND(arena, parts, count, part);
        if (err != TALLY_OK) return err;
        at += size;
        if (*at != '\0') at += strlen("; ");
    }
    result->why_parts = parts;
    result->why_parts_count = count;
    return TALLY_OK;
}

enum tally_err wording_read_dry_run(struct tally_ask_result *result, struct arena *arena)
{
    struct tally_remark_facts *facts =
        arena_zalloc(arena, result->remarks_count, sizeof *facts);

    if (facts == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < result->remarks_count; i++)
        facts[i] = facts_of_remark(result->remarks[i]);
    result->remark_facts = facts;

    result->miss = MISS_KIND_NONE;
    if (has(result->why, MISS_FAILS)) result->miss = MISS_KIND_FAILURE;
    if (text_begins(result->why, "the ledger " MISS_BREACHES)) result->miss = MISS_KIND_BREACH;
    result->miss_of_approval = result->outcome.allowed && has(result->why, MISS_OF_APPROVAL);
    return result->outcome.allowed ? TALLY_OK : split_why(result, arena);
}

/* ---- requirements ---- */

#define LIFETIME_START "the approval to expire after "

static const char *kind_of_demand(const char *text)
{
    if (text_begins(text, "no finding against")) return DEMAND_FINDING;
    if (text_same(text, "an answer that fits into a status proof")) return DEMAND_PROOF_SIZE;
    if (text_begins(text, LIFETIME_START)) return DEMAND_VALID_FOR;
    if (text_begins(after_number(text), " approval")) return DEMAND_APPROVALS;
    if (text_begins(text, NOTICE_TIER)) return DEMAND_TIER;
    if (text_begins(text, NOTICE_WARNING) && has(text, ": ")) return DEMAND_WARNING;
    return DEMAND_OTHER;
}

/* Reads the "1 of 2 found" at the beginning of a shortfall. */
static bool read_count(const char *lacks, struct tally_demand_facts *facts)
{
    const char *of = after_number(lacks);

    if (of == lacks || !text_begins(of, " of ")) return false;
    const char *needed = of + strlen(" of ");

    if (!text_begins(after_number(needed), " found")) return false;
    facts->found = (uint32_t)strtoul(lacks, NULL, 10);
    facts->needed = (uint32_t)strtoul(needed, NULL, 10);
    return true;
}

static void read_lack(const char *lacks, struct tally_demand_facts *facts)
{
    if (lacks[0] == '\0') return;
    facts->by_class = has(lacks, "; it is required because ");
    if (text_same(facts->kind, DEMAND_APPROVALS) && read_count(lacks, facts))
        facts->lack = LACK_COUNT;
    else if (text_begins(lacks, "there is no approval request"))
        facts->lack = LACK_REQUEST;
    else if (text_begins(lacks, "in suite "))
        facts->lack = LACK_THRESHOLD;
    else
        facts->lack = LACK_OTHER;
}

static enum tally_err read_warning(const char *notice, struct arena *arena,
                                   struct tally_demand_facts *facts)
{
    const char *start = notice + strlen(NOTICE_WARNING), *colon = strstr(start, ": ");
    const char *type = arena_printf(arena, "%.*s", (int)(colon - start), start);
    struct tally_cause *cause = arena_alloc(arena, sizeof *cause);

    if (type == NULL || cause == NULL) return TALLY_E_NO_MEMORY;
    facts->warning_text = colon + strlen(": ");
    facts->warning = cause;
    return read_cause(arena, type, facts->warning_text, cause);
}

enum tally_err wording_read_demand(const struct tally_demand *demand, struct arena *arena,
                                   struct tally_demand_facts *ret_facts)
{
    struct tally_demand_facts facts = DEMAND_FACTS(kind_of_demand(demand->text));

    read_lack(demand->lacks, &facts);
    if (text_same(facts.kind, DEMAND_TIER)) facts.tier = demand->text + strlen(NOTICE_TIER);
    if (text_same(facts.kind, DEMAND_WARNING) &&
        read_warning(demand->text, arena, &facts) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    if (text_same(facts.kind, DEMAND_VALID_FOR) &&
        !duration_parse(demand->text + strlen(LIFETIME_START), &facts.valid_for_ms))
        facts.valid_for_ms = 0;
    /* The text of a finding about an input begins with that input and a comma. */
    const size_t first_size = strcspn(demand->lacks, " ,");

    if (text_same(facts.kind, DEMAND_FINDING) && demand->lacks[first_size] == ',')
        facts.subject = arena_printf(arena, "%.*s", (int)first_size, demand->lacks);
    if (text_same(facts.kind, DEMAND_FINDING)) facts.record = record_in(demand->lacks);
    if (facts.subject == NULL) return TALLY_E_NO_MEMORY;
    *ret_facts = facts;
    return TALLY_OK;
}

/* ---- errors up to release 0.7 ---- */

enum rpc_error_cause wording_error_cause(enum tally_err code, const char *message)
{
    if (code == TALLY_E_NOT_LEADER &&
        text_begins(message, "this node cannot check the certificate, because "))
        return RPC_ERROR_UNCHECKED;
    if (code == TALLY_E_SIGNERS && strstr(message, "recorded denials") != NULL)
        return RPC_ERROR_DENIAL_LIMIT;
    return RPC_ERROR_OTHER;
}

/* ---- records ---- */

bool wording_doubts_measured_model(const char *measured_model)
{
    return measured_model != NULL && has(measured_model, " (warning: ");
}

bool wording_verified_by_key(const char *verifier)
{
    return strstr(verifier, "-by-key") != NULL;
}
