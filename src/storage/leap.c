/* See leap.h. */
#include "storage/leap.h"

#include "state/leap.h"
#include "storage/idle.h"

int storage_leap(const char *warm_path, const char *cold_path, uint64_t revision)
{
    struct tiers *tiers = NULL;
    int error = storage_idle_open(warm_path, cold_path, &tiers);
    if (error != 0) {
        return error;
    }
    uint64_t last;
    (void)leap_choose(revision, &last); /* The replica chooses again, and warns */
    leap_revisions(tiers, last);
    return tiers_close(tiers);
}
