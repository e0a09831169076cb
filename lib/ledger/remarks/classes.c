/* Remarks on data classes.
 *
 * Invariant: an event that lowers the class of a data set, or that gives a class to what rests
 * on data of unknown class, gets a remark. claims.c reports the classes of other versions. */
#include "governance/state/classes.h"
#include "formats/event/feature.h"
#include "governance/eligibility/input_classes.h"
#include "governance/state/data_files.h"
#include "ledger/remarks/remarks.h"

/* Each examined subject costs a walk through its inputs. */
enum { SUBJECTS_EXAMINED = 16 };

/* A subject with its inputs and its class, in one state of the ledger. */
struct classed {
    struct provenance provenance;
    struct input_classes classes;
};

static enum tally_err read_classed(const struct remarks *remarks, const struct entries *entries,
                                   const char *subject, struct classed *ret_classed)
{
    const enum tally_err err = provenance_read(entries, remarks->facts->governance.level,
                                               subject, NULL, NULL, &ret_classed->provenance);

    ret_classed->classes = (struct input_classes){.count = 0};
    if (err != TALLY_OK) return err;
    return input_classes_find(entries, &ret_classed->provenance, &ret_classed->classes);
}

static const char *word_of(const struct class_value *value)
{
    return class_word(class_value_class(value));
}

/* An unknown class matches every rule that requires or forbids, as the highest does. */
bool remarks_class_falls(const struct class_value *before, const struct class_value *after)
{
    const uint8_t old_class = class_value_class(before), new_class = class_value_class(after);

    if (after->highest < before->highest) return true;
    return old_class == 0 && new_class != 0 && new_class != POLICY_CLASS_PERSONAL;
}

/* ---- data sets ---- */

/* Say so if a data set does not get the class that its registration or correction states. */
static void tell_other_class(struct remarks *remarks, const struct class_value *value,
                             uint32_t stated)
{
    const char *subject = remarks->event->subject;

    if (value->highest > stated)
        remarks_add(
            remarks, "%s counts as %s, and not as %s, because %s states that class; %s",
            subject, class_word(value->highest), class_word((uint8_t)stated), value->stated_by,
            remarks->event->type == EVENT_CORRECTION_RECORDED
                ? "if that class is wrong, correct that data set too"
                : "'tally correct' can lower the class of an edition, but an unchanged copy "
                  "keeps the class of its original");
    else if (class_value_class(value) == 0 && value->unclassified != NULL)
        remarks_add(
            remarks,
            "the class of %s stays unknown, because %s has none; 'tally correct' states it",
            subject, value->unclassified);
}

/* An input other than the subject that has no class, or NULL. */
static const char *unclassified_input(const struct classed *classed)
{
    const char *subject = classed->provenance.items[0].subject;

    for (uint32_t i = 0; i < classed->classes.count; i++) {
        const struct input_class *input = &classed->classes.items[i];

        if (strcmp(input->input, subject) != 0 && class_value_class(&input->value) == 0)
            return input->input;
    }
    return NULL;
}

static enum tally_err judge_correction(struct remarks *remarks, const struct classed *after)
{
    const char *subject = remarks->event->subject;
    const struct class_value *now = &after->classes.value;
    struct classed before;
    const enum tally_err err = read_classed(remarks, &remarks->before, subject, &before);
    const struct class_value *was = &before.classes.value;

    if (err != TALLY_OK || !remarks_class_falls(was, now)) return err;
    const char *unclassified = unclassified_input(&before);

    if (now->highest < was->highest && strcmp(was->stated_by, subject) != 0)
        remarks_add(remarks,
                    "the correction lowers the class of %s from %s to %s, because it replaces "
                    "the class that the data inherit from %s; what is built on them no longer "
                    "counts as %s through them",
                    subject, class_word(was->highest), word_of(now), was->stated_by,
                    class_word(was->highest));
    else if (now->highest < was->highest)
        remarks_add(remarks,
                    "the correction lowers the class of %s from %s to %s; what is built on "
                    "these data no longer counts as %s through them",
                    subject, class_word(was->highest), word_of(now), class_word(was->highest));
    if (was->is_incomplete && unclassified != NULL)
        remarks_add(remarks,
                    "%s will count as %s, although it is derived from %s, whose class is "
                    "unknown and may be higher; classify that data set first",
                    subject, word_of(now), unclassified);
    return TALLY_OK;
}

static enum tally_err add_other(const struct classed *data, struct arena *arena,
                                const char *subject, struct names *others)
{
    if (others->count == SUBJECTS_EXAMINED ||
        event_subject_kind(subject, NULL) != SUBJECT_DATASET ||
        provenance_find(&data->provenance, subject) != NULL)
        return TALLY_OK;
    return names_add(arena, others, subject);
}

/* List the earlier data sets with its content or one of its files, apart from its inputs. */
static enum tally_err list_overlaps(const struct remarks *remarks, const struct classed *data,
                                    struct names *ret_others)
{
    const struct provenance_item *item = data->provenance.items;
    const struct event_subjects *named = &remarks->event->shares_files_with;
    struct arena *arena = remarks->before.arena;
    struct hashes files = {.count = 0};
    enum tally_err err = data_files_get(&remarks->after, item->subject, &files);

    *ret_others = (struct names){.count = 0};
    for (uint32_t i = 0; i < item->registration.own_count && err == TALLY_OK; i++)
        err = add_other(data, arena, item->contents[i].first, ret_others);
    for (uint32_t i = 0; i < files.count && err == TALLY_OK; i++) {
        const char *first = "";

        err = data_file_first_get(&remarks->before, &files.items[i], &first);
        if (err == TALLY_OK) err = add_other(data, arena, first, ret_others);
    }
    for (uint32_t i = 0; i < named->count && err == TALLY_OK; i++)
        err = add_other(data, arena, named->items[i], ret_others);
    return err;
}

/* A class holds for the same content under every name, but common files pass on only stated
 * classes, and not inherited ones. */
static enum tally_err judge_overlap(struct remarks *remarks, const struct classed *data,
                                    const char *other)
{
    const char *subject = remarks->event->subject;
    const struct class_value *own = &data->classes.value;
    struct classed before, after;
    enum tally_err err = read_classed(remarks, &remarks->before, other, &before);

    if (err == TALLY_OK) err = read_classed(remarks, &remarks->after, other, &after);
    if (err != TALLY_OK || !registration_counts(&after.provenance.items[0].registration))
        return err;
    const struct class_value *theirs = &after.classes.value;

    if (remarks_class_falls(&before.classes.value, theirs))
        remarks_add(remarks,
                    "the class of %s, which has the same data, goes from %s to %s, and so can "
                    "that of what is built on it",
                    other, word_of(&before.classes.value), word_of(theirs));
    else if (class_value_class(own) != 0 && own->highest < theirs->highest &&
             own->highest < after.classes.inherited &&
             provenance_find(&data->provenance, theirs->stated_by) == NULL)
        remarks_add(remarks,
                    "%s counts as %s, although it has files of %s, which inherits the class %s "
                    "from %s; if it was made from that data set, name that with --derived-from",
                    subject, word_of(own), other, class_word(theirs->highest),
                    theirs->stated_by);
    return TALLY_OK;
}

/* ---- sources that declare no data ---- */

/* Such a version does not make the class of generated data unknown, nor below feature level 8
 * that of a version. */
static enum tally_err judge_sources(struct remarks *remarks, const struct classed *made)
{
    const struct names *inputs = &made->provenance.items[0].registration.inputs;
    const uint8_t data_class = class_value_class(&made->classes.value);
    enum tally_err err = TALLY_OK;
    uint32_t examined = 0;

    if (data_class == 0 || data_class == POLICY_CLASS_PERSONAL) return TALLY_OK;
    for (uint32_t i = 0; i < inputs->count && examined < SUBJECTS_EXAMINED; i++) {
        struct classed source;

        if (event_subject_kind(inputs->items[i], NULL) != SUBJECT_VERSION) continue;
        examined++;
        err = read_classed(remarks, &remarks->after, inputs->items[i], &source);
        if (err != TALLY_OK) return err;
        if (class_value_class(&source.classes.value) != 0) continue;
        remarks_add(remarks,
                    "%s counts as %s, although the data class of its source %s is unknown and "
                    "may be higher; declare and classify the data of that version",
                    remarks->event->subject, class_word(data_class), inputs->items[i]);
    }
    return TALLY_OK;
}

enum tally_err remarks_of_class(struct remarks *remarks, uint32_t stated)
{
    struct names others = {.count = 0};
    struct classed data;

    if (stated == 0) return TALLY_OK;
    enum tally_err err = read_classed(remarks, &remarks->after, remarks->event->subject, &data);

    if (err != TALLY_OK) return err;
    tell_other_class(remarks, &data.classes.value, stated);
    if (remarks->event->type == EVENT_CORRECTION_RECORDED)
        return judge_correction(remarks, &data);
    err = list_overlaps(remarks, &data, &others);
    for (uint32_t i = 0; i < others.count && err == TALLY_OK; i++)
        err = judge_overlap(remarks, &data, others.items[i]);
    return err == TALLY_OK ? judge_sources(remarks, &data) : err;
}

/* ---- runs and versions ---- */

/* Where nobody uses classes, every class is unknown, and that deserves no remark. */
enum tally_err remarks_of_training_class(struct remarks *remarks)
{
    const struct in_force *in_force = &remarks->govern->policy;
    const char *subject = remarks->event->subject;
    struct classed made;
    bool exist = false;

    if (!level_has(remarks->facts->governance.level, FEATURE_DATA_CLASSES)) return TALLY_OK;
    const bool matters = in_force->version > 0 && input_classes_matter(&in_force->policy);
    enum tally_err err = classes_exist(&remarks->before, &exist);

    if (err != TALLY_OK || !(exist || matters)) return err;
    err = read_classed(remarks, &remarks->after, subject, &made);
    if (err != TALLY_OK) return err;
    const struct class_value *value = &made.classes.value;

    if (class_value_class(value) != 0) return judge_sources(remarks, &made);
    if (value->unclassified != NULL && (matters || value->highest != 0))
        remarks_add(remarks,
                    "the data class of %s is unknown, because %s has none; 'tally correct' "
                    "states it",
                    subject, value->unclassified);
    else if (value->undeclared != NULL && (matters || value->highest != 0))
        remarks_add(remarks,
                    "the data class of %s is unknown, because that of its source %s is "
                    "unknown; declare and classify the data of that version",
                    subject, value->undeclared);
    else if (matters)
        remarks_add(remarks,
                    "the data class of %s is unknown, because it names no training data, so "
                    "the policy's requirements for every class apply",
                    subject);
    return TALLY_OK;
}

/* ---- retractions ---- */

enum tally_err remarks_of_lost_class(struct claim_search *search, const char *data_set)
{
    const struct tally_remark_facts facts = {.kind = REMARK_CLAIM_CHANGE, .subject = data_set};
    struct remarks *remarks = search->remarks;
    struct entries stored = remarks->before;
    struct overlay_view view = {.overlay = search->overlay, .stored = &stored};
    struct classed before, after;

    if (strcmp(data_set, remarks->event->subject) == 0) return TALLY_OK;
    arena_reset(search->arena);
    stored.arena = search->arena;
    const struct entries entries = overlay_entries(&view);
    enum tally_err err = read_classed(remarks, &entries, data_set, &before);

    if (err != TALLY_OK || !view.touched ||
        before.provenance.items[0].registration.retracted_index != 0)
        return err;
    view.after = true;
    err = read_classed(remarks, &entries, data_set, &after);
    if (view.stale) return TALLY_E_BUSY;
    if (err != TALLY_OK || !remarks_class_falls(&before.classes.value, &after.classes.value))
        return err;
    if (search->lowered++ < SUBJECTS_EXAMINED)
        remarks_add_change(remarks, &facts,
                           "the event changes %s: its data class goes from %s to %s", data_set,
                           word_of(&before.classes.value), word_of(&after.classes.value));
    else if (search->lowered == SUBJECTS_EXAMINED + 1)
        remarks_add(remarks, "the event lowers the class of further data sets");
    return TALLY_OK;
}
