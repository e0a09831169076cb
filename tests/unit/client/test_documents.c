/* Goal: the store gives concurrent readers a whole document or none, and a document counts as
 * erased exactly when it is erased for every event that names it. Method: threads that share a
 * store, and seeded histories that are compared with a direct model. */
#include <check.h>
#include <pthread.h>
#include <stdlib.h>

#include "client/documents/inventory.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/ledger/ledger_fixture.h"

enum { THREADS = 4, STORED = 12, DOCUMENTS = 6, NOTES = 10, SEEDS = 60 };

/* Stores every document, and reads the next one, which another thread may be writing. */
static void *put_all(void *store)
{
    bool good = true;

    for (uint64_t n = 0; good && n < STORED; n++) {
        const struct tally_hash content = fixture_hash(n), following = fixture_hash(n + 1);
        struct document one = {0}, next = {0}, read = {0};

        good = document_of(bytes_of(content.bytes, 32), NULL, &one, NULL) == TALLY_OK &&
               document_of(bytes_of(following.bytes, 32), NULL, &next, NULL) == TALLY_OK &&
               documents_put(store, &one, NULL) == TALLY_OK &&
               documents_get(store, &one.id, &read, NULL) == TALLY_OK;
        document_free(&read);
        const enum tally_err err = documents_get(store, &next.id, &read, NULL);
        good = good && (err == TALLY_OK || err == TALLY_E_NOT_FOUND);
        document_free(&read);
        document_free(&next);
        document_free(&one);
    }
    return good ? store : NULL;
}

static enum tally_err count_one(void *count, const struct document_id *id)
{
    (void)id;
    ++*(int *)count;
    return TALLY_OK;
}

START_TEST(threads_share_a_store)
{
    pthread_t threads[THREADS];
    struct documents store;
    char folder[256];
    int count = 0;

    folder_make(folder, sizeof folder);
    ck_assert_int_eq(documents_open(folder, NULL, &store, NULL), TALLY_OK);
    for (int i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, put_all, &store), 0);
    for (int i = 0; i < THREADS; i++) {
        void *result = NULL;

        ck_assert_int_eq(pthread_join(threads[i], &result), 0);
        ck_assert_ptr_nonnull(result);
    }
    ck_assert_int_eq(documents_list(&store, count_one, &count, NULL), TALLY_OK);
    ck_assert_int_eq(count, STORED);
    folder_remove(folder);
}
END_TEST

static struct tally_hash add(struct fixture *fixture, struct inventory *inventory,
                             enum event_type type, const char *payload)
{
    const struct fixture_spec spec = {.type = type, .who = FIXTURE_AUTHOR, .payload = payload};
    struct event event;

    ck_assert_int_eq(event_decode(fixture_event(fixture, &spec), fixture->arena, &event, NULL),
                     TALLY_OK);
    ck_assert_int_eq(inventory_add(inventory, fixture->ids, &event), TALLY_OK);
    return event.hash;
}

/* Adds a note about `digest`, and perhaps a request and its execution. Returns whether the note
 * is erased. */
static bool add_note(struct fixture *fixture, struct inventory *inventory,
                     const struct tally_hash *digest, int fate)
{
    const struct tally_hash other = fixture_hash(1000);
    const struct tally_hash note = add(
        fixture, inventory, EVENT_ANNOTATION_ADDED,
        fixture_payload(
            fixture, "{\"annotation_added\": {\"kind\": \"k\", \"digest\": \"%H\"}}", digest));

    if (fate == 0) return false;
    const struct tally_hash request = add(
        fixture, inventory, EVENT_ERASURE_REQUESTED,
        fixture_payload(fixture,
                        "{\"erasure_requested\": {\"target\": \"%H\", \"commitments\": "
                        "[\"%H\"], \"ground\": \"ERASURE_GROUND_OBJECTION\", \"due_ms\": 1}}",
                        &note, digest));
    if (fate == 1) return false;
    (void)add(fixture, inventory, EVENT_ERASURE_EXECUTED,
              fixture_payload(fixture,
                              "{\"erasure_executed\": {\"request\": \"%H\", \"commitments\": "
                              "[\"%H\"], \"method\": \"ERASURE_METHOD_DESTROYED\"}}",
                              &request, fate == 2 ? &other : digest));
    return fate > 2;
}

START_TEST(erased_means_erased_for_every_event)
{
    bool named[DOCUMENTS] = {0}, needed[DOCUMENTS] = {0};
    struct inventory inventory = {0};
    unsigned seed = (unsigned)_i;
    struct fixture fixture;

    fixture_open(&fixture, 1);
    for (int i = 0; i < NOTES; i++) {
        const uint64_t n = (uint64_t)rand_r(&seed) % DOCUMENTS;
        const struct tally_hash digest = fixture_hash(n);

        named[n] = true;
        if (!add_note(&fixture, &inventory, &digest, rand_r(&seed) % 7)) needed[n] = true;
    }
    inventory_finish(&inventory);
    for (uint64_t n = 0; n < DOCUMENTS; n++) {
        const struct inventory_entry *entry =
            inventory_find(&inventory, &(struct document_id){fixture_hash(n), false});

        ck_assert((entry != NULL) == named[n]);
        ck_assert(entry == NULL || entry->erased == !needed[n]);
        ck_assert_ptr_null(
            inventory_find(&inventory, &(struct document_id){fixture_hash(n), true}));
    }
    inventory_close(&inventory);
    fixture_close(&fixture);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("documents");
    TCase *tc = tcase_create("all");

    tcase_add_test(tc, threads_share_a_store);
    tcase_add_loop_test(tc, erased_means_erased_for_every_event, 0, SEEDS);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
