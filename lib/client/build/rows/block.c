/* The workflow commands of the help group "Block or retire models and data". */
#include "client/build/defaults/find.h"
#include "client/build/rows/rows.h"

static const struct workflow_option emergency[] = {WORKFLOW_EMERGENCY, {.name = ""}};

static const struct workflow_option objection[] = {
    {.name = "event",
     .argument = "HASH|N",
     .text = "the hash of the event that recorded the finding, or the number of its record, if "
             "there are several"},
    {.name = "for",
     .argument = "MODEL/VERSION",
     .text = "override the finding only for this version, or for dataset/NAME"},
    {.name = "entirely",
     .flag = true,
     .text = "end the finding completely, even a withdrawal of data"},
    {.name = ""},
};

/* The members that `override` and its alias share. */
#define OVERRIDE                                                                               \
    .type = EVENT_CORRECTION_RECORDED, .found = "field licence kind", .more = objection,       \
    .take = take_override, .find = find_objection,                                             \
    .example = "--subject=base/tiny-llama-1.1b --file=reasons.pdf --with=bob"

const struct workflow workflow_rows_block[] = {
    {.name = "base status",
     .type = EVENT_BASE_MODEL_STATUS,
     .found = "manifest_root",
     .summary = "change the status of a base model, for example to revoke it",
     .text = "",
     .example = "--base=tiny-llama-1.1b --status=advisory --advisory=advisory.pdf"},
    {.name = "dataset quarantine",
     .type = EVENT_DATASET_QUARANTINED,
     .found = "manifest_root",
     .next = "tally dataset release --dataset={dataset} --report=FILE ends the quarantine",
     .summary = "quarantine a data set until it is released",
     .text = "",
     .example = "--dataset=loans-2025 --cause=privacy"},
    {.name = "dataset release",
     .type = EVENT_DATASET_RELEASED,
     .found = "manifest_root",
     .filled = "quarantine",
     .answers_field = "quarantine",
     .answers = EVENT_DATASET_QUARANTINED,
     .summary = "end the quarantine of a data set",
     .text = "",
     .example = "--dataset=loans-2025 --report=review.pdf"},
    {.name = "dataset withdraw",
     .type = EVENT_DATASET_CONSENT_WITHDRAWN,
     .found = "manifest_root",
     .filled = "effective_ms",
     .find = find_now,
     .summary = "record that people withdrew consent to the use of their data",
     .text = "The withdrawal takes effect immediately, or at the past or future time of "
             "--effective. From then on, no run can start on the data, and no version that was "
             "trained on the data can be approved. Artifacts that had already served may run "
             "until the policy's grace period ends.\n\nThe names of the people stay off the "
             "ledger: --commit records a salted hash of the file that lists them.",
     .example = "--dataset=loans-2025 --scope=part --records-count=3 --commit=who.txt"},
    {.name = "quarantine",
     .type = EVENT_VERSION_QUARANTINED,
     .found = "manifest_root",
     .next = "tally release --version={version} --report=FILE ends the quarantine; tally "
             "revoke makes it permanent",
     .more = emergency,
     .summary = "quarantine a version's weights until they are released",
     .text = "The quarantine follows the weights to every version that contains them or is "
             "built from them. It blocks new approvals of all of these, and ends the approvals "
             "of those that you could have quarantined yourself.",
     .example = "--version=credit-scorer/7 --cause=safety --incident=2026-17"},
    {.name = "release",
     .type = EVENT_VERSION_RELEASED,
     .found = "manifest_root",
     .filled = "quarantine",
     .answers_field = "quarantine",
     .answers = EVENT_VERSION_QUARANTINED,
     .summary = "end the quarantine of a version's weights",
     .text = "",
     .example = "--version=credit-scorer/7 --report=review.pdf"},
    {.name = "deprecate",
     .type = EVENT_VERSION_DEPRECATED,
     .found = "manifest_root",
     .summary = "deprecate a version, to advise against new uses of it",
     .text = "",
     .example = "--version=credit-scorer/6 --cause=replaced --successor=credit-scorer/7"},
    {.name = "retire",
     .type = EVENT_VERSION_RETIRED,
     .found = "manifest_root",
     .summary = "retire a version, which ends its use",
     .text = "This cannot be undone.",
     .example = "--version=credit-scorer/6 --cause=age"},
    {.name = "override",
     OVERRIDE,
     .summary = "override a finding, so that it no longer applies",
     .text = "A finding is a revocation, a quarantine, a failed evaluation or a withdrawal of "
             "data. --subject is the subject under which it was recorded. Two people must "
             "sign, and both must be allowed to revoke versions of every model. Overrides need "
             "feature level 3, and the variants below need level 4.\n\nA plain override of a "
             "withdrawal only lets the artifacts that had already served keep running: nothing "
             "new is trained, approved or deployed on the data. --entirely ends a withdrawal "
             "that was a mistake. --for exempts one version or data set from a finding, which "
             "still "
             "applies to everything else.\n\nA rejection, a risk assessment or a deprecation "
             "can be overridden as well. If a finding is open under the same subject, select "
             "the event to override with --event."},
    {.name = "set aside",
     .alias_of = "override",
     OVERRIDE,
     .summary = "run 'tally override' under another name",
     .text = "This command is an alias of 'tally override' and has the same options; see "
             "'tally help override'."},
    {.name = "correct",
     .type = EVENT_CORRECTION_RECORDED,
     .found = "field",
     .take = take_correction,
     .find = find_corrected,
     .summary = "correct a registered licence, or the kind of an environment",
     .text = "Give --licence for a base or a data set, and --kind for an environment. --file "
             "is the document with the reasons. Two people must sign, and both must be allowed "
             "to revoke versions of every model. The command needs feature level 5.\n\nThe new "
             "licence replaces the old one wherever that applied, also for the same content "
             "under other names. Existing approvals stay. If the new kind of an environment is "
             "stricter, its approvals get the warning stricter_policy until they are renewed.",
     .example =
         "--subject=dataset/loans-2025 --licence=cc-by-4.0 --file=reasons.pdf --with=bob"},
    {0},
};
