/* state_tree_internal - Data structures shared by the files that implement the state tree.
 *   state_tree.c       updates, versions, copies of changed nodes, and proofs
 *   state_tree_file.c  saving and loading */
#ifndef STATE_TREE_STATE_TREE_INTERNAL_H
#define STATE_TREE_STATE_TREE_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "ledger/state_tree/state_tree.h"

/* Up to this many leaves share a bucket. One node per leaf would double the memory use. */
enum { BUCKET_MAX = 7 };

/* A parent's reference to a child. It includes the child's hash, so reading the parent gives
 * both hashes. */
struct side {
    struct tally_hash hash; /* zeros for an empty subtree */
    struct node *node;      /* NULL until it is read from the file */
    uint64_t filed;         /* position in the file; 0 if not saved */
};

struct node {
    uint32_t generation;  /* in which it was made; 0 if it was read from the file */
    uint8_t leaves_count; /* 0 for a fork */
    bool fresh;           /* made after the newest version was retained; writer only */
};
struct fork {
    struct node node;
    struct side sides[2];
};
struct bucket {
    struct node node;
    struct state_tree_leaf leaves[];
};

/* A buffer large enough for any node. */
struct state_tree_node_buffer {
    _Alignas(struct fork)
        uint8_t bytes[sizeof(struct bucket) + BUCKET_MAX * sizeof(struct state_tree_leaf)];
};

struct nodes {
    struct node **items;
    size_t count, capacity;
};

/* A retained version. */
struct version {
    uint64_t number;
    struct side root;
    int fd;           /* the file that its positions refer to, or -1 */
    struct nodes old; /* nodes that the next version has replaced */
    bool owns_rest;   /* it is the last version to use `rest` and `fd` */
    struct side rest; /* the tree that state_tree_replace() replaced */
    size_t size;      /* bytes in `old` and `rest` */
};

struct state_tree {
    struct side root;              /* the current root; writer only */
    struct state_tree_leaf *merge; /* scratch space for updating a bucket */
    size_t merge_capacity;
    uint32_t generation; /* of new nodes */
    bool shared;         /* a retained version uses nodes or the file of the current tree */
    atomic_size_t current_size, retained_size; /* see struct state_tree_memory */
    pthread_mutex_t lock; /* guards the rest, except the newest version's `old` and `size` */
    struct version versions[STATE_TREE_KEPT];
    uint32_t versions_count;
    struct state_tree_file {
        int fd; /* -1 if there is no file */
        uint64_t size;
        uint64_t whole; /* size when it was last rewritten in full */
        bool damaged;
    } file;
};

/* Allocate a node of the current tree. Its sides or leaves are not set. */
struct node *state_tree_node_new(struct state_tree *state_tree, uint32_t leaves_count);
/* Return the bytes of a node's struct. */
size_t state_tree_node_size(uint32_t leaves_count);

/* Hash the leaves of one bucket. */
void state_tree_hash_leaves(const struct state_tree_leaf *leaves, size_t count, uint32_t depth,
                            struct tally_hash *ret_hash);

/* Return the node of `side`, reading it from the file `fd` into `buffer` unless it is in
 * memory. Returns NULL if it does not match its hash. The caller holds the lock. */
const struct node *state_tree_look(struct state_tree *state_tree, int fd,
                                   const struct side *side, uint32_t depth,
                                   struct state_tree_node_buffer *buffer);
/* If `side` refers to a fork in the file `fd`, read the fork's sides. Returns false if the
 * fork is unreadable or has another hash. `ret_sides` changes only if a valid fork was read. */
bool state_tree_read_sides(int fd, const struct side *side, struct side ret_sides[2]);
/* Load all nodes on the paths to `leaves`, which must be sorted. Returns false if the file is
 * damaged. */
bool state_tree_fetch(struct state_tree *state_tree, const struct state_tree_leaf *leaves,
                      size_t count);

#endif
