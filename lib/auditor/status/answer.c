/* Prints eligibility answers, from an unverified response or from a status proof.
 *
 * Nothing that qualifies an answer depends on --verbose: its warnings, its expiry, what was not
 * compared or verified, and the age of a stored proof. A no can carry an earlier approval,
 * which the text never presents as valid. */
#include "auditor/status/answer.h"

#include <jansson.h>
#include <string.h>

#include "auditor/status/remedies.h"
#include "base/os/clock.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "client/read/cause_json.h"
#include "crypto/hash.h"
#include "formats/event/hosted.h"
#include "gate/check/result.h"
#include "governance/proof/status_members.h"
#include "output/out.h"
#include "program/region.h"

static const struct answer_extras no_extras;

struct tally_gate_result answer_of_node(const struct tally_answer *answer)
{
    return (struct tally_gate_result){
        .answer = answer, .unverified = "no status proof was requested", .warning = ""};
}

static bool asks_hosted(const struct tally_question *question)
{
    return question != NULL && hosted_is_asked(question->check.manifest_root, question->weights,
                                               question->weights_count);
}

static bool asks_any_prompt(const struct tally_question *question)
{
    struct tally_hash any;

    hosted_any_files(&any);
    return asks_hosted(question) && hash_equal(&question->weights[HOSTED_ASKS_FILES], &any);
}

struct tally_cause answer_keep_cause(struct region *region, const struct tally_cause *cause)
{
    struct tally_cause kept = *cause;

    kept.kind = region_strdup(region, cause->kind);
    kept.subject = region_strdup(region, cause->subject);
    kept.suite = region_strdup(region, cause->suite);
    kept.runs_on = region_strdup(region, cause->runs_on);
    kept.unmet = region_strdup(region, cause->unmet);
    return kept;
}

/* ---- JSON ---- */

static json_t *input_json(const struct tally_input *input)
{
    if (input->subject[0] == '\0') return json_null();
    return json_pack("{s:s, s:o}", "subject", input->subject, "manifest_root",
                     out_json_hash(input->manifest_root));
}

json_t *answer_warnings_json(const struct tally_answer *answer)
{
    json_t *warnings = json_array();

    for (size_t i = 0; i < answer->warnings_count; i++)
        warnings = out_extended(
            warnings, cause_warning_json(&answer->warnings[i], &answer->warning_causes[i]));
    return warnings;
}

json_t *answer_add_json(json_t *object, const struct tally_answer *answer)
{
    const uint64_t end_ms = answer->valid_until_ms;
    const bool automatic = text_or_null(answer->recipe) != NULL;
    json_t *inputs = json_array(), *warnings = answer_warnings_json(answer);

    for (size_t i = 0; i < answer->inputs_count; i++)
        inputs = out_extended(inputs, input_json(&answer->inputs[i]));
    json_t *members = json_pack(
        "{s:i, s:s, s:o, s:s, s:s, s:o, s:s, s:o, s:o, s:o, s:o, s:b, s:s, s:s*}", "status",
        (int)answer->check.answer, "reason", answer->reason, "cause",
        cause_json(&answer->cause), "why", answer->check.why, "warning", answer->check.warning,
        "warnings", warnings, "model", answer->model, "base", input_json(&answer->base),
        "inputs", inputs, "valid_until", out_json_time_or_null(end_ms), "valid_until_ms",
        end_ms == 0 ? json_null() : out_json_number(end_ms), "automatic", automatic, "recipe",
        automatic ? answer->recipe : "", "hosted", text_or_null(answer->hosted));

    return out_extended(object, members);
}

static json_t *ignored_json(const struct tally_manifest *files)
{
    return files == NULL
               ? json_array()
               : out_json_texts((const char *const *)files->ignored, files->ignored_count);
}

json_t *answer_json(const struct tally_gate_result *found, const struct answer_extras *extras)
{
    if (extras == NULL) extras = &no_extras;
    const struct tally_same_weights *same = &extras->same;
    const struct tally_answer *answer = found->answer;
    const struct tally_status *status = found->status;
    const struct tally_check_result *result = &answer->check;
    json_t *approvers = out_json_texts(result->approvers, result->approvers_count);
    json_t *object = answer_add_json(
        json_pack("{s:b, s:b, s:s, s:s, s:o, s:s, s:o, s:s}", "approved",
                  result->answer == TALLY_OK, "verified", found->verified, "unverified",
                  found->unverified, "environment", result->environment, "manifest_root",
                  out_json_hex(result->manifest_root, 32), "version", result->version,
                  "approvers", approvers, "same_weights", same->version),
        answer);

    out_set_text(object, "differences", same->differences);
    if (result->index > 0) {
        out_put(object, "index", out_json_number(result->index));
        out_put(object, "time", out_json_time(result->time_ms));
        out_put(object, "policy_version", out_json_number(result->policy_version));
    }
    if (status != NULL) {
        out_put(object, "as_of", out_json_time(status->time_ms));
        out_put(object, "as_of_ms", out_json_number(status->time_ms));
        out_put(object, "config_version", out_json_number(status->config_version));
        out_put(object, "policy_in_force", out_json_number(status->policy_version));
        out_put(object, "policy_digest", out_json_hash(status->policy_digest));
    }
    if (extras->files != NULL) {
        out_put(object, "ignored", ignored_json(extras->files));
        out_put(object, "base_ignored", ignored_json(extras->base_files));
    }
    if (extras->has_cache) {
        out_put(object, "cached", json_boolean(found->cached));
        out_put(object, "age_ms", out_json_number(found->age_ms));
    }
    if (extras->named_base != NULL &&
        bytes_utf8(extras->named_base, strlen(extras->named_base)))
        out_put(object, "named_base", json_string(extras->named_base));
    if (extras->base_by_name) out_put(object, "base_by_name", json_true());
    if (asks_any_prompt(found->question)) out_put(object, "any_prompt", json_true());
    return object;
}

/* ---- text ---- */

static void print_proven(struct output *output, const struct tally_status *status)
{
    const uint32_t outsiders = status->receipt->outsiders_count;
    const size_t members = status->receipt->cosigners_count - outsiders;
    char outside[48] = "";

    if (outsiders > 0)
        (void)snprintf(outside, sizeof outside, " and %u outside witness%s",
                       (unsigned)outsiders, outsiders == 1 ? "" : "es");
    out_line(output, "as of", "%s, cosigned by %zu member%s%s", OUT_TIME_MS(status->time_ms),
             members, members == 1 ? "" : "s", outside);
    if (output->verbose && status->policy_version > 0)
        out_line(output, "policy", "version %llu is in force: %s",
                 (unsigned long long)status->policy_version, OUT_HEX(status->policy_digest));
}

void answer_print_warning(struct output *output, const char *label, const char *prefix,
                          const char *type, const char *text)
{
    if (strcmp(type, "unspecified") == 0)
        out_line(output, label, "%s%s", prefix, text);
    else
        out_line(output, label, "%s%s [%s]", prefix, text, type);
}

static void print_hosted(struct output *output, const char *identifier)
{
    struct hosted hosted;

    if (hosted_parse(identifier, &hosted, NULL) != TALLY_OK) return;
    out_line(output, "hosted", "%s; its identity rests on the provider's word",
             hosted.identifier);
    if (hosted.movable != NULL) out_line(output, "", "%s", hosted.movable);
}

static void print_artifact(struct output *output, const struct tally_gate_result *found)
{
    const struct tally_answer *answer = found->answer;
    const bool hosted = text_or_null(answer->hosted) != NULL;
    /* An unregistered artifact has no other name, and no folder has a hosted one's root. */
    const bool needs_root =
        answer->check.answer == TALLY_E_ABSENT || hosted || asks_hosted(found->question);

    if (hosted) print_hosted(output, answer->hosted);
    if (asks_any_prompt(found->question))
        out_line(output, "prompts", "not compared; the answer is about the identifier alone");
    else if (output->verbose || needs_root)
        out_line(output, "artifact", "%s", OUT_HEX(answer->check.manifest_root));
}

static void print_base(struct output *output, const struct tally_gate_result *found,
                       bool is_whole)
{
    const bool compared = found->question != NULL && found->question->base_root != NULL;

    if (compared && !is_whole) return;
    out_line(output, "base", "%s%s", found->answer->base.subject,
             compared ? "" : ", as declared; only --base compares it");
}

static void print_inputs(struct output *output, const struct tally_answer *answer)
{
    const char *label = "inputs";

    if (answer->base.subject[0] != '\0')
        out_line(output, "base", "%s  %s", answer->base.subject,
                 OUT_HEX(answer->base.manifest_root));
    for (size_t i = 0; i < answer->inputs_count; i++) {
        if (strcmp(answer->inputs[i].subject, answer->base.subject) == 0) continue;
        out_line(output, label, "%s", answer->inputs[i].subject);
        label = "";
    }
}

static void print_approval_record(struct output *output,
                                  const struct tally_check_result *result)
{
    const unsigned long long index = result->index;
    const char *when = OUT_TIME_MS(result->time_ms);

    if (result->answer != TALLY_OK)
        out_line(output, "history", "the approval of %s (record %llu) does not permit this use",
                 when, index);
    else if (result->policy_version == 0)
        out_line(output, "since", "%s, record %llu", when, index);
    else
        out_line(output, "since", "%s, record %llu, under version %llu of the policy", when,
                 index, (unsigned long long)result->policy_version);
}

static void print_approvers(struct output *output, const struct tally_answer *answer)
{
    const bool automatic = text_or_null(answer->recipe) != NULL;

    if (automatic) out_line(output, "recipe", "%s, approved by", answer->recipe);
    for (size_t i = 0; i < answer->check.approvers_count; i++)
        out_line(output, i == 0 && !automatic ? "votes" : "", "%s", answer->check.approvers[i]);
}

static void print_text(struct output *output, const struct tally_gate_result *found,
                       const struct answer_extras *extras)
{
    const struct tally_same_weights *same = &extras->same;
    const struct tally_answer *answer = found->answer;
    const struct tally_check_result *result = &answer->check;
    const bool yes = result->answer == TALLY_OK;
    const bool is_whole = output->verbose || extras->saved_proof;

    out_line(output, yes ? "yes" : "no", "%s", result->why);
    for (size_t i = 0; i < answer->warnings_count; i++)
        answer_print_warning(output, "but", "", answer->warnings[i].type,
                             answer->warnings[i].text);
    if (same->version[0] != '\0')
        out_line(output, "weights", "same as those of %s", same->version);
    if (same->differences[0] != '\0')
        out_line(output, "files", "%s%s",
                 strcmp(answer->reason, "other_base") == 0 ? "of the base: " : "",
                 same->differences);
    if (is_whole || !extras->names_environment)
        out_line(output, "where", "environment/%s", result->environment);
    print_artifact(output, found);
    if (output->verbose)
        print_inputs(output, answer);
    else if (yes && answer->base.subject[0] != '\0')
        print_base(output, found, is_whole);
    if (extras->named_base != NULL)
        out_line(output, "base in", "%s, which the adapter names", extras->named_base);
    if (yes && answer->valid_until_ms != 0)
        out_line(output, "until", "%s", OUT_TIME_MS(answer->valid_until_ms));
    if (result->index == 0) return;
    if (output->verbose) print_approval_record(output, result);
    if (yes && is_whole)
        print_approvers(output, answer);
    else if (yes && text_or_null(answer->recipe) != NULL)
        out_line(output, "recipe", "%s", answer->recipe);
}

static void advise(struct output *output, const struct tally_gate_result *found,
                   const struct answer_extras *extras)
{
    const struct tally_answer *answer = found->answer;
    const struct tally_same_weights *same = &extras->same;

    if (answer->check.answer == TALLY_E_ABSENT && asks_hosted(found->question))
        output_note(output,
                    "give the identifier and the folder of a registered version, or register "
                    "them with 'tally register --hosted'; --any-prompt checks the identifier "
                    "alone");
    else if (same->version[0] != '\0')
        output_note(
            output,
            "an approval covers exactly the registered files; restore the files of %s, or "
            "register this directory as a new version with 'tally register'; every "
            "finding against these weights applies in both cases",
            same->version);
    else if (extras->compared != NULL)
        output_note(output,
                    "an approval covers exactly the registered files of %s; use a directory "
                    "with those files, or remove the added files and restore the others; "
                    "different files require a new version and a new approval",
                    extras->compared);
    else if (remedies_advice(answer) != NULL)
        output_note(output, "%s", remedies_advice(answer));
}

enum tally_err answer_print(struct output *output, const struct tally_gate_result *result,
                            const struct answer_extras *extras)
{
    const char *age = DURATION_TEXT(result->age_ms / 1000 * 1000);

    if (extras == NULL) extras = &no_extras;
    if (result->cached)
        output_note(output, "using a cached answer that is %s old: %s", age, result->warning);
    else if (result->warning[0] != '\0')
        output_note(output, "the answer could not be stored for use during an outage: %s",
                    result->warning);
    if (output->quiet && !result->verified && result->answer->check.answer == TALLY_OK)
        output_note(output, "warning: the yes is unverified: %s", result->unverified);
    for (size_t i = 0; output->quiet && i < result->answer->warnings_count; i++)
        output_note(output, "warning: %s", result->answer->warnings[i].text);
    if (output->quiet) return TALLY_OK;
    if (output->json) {
        const enum tally_err err = out_json(output, answer_json(result, extras));

        if (err != TALLY_OK) return err;
    } else {
        const bool current = result->verified && !result->cached && !extras->saved_proof;

        print_text(output, result, extras);
        if (extras->base_by_name)
            out_line(output, "unchecked",
                     "--base is a name, so no files of the base were read");
        if (result->status != NULL && (output->verbose || !current))
            print_proven(output, result->status);
        if (result->verified)
            out_line(output, "verified", "by a status proof and the trust file");
        else
            out_line(output, "unverified", "%s", result->unverified);
        if (result->cached)
            out_line(output, "cached", "%s old; no node answered, so later records are unknown",
                     age);
    }
    (void)fflush(output->out); /* in a log of both streams, the advice follows the answer */
    advise(output, result, extras);
    return TALLY_OK;
}

/* ---- status proofs ---- */

/* `remedy` ends the error message for a proof that is too old. */
static enum tally_err check_age(struct output *output, uint64_t time_ms, uint64_t max_age_ms,
                                const char *remedy)
{
    const uint64_t now_ms = clock_wall_ms();

    if (time_ms > now_ms + STATUS_FUTURE_MS)
        return output_failf(output, TALLY_E_STALE,
                            "the proof is dated %s, which is in the future; check whether this "
                            "machine's clock is behind",
                            OUT_TIME_MS(time_ms));
    if (now_ms < time_ms || now_ms - time_ms <= max_age_ms) return TALLY_OK;
    return output_failf(output, TALLY_E_STALE,
                        "the proof is dated %s and exceeds the maximum age of %s; %s",
                        OUT_TIME_MS(time_ms), DURATION_TEXT(max_age_ms), remedy);
}

enum tally_err answer_check_age(struct output *output, const struct tally_status *status,
                                uint64_t max_age_ms)
{
    struct tally_diag diag = {""};

    if (check_age(output, status->time_ms, max_age_ms,
                  "create a new one with 'tally check --out'") != TALLY_OK)
        return TALLY_E_STALE;
    const enum tally_err err =
        tally_status_check_age(status, clock_wall_ms(), max_age_ms, &diag);

    return err == TALLY_OK ? err : output_fail(output, err, &diag);
}

enum tally_err answer_verify_story(struct output *output, struct bytes trust,
                                   struct tally_bytes proof, const char *subject,
                                   struct tally_story *ret_story, uint64_t *ret_time_ms)
{
    struct tally_diag diag = {""};
    enum tally_err err = tally_story_verify(trust.data, trust.size, proof.data, proof.size,
                                            subject, ret_story, ret_time_ms, &diag);

    if (err == TALLY_E_QUORUM) {
        err = story_verify_members(trust, bytes_of(proof.data, proof.size), subject, ret_story,
                                   ret_time_ms, &diag);
        if (err == TALLY_OK)
            output_note(output,
                        "only the members cosigned the count of records, because nodes do "
                        "not have the cosignatures of outside witnesses");
    }
    if (err != TALLY_OK) return output_fail(output, err, &diag);
    return check_age(
        output, *ret_time_ms, STATUS_NEW_MS,
        "either the node is withholding newer records, or this machine's clock is ahead");
}
