/* schema_rows - Abbreviations for the tables of schema.h. Include it only in source files. */
#ifndef API_SCHEMA_ROWS_H
#define API_SCHEMA_ROWS_H

#include "server/api/schema.h"

#define TEXT(name, ...)     {name, API_TEXT, .text = __VA_ARGS__}
#define HASH(name, ...)     {name, API_HASH, .text = __VA_ARGS__}
#define TIME(name, ...)     {name, API_TIME, .text = __VA_ARGS__}
#define FLAG(name, ...)     {name, API_FLAG, .text = __VA_ARGS__}
#define NUMBER(name, ...)   {name, API_NUMBER, .text = __VA_ARGS__}
#define PART(name, of, ...) {name, API_OBJECT, .schema = (of), .text = __VA_ARGS__}
#define LIST(name, of, ...) PART(name, of, __VA_ARGS__, .list = true)
#define MAYBE               .optional = true

/* Defines the schema `id` with these fields. Only SHARED_SCHEMA has external linkage. */
#define SCHEMA(id, name, text, ...)                                                            \
    static const struct api_field id##_fields[] = {__VA_ARGS__};                               \
    static const struct api_schema id = {name, text, API_FIELDS(id##_fields)}
#define SHARED_SCHEMA(id, name, text, ...)                                                     \
    static const struct api_field id##_fields[] = {__VA_ARGS__};                               \
    const struct api_schema id = {name, text, API_FIELDS(id##_fields)}

#endif
