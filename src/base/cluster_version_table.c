/* Translates between releases and cluster versions, and checks the table when it is compiled. */
#include "base/cluster_version_table.h"

#include "base/number.h"

#include <stdint.h>
#include <stdio.h>

/* For each cluster version, the first release that supports it. */
#define FIRST_RELEASE(number, major, minor) #major "." #minor ".0",
static const char *const first_releases[] = {
    CLUSTER_VERSION_TABLE(FIRST_RELEASE, CLUSTER_VERSION_SKIP)};

#define ROW_CHECK(number, major, minor)                                                            \
    static_assert(CLUSTER_VERSION_ROW_##number == (number),                                        \
                  "cluster versions are numbered without a gap");
CLUSTER_VERSION_TABLE(ROW_CHECK, CLUSTER_VERSION_SKIP)

#define RELEASE_ORDER(major, minor) ((uint64_t)(major) << 32 | (minor))

/* Expands to `0 < FIRST && FIRST < SECOND && ... && LAST < UINT64_MAX`. If two versions shared a
 * release, the programs of that release would count as supporting both. */
#define RELEASE_BETWEEN(number, major, minor)                                                      \
    RELEASE_ORDER(major, minor) && RELEASE_ORDER(major, minor) <
static_assert(0 < CLUSTER_VERSION_TABLE(RELEASE_BETWEEN, CLUSTER_VERSION_SKIP) UINT64_MAX,
              "each cluster version needs a later release than the one before it");

/* Returns a number that orders releases by major and minor version, or 0 if the text is no
 * release. */
static uint64_t release_order(const char *release)
{
    unsigned major, minor;
    if (sscanf(release, "%u.%u", &major, &minor) != 2) {
        return 0;
    }
    return RELEASE_ORDER(major, minor);
}

unsigned cluster_version_of_release(const char *release)
{
    const uint64_t order = release_order(release);
    unsigned version = CLUSTER_VERSION_NOW;
    while (version > 0 && order < release_order(first_releases[version])) {
        version--;
    }
    return version;
}

const char *cluster_version_first_release(unsigned version)
{
    return first_releases[number_min(version, CLUSTER_VERSION_NOW)];
}
