/* concerns - The list of what an approver must not overlook in a request.
 *
 * concerns_of() is the only place that assembles it. The JSON of a review has the whole list.
 * Each text output selects some of its kinds, because it shows the others in more detail.
 *
 * Each result lives in the caller's region, and does not point into the request. One thread for
 * each client. */
#ifndef REVIEW_CONCERNS_H
#define REVIEW_CONCERNS_H

#include "auditor/review/review.h"

/* In the order of the list. docs/reference/review.md describes each kind. */
enum review_concern_kind {
    CONCERN_FINDING,
    CONCERN_APPROVAL_STOPPED,
    CONCERN_INPUT_FINDING,
    CONCERN_BLOCKING_RESULT,
    CONCERN_FAILED_EVALUATION,
    CONCERN_FAILED_DATA_CHECK,
    CONCERN_MISSED_THRESHOLD,
    CONCERN_UNMET_REQUIREMENT,
    CONCERN_NAMED_WARNING,
    CONCERN_OTHER_MODEL,
    CONCERN_FILES_UNKNOWN,
    CONCERN_CONTENT_UNKNOWN,
    CONCERN_PICKLE,
    CONCERN_SETBACKS,
    CONCERN_OPEN_QUESTIONS,
    CONCERN_PROMPTS_CHANGED,
    CONCERN_RETRACTED_CLAIMS,
    CONCERN_INCOMPLETE,
    CONCERN_DIFFERENCE,
};

/* A set of kinds is the union of these bits. */
#define CONCERN_BIT(kind) (UINT32_C(1) << (kind))
/* The concerns that keep the version from running or from approval, whatever the votes. */
#define CONCERNS_STOPS                                                                         \
    (CONCERN_BIT(CONCERN_FINDING) | CONCERN_BIT(CONCERN_APPROVAL_STOPPED) |                    \
     CONCERN_BIT(CONCERN_INPUT_FINDING) | CONCERN_BIT(CONCERN_BLOCKING_RESULT))
/* The concerns that every text output calls warnings. */
#define CONCERNS_WARNINGS                                                                      \
    (CONCERN_BIT(CONCERN_NAMED_WARNING) | CONCERN_BIT(CONCERN_OTHER_MODEL))
/* What the diff cannot show. */
#define CONCERNS_UNSEEN                                                                        \
    (CONCERN_BIT(CONCERN_FILES_UNKNOWN) | CONCERN_BIT(CONCERN_CONTENT_UNKNOWN))

enum review_severity { REVIEW_NOTE, REVIEW_WARNING, REVIEW_DANGER };

/* A member that does not apply is NULL or 0. */
struct review_concern {
    enum review_concern_kind kind;
    enum review_severity severity;
    const char *text;        /* for people; never NULL */
    const char *type;        /* of a CONCERN_NAMED_WARNING */
    const char *subject;     /* that it is about */
    const char *suite;       /* of the result that it is about */
    const char *metric;      /* the name of the metric that misses its threshold */
    const char *file;        /* the path of the file that it is about */
    const char *requirement; /* the text of the requirement that is unmet */
    struct tally_hash event; /* of the result that it is about */
    bool has_record;
    uint64_t record; /* the index of the record that causes it */
    size_t count;    /* of the inputs, files, decisions or questions that it stands for */
};

struct review_concerns {
    struct review_concern *items;
    size_t count;
};

/* List the concerns of a request. A request without `facts` has only those that a node's
 * response and the discussion give. */
struct review_concerns concerns_of(const struct review_request *request, struct region *region);
/* Return a line for each concern of these kinds. A named warning's begins with its type. */
struct dossier_texts concerns_lines(const struct review_concerns *concerns, uint32_t kinds,
                                    struct region *region);
/* Return the static names that the JSON has. */
const char *concern_kind_word(enum review_concern_kind kind);
const char *concern_severity_word(enum review_severity severity);

struct concerns_summary {
    struct dossier_texts warnings; /* reasons to read the review page before a vote */
    struct dossier_texts remarks;  /* further facts, which do not hold up a vote */
};

/* Sum up a request that has its facts, for somebody who does not see its page. */
struct concerns_summary concerns_summarise(const struct review_request *request,
                                           struct region *region);

/* Ask a node for the warnings and the open questions at a vote, a rejection or a promotion. The
 * texts also report any failure. `documents` and `remote` choose the store, as in struct
 * review_query. */
struct dossier_texts concerns_now(struct tally_client *client, const struct event *event,
                                  const char *documents, struct documents_client *remote,
                                  struct region *region);
/* The same with an open store, or without documents if it is NULL. */
struct dossier_texts concerns_now_in(struct tally_client *client, const struct event *event,
                                     const struct documents *store, struct region *region);
/* Is the event a vote, a rejection or a promotion? */
bool concerns_apply(const struct event *event);
/* Return the list that stands for those texts if they cannot be read. */
struct dossier_texts concerns_unknown(const char *cause, struct region *region);

#endif
