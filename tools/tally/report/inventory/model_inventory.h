/* model_inventory - Describes each model of a ledger at one moment, as a JSON object.
 *
 * `tally report inventory` and the API share it; docs/reference/openapi.json lists the members.
 * It reads the state of a mirror, and only a few records for each item. The cost of an item
 * therefore depends on the model's versions, and not on the length of the log. One thread. */
#ifndef INVENTORY_MODEL_INVENTORY_H
#define INVENTORY_MODEL_INVENTORY_H

#include "report/report.h"

/* The strings are borrowed. A NULL or zero member selects everything. A new member also belongs
 * in the key of server/api/routes_inventory.c. */
struct model_filter {
    const char *model, *owner; /* subjects */
    const char *name;          /* a part of the model's name in its subject, in any case */
    const char *environment;   /* its name */
    const char *data_class;    /* the word for the class of any use, which may be "unknown" */
    uint32_t tier;             /* RiskTier */
    enum { SERVING_ANY, SERVING_YES, SERVING_NO, SERVING_REFUSED } serving;
    enum { INCIDENTS_ANY, INCIDENTS_OPEN, INCIDENTS_NONE } incidents;
    bool attention;
};
/* Reads the members name, owner, tier, data_class, serving, incidents and attention of an
 * object, which may be NULL. Errors: TALLY_E_INVALID, whose text puts `prefix` before the name
 * of any member. */
TALLY_NODISCARD enum tally_err model_filter_read(const struct json_t *values,
                                                 const char *prefix,
                                                 struct model_filter *ret_filter,
                                                 struct tally_diag *diag);

/* The models that a filter selects from certain records. */
struct model_selection {
    bool *selected; /* by position in the list; NULL: they are not known */
    size_t count;
    uint64_t from_ms, until_ms; /* it holds while from_ms <= moment < until_ms */
};

struct model_page {
    uint64_t first;    /* the `next` of the previous page at the same size, or 0 */
    uint32_t limit;    /* of the items; 0: all */
    uint32_t uses_max; /* of each item; 0: all */
    /* Receives each item, and releases it. The artifacts that serve but belong to no model
     * are on every page, as an item whose `model` is "". */
    enum tally_err (*take)(struct report *report, struct json_t *item);
    /* An earlier selection for the same records and filter, which holds at this moment; or
     * zeros, which model_inventory_read() replaces with one in report->arena. */
    struct model_selection selection;
    /* Set by model_inventory_read(): */
    uint64_t next;  /* 0: no page follows */
    uint64_t total; /* the matching models of all pages */
};

/* Lists the models in report->replay, which is a replay of report->reader, at report_moment().
 * Monitoring is overdue after report->max_age_ms.
 * `store` is the document store, or NULL. Errors, with a text in report->refusal: those of the
 * reader, of report_continues() and of `take`. */
TALLY_NODISCARD enum tally_err model_inventory_read(struct report *report,
                                                    const struct documents *store,
                                                    const struct model_filter *filter,
                                                    struct model_page *page);

/* Returns the element of the item's `people` for this principal, or NULL. */
const struct json_t *model_inventory_person(const struct json_t *item, const char *principal);
/* Prints an item for people. */
void model_inventory_print(struct output *output, const struct json_t *item);
/* Write the beginning of the CSV file, and the rows of an item. Errors: TALLY_E_NO_MEMORY. */
void model_inventory_csv_header(FILE *out);
TALLY_NODISCARD enum tally_err model_inventory_csv(FILE *out, const struct json_t *item,
                                                   uint64_t moment_ms);

#endif
