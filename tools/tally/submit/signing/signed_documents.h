/* signed_documents - The part of a signer's summary that quotes the documents of an event, such
 * as its comment or its report. Only content that has the signed hash is shown. One thread. */
#ifndef SIGNING_SIGNED_DOCUMENTS_H
#define SIGNING_SIGNED_DOCUMENTS_H

#include "client/documents/documents_client.h"
#include "program/region.h"

struct json_t;

/* All members are borrowed, and may be NULL. */
struct signed_store {
    struct documents_client *credentials;
    const char *location;           /* the option --documents */
    const struct document *comment; /* that came with the event; it may lack `data` */
    bool is_skipped;                /* the user wants no store to be read */
    bool whole_comment;             /* do not shorten that one */
};

/* Appends lines that quote each document, or give its hash and say why they do not. It removes
 * the hashes that these lines replace from `unsaid`, which is the event as JSON. */
void signed_documents_add(struct json_t *lines, const struct event *event,
                          const struct signed_store *store, struct json_t *unsaid,
                          struct region *region);

#endif
