/* registration - Stores the artifact, weights and inputs with which each subject was
 * registered (entry.h). It also stores corrections, the settings of models and environments,
 * and the links of incidents.
 *
 *   key              value
 *   'O' path         struct registration of a base, data set, version, run or code
 *   'O' 0, hash      from level 7 on, shared keys that data sets have in common
 *   'B' event hash   the path of the base, data set, version or code that this event registered
 *   'N' path         struct setting of a model, an environment, a run or code
 *   'I' path         struct incident_links */
#ifndef STATE_REGISTRATION_H
#define STATE_REGISTRATION_H

#include "governance/state/finding.h"
#include "governance/state/value.h"

/* ---- corrections ----------------------------------------------------------------------- */

/* Defines the corrections of a registration. They are stored with what they
 * correct (licences.h, registration.h). All are kept, because one stops replacing the earlier
 * ones if a key that it depends on turns out to be compromised. */

enum { CORRECTIONS_MAX = 64 }; /* of one subject */

/* In the order of their records. */
struct corrections {
    uint32_t count;
    struct correction {
        uint64_t index;      /* of its record */
        const char *licence; /* of a base or a data set; otherwise "" */
        uint8_t kind;        /* EnvironmentKind of an environment; otherwise 0 */
    } *items;
};
void value_corrections(struct codec *codec, struct corrections *corrections);

/* ---- registration ---------------------------------------------------------------------- */

enum { REGISTRATION_MERGE = 3, REGISTRATION_QUANTISED = 4 }; /* of VersionKind */
enum { KIND_OVERLAPPING_DATA = 255 }; /* stored in place of the kind, before the overlaps */

/* The overlaps of a data set change after its registration. A retraction can also change the
 * inputs and the kind that a subject has inherited. */
struct registration {
    uint64_t index;         /* of its record; 0: the subject is not registered */
    uint8_t kind;           /* VersionKind of a version; otherwise 0 */
    struct tally_hash root; /* zeros for a run */
    /* The keys through which a data set overlaps others (rules/artifacts/data_sets.h). The
     * findings on both lists concern it, and those against it also attach to `shared`. */
    struct hashes shared, overlaps;
    uint16_t named_count; /* of the later data sets that added to `overlaps` below level 7 */
    /* From feature level 7 on, one key of the `overlaps` of each data set that it names.
     * Findings against it attach to them, but the other findings there do not concern it. */
    struct hashes named;
    /* The first `common_count` keys of `shared` are those of the list with the hash `common`
     * that have their bit in `common_mask`. */
    uint32_t common_count;
    uint64_t common_mask;
    struct tally_hash common;
    /* The content keys (content.h) of everything that it contains. Findings against the subject
     * attach to the first `own_count` of them. */
    struct hashes keys;
    uint32_t own_count;
    struct names inputs; /* named by it and its run; a version's base comes first */
    /* Empty if it was recorded below feature level 5: */
    struct tally_hash behaviour; /* behaviour_key(); zeros: it lists no behaviour digest */
    bool shares_results;         /* its results are stored under `behaviour` */
    struct names authors;        /* the parties and named authors of it and its origins */
    struct names origins;        /* the run of a version, and the code that the run names */
    const char *hosted;          /* the identifier of a hosted model; otherwise NULL */
    /* From feature level 6 on: it is prompts and settings that run on its first input. */
    bool is_application;
    uint32_t paired_count; /* the first keys of prompts, which no file has as a digest */
    /* From feature level 7 on, the newest record that retracted it; or 0. */
    uint64_t retracted_index;
    bool retraction_is_void; /* that record depends on a compromised key */
    /* Not stored: in a verdict, the bases of the newest approvals of its movable identifier. */
    struct names located_on;
};
TALLY_NODISCARD enum tally_err registration_get(const struct entries *entries, const char *path,
                                                struct registration *ret_registration);
TALLY_NODISCARD enum tally_err registration_put(const struct entries *entries, const char *path,
                                                const struct registration *registration);
/* Let a new data set take its shared keys from a common list, so that a status proof holds them
 * once for many generations. It uses the list of its first source if that has most of them, and
 * otherwise stores a new one. It reorders the keys. The caller then stores the registration. */
TALLY_NODISCARD enum tally_err registration_put_common(const struct entries *entries,
                                                       struct registration *data);
/* Do its claims reach other subjects? */
static inline bool registration_counts(const struct registration *registration)
{
    return registration->retracted_index == 0 || registration->retraction_is_void;
}
/* The keys to which its findings attach; they borrow from the registration. */
static inline struct hashes registration_own(const struct registration *registration)
{
    return (struct hashes){registration->own_count, registration->keys.items};
}
/* The key of its results and passes (results.h, content.h); it borrows from the
 * registration. */
static inline const struct tally_hash *
registration_results(const struct registration *registration)
{
    return registration->shares_results ? &registration->behaviour : &registration->root;
}
/* Are they known to behave differently? Without both behaviour digests that is not known. */
bool registration_behaves_differently(const struct registration *a,
                                      const struct registration *b);
/* Do they share own weights, and are they not known to behave differently? */
bool registration_same_behaviour(const struct registration *a, const struct registration *b);
/* Does it, or its run, name a version as an input? */
bool registration_has_source(const struct registration *registration);
/* Is it a merge or a quantised copy that names no source version? */
bool registration_untraced(const struct registration *registration);

/* Its own keys followed by its shared and named ones. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err registration_attached(struct arena *arena,
                                                     const struct registration *registration,
                                                     struct hashes *ret_keys);

/* *ret_path is NULL if the event registered no base, data set or version. */
TALLY_NODISCARD enum tally_err registered_path_get(const struct entries *entries,
                                                   const struct tally_hash *event,
                                                   const char **ret_path);
TALLY_NODISCARD enum tally_err registered_path_put(const struct entries *entries,
                                                   const struct tally_hash *event,
                                                   const char *path);

/* The facts about a version's model or environment that an eligibility answer needs. */
struct setting {
    uint8_t grade; /* RiskTier of a model, EnvironmentKind of an environment; 0: unknown */
    struct findings incidents;      /* open ones that are about it */
    struct corrections corrections; /* of `grade`: see eligibility/corrected.h */
    /* The record that archived a model; 0: none did, or one below feature level 5. */
    uint64_t archived_index;
};
TALLY_NODISCARD enum tally_err setting_get(const struct entries *entries, const char *path,
                                           struct setting *ret_setting);
TALLY_NODISCARD enum tally_err setting_put(const struct entries *entries, const char *path,
                                           const struct setting *setting);
/* Read the setting of the environment with this name. */
TALLY_NODISCARD enum tally_err setting_of_environment(const struct entries *entries,
                                                      struct bytes name,
                                                      struct setting *ret_setting);
/* The word by which policies match an EnvironmentKind; "" for an unknown one. Static. */
const char *environment_kind_word(uint8_t kind);

/* Where an incident is listed, so that closing it can remove it. */
struct incident_links {
    uint64_t index;      /* of the record that opened it */
    const char *setting; /* the model, environment, run or code; or "" */
    struct hashes keys;  /* content keys */
};
TALLY_NODISCARD enum tally_err incident_links_get(const struct entries *entries,
                                                  const char *path,
                                                  struct incident_links *ret_links);
TALLY_NODISCARD enum tally_err incident_links_put(const struct entries *entries,
                                                  const char *path,
                                                  const struct incident_links *links);

/* Stores the first name of each artifact that is registered as code, so that
 * another name has the same authors and incidents. The entries exist from feature level 5 on,
 * and no answer reads them.
 *
 *   key                         value
 *   'J' 'c', 0, manifest root   the path of the code */

/* The first code with the artifact of `path`, or else `path` itself. */
TALLY_NODISCARD enum tally_err code_first_get(const struct entries *entries, const char *path,
                                              const char **ret_first);
/* Make `path` the first code with this artifact, unless there is one. */
TALLY_NODISCARD enum tally_err code_first_add(const struct entries *entries, const char *path,
                                              const struct tally_hash *root);

#endif
