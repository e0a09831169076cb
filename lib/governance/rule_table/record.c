/* Implements tally/record.h. */
#include <tally/record.h>

#include <stdlib.h>
#include <string.h>

#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"

enum tally_err tally_record_json(const void *record, size_t size, char **ret_json,
                                 struct tally_diag *diag)
{
    struct arena *arena = NULL;
    struct bytes json = {0};
    char *copy = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK)
        err = record_json_encode(bytes_of(record, size), false, rule_name, arena, &json, diag);
    if (err == TALLY_OK) {
        copy = strdup((const char *)json.data);
        err = copy == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    }
    if (err == TALLY_OK) *ret_json = copy;
    arena_close(arena);
    return err;
}

void tally_record_json_free(char *json)
{
    free(json);
}

struct tally_rule tally_rule(uint16_t number)
{
    const struct rule_info *info = rule_info(number);

    return (struct tally_rule){
        .name = info->name, .text = info->text, .remedy = info->remedy ? info->remedy : ""};
}
