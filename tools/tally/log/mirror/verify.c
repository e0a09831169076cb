/* The audit saves its state in steps, but readers see a note only once it has reached the
 * root hash. That note is saved with the state, so it is visible again after a restart. */
#include "base/fail.h"
#include "ledger/replay/saved.h"
#include "log/mirror/mirror_internal.h"

enum { STEP_RECORDS = 64 * 1024 }; /* between saves */

/* Keys of STORE_INDEX that no term has. */
#define KEY_NOTE    bytes_of("note", 4)
#define KEY_VERSION bytes_of("version", 7)
static const uint8_t version = TERMS_VERSION;

static struct store *store_of(const struct mirror *mirror)
{
    return replay_store(audit_replay(mirror->audit));
}

static enum tally_err take_record(void *context, const struct replay_item *item)
{
    struct mirror *mirror = context;

    if (mirror->stop || mirror->pause) return TALLY_E_BUSY;
    atomic_store_explicit(&mirror->replayed, item->record.index + 1, memory_order_relaxed);
    return terms_add(&mirror->terms, item, store_of(mirror), &mirror->result.diag);
}

enum tally_err mirror_verify_begin(struct mirror *mirror, uint32_t threads)
{
    mirror->source.directory = tile_folder_directory(mirror->folder);
    mirror->sink = (struct audit_sink){.context = mirror, .record = take_record};
    mirror->options =
        (struct audit_options){.output = mirror->output,
                               .source = &mirror->source,
                               .threads = threads == 0 ? audit_default_threads() : threads,
                               .sink = &mirror->sink,
                               .state = mirror->state,
                               .history = true,
                               .step = STEP_RECORDS};
    return arena_open(0, &mirror->source.arena);
}

/* Makes a note visible. An empty one hides everything, and ends the readers' generation. */
static enum tally_err show(struct mirror *mirror, struct bytes note)
{
    struct export_checkpoint parsed = {0};
    struct buffer *copy = NULL;

    if (note.size > 0) {
        if (export_checkpoint_parse(note, &parsed, NULL) != TALLY_OK) return TALLY_E_CORRUPT;
        copy = buffer_copy(note);
        if (copy == NULL) return TALLY_E_NO_MEMORY;
    }
    (void)pthread_mutex_lock(&mirror->lock);
    if (copy == NULL) mirror->generation++;
    buffer_release(mirror->note);
    mirror->note = copy;
    mirror->size = parsed.checkpoint.size;
    (void)pthread_cond_broadcast(&mirror->changed);
    (void)pthread_mutex_unlock(&mirror->lock);
    return TALLY_OK;
}

/* ---- opening and closing the audit; the caller has locked `files` ---- */

static void close_audit(struct mirror *mirror, bool discard)
{
    if (discard) {
        audit_discard(mirror->audit);
        mirror->replayed = 0;
        (void)show(mirror, (struct bytes){0});
    } else {
        audit_close(mirror->audit);
    }
    mirror->audit = NULL;
    terms_close(&mirror->terms);
}

static enum tally_err check_version(struct mirror *mirror)
{
    const struct store_put put = {
        .family = STORE_INDEX, .key = KEY_VERSION, .value = bytes_of(&version, 1)};
    struct tally_diag *diag = &mirror->result.diag;
    struct store_value value = {0};

    if (mirror->result.resumed == 0) return store_put(store_of(mirror), &put, 1, diag);
    enum tally_err err = store_get(store_of(mirror), STORE_INDEX, KEY_VERSION, &value, diag);

    if (err == TALLY_E_NOT_FOUND ||
        (err == TALLY_OK && !bytes_equal(bytes_of(value.data, value.size), put.value)))
        err = fail(diag, TALLY_E_CORRUPT, "it was written by another version of the program");
    store_value_free(&value);
    return err;
}

static enum tally_err open_audit(struct mirror *mirror)
{
    struct store_value note = {0};
    enum tally_err err = audit_open(&mirror->options, &mirror->result, &mirror->audit);

    if (err == TALLY_OK) err = check_version(mirror);
    if (err == TALLY_OK)
        err = store_get(store_of(mirror), STORE_INDEX, KEY_NOTE, &note, &mirror->result.diag);
    if (err == TALLY_OK || err == TALLY_E_NOT_FOUND)
        err = show(mirror, bytes_of(note.data, note.size));
    store_value_free(&note);
    mirror->replayed = mirror->result.size;
    return err;
}

/* ---- steps ---- */

static enum tally_err advance(struct mirror *mirror)
{
    const struct bytes note = mirror->source.checkpoint.note;
    const struct store_put put = {.family = STORE_INDEX, .key = KEY_NOTE, .value = note};
    struct tally_diag *diag = &mirror->result.diag;
    enum tally_err err = audit_continue(mirror->audit);

    if (err == TALLY_OK) err = terms_write(&mirror->terms, store_of(mirror), diag);
    if (err == TALLY_OK && mirror->result.whole)
        err = store_put(store_of(mirror), &put, 1, diag);
    if (err == TALLY_OK) err = audit_save(mirror->audit);
    if (err != TALLY_OK || !mirror->result.whole) return err;
    replay_keep_tree(audit_replay(mirror->audit));
    return show(mirror, note);
}

/* Adds what the open audit has counted since the previous call. */
static void add_counts(struct audit_result *sum, struct audit_result *step)
{
    const struct audit_result before = *sum;

    *sum = *step;
    sum->resumed = before.resumed;
    sum->events += before.events;
    sum->allowed += before.allowed;
    sum->denied += before.denied;
    sum->cut += before.cut;
    sum->voids += before.voids;
    sum->configs += before.configs;
    sum->signatures += before.signatures;
    sum->seconds += before.seconds;
    *step = (struct audit_result){.size = step->size, .ledger_id = step->ledger_id};
}

static enum tally_err run_steps(struct mirror *mirror, struct audit_result *sum)
{
    enum tally_err err = TALLY_OK;

    if (mirror->audit == NULL) {
        (void)pthread_rwlock_wrlock(&mirror->files);
        err = open_audit(mirror);
        (void)pthread_rwlock_unlock(&mirror->files);
    }
    if (err == TALLY_OK && mirror->damaged == mirror->generation)
        err = fail(&mirror->result.diag, TALLY_E_CORRUPT, "a reader found that it is damaged");
    *sum = (struct audit_result){.resumed = mirror->result.size, .diag = mirror->result.diag};
    while (err == TALLY_OK && !sum->whole) {
        err = advance(mirror);
        add_counts(sum, &mirror->result);
    }
    if (err == TALLY_OK) return err;
    (void)pthread_rwlock_wrlock(&mirror->files);
    close_audit(mirror, err == TALLY_E_CORRUPT && sum->err == TALLY_OK);
    (void)pthread_rwlock_unlock(&mirror->files);
    return err;
}

enum tally_err mirror_verify(struct mirror *mirror, struct audit_result *ret_result)
{
    *ret_result = (struct audit_result){0};
    (void)pthread_mutex_lock(&mirror->verifying);
    arena_reset(mirror->source.arena, 0);
    enum tally_err err = tile_folder_note(mirror->folder, TILE_LATEST, mirror->source.arena,
                                          &mirror->source.checkpoint);

    if (err == TALLY_OK) err = run_steps(mirror, ret_result);
    if (err == TALLY_E_CORRUPT && ret_result->err == TALLY_OK) {
        output_note(mirror->output,
                    "cannot resume from the saved state in %s: %s; replaying the log from "
                    "genesis",
                    mirror->state, ret_result->diag.text);
        err = run_steps(mirror, ret_result);
    }
    (void)pthread_mutex_unlock(&mirror->verifying);
    if (err != TALLY_OK && ret_result->diag.text[0] == '\0')
        tally_diag_set(&ret_result->diag, "%s", tally_err_text(err));
    return err;
}

/* If the audit is not open, it finds later that its state belongs to another log. */
enum tally_err mirror_renew(struct mirror *mirror, const char *name, struct tally_diag *diag)
{
    mirror->pause = true;
    (void)pthread_mutex_lock(&mirror->verifying);
    (void)pthread_rwlock_wrlock(&mirror->files);
    mirror->pause = false;
    close_audit(mirror, true);
    const enum tally_err err = tile_folder_set_aside(mirror->folder, name, diag);

    (void)pthread_rwlock_unlock(&mirror->files);
    (void)pthread_mutex_unlock(&mirror->verifying);
    return err;
}
