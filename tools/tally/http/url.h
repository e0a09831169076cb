/* url - Moved to libtally; include "wire/http/url.h" instead. */
#include "wire/http/url.h"
