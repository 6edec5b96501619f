/* The release of this library. */
#include "tiers/tiers.h"

const char *tiers_version(void)
{
    return TIERKV_VERSION;
}
