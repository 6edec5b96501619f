/* Creates and removes the temporary folders of a measurement. */
#include "tierbench/base/scratch.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *place)
{
    (void)status;
    (void)type;
    (void)place;
    return remove(path);
}

void scratch_remove(const char *path)
{
    if (nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS) != 0) {
        fprintf(stderr, "tierbench: cannot remove %s: %s\n", path, strerror(errno));
    }
}

int scratch_make(const char *first, const char *second, char ret_path[PATH_MAX])
{
    const char *temporary = getenv("TMPDIR");
    const char *parent = first[0] != '\0' ? first : second;

    if (parent[0] == '\0') {
        parent = temporary != NULL ? temporary : "/tmp";
    } else if (mkdir(parent, 0777) != 0 && errno != EEXIST) {
        goto fail;
    }
    int n = snprintf(ret_path, PATH_MAX, "%s/tierbench.XXXXXX", parent);
    if (n < 0 || n >= PATH_MAX) {
        errno = ENAMETOOLONG;
    } else if (mkdtemp(ret_path) != NULL) {
        return 0;
    }

fail:
    fprintf(stderr, "tierbench: %s: %s\n", parent, strerror(errno));
    return -1;
}
