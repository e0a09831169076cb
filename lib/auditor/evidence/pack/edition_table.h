/* edition_table - Each difference between the editions of an evidence pack.
 *
 * A row has a name, the first edition with that behaviour, and what packs did before. The rows
 * of a released edition never change their edition.
 *
 * Only edition.h includes this file, with its own definition of DIFFERENCE. */
#ifdef DIFFERENCE
/* clang-format off */

/* Edition 2. */
DIFFERENCE(STATUS_PROOFS, 2, "A pack had no status proofs and no documents.")
DIFFERENCE(VERDICT, 2,
           "The page opened with the facts about the pack, and had no verdict or summary.")
DIFFERENCE(REVISED_WORDING, 2, "The page had the wording of legacy/page_edition1.c.")
DIFFERENCE(READABLE_FIELDS, 2,
           "Fields were written from their JSON, as in legacy/page_legacy_fields.c.")
DIFFERENCE(MEANINGS, 2, "The sentence of a record depended only on its type.")
DIFFERENCE(FOUNDING_POLICY, 2,
           "The genesis event did not count as the publication of its policy.")
DIFFERENCE(ON_BEHALF_OF, 2, "The page did not say on whose behalf a record was signed.")

/* Edition 3. */
DIFFERENCE(CHANGES, 3, "The page did not compare its version with the one that was in use.")
DIFFERENCE(RECOVERIES, 3, "The page did not mention that the ledger was recovered.")
DIFFERENCE(END_IN_HEADLINE, 3,
           "Only the last sentence of a verdict said when its permission ends.")
DIFFERENCE(INHERITED_INPUTS, 3,
           "The summary listed only the inputs that the version or its run named.")
DIFFERENCE(USES_OF_RESULTS, 3,
           "The page ignored what a status proof tells about results and ancestors.")
DIFFERENCE(EVIDENCE_RULES, 3, "Results and renewals were described as below feature level 5.")

/* Edition 4. */
DIFFERENCE(GUIDE, 4, "A pack had no instructions for its reader.")
DIFFERENCE(DIFF_FILE, 4,
           "A pack had no diff file, and lines were aligned by legacy/page_legacy_lines.c.")
DIFFERENCE(REQUIRED_RECORDS, 4,
           "A comparison omitted the inputs and runs whose records were missing.")
DIFFERENCE(INPUT_LIMIT_NOTICE, 4,
           "A comparison did not say that it had reached its limit on inputs.")
DIFFERENCE(WIDER_WARNINGS, 4,
           "Three warnings named only the causes that they had below feature level 6.")
DIFFERENCE(ALL_LIMITS, 4, "A result had only the thresholds of the newest request or approval.")
DIFFERENCE(SMALL_RUNS, 4, "A miss on too few samples was shown like any other miss.")

/* Edition 5. */
DIFFERENCE(SERVICE_PERIODS, 5,
           "The page did not show what was live, or which artifact a deployment named.")
DIFFERENCE(OMISSIONS, 5,
           "A pack omitted no routine records, and did not say what it leaves out.")
DIFFERENCE(APPROVAL_TERMS, 5,
           "The page called every listed vote an approval, and showed no baselines.")
DIFFERENCE(DATA_CLASSES, 5,
           "The page showed neither the class of training data nor its corrections.")
DIFFERENCE(OPEN_INCIDENTS, 5, "An open incident was only one of the warnings below a verdict.")
DIFFERENCE(RETRACTIONS, 5,
           "The retraction of a registration was shown as an ordinary correction.")
DIFFERENCE(PENDING_POLICIES, 5, "A policy counted as published even if it never took effect.")
DIFFERENCE(APPROVED_PREDECESSOR, 5,
           "A live artifact stood for its first version, even if that had no approval.")
DIFFERENCE(ALL_INPUTS, 5, "A comparison covered at most 512 inputs of each version.")
DIFFERENCE(LETTERS, 5,
           "Letters outside ASCII were escaped in settings and in the names of metrics.")
DIFFERENCE(OWN_LINEAGE_FIRST, 5,
           "A long lineage could displace the pack's own version from the diagram.")
DIFFERENCE(UNLISTED_FILES, 5,
           "An artifact whose files are not listed was said to have 0 files.")

/* Edition 6. */
DIFFERENCE(ACCOUNT, 6,
           "A pack had no account of its interval, and no periods of aliases or observations.")
DIFFERENCE(EVERY_ENVIRONMENT, 6,
           "The thresholds of an environment with a request hid the limits of the others.")

/* Edition 7. */
DIFFERENCE(PAST_APPROVAL, 7,
           "A version's page opened with whether it may run, and no end was an ordinary one.")
DIFFERENCE(OBSERVED_RUNS, 7,
           "A version that was recorded as deployed ran, even if its gates reported a stop.")
DIFFERENCE(KNOWN_WEIGHTS, 7,
           "A first version had new weights, even if they were those of its base.")

/* clang-format on */
#endif
