/* The version of this library. */
#include "tierkv/client.h"

const char *tierkv_version(void)
{
    return TIERKV_VERSION;
}
