/* remarks - Explains, in a dry run, how an allowed event misses its purpose, and what it
 * changes for the versions that are approved or requested.
 *
 * A remark is one sentence for the person who is about to sign. Remarks apply at every feature
 * level and never change a decision. They ask the functions that decide, about the state before
 * and after the event. docs/reference/effects.md describes them. Errors: those of the entries
 * and of the store. Thread-safe, with an arena of one's own. */
#ifndef REMARKS_REMARKS_H
#define REMARKS_REMARKS_H

#include <tally/client.h>

#include "base/text/text.h"
#include "formats/event/fact_kinds.h"
#include "governance/rules/govern.h"
#include "ledger/effects/overlay.h"
#include "ledger/ledger.h"
#include "store/store.h"

/* Set result->remarks and their facts, in govern's arena. `govern` reads the stored state, and
 * `facts` are those by which it allowed the batch's event. `options` may be NULL. Errors:
 * TALLY_E_NO_MEMORY; any other becomes a remark. */
TALLY_NODISCARD enum tally_err remarks_find(struct store *store,
                                            const struct ledger_effects_options *options,
                                            const struct govern *govern,
                                            const struct batch *batch,
                                            const struct facts *facts,
                                            struct ledger_event_result *result);

/* Name the inputs for which the result's failed rules deny the event, in govern's arena.
 * *ret_text is NULL if there are none. */
TALLY_NODISCARD enum tally_err remarks_name_inputs(
    struct store *store, const struct govern *govern, const struct event *event,
    const struct facts *facts, const struct ledger_event_result *result, const char **ret_text);

/* ---- shared by the files of this folder ---- */

enum {
    REMARKS_MAX = 128,
    REMARKS_SCAN_MAX = 20000, /* keys that one scan of the store visits */
};

struct remarks {
    struct store *store;
    struct ledger_effects_options options;
    const struct govern *govern; /* the policy in force and the time */
    const struct event *event;
    const struct facts *facts;
    struct entries before; /* its arena is freed when the remarks are complete */
    struct entries after;  /* with the event */
    uint32_t count;        /* of all remarks, including those that did not fit */
    const char *items[REMARKS_MAX];
    struct tally_remark_facts item_facts[REMARKS_MAX];
    bool changes_approved; /* as in struct tally_ask_result */
    bool out_of_memory;
};

/* Add a remark of the kind REMARK_ADVICE. */
void remarks_add(struct remarks *remarks, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Add advice which says that remarks may be missing. It has `stops`, because those might. */
void remarks_add_incomplete(struct remarks *remarks, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Add a remark of another kind, such as a change. The subject and the environment are copied,
 * and may be NULL. */
void remarks_add_change(struct remarks *remarks, const struct tally_remark_facts *facts,
                        const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Visit the stored entries whose keys are `tag` followed by `prefix`. */
TALLY_NODISCARD enum tally_err remarks_scan(const struct remarks *remarks, char tag,
                                            struct bytes prefix, store_visit *visit,
                                            void *context);

/* A request or a vote that cannot lead to a promotion (promotion.c). */
TALLY_NODISCARD enum tally_err remarks_of_request(struct remarks *remarks);
/* The finding that blocks a new approval, as a sentence. If there is none, one
 * that takes effect later; *ret_is_coming is then true (promotion.c). */
TALLY_NODISCARD enum tally_err remarks_obstacle(const struct entries *entries,
                                                const char *version, uint64_t time_ms,
                                                const char **ret_text, bool *ret_is_coming);
/* What the event changes for approved versions and open requests. Errors: also TALLY_E_BUSY, if
 * the overlay is out of date (changes.c). */
TALLY_NODISCARD enum tally_err remarks_of_changes(struct remarks *remarks,
                                                  const struct overlay *overlay);
/* The delegations and the approvals of recipes that the event ends (consents.c). */
void remarks_of_consents(struct remarks *remarks, const struct overlay *overlay);
/* An event that should let an artifact run, end a finding, or stop an artifact, and after which
 * the answer says otherwise (answers.c). */
TALLY_NODISCARD enum tally_err remarks_of_start(struct remarks *remarks);
TALLY_NODISCARD enum tally_err remarks_of_clearing(struct remarks *remarks);
TALLY_NODISCARD enum tally_err remarks_of_stop(struct remarks *remarks);
/* The versions that still get a yes after their model is archived (archive.c). */
TALLY_NODISCARD enum tally_err remarks_of_archive(struct remarks *remarks);
/* The stops that nobody can record after the event (stoppers.c). */
TALLY_NODISCARD enum tally_err remarks_of_stoppers(struct remarks *remarks);
/* What the rules allow although a signer may expect a denial, and the same for the facts of a
 * promotion (permissions.c). */
TALLY_NODISCARD enum tally_err remarks_of_permissions(struct remarks *remarks);
TALLY_NODISCARD enum tally_err remarks_of_cautions(struct remarks *remarks,
                                                   const struct facts *facts);
/* An incident whose time does not select what served at its endpoint (answers.c). */
TALLY_NODISCARD enum tally_err remarks_of_incident(struct remarks *remarks);
/* What remains of an emergency that its review does not find justified (answers.c). */
TALLY_NODISCARD enum tally_err remarks_of_review(struct remarks *remarks);
/* A monitoring report within the limits that leaves a breach (answers.c). */
TALLY_NODISCARD enum tally_err remarks_of_report(struct remarks *remarks);

/* ---- what an event changes in the inputs, licences and tiers of others (claims.c) ---- */

/* Set the first three members, and zero the others. */
struct claim_search {
    struct remarks *remarks;
    const struct overlay *overlay;
    struct arena *arena; /* holds one version, and is reset for the next */
    MAP_OF(bool) seen;   /* the versions that were compared */
    uint32_t changed;    /* of those */
    uint32_t lowered;    /* the data sets whose class a retraction lowers */
    bool expired;
    enum tally_err err;
};
/* Does the event make or retract claims? Call the other functions only if it does. Their errors
 * are those of remarks_of_changes(). */
bool claim_search_applies(const struct remarks *remarks);
/* Compare the versions that the state lists with the event's content, without a time limit. */
TALLY_NODISCARD enum tally_err claim_search_begin(struct claim_search *search);
/* Compare one version, unless that was done before. */
TALLY_NODISCARD enum tally_err claim_search_compare(struct claim_search *search,
                                                    const char *version, bool has_approval);
/* For a retraction, compare all other versions. Then say what the remarks leave out. */
TALLY_NODISCARD enum tally_err claim_search_end(struct claim_search *search);

/* ---- data classes (classes.c) ---- */

struct class_value;
/* Can a policy require less after this change? */
bool remarks_class_falls(const struct class_value *before, const struct class_value *after);
/* A registration or a correction that states this class for a data set; 0: it states none. */
TALLY_NODISCARD enum tally_err remarks_of_class(struct remarks *remarks, uint32_t stated);
/* A run or a version that rests on data of unknown class. */
TALLY_NODISCARD enum tally_err remarks_of_training_class(struct remarks *remarks);
/* Say so if a retraction lowers the class of this data set. */
TALLY_NODISCARD enum tally_err remarks_of_lost_class(struct claim_search *search,
                                                     const char *data_set);

#endif
