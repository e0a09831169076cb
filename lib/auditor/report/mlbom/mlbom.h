/* mlbom - The parts of a version's CycloneDX 1.6 document while `report mlbom` collects them.
 *
 * A component's `bom-ref` is its subject. A fact for which CycloneDX has no field is a property
 * whose name begins with "tally:"; docs/reference/reports.md lists them. The texts live in the
 * report's region. Errors are those of the entries. One thread. */
#ifndef MLBOM_MLBOM_H
#define MLBOM_MLBOM_H

#include "auditor/report/report.h"
#include "governance/eligibility/verdict.h"

struct json_t;

/* The evaluations of the version with one suite in one category. */
struct mlbom_suite {
    /* Of the run that represents the suite. `outcome` is NULL if no run is valid. */
    const char *outcome;
    uint64_t index;
    uint64_t runs_count, failed_count, retracted_count;
};

/* It owns its JSON values. */
struct mlbom {
    struct report *report;
    struct json_t *components; /* an object, by subject; the version is the first member */
    struct json_t *inputs;     /* an object: the subjects that each component depends on */
    struct json_t *details;    /* an object: the fields that each registration's event states */
    struct json_t *metrics;    /* the model card's `performanceMetrics` */
    struct json_t *card;       /* the model card, with its `properties` */
    MAP_OF(struct mlbom_suite) suites; /* by "SUITE (CATEGORY)" */
    text_set open_failures;            /* their record indexes in decimal */
    text_set test_data;                /* subjects */
    text_set stated;                   /* the properties that mlbom_state_once() has added */
};

/* ---- components.c ---- */

/* Append the property "tally:NAME" to an object. The value may be any bytes. */
void mlbom_property(struct mlbom *bom, struct json_t *object, const char *name,
                    const char *value);
/* Likewise for the component of a subject, unless it is absent or has that property. */
void mlbom_state_once(struct mlbom *bom, const char *subject, const char *name,
                      const char *value);
/* Add the version and its inputs, and the findings against them. */
TALLY_NODISCARD enum tally_err mlbom_add_lineage(struct mlbom *bom, struct inquiry *inquiry,
                                                 const struct concerns *concerns);
/* Add a data set on which the version was tested, with its sources and their findings. */
TALLY_NODISCARD enum tally_err mlbom_add_test_data(struct mlbom *bom, struct inquiry *inquiry,
                                                   const char *subject);
/* Keep what the event that registered an artifact states about it. */
TALLY_NODISCARD enum tally_err mlbom_add_details(struct mlbom *bom, const struct event *event);

/* ---- origins.c ---- */

/* Add to `details` what the registration of a base or a data set states about its source. */
void mlbom_put_origin(struct mlbom *bom, struct json_t *details, const struct event *event);

/* ---- results.c ---- */

/* Choose the run that represents each suite. Call it for each verdict, before any run is added.
 * A suite keeps its worst outcome under any verdict. */
TALLY_NODISCARD enum tally_err mlbom_judge_suites(struct mlbom *bom, struct inquiry *inquiry,
                                                  const struct verdict *verdict);
/* Add an allowed evaluation, if it is a result of the version. */
TALLY_NODISCARD enum tally_err mlbom_add_run(struct mlbom *bom, const struct replay_item *item);
/* Add the outcome and the counts of each suite, after the last run. */
void mlbom_add_suites(struct mlbom *bom);

/* ---- licences.c ---- */

/* Return a component's `licenses` as a new array. All of the texts apply, and none is empty. */
struct json_t *mlbom_licences(const struct row_texts *texts, struct region *region);

#endif
