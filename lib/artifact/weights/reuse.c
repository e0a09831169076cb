#include "artifact/weights/reuse.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#include "crypto/hash.h"

enum { SLOTS = 64, FILE_SIZE_MIN = 1 << 20, FILE_TENSORS_MAX = 4096 };

struct slot {
    struct tally_hash digest;
    uint64_t size;
    uint64_t used; /* the value of `uses` at the last use; 0: the slot is empty */
    struct tensor_file entry;
};

static atomic_bool enabled;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* protects the variables below */
static uint64_t uses;
static struct slot slots[SLOTS];
static struct reuse_claim *claims;
static pthread_cond_t released = PTHREAD_COND_INITIALIZER;

void weights_reuse_files(void)
{
    enabled = true;
}

static struct slot *find_slot(const struct tally_manifest_file *file)
{
    for (struct slot *slot = slots; slot < slots + SLOTS; slot++)
        if (slot->used != 0 && slot->size == file->size &&
            hash_equal(&slot->digest, &file->digest))
            return slot;
    return NULL;
}

static struct slot *oldest_slot(void)
{
    struct slot *oldest = slots;

    for (struct slot *slot = slots; slot < slots + SLOTS; slot++)
        if (slot->used < oldest->used) oldest = slot;
    return oldest;
}

void reuse_remember(const struct tally_manifest_file *file, struct tensors *tensors)
{
    const struct tensor_file *entry = tensors_find(tensors, file->path);
    struct tensor_file copy;

    if (!enabled || entry == NULL || entry->count > FILE_TENSORS_MAX ||
        file->size < FILE_SIZE_MIN)
        return;
    pthread_mutex_lock(&lock);
    if (find_slot(file) == NULL && tensors_copy_file(entry, &copy)) {
        struct slot *slot = oldest_slot();

        tensors_free_file(&slot->entry);
        *slot = (struct slot){
            .digest = file->digest, .size = file->size, .used = ++uses, .entry = copy};
    }
    pthread_mutex_unlock(&lock);
}

bool reuse_recall(const struct tally_manifest_file *file, struct tensors *tensors)
{
    if (!enabled) return false;
    pthread_mutex_lock(&lock);
    struct slot *slot = find_slot(file);
    const bool added = slot != NULL && tensors_add_copy(tensors, file->path, &slot->entry);

    if (added) slot->used = ++uses;
    pthread_mutex_unlock(&lock);
    return added;
}

static bool is_claimed(const struct tally_manifest_file *file)
{
    for (const struct reuse_claim *claim = claims; claim != NULL; claim = claim->next)
        if (hash_equal(&claim->file->digest, &file->digest)) return true;
    return false;
}

void reuse_claim(const struct tally_manifest *manifest, struct reuse_claim *ret_claim)
{
    const struct tally_manifest_file *largest = NULL;

    *ret_claim = (struct reuse_claim){0};
    for (size_t i = 0; enabled && i < manifest->files_count; i++)
        if (largest == NULL || manifest->files[i].size > largest->size)
            largest = &manifest->files[i];
    if (largest == NULL || largest->size < FILE_SIZE_MIN) return;
    pthread_mutex_lock(&lock);
    while (is_claimed(largest)) pthread_cond_wait(&released, &lock);
    *ret_claim = (struct reuse_claim){largest, claims};
    claims = ret_claim;
    pthread_mutex_unlock(&lock);
}

void reuse_release(struct reuse_claim *claim)
{
    struct reuse_claim **link = &claims;

    if (claim->file == NULL) return;
    pthread_mutex_lock(&lock);
    while (*link != claim) link = &(*link)->next;
    *link = claim->next;
    pthread_cond_broadcast(&released);
    pthread_mutex_unlock(&lock);
}
