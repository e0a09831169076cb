/* survey - The working state of model_inventory_read(), for the files of this folder.
 *
 * The first error is kept in `err`. After it, the functions return empty or partial results,
 * which the caller discards. One thread. */
#ifndef INVENTORY_SURVEY_H
#define INVENTORY_SURVEY_H

#include "auditor/log/mirror/mirror.h"
#include "auditor/report/inventory/model_inventory.h"
#include "auditor/report/monitoring.h"
#include "auditor/report/serving.h"
#include "governance/eligibility/provenance.h"
#include "ledger/views/undeployed_periods.h"
#include "program/region.h"

/* A version or an artifact in one place, with as much as a filter has needed to know about it.
 * Only one that is shown becomes a struct model_use. Strings are never NULL. */
struct use {
    const char *model, *version; /* "": no version has the artifact */
    const char *environment;     /* "": the version is only registered */
    struct tally_hash root;
    uint64_t index, time_ms;            /* of the record that put it there */
    const struct report_target *target; /* NULL: it does not serve */
    const struct served *item, *seen;   /* of the target; `seen` is its observation, or NULL */
    bool differs;                       /* the target serves something that is not deployed */
    bool ended;      /* of a use that does not serve: the version is retired or revoked */
    bool superseded; /* it is an approval, and the environment has a newer one */
    const struct tally_answer *answer; /* NULL until use_answer() is called */
    struct monitoring monitoring;      /* zeros until it is needed */
};
struct uses {
    uint32_t count;
    struct use *items;
};

/* The uses of one model. Those that serve come first. */
struct model_uses {
    const char *model, *owner; /* subjects, or "" */
    uint32_t tier;             /* the RiskTier that its own events state */
    struct uses uses;
    uint32_t serving_count;
    bool complete; /* it has the other uses too, and this count: */
    uint32_t versions_count;
};

struct survey {
    struct report *report;
    const struct documents *store; /* or NULL */
    const struct model_filter *filter;
    enum tally_err err;
    uint64_t size;              /* of the replay */
    struct region *scratch;     /* survey_entries() resets it */
    struct entries entries;     /* the state, which is read into `scratch` */
    struct region *of_model;    /* for the model that is being examined, and for its item */
    struct uses serving;        /* in the filter's environment, ordered by model */
    uint64_t changes_ms;        /* when a fact that was read can next change; 0: never */
    bool selecting;             /* the page has no earlier selection */
    uint32_t taken;             /* items of the page */
    struct incidents incidents; /* the open ones */
    struct naming_index naming; /* it loads with texts_load_subject() */
    MAP_OF(struct model_person) people; /* that were read, by principal */
    struct undeployed_periods history;  /* of the endpoints in `histories` */
    text_set histories;
    struct monitoring_starts starts;
};

/* ---- survey.c ---- */

/* Keep the first error. They return whether there was none so far. */
bool survey_ok(struct survey *survey, enum tally_err err);
bool survey_has(struct survey *survey, const void *allocation);
/* Returns a copy of a name or a subject, with a NUL. */
const char *survey_copy(struct region *region, struct bytes text);
/* Returns the state. Whatever was read from it before, and any record, becomes invalid. */
const struct entries *survey_entries(struct survey *survey);
/* Lists the allowed events in the scratch region; only those before the moment if `to` is 0. */
struct mirror_matches survey_find(struct survey *survey, struct mirror_query query);
/* Decode a record into the scratch region. They return NULL after an error. */
const struct replay_item *survey_record(struct survey *survey, uint64_t index);
const struct replay_item *survey_event(struct survey *survey, const struct tally_hash *hash);
/* Returns a required text field of an allowed event's payload, in the scratch region. */
const char *survey_field(struct survey *survey, const struct replay_item *item,
                         const char *name);
/* Returns whether this principal can act as an owner. */
enum model_owner_state survey_owner_state(struct survey *survey, const char *principal);
/* Fills survey->incidents. */
void survey_read_incidents(struct survey *survey);

/* ---- uses.c ---- */

/* Fills survey->serving. */
void uses_read_serving(struct survey *survey);
/* Returns the serving uses of a model, or for "" those of no model. */
struct model_uses uses_of_model(const struct survey *survey, const char *model);
/* Adds the other uses, in survey->of_model. */
void uses_complete(struct survey *survey, struct model_uses *model);
/* Lists the open incidents of a model, in survey->of_model. */
struct names uses_incidents(struct survey *survey, struct model_uses *model);
/* Returns the answer of `tally check`, which is asked once and lives as long as the use. NULL
 * if the version is only registered, and after an error. */
const struct tally_answer *use_answer(struct survey *survey, struct use *use);
/* Has it an answer, and is that a no? */
bool use_is_refused(struct survey *survey, struct use *use);
/* Every use is listed, except for a superseded approval that may not run. */
bool use_is_listed(struct survey *survey, struct use *use);
/* Returns the RiskTier that applies to its version, or 0. */
uint32_t use_tier(struct survey *survey, struct use *use);
/* Returns the DataClass of its version, or 0. */
uint8_t use_data_class(struct survey *survey, struct use *use);
/* Does it serve at an endpoint where its monitoring is overdue (report/monitoring.h)? */
bool use_monitoring_is_overdue(struct survey *survey, struct use *use);
/* Adds the open incidents that concern it to a list in survey->of_model. */
void use_incidents(struct survey *survey, const struct use *use, struct names *found);
/* Describes it in survey->of_model. */
struct model_use use_describe(struct survey *survey, struct use *use);

/* ---- actions.c ---- */

/* Lists what somebody must do about a model, in survey->of_model. A `limit` of 0 is none. */
struct model_actions actions_find(struct survey *survey, struct model_uses *model,
                                  uint32_t limit);

/* ---- survey.c: texts ---- */

/* The `load` of a naming index, whose context is the survey. */
enum tally_err texts_load_subject(void *context, struct naming_index *index,
                                  const char *subject);
/* Returns the purpose of a model. If `bounded` is set, one that many later notes follow is
 * unavailable. Both functions reset the scratch region. */
struct model_purpose texts_purpose(struct survey *survey, const char *model, bool bounded);
/* Returns a principal with its name, which is read once for all models. */
struct model_person texts_person(struct survey *survey, const char *principal);

#endif
