/* policy_cases_raw - The structs and tables that config.h uses to read policy test cases. */
#ifndef CONFIG_POLICY_CASES_RAW_H
#define CONFIG_POLICY_CASES_RAW_H

#include "config/policy_cases.h"

struct raw_person {
    struct config_location location;
    struct config_text id, kind, unit, site;
    struct config_texts roles;
    struct config_number active;
};

struct raw_approval {
    struct config_location location;
    struct config_text by, meaning, age;
    struct config_number stale;
};

struct raw_result {
    struct config_location location;
    struct config_text kind, suite, verdict, age, by;
    struct config_text tested_on;
    struct config_number retracted, index, samples;
    struct config_maps metrics;
};

struct raw_licence {
    struct config_location location;
    struct config_text input, licence;
};

struct raw_field {
    struct config_location location;
    struct config_text name, text;
    struct config_number number;
};

/* A case, or a template, which has the key `template` instead of `case`. */
struct raw_case {
    struct config_location location;
    struct config_text name, from, event, subject, environment, tier, kind, data_class, actor;
    struct config_text base, data, breakglass, requested, expect, environment_kind, valid_for;
    struct config_texts unknown, requesters, authors, evaluators, deployers, owners, states,
        incidents, failed;
    struct config_maps recipe; /* the approvals of the recipe that the event names */
    struct config_maps approvals, more_approvals, results, more_results, fields;
    struct config_text report_kind;
    struct config_maps report_metrics;
    struct config_number report_samples;
    struct config_number breach;
    struct config_maps licences, results_in_use;
};

struct raw_cases {
    struct config_location location;
    struct config_maps persons, templates, cases;
};

extern const char *const policy_cases_reviews[];   /* unreviewed, none */
extern const char *const policy_cases_test_data[]; /* training_data, other_data */
extern const char *const policy_cases_verdicts[];  /* allowed, denied */

extern const struct config_table policy_cases_template_table; /* struct raw_case */
extern const struct config_table policy_cases_file_table;     /* struct raw_cases */
extern const struct config_table policy_cases_persons_table;  /* the same, `persons` only */

/* The size of the member of struct raw_case that a key of this type is read into. */
size_t policy_cases_value_size(enum config_type type);

#endif
