/* check - The check that 'tally check' and 'tally exec' share: it reads the options and the
 * files, asks the gate, writes the proof and the copies, and prints the answer. Errors are
 * reported through cli_fail. */
#ifndef EVERYDAY_CHECK_H
#define EVERYDAY_CHECK_H

#include <tally/enforcement.h>

#include "artifact/adapter_base.h"
#include "auditor/verify/question.h"
#include "command/options.h"
#include "gate/check/gate.h"

/* What the caller does with a check. */
struct check_use {
    bool watches; /* it will follow the answer, so that --max-age needs no cache */
    struct tally_switch *mode_switch; /* borrowed; NULL: only a yes counts */
    bool in_outage; /* it has just met an outage, so the check does not wait for a quorum */
};

/* It contains pointers into itself, so it must not be copied. */
struct check {
    struct cli *cli;
    struct check_use use;
    struct question question;
    struct tally_gate gate;           /* without files */
    struct tally_gate_result *result; /* NULL without an answer */
    struct tally_assessment assessment;
    struct adapter_need adapter;    /* zeros unless the check has looked for a base */
    char named_base[DISK_PATH_MAX]; /* the folder that it has found, or "" */
    struct gate_withheld no_base;   /* why it has found none; TALLY_OK: that is no obstacle */
    enum tally_enforcement mode;    /* of the last decision */
    bool can_repeat; /* the question is complete, and covers what a server would load */
    bool copied;     /* the folders of --copy and --copy-base are complete */
    bool blocked;    /* it failed only for want of a yes, which may come later */
};

/* Checks the artifact in `directory` (NULL: the one that the options name). Returns TALLY_OK
 * for a yes or if the mode tolerates the outcome, which the caller must then log. Otherwise it
 * returns the command's exit status. Call check_close() in either case. */
TALLY_NODISCARD enum tally_err check_run(struct cli *cli, const char *directory,
                                         struct check_use use, struct check *ret_check);
/* Refuses wrong options among those that do not identify the artifact, and reads --cache and
 * --max-age into the gate. check_run() does both. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err check_shared_options(struct cli *cli);
TALLY_NODISCARD enum tally_err check_read_cache_options(struct check *check, bool watches);
/* Reads the file of --trust, if any, into the gate. Errors: those of trust_holder_copy(). */
TALLY_NODISCARD enum tally_err check_read_trust(struct check *check);
/* Returns why the gate must withhold a yes, or NULL. The result borrows from the check. */
const struct gate_withheld *check_withheld(const struct check *check);
/* Returns the gate with the checked files, or their copies. It borrows from the check. */
struct tally_gate check_gate_with_files(const struct check *check);

/* Opens the switch of ENFORCEMENT_OPTIONS, or sets NULL if nothing selects a mode. Errors:
 * those of tally_switch_open(). */
TALLY_NODISCARD enum tally_err check_open_switch(struct cli *cli,
                                                 struct tally_switch **ret_switch);
/* Returns the mode in effect, and logs a change. */
struct tally_switch_state check_read_mode(const struct check *check);
void check_print_tolerated(struct cli *cli, enum tally_enforcement mode,
                           const struct tally_assessment *assessment);

/* Writes the result's proof to the file of --out, if that option was given. A no without a
 * proof of its own empties the file, and so does NULL. A failure is only printed. */
void check_replace_proof(struct cli *cli, const struct tally_gate_result *result);
void check_close(struct check *check);

#define CHECK_OPTIONS                                                                          \
    CLI_CLUSTER,                                                                               \
        OPTION_TEXT("environment", "NAME",                                                     \
                    "environment in which the artifact is to run; give this or --endpoint"),   \
        OPTION_TEXT("endpoint", "NAME",                                                        \
                    "endpoint that is to serve the artifact; give this or --environment"),     \
        OPTION_TEXT("model", "NAME",                                                           \
                    "accept only an approval of the artifact as a version of this model"),     \
        OPTION_TEXT("version", "MODEL/VERSION",                                                \
                    "accept only an approval of the artifact as this version; without DIR or " \
                    "--root, "                                                                 \
                    "check the version's registered artifact"),                                \
        OPTION_TEXT("root", "HEX", "manifest root of the artifact, instead of DIR"),           \
        QUESTION_HOSTED(""),                                                                   \
        OPTION_TEXT("base", "DIR|ROOT|NAME",                                                   \
                    "directory, manifest root, cached hub id or registered name of the base "  \
                    "model; the "                                                              \
                    "answer is no unless it is the approved base"),                            \
        OPTION_FLAG("any-base", "let a gate run an adapter without checking its base model"),  \
        QUESTION_STRICT(""),                                                                   \
        OPTION_TEXT(                                                                           \
            "copy", "TO",                                                                      \
            "if the answer is yes, copy exactly the checked files to this new or empty "       \
            "directory"),                                                                      \
        OPTION_TEXT("copy-base", "TO", "like --copy, but for the base model"),                 \
        OPTION_TEXT(                                                                           \
            "out", "FILE",                                                                     \
            "write a status proof, which 'tally verify --environment' can check offline"),     \
        OPTION_TEXT(                                                                           \
            "cache", "DIR",                                                                    \
            "keep verified status proofs in this directory, and answer from them if no node "  \
            "answers; requires --max-age and --trust"),                                        \
        OPTION_TEXT(                                                                           \
            "max-age", "DURATION",                                                             \
            "refuse a cached proof that is older than this, such as 12h; a watch ends "        \
            "when its yes is unconfirmed for this long (default 10m)"),                        \
        OPTION_URLS("tile-servers", "URL[,URL]",                                               \
                    "tile servers to ask for a witnessed proof, in addition to that of the "   \
                    "trust file",                                                              \
                    .variable = "TALLY_TILE_SERVERS"),                                         \
        CLI_TRUST("trust file against which a yes is verified"),                               \
        OPTION_FLAG("unverified", "without a trust file, accept a yes that nothing proves"),   \
        QUESTION_VERBOSE(""),                                                                  \
        OPTION_FLAG("quiet", "do not print the answer; the exit status gives it"), CLI_CLIENT

#define ENFORCEMENT_OPTIONS(prefix)                                                            \
    OPTION_TEXT("enforcement", "MODE",                                                         \
                prefix                                                                         \
                "enforce (the default) blocks without a yes, fail-open also runs in an "       \
                "outage, and report always runs; $TALLY_ENFORCEMENT sets the default"),        \
        OPTION_TEXT("enforcement-file", "FILE",                                                \
                    prefix "file whose line 'MODE' or 'MODE until TIME' changes the mode "     \
                           "while the gate runs; $TALLY_ENFORCEMENT_FILE sets the default")

#define MONITORING_OPTION(prefix)                                                              \
    OPTION_TEXT("monitoring", "ADDRESS:PORT",                                                  \
                prefix "serve /livez, /readyz and /metrics at this address, over HTTP and "    \
                       "without credentials")

/* The exit statuses below and above those that only 'tally exec' has. */
#define CHECK_FIRST_EXITS                                                                      \
    {TALLY_E_PROOF, "a yes has no valid proof, or there is no trust file to verify one"},      \
        {TALLY_E_NOT_FOUND, "a file, the environment or the endpoint does not exist, or a "    \
                            "gate cannot find an adapter's base model"}
#define CHECK_EXITS                                                                            \
    {TALLY_E_CONFLICT, "with --copy: TO already contains other files or links; with --out: "   \
                       "FILE is a receipt, a key or a trust file"},                            \
        {TALLY_E_QUORUM, "too few members or outside witnesses cosigned the yes"},             \
        {TALLY_E_MISMATCH, "a file changed while it was being read or copied, or a running "   \
                           "gate's base model was replaced"},                                  \
        {TALLY_E_STALE, "the status proof or an outside cosignature is too old, or the trust " \
                        "file is out of date "                                                 \
                        "or has expired"},                                                     \
        {TALLY_E_WRONG_LEDGER, "the node belongs to another ledger than the trust file"},      \
        {TALLY_E_NOT_APPROVED,                                                                 \
         "no: the artifact is not approved for this environment or base, its "                 \
         "version is retired, or its approval has expired"},                                   \
        {TALLY_E_REVOKED,                                                                      \
         "no: the artifact's weights are revoked, under this or any other name"},              \
        {TALLY_E_BLOCKED, "no: the artifact or an input is in quarantine, an input is "        \
                          "revoked, or the version was rolled back for safety or fairness"},   \
        {TALLY_E_ABSENT, "no: the artifact was never registered"},                             \
        {TALLY_E_TOO_LARGE, "a status proof is required, and would exceed its size limit"},    \
        {TALLY_E_LEVEL,                                                                        \
         "the node or the ledger's feature level is too old for this question"},               \
        {TALLY_E_WITHDRAWN,                                                                    \
         "no: the artifact was trained on data that are withdrawn or in quarantine"},          \
        {TALLY_E_FAILED, "no: the latest evaluation of a test suite failed, or a required "    \
                         "pass was retracted"},                                                \
        {TALLY_E_IN_DOUBT, "no: the approval depends on a signature by a compromised key"},    \
        {TALLY_E_WARNING,                                                                      \
         "no: there is a warning, and an option such as --strict refuses it"},                 \
        {TALLY_E_ACCESS,                                                                       \
         "access was refused; set TALLY_CERT to a reader certificate, or TALLY_TOKEN"}

#endif
