/* statement - The report kind `report_statement`: what an auditor can sign for a period.
 *
 * Run it as any other kind (report.h). report_print() prints it as text or JSON or, if
 * report->pack_folder is set, writes the files below into that new folder. The result depends
 * only on the log, the trust file, the options and the documents. One thread. */
#ifndef STATEMENT_STATEMENT_H
#define STATEMENT_STATEMENT_H

#define STATEMENT_PAGE       "statement.html"
#define STATEMENT_JSON       "statement.json"
#define STATEMENT_APPROVALS  "approvals.csv"
#define STATEMENT_EXCEPTIONS "exceptions.csv"

struct json_t;
struct report;

/* Return the statement without its appendix as a new object, after report_pass_end(). It has
 * `period`, `totals`, `exceptions` and `unknowns`; the last two are arrays with the `kind`,
 * `title` and `count` of every kind, also if the count is 0. A server, which has no source,
 * gets no signers. docs/reference/reports.md lists the keys. Returns NULL without memory. */
struct json_t *statement_json(struct report *report);

#endif
