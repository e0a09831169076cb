/* client - Moved to libtally; include "wire/http/client.h" instead. */
#include "wire/http/client.h"
