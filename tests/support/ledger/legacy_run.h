/* legacy_run - Helpers that append the events for tests of deployment eligibility
 * (governance/eligibility/legacy/legacy.h) to the ledger of stage_run. A step that can be
 * denied returns the first rule that denied it, or 0. Not thread-safe. */
#ifndef LEDGER_LEGACY_RUN_H
#define LEDGER_LEGACY_RUN_H

#include "governance/eligibility/legacy/legacy.h"
#include "support/ledger/stage_run.h"

/* Any event, signed by its actor alone. */
uint16_t legacy_run_append(struct stage_run *run, struct fixture_spec spec,
                           struct tally_hash *ret_hash);
uint16_t legacy_run_model(struct stage_run *run, const char *subject, uint32_t tier);
/* A version on base/b with bytes fixture_hash(bytes) and these weights; NULL: it names none. */
uint16_t legacy_run_version(struct stage_run *run, const char *subject, uint64_t bytes,
                            const struct tally_hash *weights);
/* An evaluation of a version with these bytes. */
uint16_t legacy_run_test(struct stage_run *run, const char *version, uint64_t bytes,
                         bool failed, struct tally_hash *ret_hash);
uint16_t legacy_run_quarantine(struct stage_run *run, const char *version, uint64_t bytes,
                               struct tally_hash *ret_hash);
/* Everyone and `with` answer what the event `said` said of the subject's bytes. */
uint16_t legacy_run_override(struct stage_run *run, const char *subject,
                             const struct tally_hash *said, enum fixture_who with);
/* By two persons; asserts that it is allowed. */
struct tally_hash legacy_run_revoke_base(struct stage_run *run, const char *subject,
                                         uint64_t bytes);

/* Ask, vote and transition; what stands in `step` is for all three. */
uint16_t legacy_run_approve(struct stage_run *run, struct stage_step step,
                            struct tally_hash *ret_transition);
/* Start model/m/version/1, which has these bytes, at endpoint/e, and end that again if it was
 * allowed. */
uint16_t legacy_run_deploy(struct stage_run *run, const struct tally_hash *root,
                           const struct tally_hash *transition);
/* The same, until it is live; asserts that this is allowed. */
void legacy_run_go_live(struct stage_run *run, const struct tally_hash *root,
                        const struct tally_hash *transition);
/* Let a name in production point to this version, which has these bytes. */
uint16_t legacy_run_point(struct stage_run *run, const char *model, const char *version,
                          const struct tally_hash *root);
/* What 'tally check' says of these bytes in production. */
struct legacy_result legacy_run_look(struct stage_run *run, const struct tally_hash *root);

/* From level 2 to the draft of level 3. */
void legacy_run_upgrade(struct stage_run *run);

#endif
