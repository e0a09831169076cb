/* log_filter - The fields of a LogRequest (proto/rpc.proto) that struct tally_log_query lacks.
 *
 * A zeroed filter changes nothing. The bytes are borrowed. */
#ifndef RECORD_LOG_FILTER_H
#define RECORD_LOG_FILTER_H

#include "base/bytes.h"

enum { LOG_FILTER_TYPES_MAX = 256, LOG_FILTER_TERMS_MAX = 16384 };

/* Each list consists of big-endian 32-bit numbers. */
struct log_filter {
    /* A record has one of these types. The query must have a subject, and no type. */
    struct bytes types;
    /* A record has one of these terms (formats/event/event_terms.h), apart from a few false
     * matches. The query or the filter must have a type. */
    struct bytes terms;
    /* The records are in descending order, and `next` is the `to` of the next query. */
    bool newest_first;
};

static inline bool log_filter_is_set(const struct log_filter *filter)
{
    return filter->newest_first || filter->types.size > 0 || filter->terms.size > 0;
}

#endif
