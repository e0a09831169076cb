/* tables - Writes the lists of a statement: in part for its main pages, and whole as its
 * appendix. `max` limits the rows. One thread. */
#ifndef STATEMENT_TABLES_H
#define STATEMENT_TABLES_H

#include "auditor/report/statement/phrases.h"

#define APPENDIX_EXCEPTIONS "Appendix A"
#define APPENDIX_REGISTER   "Appendix B"
#define APPENDIX_GO_LIVES   "Appendix C"
#define APPENDIX_RULES      "Appendix D"
#define APPENDIX_APPROVERS  "Appendix E"
#define APPENDIX_CHANGES    "Appendix F"
#define APPENDIX_GATES      "Appendix G"

/* There must be an exception. With more than `max`, it lists the longest or the first of each
 * kind and reason. */
void tables_exceptions(struct writer *writer, size_t max);
void tables_go_lives(struct writer *writer);
void tables_policy_times(struct writer *writer, size_t max);
/* Lists the rules that require votes or a recipe. */
void tables_consent_rules(struct writer *writer, size_t max);
void tables_publications(struct writer *writer, size_t max);
void tables_role_changes(struct writer *writer);
/* Errors: those of the register. */
TALLY_NODISCARD enum tally_err tables_appendix(struct writer *writer);

/* Return the number of rows of tables_consent_rules(), and of tables_publications(). */
size_t tables_count_consent_rules(const struct period_facts *facts);
size_t tables_count_publications(const struct period_facts *facts);
/* Name a version of the policy, or say that none was in force. */
const char *tables_policy_name(struct writer *writer, const struct policy_time *time);

#endif
