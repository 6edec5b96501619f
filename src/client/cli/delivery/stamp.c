/* Reads and writes the "stamp" file, which records what sync or render has last written. It has one
 * line, "#CLUSTER REVISION reload|done SUM COUNT... BLAMED". "reload" means that --reload still has
 * to run. SUM is a hash of the prefixes, and each COUNT is the number of keys below one prefix.
 * BLAMED is the hash of an output that has made --reload fail, or 0. The line has a fixed length, so
 * one write replaces it. */
#include "client/cli/delivery/stamp.h"

#include "base/file.h"
#include "client/cli/delivery/disk.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define STAMP_BYTES 512

static int locked_open(const char *path, bool creates)
{
    /* Try without O_CREAT first. In a sticky folder, O_CREAT fails on a file that stamp_share() has
     * given to another owner. */
    int fd = file_open(AT_FDCWD, path, O_RDWR | O_NOFOLLOW, 0);
    if (fd < 0 && errno == ENOENT && creates) {
        fd = file_open(AT_FDCWD, path, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
    }
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0) {
        return file_close(fd, -1);
    }
    return fd;
}

/* Parses the file into `stamp`; an empty file leaves `stamp` unchanged. Older releases write fewer
 * fields, some no #, and 0.9 may write "back" for "reload". */
static void stamp_read(int fd, struct stamp *stamp)
{
    char text[STAMP_BYTES] = "";
    if (read(fd, text, sizeof(text) - 1) <= 0) {
        return;
    }
    char *at = text + strspn(text, "#");
    stamp->position.cluster_id = strtoull(at, &at, 16);
    stamp->position.revision = strtoull(at, &at, 10);
    stamp->owes_reload = strstr(at, "reload") != NULL || strstr(at, "back") != NULL;
    at += strspn(at, " ");
    at += strcspn(at, " ");
    stamp->prefixes_sum = (uint32_t)strtoul(at, &at, 16);
    for (size_t i = 0; i < SNAPSHOT_PREFIXES_MAX; i++) {
        stamp->n_keys[i] = strtoul(at, &at, 10);
    }
    stamp->blamed_sum = (uint32_t)strtoul(at, NULL, 16);
}

bool stamp_write(int fd, const struct stamp *stamp)
{
    char text[STAMP_BYTES];
    size_t n = (size_t)snprintf(text, sizeof(text), "#%016" PRIx64 " %20" PRIu64 " %6s %08" PRIx32,
                                stamp->position.cluster_id, stamp->position.revision,
                                stamp->owes_reload ? "reload" : "done", stamp->prefixes_sum);
    for (size_t i = 0; i < SNAPSHOT_PREFIXES_MAX; i++) {
        n += (size_t)snprintf(text + n, sizeof(text) - n, " %10zu", stamp->n_keys[i]);
    }
    n += (size_t)snprintf(text + n, sizeof(text) - n, " %08" PRIx32 "\n", stamp->blamed_sum);
    return file_write(fd, text, n, 0) == 0;
}

/* Migrates a stamp file that has the name used up to release 0.6. If such a file exists, an older
 * release ran last, so its content replaces the present stamp. */
static bool migrate_old_stamp(int fd, const char *output, struct stamp *stamp)
{
    char path[PATH_MAX];
    if (!disk_name_alike(output, "stamp", path)) {
        return false;
    }
    const int former = locked_open(path, false);
    if (former < 0) {
        return errno == ENOENT;
    }
    stamp_read(former, stamp);
    const bool is_moved =
        stamp_write(fd, stamp) && file_sync(fd) == 0 && file_unlink(AT_FDCWD, path) == 0;
    return file_close(former, is_moved ? 0 : -1) == 0;
}

int stamp_open(const char *output, struct stamp *ret_stamp)
{
    char path[PATH_MAX];
    if (!disk_name_beside(output, "stamp", path)) {
        return -1;
    }
    const int fd = locked_open(path, true);
    if (fd < 0) {
        return -1;
    }
    struct stamp stamp = {0};
    stamp_read(fd, &stamp);
    if (!migrate_old_stamp(fd, output, &stamp)) {
        return file_close(fd, -1);
    }
    stamp_share(fd, output);
    *ret_stamp = stamp;
    return fd;
}

void stamp_share(int fd, const char *output)
{
    struct stat file, own;
    if (lstat(output, &file) != 0 || !S_ISREG(file.st_mode) || fstat(fd, &own) != 0 ||
        own.st_nlink != 1) {
        return;
    }
    const bool has_group =
        fchown(fd, file.st_uid, file.st_gid) == 0 || fchown(fd, (uid_t)-1, file.st_gid) == 0;
    (void)fchmod(fd, 0600 | (file.st_mode & (has_group ? 0044 : 0004)));
}
