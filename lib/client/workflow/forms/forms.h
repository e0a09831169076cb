/* forms - A graph of registered versions, which links the forms of one model: a version and its
 * conversions (docs/spec/rules.md, "Conversions").
 *
 * The graph is read from the newest records only, so its cost does not grow with the ledger. It
 * consists of unverified responses, and lives in the caller's arena. One thread. */
#ifndef FORMS_FORMS_H
#define FORMS_FORMS_H

#include "artifact/kind.h"
#include "base/map.h"
#include "client/read/history.h"

enum { FORMS_RECORDS_MAX = 4096 }; /* of one type that one search reads */

struct form_refs {
    struct tally_hash *items; /* the hashes of registrations */
    uint32_t count;
};

/* The kind of alias that holds the hash of an input's registration, if the folder has that
 * input's weights in a subfolder and loads others. */
#define FORMS_ALIAS_CARRIED "carried"

/* Add the hashes of a registration's aliases of that kind. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err forms_add_carried(const struct event *version,
                                                 struct arena *arena, struct form_refs *refs);

/* A registered version. */
struct form {
    const char *subject, *model, *base;
    const char *run;    /* the subject of its training run, or NULL */
    const char *schema; /* of an adapter's configuration, such as "peft"; or "" */
    uint64_t index;     /* of its registration */
    struct tally_hash registration;
    struct tally_hash weights;   /* covers its primary digests, but not a base in an adapter */
    struct tally_hash behaviour; /* zeros: it has none */
    enum kind kind;
    bool is_prompts, is_hosted;
    struct form_refs sources, data; /* that the registration or the run names */
    struct form_refs carried;       /* see FORMS_ALIAS_CARRIED */
    struct form_refs primary;       /* its primary digests, if it has a `schema` */

    /* Each of these is an earlier version, or NULL. */
    const struct form *source;   /* its only source version, if the graph has that */
    const struct form *original; /* the first version of its model with the same weights */
    const char
        *difference; /* why it is no conversion of its sources; NULL if it is, or has none */
};

struct forms {
    struct form *items; /* the oldest first */
    uint32_t count;
    MAP_OF(const struct form *) by_subject;
    MAP_OF(const struct form *) by_registration; /* by its hash in hexadecimal */
    bool is_cut;                                 /* older versions of the query are missing */
    enum tally_err others_err; /* why versions of other models are missing, or TALLY_OK */
};

struct forms_query {
    const char *model;    /* model/<name>; NULL: all models */
    uint32_t records_max; /* of each search; 0: FORMS_RECORDS_MAX */
    /* Times of clock_monotonic_ms(). */
    uint64_t deadline_ms; /* 0: none */
    uint64_t others_ms;   /* until then, add the newest versions of other models; 0: add none */
};

/* Errors: those of history_read(), and TALLY_E_TIMEOUT after the deadline. */
TALLY_NODISCARD enum tally_err forms_read(struct cluster cluster,
                                          const struct forms_query *query, struct arena *arena,
                                          struct forms *ret_forms, struct tally_diag *diag);
/* These return NULL if the graph lacks the version. */
const struct form *forms_named(const struct forms *forms, const char *subject);
const struct form *forms_registered(const struct forms *forms, const struct tally_hash *event);

/* Return the artifact of a registration, which must have one. If it is an adapter with one
 * file of `base`, as in Ollama, only the adapter's digest remains. `base` may be NULL. */
struct event_artifact form_without_base(const struct event *version,
                                        const struct event_artifact *base);

/* Return the version of which this one is a direct conversion, in any model; or NULL. */
const struct form *form_converted_from(const struct form *form);
/* Is it a conversion of `source`, directly or through other conversions? */
bool form_is_conversion_of(const struct form *form, const struct form *source);
/* Return the oldest version to which conversions and equal weights link this one. */
const struct form *form_first(const struct form *form);
/* Does `form` name a data set that neither `other` nor the sources of that name? */
bool form_adds_data(const struct form *form, const struct form *other);

/* The versions of a model that are built from one of its versions, the oldest first. */
struct conversions {
    const struct form **items; /* the version itself, and then its conversions */
    uint32_t count;
    const struct form *
        *sources;               /* for each of `items`, the earlier item that it is made from */
    const struct form **others; /* those with one of `items` as a source, but a `difference` */
    uint32_t others_count;
    struct forms forms; /* of the whole model */
};

/* A later version with the weights of an item is an item too, unless it adds prompts. Retracted
 * versions are left out. Errors: those of history_read(), TALLY_E_NOT_FOUND, and
 * TALLY_E_TOO_LARGE if the model has FORMS_RECORDS_MAX newer versions. */
TALLY_NODISCARD enum tally_err conversions_read(struct cluster cluster, const char *version,
                                                struct arena *arena,
                                                struct conversions *ret_conversions,
                                                struct tally_diag *diag);
/* The same for a graph that is already in `found->forms`, whose other members must be zero.
 * `mistakes` is the model's, from mistakes_read(). Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err conversions_select(const struct form *first,
                                                  const struct history *mistakes,
                                                  struct arena *arena,
                                                  struct conversions *found);

#endif
