/* edges - Sets the fields of a template (world.h) to the limits that the schema gives them.
 *
 * Only the rows of formats/event/event_fields.h are used, so a new type or field needs no
 * change here. Not thread-safe. */
#ifndef LIMITS_EDGES_H
#define LIMITS_EDGES_H

#include <jansson.h>

#include "formats/event/event_fields.h"

enum { FIELD_DEPTH_MAX = 6, FIELDS_MAX = 256 };

/* A field of the envelope or of a payload, at any depth. */
struct field {
    const char *payload; /* its name in JSON; NULL for the envelope */
    unsigned depth;      /* path[depth] is the field, and the others are the parts around it */
    struct field_step {
        const struct event_message *message;
        size_t number;
    } path[FIELD_DEPTH_MAX];
};

struct fields {
    size_t count;
    struct field items[FIELDS_MAX];
};
void edges_list_fields(enum event_type type, struct fields *ret_fields);

/* The edges of a field are numbered from 0. An enumeration has one more for each value. */
enum {
    EDGE_MOST,  /* the longest or largest value; a list of short items */
    EDGE_LEAST, /* the shortest or smallest value; an optional field is absent */
    EDGE_OTHER, /* another event's value, or the largest signed number; long list items */
    EDGES,
};
unsigned edges_count(const struct field *field);
bool edges_is_list(const struct field *field);
/* Can the field make an event larger, without changing a value that `stated` has? */
bool edges_can_grow(const struct field *field, json_t *stated);
/* Return a new template that has the field at this edge. A list gets `length` items. */
json_t *edges_set(const json_t *template, const struct field *field, unsigned edge,
                  size_t length);

#endif
