/* settings - Reads the file of `tally notify`, or the section `notify` of the server's file
 * (docs/reference/notify.md), and applies the filters. Loaded settings do not change, so
 * threads may share them. */
#ifndef NOTIFY_SETTINGS_H
#define NOTIFY_SETTINGS_H

#include "output/output.h"
#include "server/delivery/target.h"

struct json_t;

enum { NOTIFY_TARGETS_MAX = 256, NOTIFY_NOTICES_MAX = 8 };

enum notify_type {
    NOTIFY_REQUEST,
    NOTIFY_FINDING,
    NOTIFY_FAILURE,
    NOTIFY_BREACH,
    NOTIFY_MISMATCH,
    NOTIFY_DENIAL,
    NOTIFY_DEADLINE,
    NOTIFY_RECOVERY,
    NOTIFY_INELIGIBLE,
    NOTIFY_QUESTION,
    NOTIFY_ANSWER,
    NOTIFY_SIGNATURE,
    NOTIFY_GOVERNANCE,
    NOTIFY_REVERSAL,
    NOTIFY_ELIGIBLE,
    NOTIFY_RECORD, /* an event of none of the other types */
    NOTIFY_TYPES,
};
#define NOTIFY_BIT(name) (UINT32_C(1) << NOTIFY_##name)
extern const char *const notify_type_names[NOTIFY_TYPES];

struct notify_target {
    struct delivery_target delivery;
    struct config_texts types, events, subjects, waiting_for;
    struct config_text start;
};

struct notify_settings {
    struct config_location location;
    struct config_text state, console;
    struct config_text metrics;   /* only in the file */
    struct config_number enabled; /* only in the section */
    struct config_texts notice;
    struct config_text monitoring_max_age;
    struct config_maps targets; /* of struct notify_target */
    uint64_t notices_ms[NOTIFY_NOTICES_MAX];
    uint32_t notices_count;
    bool has_default_notices; /* `notice` is not configured */
    uint64_t monitoring_max_age_ms;
    struct config *config; /* of a file; it owns the strings above */
};

/* The keys of the section, for a field of the type CONFIG_MAP. Its key `folder` sets `state`.
 * The server supplies the defaults of `state` and `console`. */
extern const struct config_table notify_section_table;
/* Adds the faults of settings that config_read() has filled, and sets the durations. */
void notify_settings_check(struct config *config, struct notify_settings *settings);

/* Loads and checks the file. Close the settings even after an error. Errors, which are printed:
 * those of config_open(), and TALLY_E_MALFORMED. */
TALLY_NODISCARD enum tally_err notify_settings_load(struct output *output, const char *path,
                                                    struct notify_settings *ret_settings);
void notify_settings_close(struct notify_settings *settings);

static inline const struct notify_target *
notify_target_at(const struct notify_settings *settings, size_t n)
{
    return (const struct notify_target *)settings->targets.items + n;
}

/* The facts about a message that filters use. */
struct notify_topic {
    enum notify_type type;
    const char *event; /* the name of an event type, or "" */
    const char *subject;
};
/* Does the target want messages of this type at all? */
bool notify_wants_type(const struct notify_target *target, enum notify_type type);
/* Applies the filters `types`, `events` and `subjects`. */
bool notify_wants(const struct notify_target *target, const struct notify_topic *topic);
/* The same for a message that the types in the set `also` select as well as its own. */
bool notify_wants_any(const struct notify_target *target, struct notify_topic topic,
                      uint32_t also);
/* Do the target's messages name this version if a record stops it? They do unless `subjects`
 * names only other models. */
bool notify_wants_version(const struct notify_target *target, const char *version);
/* Applies the filter `waiting_for` to the JSON list of principals that a message is for. */
bool notify_wants_request(const struct notify_target *target, const struct json_t *principals);

#endif
