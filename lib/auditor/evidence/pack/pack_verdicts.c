/* Reads the status proofs of a pack, and keeps their answers for the page.
 *
 * A file's name is its question, and its checkpoint must be that of the receipts. The proof
 * also tells how the ledger judges the version's results, so the page does not have to infer
 * that from the records. The page uses only stable identifiers, because the wording of an
 * answer may change. */
#include <stdlib.h>
#include <string.h>

#include "auditor/evidence/pack/pack.h"
#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/pack/pack_eligibility.h"
#include "auditor/evidence/pack/pack_folder.h"
#include "auditor/evidence/pack/pack_outcome.h"
#include "auditor/evidence/pack/pack_terms.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "formats/event/event_types.h"
#include "formats/event/feature.h"
#include "formats/note/tlogproof.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/requirements.h"
#include "governance/eligibility/verdict.h"
#include "governance/proof/status_members.h"
#include "governance/state/subject.h"
#include "ledger/views/serving.h"
#include "program/region.h"

#define SUFFIX ".tlog-proof"

const char *pack_verdict_path(const char *version, const char *environment,
                              char to[PACK_PATH_SIZE])
{
    const char *model = strchr(version, '/') + 1;

    (void)snprintf(to, PACK_PATH_SIZE, PACK_STATUS "/%.*s@%s@%s" SUFFIX,
                   (int)strcspn(model, "/"), model, strrchr(version, '/') + 1, environment);
    return to;
}

bool pack_asks(const struct pack *pack, const char *version, const char *environment)
{
    const char *asked = pack->question.subject;

    if (event_subject_kind(asked, NULL) == SUBJECT_VERSION) return strcmp(asked, version) == 0;
    return event_subject_kind(asked, NULL) == SUBJECT_ENVIRONMENT &&
           strcmp(strchr(asked, '/') + 1, environment) == 0;
}

/* ---- how the ledger judges the results --------------------------------------------------- */

/* The index is the first member of a record. */
struct pack_record *pack_record_at(const struct pack *pack, uint64_t index)
{
    if (pack->count == 0) return NULL;
    return bsearch(&index, pack->records, pack->count, sizeof *pack->records,
                   pack_compare_numbers);
}

static void raise_use(const struct pack *pack, uint64_t index, enum pack_use use)
{
    struct pack_record *record = pack_record_at(pack, index);

    if (record != NULL && use > record->use) record->use = use;
}

/* If the summary omits open findings, the proof does not tell which of those since the approval
 * have ended. */
static void take_ended(const struct pack *pack, const struct verdict *verdict,
                       const struct findings *findings)
{
    const struct finding_summary *summary = &verdict->concerns.current.summary;

    for (uint32_t i = 0; i < findings->count; i++) {
        const uint64_t index = findings->items[i].index;
        const bool may_be_open = (summary->omitted_effects & EFFECT_OF_OUTSIDE_FINDING) != 0 &&
                                 index > verdict->terms.changed_index &&
                                 finding_summary_skips(summary, index);

        if (findings->items[i].kind == FINDING_FAILURE && !may_be_open)
            raise_use(pack, index, PACK_ENDED_FAILURE);
    }
}

static void take_emergencies(const struct pack *pack, const struct findings *findings)
{
    for (uint32_t i = 0; pack_finds_stops(pack) && i < findings->count; i++) {
        const struct finding *finding = &findings->items[i];
        struct pack_record *record = pack_record_at(pack, finding->index);

        if (record != NULL && finding->kind == FINDING_QUARANTINE && finding->label[0] != '\0')
            record->only_in = region_strdup(pack->region, finding->label);
    }
}

static enum tally_err take_miss(const struct inquiry *inquiry, const struct terms *terms,
                                struct pack_record *record)
{
    const struct event *event = &record->item->event;
    const struct policy_result result = {.kind = (enum policy_evidence_kind)event->judged.kind,
                                         .suite = event->judged.suite,
                                         .test_digest = event->judged.suite_digest,
                                         .metrics = event->metrics};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < terms->requirements.count && err == TALLY_OK; i++) {
        const struct requirement *clause = &terms->requirements.items[i];
        struct threshold_miss miss = {.outcome = THRESHOLD_MET};

        if (requirement_limits(clause, (uint8_t)result.kind, text_bytes(result.suite)) &&
            requirement_accepts_tests(clause, &result.test_digest))
            err = evidence_compare(inquiry, terms, clause, result, &miss);
        record->misses_limit |= miss.outcome == THRESHOLD_MISSED;
    }
    return err;
}

/* A record does not show that it missed a limit, and the state forgets old failures. */
static enum tally_err take_misses(const struct inquiry *inquiry, const struct pack *pack,
                                  const struct verdict *verdict)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < pack->count && err == TALLY_OK; i++) {
        const struct event *event = &pack->records[i].item->event;

        if (event->type == EVENT_EVALUATION_RECORDED && pack_may_pass(event) &&
            strcmp(event->subject, verdict->version) == 0)
            err = take_miss(inquiry, &verdict->terms, &pack->records[i]);
    }
    return err;
}

/* The proof in a pack also has the version's older findings, which the verdict did not need. */
static enum tally_err take_older(const struct entries *entries, const struct pack *pack,
                                 const struct verdict *verdict, struct pack_eligibility *to)
{
    struct content content;

    if (verdict->registration.keys.count == 0) return TALLY_OK;
    const enum tally_err err = content_get(entries, verdict->registration.keys.items, &content);

    if (err != TALLY_OK) return err;
    take_ended(pack, verdict, &content.findings);
    take_emergencies(pack, &content.findings);
    if (to != NULL)
        pack_eligibility_add_rollbacks(entries, verdict, &content.findings, pack->region, to);
    return TALLY_OK;
}

static void take_uses(const struct pack *pack, const struct verdict *verdict)
{
    const struct concerns *concerns = &verdict->concerns;
    const struct provenance_item *own = concerns->provenance.items;

    for (uint32_t i = 0; verdict->stage.approved && i < verdict->terms.passes_count; i++)
        raise_use(pack, verdict->terms.passes[i].index, PACK_RELIED_ON);
    for (uint32_t i = 0; i < own->registration.keys.count; i++) {
        take_ended(pack, verdict, &own->contents[i].findings);
        take_emergencies(pack, &own->contents[i].findings);
    }
    for (uint32_t i = 0; i < concerns->count; i++)
        if (concerns->items[i].reason == REASON_EVALUATION_FAILED)
            raise_use(pack, concerns->items[i].finding->index, PACK_FAILURE);
}

static enum tally_err take_ancestors(const struct inquiry *inquiry,
                                     const struct verdict *verdict, struct region *region,
                                     struct pack_verdict *to)
{
    struct policy_view view = {.ancestors_count = 0};
    enum tally_err err = ancestry_view(inquiry, &verdict->concerns.provenance, &view);
    const char **names = region_zalloc(region, view.ancestors_count, sizeof *names);

    for (uint32_t i = 0; i < view.ancestors_count; i++)
        names[i] = region_strdup(region, view.ancestors[i]);
    to->ancestors = names;
    to->ancestors_count = view.ancestors_count;
    to->ancestor_kinds = view.ancestor_kinds;
    to->tier = verdict->stage.approved ? verdict->terms.tier : 0;
    if (err != TALLY_OK || to->tier != 0) return err;
    return ancestry_tier(inquiry, &verdict->concerns, &to->tier);
}

static enum tally_err take_class(struct inquiry *inquiry, const struct verdict *verdict,
                                 struct pack_verdict *to)
{
    const struct provenance *provenance = &verdict->concerns.provenance;
    struct policy_view view = {.unknown = 0};
    struct input_classes classes;
    enum tally_err err = input_classes_find(inquiry->entries, provenance, &classes);

    if (err != TALLY_OK) return err == TALLY_E_PROOF ? TALLY_OK : err;
    to->data_class = class_word(class_value_class(&classes.value));
    if (!inquiry_has(inquiry, FEATURE_DATA_CLASSES)) return TALLY_OK;
    if (verdict->stage.approved)
        err = input_classes_view_approved(inquiry, provenance, &verdict->terms, NULL, &view,
                                          NULL);
    else
        input_classes_view(&classes.value, &view);
    to->judged_class = (uint8_t)view.data_class;
    to->judged_as_unknown = (view.unknown & FACT_DATA_CLASS) != 0;
    if (!verdict->stage.approved) return err;
    const struct premises *then = &verdict->terms.premises;

    to->approval_index = verdict->stage.index;
    to->approved_class = then->is_classed ? then->applied_class : then->data_class;
    to->approved_as_unknown = then->is_classed && then->applied_class == 0;
    return err;
}

/* A proof with history also has the cleared failures of the version's inputs. */
static enum tally_err take_clearings(struct inquiry *inquiry, const struct pack *pack,
                                     const struct pack_verdict *verdict)
{
    struct verdict found;

    inquiry->with_history = true;
    const enum tally_err err =
        verdict_find(inquiry, verdict->version, text_bytes(verdict->environment), &found);

    for (uint32_t i = 0; err == TALLY_OK && i < found.concerns.clearings_count; i++)
        raise_use(pack, found.concerns.clearings[i].finding->index, PACK_ENDED_FAILURE);
    return err;
}

/* Sets what a verdict's version inherits, and the uses of the records, from its proof. */
static enum tally_err take_results(struct tally_status *status, const struct pack *pack,
                                   struct pack_verdict *verdict)
{
    struct tally_diag diag;
    const struct entries entries = status_proven_entries(status, &diag);
    struct pack_eligibility *eligibility = NULL;
    struct inquiry inquiry;
    struct verdict found;

    if (!level_has(status->feature_level, FEATURE_FINDING_AUTHORITY)) return TALLY_OK;
    enum tally_err err = inquiry_open(&entries, status->time_ms, &inquiry);

    if (err == TALLY_OK)
        err =
            verdict_find(&inquiry, verdict->version, text_bytes(verdict->environment), &found);
    if (err == TALLY_OK) take_uses(pack, &found);
    if (err == TALLY_OK && pack_has(pack, EDITION_APPROVAL_TERMS))
        verdict->terms = pack_terms_copy(&found, pack->region);
    if (err == TALLY_OK && pack_has(pack, EDITION_PAST_APPROVAL))
        err = pack_outcome_find(pack, &inquiry, &found, &verdict->outcome);
    if (err == TALLY_OK && pack_finds_stops(pack)) {
        verdict->eligibility = eligibility = pack_eligibility_copy(&found, pack->region);
        err = take_misses(&inquiry, pack, &found);
    }
    if (err == TALLY_OK && pack_has(pack, EDITION_DATA_CLASSES))
        err = take_class(&inquiry, &found, verdict);
    if (err == TALLY_OK) err = take_ancestors(&inquiry, &found, pack->region, verdict);
    if (err == TALLY_OK) err = take_older(&entries, pack, &found, eligibility);
    if (err == TALLY_OK && pack_finds_stops(pack))
        err = take_clearings(&inquiry, pack, verdict);
    /* A proof has only the entries that its answer needed. */
    return err == TALLY_E_PROOF ? TALLY_OK : err;
}

enum pack_use pack_use_of(const struct pack *pack, uint64_t index)
{
    const struct pack_record *record = pack_record_at(pack, index);

    return record == NULL ? PACK_UNUSED : record->use;
}

/* Learns the number of the version's records, if the answer has read it. */
static enum tally_err take_count(struct tally_status *status, struct pack_subject *version)
{
    struct tally_diag diag;
    const struct entries entries = status_proven_entries(status, &diag);
    struct subject_state state;
    const enum tally_err err = subject_state_of(&entries, version->name, &state);

    if (err == TALLY_OK) version->ledger_records = state.records;
    return err == TALLY_E_PROOF ? TALLY_OK : err;
}

/* ---- the answers ------------------------------------------------------------------------- */

/* Fills the question from the file's name, and returns the version. Returns NULL if the
 * name is not that of a question about a version in the pack. */
static struct pack_subject *take_name(const struct pack *pack, const char *name,
                                      struct pack_verdict *verdict)
{
    const char *at = strrchr(name, '@'), *end = strrchr(name, '.');
    char path[PACK_PATH_SIZE];

    if (at == NULL || end == NULL || end < at) return NULL;
    verdict->environment = region_printf(pack->region, "%.*s", (int)(end - at - 1), at + 1);
    if (!event_segment_valid(verdict->environment)) return NULL;
    for (uint32_t i = 0; i < pack->subjects_count; i++) {
        struct pack_subject *subject = &pack->subjects[i];

        if (subject->root == NULL || !pack_asks(pack, subject->name, verdict->environment))
            continue;
        (void)pack_verdict_path(subject->name, verdict->environment, path);
        if (strcmp(path, name) != 0) continue;
        verdict->version = subject->name;
        verdict->file = region_strdup(pack->region, path);
        return subject;
    }
    return NULL;
}

static enum tally_err take_answer(const struct tally_answer *answer, struct arena *arena,
                                  struct pack_verdict *to)
{
    struct answer_copier copier = {.arena = arena};
    const char *no = answer->reason[0] == '\0' ? "unspecified" : answer->reason;

    to->answer = answer_copy(&copier, answer);
    to->reason = answer->check.answer == TALLY_OK ? "" : answer_copy_text(&copier, no);
    return copier.no_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err read_verdict(const struct pack *pack, struct pack_subject *version,
                                   struct pack_verdict *verdict)
{
    const struct tally_question question = {.check = {.manifest_root = version->root,
                                                      .environment = verdict->environment,
                                                      .version = verdict->version}};
    const char *path = PACK_FILE(pack->directory, verdict->file);
    struct tally_status *status = NULL;
    struct tally_diag diag = {""};
    struct tlogproof proof;
    struct bytes file = {0};

    arena_reset(pack->scratch);
    enum tally_err err = disk_read(path, TLOGPROOF_SIZE_MAX, pack->scratch, &file, &diag);
    if (err == TALLY_OK) err = tlogproof_parse(file.data, file.size, &proof, &diag);
    /* A proof under another checkpoint could be a yes from before a revocation. */
    if (err == TALLY_OK && !bytes_equal(proof.checkpoint, pack->checkpoint))
        err = fail(&diag, TALLY_E_MISMATCH,
                   "its checkpoint differs from the checkpoint of the receipts" PACK_GET_AGAIN);
    if (err == TALLY_OK)
        err = tally_status_verify_at(pack->trust.data, pack->trust.size, file.data, file.size,
                                     &question, clock_wall_ms(), &status, &diag);
    /* A yes that has ended is still evidence about the time of the pack. */
    verdict->expired = err == TALLY_E_STALE;
    if (verdict->expired)
        err = tally_status_verify_at(pack->trust.data, pack->trust.size, file.data, file.size,
                                     &question, pack->time_ms, &status, &diag);
    if (err == TALLY_OK)
        err = take_answer(status->details, region_arena(pack->region), verdict);
    /* The answer is verified in every edition. Later ones take more from the same proof. */
    if (err == TALLY_OK && pack_has(pack, EDITION_USES_OF_RESULTS))
        err = take_results(status, pack, verdict);
    if (err == TALLY_OK && pack_has(pack, EDITION_OMISSIONS)) err = take_count(status, version);
    tally_status_free(status);
    return err == TALLY_OK ? err : pack_refused(pack, verdict->file, file, err, &diag);
}

static int compare_verdicts(const void *a, const void *b)
{
    return strcmp(((const struct pack_verdict *)a)->file,
                  ((const struct pack_verdict *)b)->file);
}

static enum tally_err add_verdict(void *context, const char *path)
{
    struct pack *pack = context;
    struct pack_verdict verdict = {0};
    struct pack_subject *version = take_name(pack, path, &verdict);

    if (version == NULL && pack_ignore(pack, path)) return TALLY_OK;
    if (version == NULL || pack->verdicts_count == PACK_RECORDS_MAX)
        return pack_foreign(pack, path);
    const enum tally_err err = read_verdict(pack, version, &verdict);

    if (err != TALLY_OK) return err;
    REGION_APPEND(pack->region, pack->verdicts, pack->verdicts_count, verdict);
    return TALLY_OK;
}

enum tally_err pack_read_verdicts(struct pack *pack)
{
    const enum tally_err err = pack_each_file(pack, PACK_STATUS, add_verdict, pack);

    if (pack->verdicts_count > 1)
        qsort(pack->verdicts, pack->verdicts_count, sizeof *pack->verdicts, compare_verdicts);
    return err;
}
