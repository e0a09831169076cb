/* event_terms - Derives the search terms of an event, by which a node selects records.
 *
 * A term is a 32-bit hash of a value, so unrelated events can share one, and the caller of a
 * search must compare the values themselves. Terms are part of the client protocol
 * (docs/spec/client-protocol.md): a node that lacks a term would report that no record has
 * it, so a new kind of term needs a new request field or feature level. Thread-safe. */
#ifndef EVENT_EVENT_TERMS_H
#define EVENT_EVENT_TERMS_H

#include "formats/event/event.h"

/* A list in an arena. A zeroed one is empty. */
struct event_terms {
    uint32_t count;
    uint32_t *items;
    bool out_of_memory; /* a term is missing */
};
void event_terms_add(struct event_terms *terms, struct arena *arena, uint32_t term);
/* Compare two terms, for qsort() and bsearch(). */
int event_terms_compare(const void *a, const void *b);

/* Texts for term_of_text(). No suite and no subject has such a name. */
#define TERM_FAILED       ":failed"       /* a result with that verdict */
#define TERM_INCONCLUSIVE ":inconclusive" /* likewise */
#define TERM_COMMENT      ":comment"      /* a result that commits to a comment */
#define TERM_BESIDE       ":beside"       /* a deployment that replaces no other */
#define TERM_ENDS_ALL     ":ends-all"     /* an observation for which event_ends_all() holds */
#define TERM_UNLISTED     ":unlisted"     /* a data set that may not list all of its files */

uint32_t term_of_text(const char *text);
uint32_t term_of_digest(const struct tally_hash *digest);
/* The term of the deployments that start any version of the same model as this version. */
uint32_t term_of_model(const char *version);
/* The term of the monitoring reports that state a warning or a breach for this artifact. */
uint32_t term_of_alert(const struct tally_hash *manifest_root);
/* The term that an evaluation shares with its repetitions, in any order of the metrics. */
uint32_t term_of_evaluation(const struct event *evaluation);

/* Add the terms of an event. Most types have none. */
void event_terms_of(const struct event *event, struct arena *arena, struct event_terms *terms);

enum { EVENT_DATA_FILES_LISTED_MAX = 64 };
/* Does the registration of a data set have the digests of all its files? */
bool event_lists_all_files(const struct event_artifact *data);
/* Does an observation end all earlier ones of its replica, whatever their artifacts? */
bool event_ends_all(const struct event_deployment *observation);

#endif
