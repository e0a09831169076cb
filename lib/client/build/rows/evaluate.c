/* The workflow commands of the help group "Evaluate and review". */
#include "client/build/defaults/find.h"
#include "client/build/result_file.h"
#include "client/build/rows/rows.h"

static const struct workflow_option evaluated[] = {
    {.name = "tested-on",
     .argument = "DATASET[,...]",
     .text = "registered data sets that the version was tested on"},
    RESULT_FILE_OPTIONS,
    {.name = ""},
};

static const struct workflow_option retracted[] = {
    {.name = "suite",
     .argument = "NAME",
     .text = "the suite of the evaluation to retract, if the version has several"},
    {.name = "event",
     .argument = "HASH|N",
     .text = "the hash of the event that recorded the evaluation, or the number of its record"},
    {.name = ""},
};

static const struct workflow_option environment[] = {
    {.name = "environment",
     .argument = "NAME",
     .text = "the environment of the request, if several are open"},
    {.name = ""},
};

static const struct workflow_option answered[] = {
    {.name = "environment",
     .argument = "NAME",
     .text = "the environment of the request, if several are open"},
    {.name = "question",
     .argument = "HASH|N",
     .text = "the hash of the question's event, or the number of its record"},
    {.name = ""},
};

static const struct workflow_option withdrawn[] = {
    {.name = "environment",
     .argument = "NAME",
     .text = "the environment of the approval, or of the request if several are open"},
    {.name = "approval",
     .flag = true,
     .text = "end the approval that is in force for the version in that environment"},
    {.name = ""},
};

const struct workflow workflow_rows_evaluate[] = {
    {.name = "evaluate",
     .type = EVENT_EVALUATION_RECORDED,
     .found = "manifest_root",
     .filled = "suite suite_digest result",
     .more = evaluated,
     .take = take_evaluation,
     .find = find_tested_on,
     .summary = "record the result of an evaluation of a version",
     .text =
         "--report reads the metrics, the suite, the test digest and the tool from the result "
         "file of a known tool, such as lm-evaluation-harness or Inspect, or from a JSON or "
         "CSV table. It may name the tool's output folder. In other JSON, --select names the "
         "metrics. Other options have priority "
         "over the file. If the file has several tasks, --suite selects one. Without --result, "
         "the result is 'measured', and the policy's thresholds decide.\n\n"
         "With --metrics or --result, a file that cannot be read is recorded as it is. "
         "--attach does that for any file.\n\n"
         "--tests is the file or directory of tests that were run. Its hash distinguishes "
         "this suite from another one with the same name. Without a result file, --suite and "
         "--tests are required.",
     .example = "--version=credit-scorer/7 --category=quality --report=results.json"},
    {.name = "evaluate retract",
     .type = EVENT_EVALUATION_RETRACTED,
     .more = retracted,
     .find = find_retracted,
     .summary = "retract the result of an evaluation, so that it stops counting",
     .text = "",
     .example = "--version=credit-scorer/7 --suite=bias-1 --cause=contamination"},
    {.name = "assess",
     .type = EVENT_RISK_ASSESSED,
     .found = "manifest_root",
     .summary = "record a risk assessment of a version",
     .text = "",
     .example = "--version=credit-scorer/7 --tier=high --substantial-modification=no "
                "--report=risk.pdf"},
    {.name = "ask",
     .type = EVENT_APPROVAL_COMMENTED,
     .filled = "request",
     .more = environment,
     .find = find_asked,
     .next = "the answer will appear in: tally pending --version={version}",
     .summary = "ask a question about an open request, without a vote",
     .text = "A question neither delays nor changes the request. The text can be erased, but "
             "the path of --file stays in the ledger. It needs feature level 5.",
     .example = "--version=credit-scorer/7 --comment-file=question.txt"},
    {.name = "answer",
     .type = EVENT_APPROVAL_COMMENTED,
     .filled = "request",
     .more = answered,
     .find = find_question,
     .summary = "answer a question about an open request",
     .text = "Without --question, it answers the only unanswered question of another person. "
             "'tally pending' shows the questions with their numbers.",
     .example = "--version=credit-scorer/7 --comment-file=answer.txt"},
    {.name = "reject",
     .type = EVENT_APPROVAL_REJECTED,
     .found = "manifest_root",
     .filled = "request",
     .more = environment,
     .find = find_rejected,
     .next = "once the cause is fixed, make a new request: tally request --version={version}",
     .summary = "reject an open request, which closes it",
     .text = "",
     .example = "--version=credit-scorer/7 --cause=fairness"},
    {.name = "withdraw",
     .type = EVENT_APPROVAL_WITHDRAWN,
     .filled = "withdrawn",
     .more = withdrawn,
     .find = find_withdrawn,
     .summary = "withdraw your vote or request, or a version's approval",
     .text =
         "Without --approval, the command withdraws your vote on the open request, or the "
         "request itself if you made it.\n\nWith --approval, it ends the version's approval in "
         "one environment (from feature level 4 on). This is not a finding: other environments "
         "are not affected, and the version can be approved again with a new request. You need "
         "a role that the policy requires of approvers or promoters of this version.",
     .example = "--version=credit-scorer/7"},
    {.name = "annotate",
     .type = EVENT_ANNOTATION_ADDED,
     .summary = "record the hash of a note about a subject",
     .text = "The SHA-256 of the note is recorded. If the note's content could be guessed, use "
             "--commit, which records a salted hash as well.",
     .example = "--subject=model/credit-scorer --kind=minutes --file=minutes.pdf"},
    {0},
};
