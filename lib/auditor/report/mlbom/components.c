/* Describes a version, its inputs and its test data as CycloneDX components.
 *
 * Inputs, licences, data classes and findings come from the state on which a check is based, so
 * they follow corrections and retractions as a check does. */
#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "auditor/report/mlbom/mlbom.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "formats/event/event_registration.h"
#include "formats/event/event_values.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/input_licences.h"
#include "ledger/views/version_inputs.h"
#include "output/out.h"

#define HASH_OF_FILES                                                                          \
    "the manifest root: the root of a SHA-256 Merkle tree over the path, size and SHA-256 of " \
    "each file, and not the SHA-256 of any file"
#define HASH_OF_HOSTED                                                                         \
    "the manifest root identifies a hosted model by its identifier and any prompts, and says " \
    "nothing about the provider's weights"

/* ---- properties ---- */

/* A sentence of the rules can be cut inside a character, and JSON must be valid UTF-8. */
void mlbom_property(struct mlbom *bom, json_t *object, const char *name, const char *value)
{
    char *text = region_strdup(bom->report->of_row, value);

    (void)inert_copy(text_bytes(text), true, text);
    out_append(object, "properties",
               json_pack("{s:s+, s:s}", "name", "tally:", name, "value", text));
    region_reset(bom->report->of_row);
}

void mlbom_state_once(struct mlbom *bom, const char *subject, const char *name,
                      const char *value)
{
    struct region *region = bom->report->region;
    json_t *component = json_object_get(bom->components, subject);

    if (component != NULL &&
        text_set_add(region, &bom->stated,
                     region_printf(region, "%s %s %s", subject, name, value)))
        mlbom_property(bom, component, name, value);
}

static void put_number(struct mlbom *bom, json_t *object, const char *name, uint64_t number)
{
    mlbom_property(bom, object, name, region_printf(bom->report->region, "%" PRIu64, number));
}

enum tally_err mlbom_add_details(struct mlbom *bom, const struct event *event)
{
    const struct event_artifact *artifact = event_own_artifact(event);
    struct arena *arena = bom->report->arena;
    struct event_registration registration;
    json_t *details = json_object();

    out_put(bom->details, event->subject, details);
    if (artifact->file_count > 0) {
        put_number(bom, details, "files", artifact->file_count);
        put_number(bom, details, "size", artifact->size);
    }
    if (event_subject_kind(event->subject, NULL) != SUBJECT_VERSION) {
        mlbom_put_origin(bom, details, event);
        return TALLY_OK;
    }
    const char *kind = event_value_text(event->bytes, "kind", arena);
    const enum tally_err err = event_registration(event, arena, &registration);

    if (err != TALLY_OK) return err;
    if (kind != NULL) mlbom_property(bom, details, "kind", kind);
    if (text_or_null(registration.location) != NULL)
        mlbom_property(bom, details, "location", registration.location);
    if (registration.config != NULL && registration.config->method != NULL)
        mlbom_property(bom, details, "method", registration.config->method);
    return TALLY_OK;
}

/* ---- components ---- */

/* Returns a new component with the name that commands accept. */
static json_t *component_of(const struct provenance_item *item)
{
    const char *subject = item->subject;
    const bool is_version = event_subject_kind(subject, NULL) == SUBJECT_VERSION;
    const char *type = item->what == ITEM_DATA ? "data" : "machine-learning-model";

    return json_pack("{s:s, s:s, s:s, s:s*}", "type", type, "bom-ref", subject, "name",
                     text_last_segment(is_version ? SUBJECT_TOP(subject) : subject), "version",
                     is_version ? text_last_segment(subject) : NULL);
}

/* The root of a hosted model is no hash of the model, so it is only a property. */
static void put_identity(struct mlbom *bom, json_t *component,
                         const struct registration *registration)
{
    const char *root = OUT_HEX(registration->root.bytes);

    if (registration->index == 0) return;
    if (registration->hosted == NULL)
        out_put_pack(component, "hashes", "[{s:s, s:s}]", "alg", "SHA-256", "content", root);
    else
        mlbom_property(bom, component, "hosted", registration->hosted);
    mlbom_property(bom, component, "manifest_root", root);
    mlbom_property(bom, component, "hash_of",
                   registration->hosted == NULL ? HASH_OF_FILES : HASH_OF_HOSTED);
    put_number(bom, component, "record", registration->index);
    if (!registration_counts(registration))
        put_number(bom, component, "retracted", registration->retracted_index);
}

/* Takes the item's licences from the list, whose order is that of the provenance. */
static void put_licences(struct mlbom *bom, json_t *component, const char *subject,
                         struct input_licences *rest)
{
    struct region *region = bom->report->region;
    struct row_texts texts = {.count = 0};

    for (; rest->count > 0 && rest->items->input == subject; rest->items++, rest->count--) {
        if (rest->items->text[0] != '\0')
            REGION_APPEND(region, texts.items, texts.count, rest->items->text);
        else if (component != NULL)
            mlbom_property(bom, component, "licence", "not stated");
    }
    if (component != NULL && texts.count > 0)
        out_put(component, "licenses", mlbom_licences(&texts, region));
}

static void put_classes(struct mlbom *bom, const struct input_classes *classes)
{
    for (uint32_t i = 0; i < classes->count; i++) {
        json_t *component = json_object_get(bom->components, classes->items[i].input);

        out_put(json_array_get(json_object_get(component, "data"), 0), "classification",
                json_string(class_word(class_value_class(&classes->items[i].value))));
    }
}

static void add_dependency(struct mlbom *bom, const char *subject, const char *input)
{
    if (strcmp(subject, input) == 0) return;
    if (json_object_get(bom->inputs, subject) == NULL)
        out_put(bom->inputs, subject, json_array());
    (void)out_insert_sorted(json_object_get(bom->inputs, subject), input);
}

/* An input that no registration names was attributed, so the first item depends on it. */
static void add_dependencies(struct mlbom *bom, const struct provenance *provenance)
{
    bool *is_named = region_zalloc(bom->report->region, provenance->count, sizeof *is_named);

    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];
        const struct names *inputs = &item->registration.inputs;

        if (!provenance_by_makers(item)) continue;
        if (i > 0 && !is_named[i])
            add_dependency(bom, provenance->items->subject, item->subject);
        for (uint32_t k = 0; k < inputs->count; k++) {
            const struct provenance_item *input = provenance_find(provenance, inputs->items[k]);

            if (input == NULL || !provenance_by_makers(input)) continue;
            is_named[input - provenance->items] = true;
            add_dependency(bom, item->subject, input->subject);
        }
    }
}

/* Returns the item's new component, or NULL if it has one already. */
static json_t *add_component(struct mlbom *bom, const struct provenance_item *item)
{
    if (json_object_get(bom->components, item->subject) != NULL) return NULL;
    json_t *component = component_of(item);

    out_put(bom->components, item->subject, component);
    if (item->what == ITEM_DATA)
        out_put_pack(component, "data", "[{s:s, s:s}]", "type", "dataset", "name",
                     text_last_segment(item->subject));
    put_identity(bom, component, &item->registration);
    return component;
}

/* What others attribute to the weights is no component, because anybody can claim that. */
static enum tally_err add_components(struct mlbom *bom, const struct entries *entries,
                                     const struct provenance *provenance,
                                     struct input_classes *ret_classes)
{
    struct input_licences licences;
    enum tally_err err = input_licences_find(entries, provenance, &licences);

    if (err == TALLY_OK) err = input_classes_find(entries, provenance, ret_classes);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];

        if (provenance_by_makers(item))
            put_licences(bom, add_component(bom, item), item->subject, &licences);
    }
    put_classes(bom, ret_classes);
    add_dependencies(bom, provenance);
    return TALLY_OK;
}

/* ---- findings ---- */

/* Returns the name of the property for a finding, or NULL if the document omits its kind. */
static const char *property_of(const struct finding *finding)
{
    if (finding->kind <= FINDING_WITHDRAWAL) return "stop";
    if (finding->kind == FINDING_FAILURE) return "open_failure";
    if (finding->kind == FINDING_ADVISORY || finding->kind == FINDING_DEPRECATION)
        return "warning";
    return NULL;
}

/* Says so if a revocation, a quarantine or a withdrawal does not stop an approved version. */
static const char *stop_text(struct region *region, const char *text,
                             const struct concerns *concerns, const struct finding *finding)
{
    if (finding->kind == FINDING_QUARANTINE && finding->label[0] != '\0')
        return region_printf(region, "%s; not binding outside %s", text, finding->label);
    if (concerns_bind(concerns, finding)) return text;
    return region_printf(region, "%s; not binding: it only blocks a new approval", text);
}

/* The version states every finding, so that a reader need not search the components. */
static void add_findings(struct mlbom *bom, struct inquiry *inquiry,
                         const struct concerns *concerns)
{
    const char *version = bom->report->subject, *first = concerns->provenance.items->subject;

    for (uint32_t i = 0; i < concerns->count; i++) {
        const struct concern *concern = &concerns->items[i];
        const char *name = property_of(concern->finding);

        if (name == NULL) continue;
        const char *text = concern_text(inquiry, concerns, concern);

        if (strcmp(first, version) != 0)
            text = region_printf(bom->report->region, "test data %s: %s", first, text);
        else if (concern->finding->kind <= FINDING_WITHDRAWAL)
            text = stop_text(bom->report->region, text, concerns, concern->finding);
        mlbom_state_once(bom, version, name, text);
        mlbom_state_once(bom, concern->item->subject, name, text);
    }
}

enum tally_err mlbom_add_lineage(struct mlbom *bom, struct inquiry *inquiry,
                                 const struct concerns *concerns)
{
    const struct provenance *provenance = &concerns->provenance;
    const char *version = bom->report->subject;
    struct input_classes classes;
    const enum tally_err err = add_components(bom, inquiry->entries, provenance, &classes);

    if (err != TALLY_OK) return err;
    mlbom_state_once(bom, version, "data_class", class_word(class_value_class(&classes.value)));
    for (uint32_t i = 1; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];

        if (!provenance_by_makers(item)) {
            mlbom_state_once(bom, version, "attributed_by_others", item->subject);
            continue;
        }
        mlbom_state_once(bom, item->subject, "use",
                         item->what == ITEM_DATA   ? "training"
                         : item->what == ITEM_BASE ? "base"
                                                   : "source");
        mlbom_state_once(bom, item->subject, "link", version_link_word(item->link));
    }
    add_findings(bom, inquiry, concerns);
    return TALLY_OK;
}

enum tally_err mlbom_add_test_data(struct mlbom *bom, struct inquiry *inquiry,
                                   const char *subject)
{
    struct concerns concerns;
    struct input_classes classes;
    enum tally_err err = concerns_of_test_data(inquiry, subject, &concerns);

    if (err == TALLY_OK)
        err = add_components(bom, inquiry->entries, &concerns.provenance, &classes);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < concerns.provenance.count; i++)
        if (provenance_by_makers(&concerns.provenance.items[i]))
            mlbom_state_once(bom, concerns.provenance.items[i].subject, "use",
                             i == 0 ? "test" : "test_source");
    add_findings(bom, inquiry, &concerns);
    return TALLY_OK;
}
