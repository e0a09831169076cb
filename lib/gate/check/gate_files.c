/* The part of a gate that looks at the files behind a yes.
 *
 * Invariant: a gate that has the files never says yes to barred weights only because their
 * registration lists no digests; and a strict one not because it lists the wrong ones. If the
 * digests cannot be proven, the yes is unverified or an error. No such gate says yes to a
 * version whose behaviour key is not that of the files.
 *
 * The gate therefore repeats its question with each digest that a registration lacks, until a
 * yes covers them all. It reads the files only after a first yes, and unless it is strict, only
 * if their digests are not kept. */
#include <string.h>

#include "artifact/leftovers.h"
#include "artifact/weights.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "client/workflow/register/prompts.h"
#include "crypto/hash.h"
#include "formats/event/content_key.h"
#include "formats/event/hosted.h"
#include "formats/event/prompts.h"
#include "formats/receipt/trust_chain.h"
#include "gate/check/cache.h"
#include "gate/check/gate.h"
#include "gate/check/gate_internal.h"
#include "gate/check/kept.h"
#include "governance/eligibility/cause.h"

/* ---- comparing a folder with its registration ------------------------------------------ */

/* The files of the artifact or of its base, during one call. Set `files` and `behaviour`. */
struct gate_folder {
    const struct tally_gate_files *files;
    bool hosted; /* they belong to a hosted model, whose digests do not come from files */
    bool read;   /* `weights` has every digest, and not only `name` */
    struct weight_digests weights;
    struct tally_hash behaviour; /* the key of the files; zeros: it is not known */
    /* The manifest root of the weights, if the files are prompts for them; otherwise zeros. */
    struct tally_hash prompts_for;
    /* The most digests that a registration omitted, and that it listed but the files lack. */
    size_t omitted, invented;
};

/* Returns 1 if the contents list the key of this digest, and otherwise 0. */
static size_t count_digest(struct tally_contents listed, const struct tally_hash *digest)
{
    struct tally_hash key;

    content_key(digest, &key);
    return hash_among(&key, listed.keys, listed.count) ? 1 : 0;
}

/* A registration lists the digests either as weights_follow() gives them, or as they were read.
 * It need not list those of indexed files.
 * Returns those that fit it, without the alias "weights", which the caller counts. */
static struct weight_digests as_listed(const struct weight_digests *read,
                                       struct tally_contents listed)
{
    const struct weight_digests followed = weights_follow(read);
    struct weight_digests fitting = {.count = 0};

    for (uint32_t i = 0; i < followed.count; i++) {
        if (count_digest(listed, &followed.digests[i]) == 0) {
            if (hash_among(&followed.digests[i], read->digests + read->count,
                           read->indexed_count))
                continue;
            return *read;
        }
        if (!hash_equal(&followed.digests[i], &read->name))
            fitting.digests[fitting.count++] = followed.digests[i];
    }
    for (uint32_t i = 0; i < read->count; i++)
        if (count_digest(listed, &read->digests[i]) > 0 &&
            !hash_among(&read->digests[i], fitting.digests, fitting.count))
            return *read;
    return fitting;
}

/* `others` is the number of keys that are neither the root nor the digest of level 3. */
static enum tally_err count_differences(struct gate_folder *folder,
                                        struct tally_contents listed, size_t others,
                                        bool *ret_unlisted)
{
    const struct weight_digests fitting = as_listed(&folder->weights, listed);
    struct weight_digests data;
    const enum tally_err err = weights_of_data(folder->files->manifest, &data);
    size_t found = 0;

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < fitting.count; i++)
        found += count_digest(listed, &fitting.digests[i]);
    *ret_unlisted = found < fitting.count;
    /* The same files may have been registered as a data set before. */
    if (!hash_among(&data.digests[0], fitting.digests, fitting.count))
        others -= count_digest(listed, &data.digests[0]);
    if (others == 0) return TALLY_OK;
    folder->omitted = (size_t)max_u64(folder->omitted, fitting.count - found);
    folder->invented = (size_t)max_u64(folder->invented, others - found);
    return TALLY_OK;
}

static enum tally_err read_files(struct gate_folder *folder, bool strict,
                                 struct weight_digests *weights, struct tally_diag *diag)
{
    const enum tally_err err =
        kept_read(folder->files->directory, folder->files->manifest, strict, weights, diag);

    if (err != TALLY_OK) return err;
    behaviour_key(&weights->behaviour, weights->digests, weights->primary_count,
                  &folder->behaviour);
    return hash_is_zero(&folder->prompts_for)
               ? TALLY_OK
               : prompts_bind(folder->files->manifest, &folder->prompts_for, weights);
}

/* Reads the files to set `behaviour`, unless it is known or there are no files. Errors: those
 * of weights_read(). */
static enum tally_err find_behaviour(struct gate_folder *folder, bool strict,
                                     struct tally_diag *diag)
{
    struct weight_digests weights;

    if (folder->files->manifest == NULL || folder->hosted || !hash_is_zero(&folder->behaviour))
        return TALLY_OK;
    return read_files(folder, strict, &weights, diag);
}

static bool has_digests_to_compare(const struct gate_folder *folder,
                                   struct tally_contents listed)
{
    return folder->files->manifest != NULL && !folder->hosted && listed.count > 0;
}

/* Compares the folder with the contents in a yes, and sets *ret_unlisted if `weights` has a
 * digest that they lack. It reads the files once at most, and only if `strict` is set or the
 * registration has no digests. Errors: those of weights_read(). */
static enum tally_err compare_folder(struct gate_folder *folder, struct tally_contents listed,
                                     bool strict, bool *ret_unlisted, struct tally_diag *diag)
{
    const struct tally_manifest *manifest = folder->files->manifest;
    struct weight_digests *weights = &folder->weights;
    enum tally_err err = TALLY_OK;

    *ret_unlisted = false;
    if (!has_digests_to_compare(folder, listed)) return TALLY_OK;
    /* The digest of level 3 follows from the manifest alone. */
    const bool has_name = weights_name(manifest, &weights->name);
    const size_t names = has_name ? count_digest(listed, &weights->name) : 0;
    /* The root is listed if any registration of these files began without a digest. */
    struct tally_hash root = manifest->root;

    if (!hash_is_zero(&folder->prompts_for))
        prompts_root(&folder->prompts_for, &manifest->root, &root);
    const size_t roots = hash_among(&root, listed.keys, listed.count) ? 1 : 0;
    const size_t others = listed.count - names - roots;
    const bool lacks_digests = roots > 0 || others == 0;
    const bool needs_files = strict || lacks_digests;

    if (needs_files && !folder->read) {
        err = read_files(folder, strict, weights, diag);
        folder->read = err == TALLY_OK;
    }
    if (folder->read) err = count_differences(folder, listed, others, ret_unlisted);
    if (has_name && names == 0) *ret_unlisted = true;
    return err;
}

enum tally_err gate_require_covered(const struct tally_gate_files *files,
                                    struct tally_diag *diag)
{
    char file[DISK_PATH_MAX];

    if (files->manifest == NULL || files->copied) return TALLY_OK;
    for (size_t i = 0; i < files->manifest->ignored_count; i++)
        if (leftover_is_used(files->directory, files->manifest->ignored[i], file))
            return fail(diag, TALLY_E_WARNING,
                        "%.70s%.71s is not part of the artifact, but a loader may use it; "
                        "remove it, or load a copy of the checked files",
                        files->directory, file + strnlen(files->directory, sizeof file - 1));
    return TALLY_OK;
}

/* ---- the state of a call --------------------------------------------------------------- */

enum { ARTIFACT, BASE, FOLDERS };

/* For each attempt, the folders whose digests are asked as weights_follow() gives them. */
static const bool follows[][FOLDERS] = {
    {true, true}, {false, true}, {true, false}, {false, false}};

/* The state of a call in progress. */
struct checking {
    struct gate_source source;
    struct tally_gate gate;
    struct tally_question question;
    struct tally_hash weights[TALLY_QUESTION_WEIGHTS_MAX]; /* those of `question` */
    const struct tally_question *given;                    /* the caller's question */
    size_t attempt;                                        /* a row of `follows` */
    struct gate_folder folders[FOLDERS];
    struct gate_result *result; /* the last answer, or NULL */
};

/* ---- the digests in the question ------------------------------------------------------- */

static void reset_digests(struct checking *checking)
{
    ASSERT(checking->given->weights_count <= COUNT(checking->weights));
    checking->question.weights = checking->weights;
    checking->question.weights_count = checking->given->weights_count;
    for (size_t i = 0; i < checking->given->weights_count; i++)
        checking->weights[i] = checking->given->weights[i];
}

/* Returns the position of the zeros that precede the digests of the base, or their count. */
static size_t artifact_end(const struct tally_question *question)
{
    size_t end = 0;

    while (end < question->weights_count && !hash_is_zero(&question->weights[end])) end++;
    return end;
}

static bool insert_digest(struct checking *checking, size_t at, const struct tally_hash *digest)
{
    size_t *count = &checking->question.weights_count;

    if (*count == TALLY_QUESTION_WEIGHTS_MAX) return false;
    memmove(&checking->weights[at + 1], &checking->weights[at], (*count - at) * sizeof *digest);
    checking->weights[at] = *digest;
    ++*count;
    return true;
}

/* Returns false if the question is full. */
static bool add_digest(struct checking *checking, int folder, const struct tally_hash *digest)
{
    static const struct tally_hash zeros;
    const size_t *count = &checking->question.weights_count;
    const size_t middle = artifact_end(&checking->question);

    if (hash_is_zero(digest)) return true;
    if (folder == BASE && middle == *count && !insert_digest(checking, middle, &zeros))
        return false;
    const size_t end = folder == BASE ? *count : middle;

    for (size_t i = folder == BASE ? middle : 0; i < end; i++)
        if (hash_equal(&checking->weights[i], digest)) return true;
    return insert_digest(checking, end, digest);
}

/* All digests of the folder are added, because another version may give the next yes. */
static enum tally_err add_unlisted(struct checking *checking, int folder,
                                   struct tally_contents listed, struct tally_diag *diag)
{
    bool unlisted = false;
    const enum tally_err err = compare_folder(&checking->folders[folder], listed,
                                              checking->question.strict, &unlisted, diag);

    struct weight_digests weights = checking->folders[folder].weights;

    if (follows[checking->attempt][folder]) {
        weights = weights_follow(&weights);
        for (uint32_t i = 0; i < weights.count; i++)
            if (count_digest(listed, &weights.digests[i]) == 0) unlisted = true;
    }
    if (err != TALLY_OK || !unlisted) return err;
    bool fits = add_digest(checking, folder, &weights.name);

    for (uint32_t i = 0; i < weights.count && fits; i++)
        fits = add_digest(checking, folder, &weights.digests[i]);
    if (fits) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "the question and the files have more than %d weight digests in all",
                TALLY_QUESTION_WEIGHTS_MAX);
}

enum tally_err gate_read_digests(const struct tally_gate *gate,
                                 struct gate_digests *ret_digests, struct tally_diag *diag)
{
    static const struct tally_hash no_key;
    const struct tally_contents without_digests = {&no_key, 1};
    const struct tally_manifest *manifest = gate->artifact.manifest;
    struct checking checking = {
        .folders = {{.files = &gate->artifact}, {.files = &gate->base}}};
    enum tally_err err = TALLY_OK;

    checking.question.weights = checking.weights;
    if (gate->base.manifest != NULL && manifest != NULL &&
        prompts_weights_file(manifest) == NULL)
        checking.folders[ARTIFACT].prompts_for = gate->base.manifest->root;
    for (int i = 0; i < FOLDERS && err == TALLY_OK; i++) {
        struct gate_folder *folder = &checking.folders[i];

        if (folder->files->manifest == NULL) continue;
        err = read_files(folder, false, &folder->weights, diag);
        folder->read = err == TALLY_OK;
        if (err == TALLY_OK) err = add_unlisted(&checking, i, without_digests, diag);
    }
    memcpy(ret_digests->weights, checking.weights, sizeof checking.weights);
    ret_digests->weights_count = checking.question.weights_count;
    ret_digests->behaviour = checking.folders[ARTIFACT].behaviour;
    return err;
}

/* ---- asking ---------------------------------------------------------------------------- */

static enum tally_err decide(struct checking *checking, const struct tally_gate *gate,
                             const struct tally_question *question, struct tally_diag *diag)
{
    gate_result_free(checking->result);
    checking->result = NULL;
    return checking->source.decide(checking->source.context, gate, question, &checking->result,
                                   diag);
}

bool gate_requires_verified(const struct tally_gate *gate)
{
    struct trust_chain *chain = NULL;

    if (gate->trust == NULL) return false;
    if (trust_chain_open(bytes_of(gate->trust, gate->trust_size), &chain, NULL) != TALLY_OK)
        return true;
    const bool needs = trust_chain_now(chain)->needs_proofs;

    trust_chain_close(chain);
    return needs;
}

/* A node may know a no that it cannot prove. */
static enum tally_err ask_without_proof(struct checking *checking, struct tally_diag *diag)
{
    const struct cache cache = {&checking->gate, &checking->question};
    struct tally_question question = checking->question;

    question.check.proof = false;
    const enum tally_err err = decide(checking, &(struct tally_gate){0}, &question, diag);

    if (err != TALLY_OK || gate_is_yes(checking->result) || checking->gate.cache == NULL)
        return err;
    return cache_store(&cache, checking->result, diag);
}

/* Settles for a proof of the artifact's digests without the base's, or else of none, and marks
 * a yes as unverified. The result's question keeps all digests. */
static enum tally_err ask_with_fewer(struct checking *checking, enum tally_err defect,
                                     const char *why, struct tally_diag *diag)
{
    struct tally_question fewer = checking->question;
    enum tally_err err = defect;

    if (checking->source.has_nodes) {
        const enum tally_err asked = ask_without_proof(checking, diag);

        if (asked != TALLY_OK) return asked;
        gate_result_doubt(checking->result, defect, why);
        if (!gate_is_yes(checking->result)) return TALLY_OK;
        checking->gate.source = TALLY_CACHE_ONLINE;
    }
    fewer.weights_count = artifact_end(&fewer);
    if (fewer.weights_count > 0 && fewer.weights_count < checking->question.weights_count)
        err = decide(checking, &checking->gate, &fewer, diag);
    fewer.weights_count = 0;
    if (gate_is_unprovable(err)) err = decide(checking, &checking->gate, &fewer, diag);
    if (err != TALLY_OK) return err;
    struct gate_result *result = checking->result;

    if (gate_is_yes(result)) gate_result_doubt(result, defect, why);
    fewer = result->question;
    fewer.weights = checking->question.weights;
    fewer.weights_count = checking->question.weights_count;
    return gate_question_copy(&fewer, result->arena, &result->question);
}

/* A proof or a cache of an earlier release does not cover the digests of weights_follow(). The
 * gate then starts again without them: for either folder, and last for both. */
static bool may_unfollow(const struct checking *checking, enum tally_err err)
{
    if (checking->attempt + 1 == COUNT(follows) ||
        checking->question.weights_count == checking->given->weights_count)
        return false;
    if (!checking->source.has_nodes) return err == TALLY_E_LEVEL;
    return err == TALLY_E_TIMEOUT && checking->gate.cache != NULL &&
           gate_in_outage(&checking->gate) &&
           !cache_saw_no(&(struct cache){&checking->gate, &checking->question});
}

static enum tally_err ask_with_digests(struct checking *checking, struct tally_diag *diag)
{
    struct tally_diag why = {""};
    enum tally_err err = decide(checking, &checking->gate, &checking->question, &why);

    if (may_unfollow(checking, err)) {
        checking->attempt++;
        reset_digests(checking);
        err = decide(checking, &checking->gate, &checking->question, &why);
    }
    if (gate_is_unprovable(err) && checking->question.weights_count > 0 &&
        !gate_requires_verified(&checking->gate))
        return ask_with_fewer(checking, err, why.text, diag);
    if (err != TALLY_OK) tally_diag_set(diag, "%s", why.text);
    return err;
}

static int folders_read(const struct checking *checking)
{
    const struct gate_folder *artifact = &checking->folders[ARTIFACT];

    return artifact->read + !hash_is_zero(&artifact->behaviour) + checking->folders[BASE].read;
}

/* Each round reads a folder, adds digests or is the last. A folder is read, and its digests
 * are added, twice at most in each attempt. Reading can take minutes, so the yes
 * before it is not used. */
static enum tally_err ask_until_complete(struct checking *checking, struct tally_diag *diag)
{
    for (;;) {
        const int read = folders_read(checking);
        enum tally_err err = ask_with_digests(checking, diag);
        const size_t asked = checking->question.weights_count;

        if (err != TALLY_OK || !gate_is_yes(checking->result)) return err;
        const struct tally_answer *yes = &checking->result->answer;

        err = add_unlisted(checking, ARTIFACT, yes->contents, diag);
        if (err == TALLY_OK) err = add_unlisted(checking, BASE, yes->base_contents, diag);
        if (err == TALLY_OK && !hash_is_zero(&yes->behaviour))
            err = find_behaviour(&checking->folders[ARTIFACT], checking->question.strict, diag);
        const bool added = checking->question.weights_count != asked;

        if (err != TALLY_OK) return err;
        if (!added && folders_read(checking) == read) return TALLY_OK; /* the yes is complete */
        if (checking->result->public.cached)
            checking->gate.source = TALLY_CACHE_OFFLINE;
        else if (added)
            checking->gate.source = TALLY_CACHE_ONLINE;
    }
}

/* ---- the behaviour key ----------------------------------------------------------------- */

static const char from_files[] = "this no follows from the files, and not from the ledger";

/* Versions with one key share their results, so a false key may have borrowed the passes. */
static enum tally_err judge_behaviour(struct gate_result *result,
                                      const struct gate_folder *folder)
{
    const struct tally_hash *key = &folder->behaviour;
    struct tally_answer *answer = &result->answer;
    struct tally_diag text = {""};

    result->public.behaviour = *key;
    if (!gate_is_yes(result) || hash_is_zero(key) || hash_is_zero(&answer->behaviour) ||
        hash_equal(key, &answer->behaviour))
        return TALLY_OK;
    /* A wrong entry must not refuse these files for ever. */
    if (folder->files->manifest != NULL)
        kept_forget(folder->files->directory, folder->files->manifest);
    tally_diag_set(&text,
                   "%.90s was registered with another behaviour digest or other primary weight "
                   "digests than its files have, so its approval may rest on another "
                   "artifact's results",
                   answer->check.version);
    answer->check.why = arena_strdup(result->arena, text.text);
    gate_result_overrule(result, TALLY_E_NOT_APPROVED, "wrong_behaviour",
                         cause_of_version(answer, "wrong_behaviour"), from_files);
    return answer->check.why == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* A yes for another registration with the same root must not pass for the hosted model. */
static void judge_hosted(struct gate_result *result, const struct tally_hash *digests)
{
    struct tally_answer *answer = &result->answer;

    if (!gate_is_yes(result) || hosted_is_answered(digests, answer->hosted)) return;
    answer->check.why = "the approved version was not registered as this hosted model";
    gate_result_overrule(result, TALLY_E_NOT_APPROVED, "not_approved",
                         cause_of_version(answer, CAUSE_OTHER_VERSION),
                         "the node's yes was for another artifact");
}

/* ---- a strict check -------------------------------------------------------------------- */

static enum tally_err add_warning(struct gate_result *result, struct tally_cause cause,
                                  const char *text)
{
    struct tally_answer *answer = &result->answer;
    const char *kept = arena_strdup(result->arena, text);

    if (kept == NULL || cause_add_warning(result->arena, cause, kept, answer) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    answer->check.why = "the artifact is approved, but its files fail a strict check";
    answer->check.warning = answer->warnings[0].text;
    gate_result_overrule(result, TALLY_E_WARNING, "warning",
                         cause_of_strict(&answer->warning_causes[0]), from_files);
    return TALLY_OK;
}

static enum tally_err judge_folder(struct gate_result *result, const struct gate_folder *folder,
                                   struct tally_contents listed, const char *subject)
{
    struct tally_diag text = {""};
    enum tally_err err = TALLY_OK;

    /* The counts are also zero for files that were never compared with their registration. */
    ASSERT(IMPLIES(has_digests_to_compare(folder, listed), folder->read));
    if (folder->omitted + folder->invented > 0) {
        tally_diag_set(&text,
                       "the registration of %.90s omits %zu weight digest%s of its files, and "
                       "lists %zu that they do not have; ask its author, and compare with "
                       "'tally adapter root'",
                       subject, folder->omitted, folder->omitted == 1 ? "" : "s",
                       folder->invented);
        err = add_warning(result, CAUSE("wrong_weight_digests", 0, .subject = subject),
                          text.text);
    }
    if (err != TALLY_OK || gate_require_covered(folder->files, &text) == TALLY_OK) return err;
    return add_warning(result, CAUSE("unchecked_file", 0, .subject = subject), text.text);
}

/* ---- the call -------------------------------------------------------------------------- */

/* Is the question about `files` as prompts for its base? Sets *ret_weights to the base's root
 * if it is. */
static bool are_prompts_asked(const struct tally_gate_files *files,
                              const struct tally_question *question,
                              struct tally_hash *ret_weights)
{
    struct tally_hash root;

    if (files->manifest == NULL || files->directory == NULL || question->base_root == NULL ||
        question->check.manifest_root == NULL)
        return false;
    const struct tally_hash *weights = (const void *)question->base_root;

    prompts_root(weights, &files->manifest->root, &root);
    if (memcmp(root.bytes, question->check.manifest_root, sizeof root.bytes) != 0) return false;
    *ret_weights = *weights;
    return true;
}

static bool is_behind(const struct tally_gate_files *files, const uint8_t *root)
{
    if (files->manifest == NULL) return files->directory == NULL;
    return files->directory != NULL && root != NULL &&
           memcmp(files->manifest->root.bytes, root, TALLY_HASH_BYTES) == 0;
}

/* Answers the question, and repeats it with the weight digests that the registrations lack.
 * Errors: those of `decide` and of weights_read(); TALLY_E_INVALID if the files are not those
 * of the question. */
static enum tally_err decide_with_files(struct gate_source source,
                                        const struct tally_gate *gate,
                                        const struct tally_question *question,
                                        struct gate_result **ret_result,
                                        struct tally_diag *diag)
{
    const uint8_t *root = question->check.manifest_root;
    const bool hosted = hosted_is_asked(root, question->weights, question->weights_count);
    struct checking checking = {
        .source = source,
        .gate = *gate,
        .question = *question,
        .given = question,
        .folders = {
            {.files = &gate->artifact, .behaviour = gate->artifact.behaviour, .hosted = hosted},
            {.files = &gate->base}}};

    const bool are_prompts =
        are_prompts_asked(&gate->artifact, question, &checking.folders[ARTIFACT].prompts_for);

    if (!(are_prompts ||
          is_behind(&gate->artifact,
                    hosted ? question->weights[HOSTED_ASKS_FILES].bytes : root)) ||
        !is_behind(&gate->base, question->base_root))
        return fail(
            diag, TALLY_E_INVALID,
            "files need a directory and a manifest, whose root must be in the question");
    if (question->weights_count > TALLY_QUESTION_WEIGHTS_MAX)
        return fail(diag, TALLY_E_INVALID, "a question may have at most %d weight digests",
                    TALLY_QUESTION_WEIGHTS_MAX);
    reset_digests(&checking);
    /* The caller's key may come from kept digests. */
    if (question->strict && gate->artifact.manifest != NULL)
        checking.folders[ARTIFACT].behaviour = (struct tally_hash){{0}};
    enum tally_err err = ask_until_complete(&checking, diag);
    struct gate_result *result = checking.result;

    if (err == TALLY_OK && hosted) judge_hosted(result, question->weights);
    if (err == TALLY_OK) err = judge_behaviour(result, &checking.folders[ARTIFACT]);
    if (err == TALLY_OK && question->strict && gate_is_yes(result)) {
        err = judge_folder(result, &checking.folders[ARTIFACT], result->answer.contents,
                           result->answer.check.version);
        if (err == TALLY_OK)
            err = judge_folder(result, &checking.folders[BASE], result->answer.base_contents,
                               result->answer.base.subject);
    }
    return gate_result_return(result, err, ret_result);
}

/* ---- a version that consists of prompts ------------------------------------------------ */

/* The manifest root of such a version follows from those of its files and of the weights, which
 * a question gives as its artifact and its base. */

static bool is_unknown(const struct gate_result *result)
{
    return result->answer.check.answer == TALLY_E_ABSENT;
}

/* `plain` is the answer about the files alone; NULL after the error `err`. A cache or a single
 * proof may have an answer about the version only. */
static bool may_be_prompts(struct gate_source source, const struct tally_gate *gate,
                           const struct tally_question *question,
                           const struct gate_result *plain, enum tally_err err)
{
    const struct tally_manifest *manifest = gate->artifact.manifest;
    struct tally_hash weights;

    if (question->base_root == NULL || question->check.manifest_root == NULL) return false;
    if (are_prompts_asked(&gate->artifact, question, &weights)) return false;
    if (hosted_is_asked(question->check.manifest_root, question->weights,
                        question->weights_count))
        return false;
    if (manifest != NULL && prompts_weights_file(manifest) != NULL) return false;
    if (plain == NULL) return !source.has_nodes || gate_turns_to_cache(gate, err);
    if (gate_is_yes(plain)) return false;
    return manifest != NULL || is_unknown(plain);
}

enum tally_err gate_prompts_decide(struct gate_source source, const struct tally_gate *gate,
                                   const struct tally_question *question,
                                   struct gate_result **ret_result, struct tally_diag *diag)
{
    struct gate_result *plain = NULL, *prompts = NULL;
    enum tally_err err = decide_with_files(source, gate, question, &plain, diag);

    if (may_be_prompts(source, gate, question, plain, err)) {
        const struct tally_hash *weights = (const void *)question->base_root;
        const struct tally_hash *files = (const void *)question->check.manifest_root;
        struct tally_question bound = *question;
        struct tally_gate again = *gate;
        struct tally_diag why = {""};
        struct tally_hash root;

        prompts_root(weights, files, &root);
        bound.check.manifest_root = root.bytes;
        /* Do not wait for the nodes a second time. */
        if (plain == NULL || plain->public.cached) again.source = TALLY_CACHE_OFFLINE;
        const enum tally_err second = decide_with_files(source, &again, &bound, &prompts, &why);

        if (second == TALLY_OK && !is_unknown(prompts)) {
            gate_result_free(plain);
            *ret_result = prompts;
            return TALLY_OK;
        }
        gate_result_free(prompts);
        /* Without the second answer, it is not known that the files are unregistered. */
        if (second != TALLY_OK && source.has_nodes && plain != NULL && is_unknown(plain)) {
            gate_result_free(plain);
            return fail(diag, second, "%s", why.text);
        }
    }
    if (err == TALLY_OK) *ret_result = plain;
    return err;
}
