/* recipe_file - Turns the YAML file of a recipe into the payload of a recipe.proposed event,
 * for the library, which has no YAML parser. */
#ifndef SUBMIT_RECIPE_FILE_H
#define SUBMIT_RECIPE_FILE_H

#include "client/workflow/workflow.h"

/* Names of bases, code and data sets are replaced by their registered manifest roots. The run's
 * context must be that of a struct output. */
workflow_recipe recipe_file_read;

#endif
