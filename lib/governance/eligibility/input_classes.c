/* The established inputs are read into a graph once. Classes then flow from each input to its
 * users until nothing changes, because claims about weights can form cycles. The graph can be
 * evaluated again without some corrections, which shows the ones that an approval needs.
 *
 * Invariant: distrusting a correction never lowers a class, and never makes one known. */
#include "governance/eligibility/input_classes.h"

#include <stdlib.h>

#include "base/work.h"
#include "formats/event/feature.h"
#include "governance/eligibility/inquiry.h"
#include "governance/state/classes.h"
#include "governance/state/terms.h"

struct statements {
    uint32_t count;
    struct statement **items;
};

/* What one data set states. */
struct statement {
    const char *subject; /* NULL: it has not been read */
    struct stated_class stated;
    uint64_t distrusted;     /* one bit for each correction */
    struct statements twins; /* the owners of its keys; read only for the lister of a file */
    const void *listed_in;   /* the list to which it was added last */
};
_Static_assert(CORRECTIONS_MAX <= 64, "each correction has a bit");

/* One for each established item of the provenance. */
struct node {
    struct statements own;   /* of the data sets with its content */
    struct statements files; /* that reach it through common files */
    uint32_t users_count;
    uint32_t *users;
    bool declares_data;
    const char *undeclared; /* this version, or a source of it, if that declares no data */
    /* Set by evaluate(): */
    struct class_value value;
    uint8_t inherited, covered;
    bool is_corrected, is_waiting;
};

struct classed_key {
    struct classed_content content; /* `highest` is NULL until it has been read */
    uint32_t in_source_of;   /* 1 + the last position with a source that contains the key */
    uint32_t near_source_of; /* the same for a source that contains or overlaps it */
};

struct class_graph {
    const struct entries *entries;
    const struct provenance *provenance;
    struct compromises compromises;
    MAP_OF(struct statement) statements;
    struct classed_key *keys;
    struct node *nodes;
    uint32_t *waiting;  /* a stack of positions */
    bool declares_data; /* the subject does */
};

const char *class_word(uint8_t data_class)
{
    return data_class == 0 ? "unknown" : policy_word_text(POLICY_WORD_CLASS, data_class);
}

/* ---- reading the statements ---- */

static enum tally_err read_statement(struct class_graph *graph, const char *subject,
                                     struct statement **ret_statement)
{
    struct statement *statement = MAP_PUT(graph->entries->arena, &graph->statements, subject);

    work_compare(1);
    *ret_statement = statement;
    if (statement == NULL) return TALLY_E_NO_MEMORY;
    if (statement->subject != NULL) return TALLY_OK;
    statement->subject = subject;
    enum tally_err err = class_of_subject(graph->entries, subject, &statement->stated);

    for (uint32_t i = 0; i < statement->stated.corrections_count && err == TALLY_OK; i++) {
        bool compromised = false;

        err = compromise_check_record(graph->entries, &graph->compromises,
                                      statement->stated.corrections[i].index, &compromised);
        if (compromised) statement->distrusted |= UINT64_C(1) << i;
    }
    return err;
}

static enum tally_err add_statement(struct class_graph *graph, const char *subject,
                                    struct statements *to)
{
    struct statement *statement;

    if (subject[0] == '\0') return TALLY_OK;
    const enum tally_err err = read_statement(graph, subject, &statement);

    if (err != TALLY_OK || statement->listed_in == to) return err;
    statement->listed_in = to;
    return ARENA_APPEND(graph->entries->arena, to->items, to->count, statement);
}

static enum tally_err add_owners(struct class_graph *graph,
                                 const struct classed_content *content, struct statements *to)
{
    enum tally_err err = add_statement(graph, content->highest, to);

    for (uint32_t i = 0; i < content->corrected.count && err == TALLY_OK; i++)
        err = add_statement(graph, content->corrected.items[i], to);
    return err;
}

static enum tally_err read_twins(struct class_graph *graph, struct statement *lister)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < lister->stated.keys.count && err == TALLY_OK; i++) {
        struct classed_content content;

        err = classed_content_get(graph->entries, &lister->stated.keys.items[i], &content);
        if (err == TALLY_OK) err = add_owners(graph, &content, &lister->twins);
    }
    return err;
}

/* A file has the class of the oldest data set that lists it. A later mixture of public and
 * personal files therefore does not raise the class of the public ones. */
static enum tally_err add_lister(struct class_graph *graph, const struct registration *data,
                                 const struct classed_content *file, struct statements *to)
{
    const struct hashes own = registration_own(data);
    struct statement *lister;

    if (file->lister[0] == '\0' || file->lister_index >= data->index) return TALLY_OK;
    enum tally_err err = read_statement(graph, file->lister, &lister);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < own.count; i++)
        if (hashes_have(&lister->stated.keys, &own.items[i])) return TALLY_OK;
    if (lister->twins.count == 0) err = read_twins(graph, lister);
    for (uint32_t i = 0; i < lister->twins.count && err == TALLY_OK; i++)
        err = add_statement(graph, lister->twins.items[i]->subject, to);
    return err;
}

/* The class of a file that a generation takes from a source comes through that source.
 * Otherwise every later generation of anonymised data would need a correction of its own. */
static void mark_files_of_sources(const struct class_graph *graph, uint32_t position)
{
    const struct names *sources = &graph->provenance->items[position].registration.inputs;

    for (uint32_t i = 0; i < sources->count; i++) {
        const struct provenance_item *source =
            provenance_find(graph->provenance, sources->items[i]);

        if (source == NULL || source->what != ITEM_DATA) continue;
        work_compare(source->registration.keys.count);
        for (uint32_t k = 0; k < source->registration.keys.count; k++) {
            struct classed_key *key = &graph->keys[source->key_numbers[k]];

            key->near_source_of = position + 1;
            if (k < source->contained_count) key->in_source_of = position + 1;
        }
    }
}

static enum tally_err read_data_set(struct class_graph *graph, uint32_t position)
{
    const struct provenance_item *item = &graph->provenance->items[position];
    const struct registration *data = &item->registration;
    struct node *node = &graph->nodes[position];
    enum tally_err err = add_statement(graph, item->subject, &node->own);

    mark_files_of_sources(graph, position);
    for (uint32_t i = 0; i < data->keys.count && err == TALLY_OK; i++) {
        struct classed_key *key = &graph->keys[item->key_numbers[i]];
        const bool is_own = i < data->own_count;
        const bool is_contained = i < item->contained_count;
        const bool is_in_source =
            (is_contained ? key->in_source_of : key->near_source_of) == position + 1;

        if (is_in_source && !is_own) continue;
        if (key->content.highest == NULL)
            err = classed_content_get(graph->entries, &data->keys.items[i], &key->content);
        if (err == TALLY_OK)
            err = add_owners(graph, &key->content, is_own ? &node->own : &node->files);
        if (err == TALLY_OK && is_contained && !is_in_source)
            err = add_lister(graph, data, &key->content, &node->files);
    }
    return err;
}

/* ---- the links ---- */

static enum tally_err add_user(const struct class_graph *graph, const char *input,
                               uint32_t user)
{
    const struct provenance_item *item = provenance_find(graph->provenance, input);

    if (item == NULL || !provenance_by_makers(item)) return TALLY_OK;
    struct node *node = &graph->nodes[item - graph->provenance->items];

    if (node->users_count > 0 && node->users[node->users_count - 1] == user) return TALLY_OK;
    return ARENA_APPEND(graph->entries->arena, node->users, node->users_count, user);
}

/* Identifiers and found keys imply inputs that nothing names. Such an input has no user among
 * the earlier items, or is a hosted base. */
static bool is_implied(const struct class_graph *graph, uint32_t position)
{
    const struct provenance_item *item = &graph->provenance->items[position];

    if (position == 0) return false; /* the subject is no input */
    if (graph->nodes[position].users_count == 0) return true;
    return item->what == ITEM_BASE && !item->is_behind_data;
}

static enum tally_err link_inputs(const struct class_graph *graph, uint32_t position)
{
    const struct provenance *provenance = graph->provenance;
    const struct provenance_item *item = &provenance->items[position];
    const struct registration *registration = &item->registration;
    enum tally_err err = TALLY_OK;

    if (is_implied(graph, position)) /* it counts for the subject itself */
        err = add_user(graph, item->subject, 0);
    for (uint32_t i = 0; i < registration->inputs.count && err == TALLY_OK; i++)
        err = add_user(graph, registration->inputs.items[i], position);
    for (uint32_t i = 0; item->what != ITEM_DATA && i < registration->keys.count; i++) {
        for (uint32_t k = 0; k < item->contents[i].claims_count && err == TALLY_OK; k++) {
            const struct input_claim *claim = &item->contents[i].claims[k];

            if (provenance_establishes(provenance, item, claim))
                err = add_user(graph, claim->input, position);
        }
    }
    return err;
}

/* The data behind a base do not tell on what a version was trained, unless that version only
 * adds prompts to the base. */
static bool passes_declared_data(const struct provenance_item *input,
                                 const struct provenance_item *user)
{
    if (input->what != ITEM_BASE || user->what != ITEM_VERSION) return true;
    return user->registration.is_application && !registration_has_source(&user->registration);
}

/* Mark the items that are built on a data set at a position from `first` to before `end`. */
static void mark_declared_data(const struct class_graph *graph, uint32_t first, uint32_t end)
{
    const struct provenance_item *items = graph->provenance->items;
    uint32_t count = 0;

    for (uint32_t i = first; i < end; i++) {
        if (items[i].what != ITEM_DATA) continue;
        graph->nodes[i].declares_data = true;
        graph->waiting[count++] = i;
    }
    while (count > 0) {
        const uint32_t input = graph->waiting[--count];

        for (uint32_t i = 0; i < graph->nodes[input].users_count; i++) {
            const uint32_t user = graph->nodes[input].users[i];

            if (graph->nodes[user].declares_data ||
                !passes_declared_data(&items[input], &items[user]))
                continue;
            graph->nodes[user].declares_data = true;
            graph->waiting[count++] = user;
        }
    }
}

/* Find the sources at these positions that declare no data, and mark the versions that are
 * made from them. A base or a data set does not pass that on, because the makers of most bases
 * and generators declare no data. */
static void mark_undeclared(const struct class_graph *graph, uint32_t first, uint32_t end)
{
    const struct provenance_item *items = graph->provenance->items;
    uint32_t count = 0;

    for (uint32_t i = first; i < end; i++) {
        if (items[i].what != ITEM_VERSION || graph->nodes[i].declares_data) continue;
        graph->nodes[i].undeclared = items[i].subject;
        graph->waiting[count++] = i;
    }
    while (count > 0) {
        const struct node *source = &graph->nodes[graph->waiting[--count]];

        for (uint32_t i = 0; i < source->users_count; i++) {
            const uint32_t user = source->users[i];

            if (items[user].what != ITEM_VERSION || graph->nodes[user].undeclared != NULL)
                continue;
            graph->nodes[user].undeclared = source->undeclared;
            graph->waiting[count++] = user;
        }
    }
}

/* Attributed data count only for the sources that are attributed themselves. */
static void find_undeclared_sources(const struct class_graph *graph)
{
    const struct provenance *provenance = graph->provenance;

    mark_undeclared(graph, 1, provenance->declared_count);
    mark_declared_data(graph, provenance->declared_count, provenance->established_count);
    mark_undeclared(graph, provenance->declared_count, provenance->established_count);
}

static enum tally_err read_graph(struct class_graph *graph, const struct inquiry *asked)
{
    const struct provenance *provenance = graph->provenance;
    struct arena *arena = graph->entries->arena;
    struct inquiry inquiry;
    bool exist = false;
    enum tally_err err = inquiry_open(graph->entries, 0, &inquiry);

    if (err == TALLY_OK && inquiry_has(&inquiry, FEATURE_DATA_CLASSES))
        err = classes_exist(graph->entries, &exist);
    if (err != TALLY_OK) return err;
    graph->compromises = inquiry.compromises;
    graph->keys = arena_zalloc(arena, provenance->keys_count, sizeof *graph->keys);
    graph->nodes = arena_zalloc(arena, provenance->count, sizeof *graph->nodes);
    graph->waiting = arena_zalloc(arena, provenance->count, sizeof *graph->waiting);
    if (graph->keys == NULL || graph->nodes == NULL || graph->waiting == NULL)
        return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < provenance->established_count && err == TALLY_OK; i++) {
        err = link_inputs(graph, i);
        if (err == TALLY_OK && exist && provenance->items[i].what == ITEM_DATA)
            err = read_data_set(graph, i);
    }
    if (err != TALLY_OK) return err;
    mark_declared_data(graph, 0, provenance->declared_count);
    graph->declares_data = graph->nodes[0].declares_data;
    if (inquiry_has(asked != NULL ? asked : &inquiry, FEATURE_UNDECLARED_SOURCES))
        find_undeclared_sources(graph);
    return TALLY_OK;
}

/* ---- evaluation ---- */

/* A statement after its corrections. */
struct corrected_class {
    uint8_t highest;
    bool is_corrected; /* by a trusted correction */
    uint8_t covered;
};

/* A distrusted correction may be genuine, so it counts where it permits less. */
static struct corrected_class correct(const struct statement *statement)
{
    struct corrected_class found = {.covered = POLICY_CLASS_PERSONAL};

    work_compare(1 + statement->stated.corrections_count);
    for (uint32_t i = statement->stated.corrections_count; i > 0 && !found.is_corrected; i--) {
        const struct class_correction *correction = &statement->stated.corrections[i - 1];

        if (correction->data_class > found.highest) found.highest = correction->data_class;
        if (correction->covered < found.covered) found.covered = correction->covered;
        found.is_corrected = (statement->distrusted >> (i - 1) & 1) == 0;
    }
    if (found.is_corrected) return found;
    return (struct corrected_class){
        .highest = (uint8_t)max_u64(found.highest, statement->stated.data_class)};
}

static bool raise_value(struct class_value *value, uint8_t data_class, const char *stated_by)
{
    if (data_class <= value->highest) return false;
    value->highest = data_class;
    value->stated_by = stated_by;
    return true;
}

/* Pass a value to a node. Returns whether the node's value changed. */
static bool inherit(struct node *node, struct class_value from)
{
    const bool rises =
        from.highest > node->covered && raise_value(&node->value, from.highest, from.stated_by);

    if (from.highest > node->inherited) node->inherited = from.highest;
    if (!from.is_incomplete || node->is_corrected || node->value.is_incomplete) return rises;
    node->value.is_incomplete = true;
    node->value.unclassified = from.unclassified;
    return true;
}

/* Give a node the value that it has without its inputs. */
static void reset(struct node *node, const struct provenance_item *item)
{
    bool is_known = item->what != ITEM_DATA;

    node->value = (struct class_value){.highest = 0};
    node->inherited = node->covered = 0;
    node->is_corrected = false;
    for (uint32_t i = 0; i < node->own.count; i++) {
        const struct statement *statement = node->own.items[i];
        const struct corrected_class own = correct(statement);

        (void)raise_value(&node->value, own.highest, statement->subject);
        if (own.covered > node->covered) node->covered = own.covered;
        node->is_corrected |= own.is_corrected;
        is_known |= own.is_corrected || statement->stated.data_class != 0;
    }
    node->value.is_incomplete = !is_known;
    node->value.unclassified = is_known ? NULL : item->subject;
    for (uint32_t i = 0; i < node->files.count; i++) {
        const struct statement *statement = node->files.items[i];

        (void)inherit(node, (struct class_value){.highest = correct(statement).highest,
                                                 .stated_by = statement->subject});
    }
}

/* Compute every node's value, and return the subject's. A value changes at most five times. */
static struct class_value evaluate(const struct class_graph *graph)
{
    uint32_t count = graph->provenance->established_count;

    for (uint32_t i = 0; i < count; i++) {
        reset(&graph->nodes[i], &graph->provenance->items[i]);
        graph->nodes[i].is_waiting = true;
        graph->waiting[i] = i;
    }
    while (count > 0) {
        struct node *input = &graph->nodes[graph->waiting[--count]];

        input->is_waiting = false;
        work_compare(1 + input->users_count);
        for (uint32_t i = 0; i < input->users_count; i++) {
            struct node *user = &graph->nodes[input->users[i]];

            if (!inherit(user, input->value) || user->is_waiting) continue;
            user->is_waiting = true;
            graph->waiting[count++] = input->users[i];
        }
    }
    struct class_value value = graph->nodes[0].value;

    value.undeclared = graph->nodes[0].undeclared;
    value.is_incomplete |= !graph->declares_data || value.undeclared != NULL;
    return value;
}

/* The preview of an upgrade asks at a higher feature level than the entries have. `asked` is
 * NULL for the level of the entries. */
static enum tally_err find_classes(const struct entries *entries, const struct inquiry *asked,
                                   const struct provenance *provenance,
                                   struct input_classes *ret_classes)
{
    *ret_classes = (struct input_classes){.value.is_incomplete = true};
    if (provenance->established_count == 0) return TALLY_OK;
    struct class_graph *graph = arena_alloc(entries->arena, sizeof *graph);

    if (graph == NULL) return TALLY_E_NO_MEMORY;
    *graph = (struct class_graph){.entries = entries, .provenance = provenance};
    enum tally_err err = read_graph(graph, asked);

    if (err != TALLY_OK) return err;
    ret_classes->graph = graph;
    ret_classes->value = evaluate(graph);
    ret_classes->inherited = graph->nodes[0].inherited;
    for (uint32_t i = 0; i < provenance->established_count && err == TALLY_OK; i++) {
        const struct input_class item = {provenance->items[i].subject, graph->nodes[i].value};

        if (provenance->items[i].what == ITEM_DATA)
            err = ARENA_APPEND(entries->arena, ret_classes->items, ret_classes->count, item);
    }
    MAP_EACH (&graph->statements, statement) {
        const struct stated_class *stated = &statement->stated;
        const uint32_t count = stated->corrections_count;
        const uint64_t newest =
            count == 0 ? stated->index : stated->corrections[count - 1].index;

        if (newest > ret_classes->changed_index) ret_classes->changed_index = newest;
        if (count > 0 && newest > ret_classes->corrected_index)
            ret_classes->corrected_index = newest;
    }
    return err;
}

enum tally_err input_classes_find(const struct entries *entries,
                                  const struct provenance *provenance,
                                  struct input_classes *ret_classes)
{
    return find_classes(entries, NULL, provenance, ret_classes);
}

/* ---- the corrections that an approval needs ---- */

struct trusted_correction {
    uint64_t index, bit;
    struct statement *statement;
};

static int compare_corrections(const void *a, const void *b)
{
    const struct trusted_correction *first = a, *second = b;

    return (first->index > second->index) - (first->index < second->index);
}

static void toggle_trust(const struct trusted_correction *corrections, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        corrections[i].statement->distrusted ^= corrections[i].bit;
}

/* The loss of fewer corrections can give any class between the present one and `value`. */
static bool may_be_refused(const struct input_classes *classes, struct class_value value,
                           uint32_t refused)
{
    for (uint32_t each = classes->value.highest + 1U; each <= value.highest; each++)
        if ((refused >> each & 1) != 0) return true;
    return value.is_incomplete && (refused & 1) != 0;
}

/* Distrust as many corrections as possible, the oldest first. The number that is tried at once
 * doubles after a success, so a long series of needless corrections costs few evaluations. */
enum tally_err input_classes_needed(const struct input_classes *classes, uint32_t refused,
                                    struct indexes *ret_records)
{
    const struct class_graph *graph = classes->graph;
    struct trusted_correction *all = NULL;
    uint32_t count = 0, step = 1;
    enum tally_err err = TALLY_OK;

    *ret_records = (struct indexes){.count = 0};
    if (graph == NULL || classes->value.highest == POLICY_CLASS_PERSONAL) return TALLY_OK;
    MAP_EACH (&graph->statements, statement) {
        for (uint32_t i = 0; i < statement->stated.corrections_count && err == TALLY_OK; i++) {
            const struct trusted_correction correction = {
                statement->stated.corrections[i].index, UINT64_C(1) << i, statement};

            if ((statement->distrusted & correction.bit) == 0)
                err = ARENA_APPEND(graph->entries->arena, all, count, correction);
        }
    }
    if (err != TALLY_OK || all == NULL) return err;
    qsort(all, count, sizeof *all, compare_corrections);
    for (uint32_t at = 0; at < count && err == TALLY_OK;) {
        if (step > count - at) step = count - at;
        toggle_trust(&all[at], step);
        if (!may_be_refused(classes, evaluate(graph), refused)) {
            at += step;
            step *= 2;
            continue;
        }
        toggle_trust(&all[at], step);
        if (step == 1) err = indexes_add(graph->entries->arena, ret_records, all[at++].index);
        step = 1;
    }
    for (uint32_t i = 0; i < count; i++) all[i].statement->distrusted &= ~all[i].bit;
    return err;
}

/* ---- the policy's view ---- */

void input_classes_view(const struct class_value *value, struct policy_view *view)
{
    const uint8_t data_class = class_value_class(value);

    if (data_class == 0) {
        view->unknown |= FACT_DATA_CLASS;
        view->data_class = 0;
        view->data_class_of =
            value->unclassified != NULL ? value->unclassified : value->undeclared;
    } else if (data_class >= (uint8_t)view->data_class) {
        view->data_class = (enum policy_class)data_class;
        view->data_class_of = value->stated_by;
    }
}

bool input_classes_matter(const struct policy *policy)
{
    const uint32_t promotion = policy_event_of(EVENT_STAGE_TRANSITIONED);

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_match *match = &policy->rules[i].match;

        if (match->classes != 0 && policy_names_event(match, promotion)) return true;
    }
    return false;
}

enum tally_err input_classes_view_approved(
    struct inquiry *inquiry, const struct provenance *provenance, const struct terms *terms,
    const struct policy *policy, struct policy_view *view, uint64_t *ret_corrected_index)
{
    struct input_classes classes;

    view->data_class = (enum policy_class)terms->premises.data_class;
    if (ret_corrected_index != NULL) *ret_corrected_index = 0;
    if (!inquiry_has(inquiry, FEATURE_DATA_CLASSES)) return TALLY_OK;
    if (policy != NULL && !input_classes_matter(policy)) return TALLY_OK;
    const enum tally_err err = find_classes(inquiry->entries, inquiry, provenance, &classes);

    if (err != TALLY_OK) return err;
    if (classes.changed_index != 0) inquiry_note(inquiry, classes.changed_index);
    if (ret_corrected_index != NULL) *ret_corrected_index = classes.corrected_index;
    if (!terms->of_level_7) classes.value.is_incomplete = false;
    if (terms->of_level_7 || classes.value.highest != 0)
        input_classes_view(&classes.value, view);
    return TALLY_OK;
}
