#include "governance/rules/artifacts/data_sets.h"

#include "base/scoped.h"
#include "crypto/hash.h"
#include "formats/event/event_terms.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/rules/artifacts/test_links.h"
#include "governance/rules/artifacts/test_set_stops.h"
#include "governance/state/data_files.h"
#include "governance/state/hash_index.h"
#include "governance/state/licences.h"

/* Below feature level 7, a data set does not learn of more later ones that name it. */
enum { LEGACY_NAMED_MAX = 256 };

/* The key through which the findings against this data set reach those that it names. */
static void overlap_key(const char *subject, struct tally_hash *ret_key)
{
    hash_tagged("tally/overlap/v1", subject, strlen(subject), ret_key);
}

/* From feature level 7 on, the key through which this data set learns of the findings against
 * all that name it. */
static void named_key(const char *subject, struct tally_hash *ret_key)
{
    hash_tagged("tally/named/v1", subject, strlen(subject), ret_key);
}

/* Indexes of the lists of a registration, which can hold the keys of hundreds of others. */
struct indexed_data {
    struct hashes own_keys;
    struct hash_index own, shared, overlaps, named;
};

static void index_data(struct arena *arena, struct registration *data,
                       struct indexed_data *ret_indexed)
{
    *ret_indexed = (struct indexed_data){.own_keys = registration_own(data),
                                         .own = hash_index_of(arena, &ret_indexed->own_keys),
                                         .shared = hash_index_of(arena, &data->shared),
                                         .overlaps = hash_index_of(arena, &data->overlaps),
                                         .named = hash_index_of(arena, &data->named)};
}

static bool needs_key(struct indexed_data *data, const struct tally_hash *file)
{
    return !hash_index_has(&data->own, file) && !hash_index_has(&data->shared, file);
}

/* ---- concurrent registrations ---- */

static bool is_large(const struct event *event)
{
    return event_artifact(event, "data")->files_count >= EVENT_DATA_FILES_LISTED_MAX;
}

/* A new data set has no head, so its expected head is the newest registration that the client
 * has compared it with. That counts as its head unless a later one needs a comparison too. Two
 * data sets that list all of their files need none. */
static enum tally_err gather_head(const struct event *event, struct facts *facts)
{
    struct subject_state *subject = &facts->facts.subject;
    struct event_position compared = {.index = 0};
    struct newest_data newest;
    bool found = false;

    if (!event->has_expected_head ||
        !level_has(facts->governance.level, FEATURE_DATA_SET_EXPECTED_HEAD))
        return TALLY_OK;
    enum tally_err err = newest_data_get(facts->entries, &newest);

    if (err == TALLY_OK)
        err = event_position_get(facts->entries, &event->expected_head, &found, &compared);
    const uint64_t needed = is_large(event) ? newest.any : newest.large;
    const uint64_t compared_index = found ? compared.index : 0;

    if (!subject->registered && needed > compared_index) return err;
    subject->has_head = true;
    subject->head = event->expected_head;
    return err;
}

static enum tally_err note_newest(const struct event *event, const struct facts *facts)
{
    struct newest_data newest;

    if (!level_has(facts->governance.level, FEATURE_DATA_SET_EXPECTED_HEAD)) return TALLY_OK;
    const enum tally_err err = newest_data_get(facts->entries, &newest);

    newest.any = facts->govern->index;
    if (is_large(event)) newest.large = newest.any;
    return err == TALLY_OK ? newest_data_put(facts->entries, &newest) : err;
}

/* ---- the new registration ---- */

/* Another name for the same data must not lose what is known about them. */
static enum tally_err add_from_first(const char *path, struct facts *facts,
                                     struct indexed_data *data, struct hash_index *files)
{
    const struct entries *entries = facts->entries;
    struct registration first;
    struct hashes listed = {.count = 0};
    enum tally_err err = registration_get(entries, path, &first);

    for (uint32_t i = 0; i < first.shared.count && err == TALLY_OK; i++)
        if (needs_key(data, &first.shared.items[i]))
            err = hash_index_add(&data->shared, &first.shared.items[i]);
    if (err == TALLY_OK) err = hash_index_add_all(&data->overlaps, first.overlaps);
    if (err == TALLY_OK) err = hash_index_add_all(&data->named, first.named);
    if (err == TALLY_OK) err = data_files_get(entries, path, &listed);
    return err == TALLY_OK ? hash_index_add_all(files, listed) : err;
}

static enum tally_err add_named(const struct event *event, struct facts *facts,
                                struct indexed_data *indexed)
{
    const struct entries *entries = facts->entries;
    struct registration other, *data = &facts->registration;
    bool *unknown = &facts->facts.assertion.data_unknown;
    enum tally_err err = TALLY_OK;
    struct tally_hash key;

    for (uint32_t i = 0; i < event->derived_from.count && err == TALLY_OK; i++) {
        err = registration_get(entries, event->derived_from.items[i], &other);
        *unknown = *unknown || other.index == 0;
        if (err == TALLY_OK)
            err = names_add(entries->arena, &data->inputs, event->derived_from.items[i]);
    }
    for (uint32_t i = 0; i < event->shares_files_with.count && err == TALLY_OK; i++) {
        err = registration_get(entries, event->shares_files_with.items[i], &other);
        *unknown = *unknown || other.index == 0;
        named_key(event->shares_files_with.items[i], &key);
        if (err == TALLY_OK &&
            level_has(facts->governance.level, FEATURE_UNLIMITED_NAMED_OVERLAPS))
            err = hash_index_add(&indexed->named, &key);
        if (err == TALLY_OK)
            err = hash_index_add_all(&indexed->overlaps, registration_own(&other));
    }
    if (err != TALLY_OK || event->shares_files_with.count == 0 ||
        level_has(facts->governance.level, FEATURE_UNLIMITED_NAMED_OVERLAPS))
        return err;
    overlap_key(event->subject, &key);
    return hashes_add(entries->arena, &data->shared, &key);
}

/* The weight digest of a tensor file is not its SHA-256, but a model with no other weight file
 * also owns the older digest, which follows from that (docs/spec/formats.md). A data set
 * may have been its first owner, and the content does not list a base that followed. */
static enum tally_err add_model(const struct entries *entries, const struct tally_hash *file,
                                struct indexed_data *data)
{
    struct tally_hash digest, key;
    struct content content;

    hash_tagged("tally/weights/v1", file, sizeof *file, &digest);
    content_key(&digest, &key);
    const enum tally_err err = content_get(entries, &key, &content);

    if (err != TALLY_OK || !needs_key(data, &key) || content.first[0] == '\0') return err;
    return hash_index_add(&data->overlaps, &key);
}

enum tally_err data_sets_gather(const struct event *event, struct facts *facts)
{
    const struct event_artifact *artifact = event_artifact(event, "data");
    struct registration *data = &facts->registration;
    struct hash_index files = hash_index_of(facts->entries->arena, &facts->data_files);
    struct names firsts = {.count = 0};
    struct indexed_data indexed;
    struct provenance provenance;
    enum tally_err err = gather_head(event, facts);

    facts->data_files = (struct hashes){.count = 0};
    if (!level_has(facts->governance.level, FEATURE_DATA_SET_OVERLAPS)) return TALLY_OK;
    index_data(facts->entries->arena, data, &indexed);
    for (uint32_t i = 0; i < artifact->files_count + artifact->primary_count; i++) {
        /* The primary digest of a data set with one file is the digest of that file. */
        const struct tally_hash *file = i < artifact->files_count
                                            ? &artifact->files[i]
                                            : &artifact->digests[i - artifact->files_count];
        struct tally_hash key;

        content_key(file, &key);
        if (err == TALLY_OK &&
            level_has(facts->governance.level, FEATURE_DATA_SETS_CONTAIN_MODELS))
            err = add_model(facts->entries, file, &indexed);
        if (err == TALLY_OK) err = hash_index_add(&files, &key);
    }
    if (err == TALLY_OK) err = registrations_first_owners(facts->entries, data, &firsts);
    for (uint32_t i = 0; i < firsts.count && err == TALLY_OK; i++)
        if (event_subject_kind(firsts.items[i], NULL) == SUBJECT_DATASET)
            err = add_from_first(firsts.items[i], facts, &indexed, &files);
    if (err == TALLY_OK) err = add_named(event, facts, &indexed);
    if (err != TALLY_OK || data->inputs.count == 0) return err;
    err = provenance_read(facts->entries, facts->governance.level, event->subject, data, NULL,
                          &provenance);
    if (err != TALLY_OK) return err;
    facts->facts.assertion.full |= provenance_too_long(&provenance, facts->governance.level);
    return TALLY_OK;
}

/* ---- earlier data sets ---- */

/* Closing an incident removes it from the keys that are stored with it. */
static enum tally_err link_incident(const struct entries *entries, const char *incident,
                                    const struct tally_hash *key)
{
    struct incident_links links;
    enum tally_err err = incident_links_get(entries, incident, &links);

    if (err == TALLY_OK) err = hashes_add(entries->arena, &links.keys, key);
    return err == TALLY_OK ? incident_links_put(entries, incident, &links) : err;
}

/* Attach the findings that were recorded against a data set to one more of its files. */
static enum tally_err copy_findings(const struct entries *entries, const char *path,
                                    const struct registration *data,
                                    const struct tally_hash *file)
{
    struct content from, to;
    enum tally_err err = content_get(entries, &data->keys.items[0], &from);

    if (err != TALLY_OK || from.findings.count == 0) return err;
    err = content_get(entries, file, &to);
    for (uint32_t i = 0; i < from.findings.count && err == TALLY_OK; i++) {
        const struct finding *finding = &from.findings.items[i];
        const bool incident = finding->kind == FINDING_INCIDENT;

        if (strcmp(incident ? finding->label : finding->subject, path) != 0) continue;
        err = findings_add(entries->arena, &to.findings, finding);
        if (err == TALLY_OK && incident) err = link_incident(entries, finding->subject, file);
        if (err == TALLY_OK && test_set_is_stopped_by(finding))
            err = test_set_stops_attach(entries, file, finding->index);
    }
    return err == TALLY_OK ? content_put(entries, file, &to) : err;
}

/* A data set that was the first to list some files. */
struct first_set {
    struct registration registration;
    struct indexed_data indexed;
    bool is_changed;
};

/* Those that an event has read. Each is read and stored once, however many files it shares. */
struct first_sets {
    MAP_OF(struct first_set) by_path;
};

/* The data sets that list the file after the first one have it as a shared key already. */
static enum tally_err share_with_first(const struct entries *entries, struct first_sets *sets,
                                       const char *path, const struct tally_hash *file)
{
    struct first_set *first = MAP_PUT(entries->arena, &sets->by_path, path);
    enum tally_err err = TALLY_OK;

    if (first == NULL) return TALLY_E_NO_MEMORY;
    if (first->registration.index == 0) {
        err = registration_get(entries, path, &first->registration);
        index_data(entries->arena, &first->registration, &first->indexed);
    }
    if (err != TALLY_OK || !needs_key(&first->indexed, file)) return err;
    if (first->registration.keys.count == 0)
        return entry_damaged(entries, "first data set of a file");
    first->is_changed = true;
    err = hash_index_add(&first->indexed.shared, file);
    if (err == TALLY_OK) err = copy_findings(entries, path, &first->registration, file);
    return err == TALLY_OK ? test_links_shared(entries, path, file) : err;
}

static enum tally_err put_first_sets(const struct entries *entries,
                                     const struct first_sets *sets)
{
    enum tally_err err = TALLY_OK;

    MAP_EACH (&sets->by_path, first)
        if (err == TALLY_OK && first->is_changed)
            err = registration_put(entries, map_key(first), &first->registration);
    return err;
}

enum tally_err data_sets_share_file(const struct entries *entries,
                                    const struct tally_hash *digest)
{
    struct first_sets sets = {0};
    struct tally_hash file;
    const char *first;

    content_key(digest, &file);
    enum tally_err err = data_file_first_get(entries, &file, &first);

    if (err == TALLY_OK && first[0] != '\0')
        err = share_with_first(entries, &sets, first, &file);
    return err == TALLY_OK ? put_first_sets(entries, &sets) : err;
}

static enum tally_err list_file(const struct entries *entries, struct first_sets *sets,
                                const char *path, struct indexed_data *data,
                                const struct tally_hash *file)
{
    const char *first;
    enum tally_err err = data_file_first_get(entries, file, &first);

    if (err == TALLY_OK && first[0] != '\0') {
        err = share_with_first(entries, sets, first, file);
    } else if (err == TALLY_OK) {
        /* Below feature level 5, the file may have been registered as a data set by itself,
         * even if the first subject with this digest is of another kind. */
        struct content content;

        err = content_get(entries, file, &content);
        if (err != TALLY_OK) return err;
        first = content.first;
        err = data_file_first_put(
            entries, file, event_subject_kind(first, NULL) == SUBJECT_DATASET ? first : path);
    }
    if (err != TALLY_OK || first[0] == '\0') return err;
    return needs_key(data, file) ? hash_index_add(&data->shared, file) : TALLY_OK;
}

static enum tally_err add_overlap(const struct facts *facts, const char *path,
                                  const char *named_by)
{
    const struct entries *entries = facts->entries;
    struct registration named;
    struct tally_hash key;
    enum tally_err err = registration_get(entries, path, &named);

    if (err != TALLY_OK) return err;
    if (level_has(facts->governance.level, FEATURE_UNLIMITED_NAMED_OVERLAPS)) {
        named_key(path, &key);
        if (hashes_have(&named.overlaps, &key)) return TALLY_OK;
        err = test_set_stops_overlap(entries, path, &key);
    } else {
        if (named.named_count == LEGACY_NAMED_MAX) return TALLY_OK;
        named.named_count++;
        overlap_key(named_by, &key);
    }
    if (err == TALLY_OK) err = hashes_add(entries->arena, &named.overlaps, &key);
    return err == TALLY_OK ? registration_put(entries, path, &named) : err;
}

static enum tally_err store_apart(const struct entries *entries, struct hashes keys)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = content_store_apart(entries, &keys.items[i]);
    return err;
}

static enum tally_err tell_test_sets(const struct facts *facts,
                                     const struct registration *stopped)
{
    struct hashes keys;
    struct content content = {.first = ""};

    TRY(registration_attached(facts->entries->arena, stopped, &keys));
    if (keys.count > 0) TRY(content_get(facts->entries, &keys.items[0], &content));
    const struct finding *stop = findings_at(&content.findings, facts->govern->index);
    /* A quarantine that replaces another is listed already, under the first one's record. */
    const uint64_t since = stop == NULL ? facts->govern->index : finding_since(stop);

    for (uint32_t i = 0; i < keys.count; i++)
        TRY(test_set_stops_attach(facts->entries, &keys.items[i], since));
    return TALLY_OK;
}

enum tally_err data_sets_follow_findings(const struct event *event, const struct facts *facts)
{
    const bool stops =
        event_quarantines(event) || event->type == EVENT_DATASET_CONSENT_WITHDRAWN;
    const bool may_change_findings = stops || event->type == EVENT_DATASET_REGISTERED ||
                                     event->type == EVENT_DATASET_RELEASED ||
                                     event->type == EVENT_CORRECTION_RECORDED;
    struct registration subject;

    if (!level_has(facts->governance.level, FEATURE_TEST_SET_STOPS) || !may_change_findings)
        return TALLY_OK;
    enum tally_err err = registration_get(facts->entries, event->subject, &subject);

    if (err == TALLY_OK && stops) err = tell_test_sets(facts, &subject);
    if (err == TALLY_OK) err = store_apart(facts->entries, subject.shared);
    return err == TALLY_OK ? store_apart(facts->entries, subject.named) : err;
}

enum tally_err data_sets_change(const struct event *event, const struct facts *facts)
{
    const struct hashes *files = &facts->data_files;
    struct registration data = facts->registration;
    const struct stated_licence licence = {
        .index = data.index, .subject = event->subject, .text = event->licence};
    struct first_sets sets = {0};
    struct indexed_data indexed;
    enum tally_err err = note_newest(event, facts);

    for (uint32_t i = 0; i < event->shares_files_with.count && err == TALLY_OK; i++)
        err = add_overlap(facts, event->shares_files_with.items[i], event->subject);
    if (err != TALLY_OK || files->count == 0) return err;
    index_data(facts->entries->arena, &data, &indexed);
    for (uint32_t i = 0; i < files->count && err == TALLY_OK; i++)
        err = list_file(facts->entries, &sets, event->subject, &indexed, &files->items[i]);
    if (err == TALLY_OK) err = put_first_sets(facts->entries, &sets);
    if (err == TALLY_OK) err = data_files_put(facts->entries, event->subject, files);
    if (err == TALLY_OK) err = licence_put_first(facts->entries, &licence, *files);
    if (err == TALLY_OK && level_has(facts->governance.level, FEATURE_UNLIMITED_NAMED_OVERLAPS))
        err = registration_put_common(facts->entries, &data);
    const bool changed =
        data.shared.count > facts->registration.shared.count || data.common_count > 0;

    if (err != TALLY_OK || !changed) return err;
    return registration_put(facts->entries, event->subject, &data);
}
