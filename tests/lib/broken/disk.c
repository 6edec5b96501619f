/* See disk.h. */
#include "disk.h"

#include "base/file.h"
#include "node/damage_policy.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum damage_finding finding_really(enum tiers_finding finding,
                                   uint64_t unreadable_ms) __asm__("__real_damage_finding_of");
enum damage_finding finding_aged(enum tiers_finding finding,
                                 uint64_t unreadable_ms) __asm__("__wrap_damage_finding_of");

static const char *disk_path;

static struct broken_disk disk_now(void)
{
    struct broken_disk disk;
    const int fd = open(disk_path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || read(fd, &disk, sizeof(disk)) != sizeof(disk)) {
        disk = (struct broken_disk){0};
    }
    if (fd >= 0) {
        close(fd);
    }
    return disk;
}

static int read_fail(void *context, const struct file_op *op)
{
    char link[64], path[PATH_MAX] = "";
    struct stat status;
    (void)context;
    if (op->kind != FILE_READ) {
        return 0;
    }
    const struct broken_disk disk = disk_now();
    if (op->offset >= disk.to || op->offset + op->bytes <= disk.from) {
        return 0;
    }
    if (disk.inode != 0) {
        return fstat(op->fd, &status) == 0 && status.st_ino == disk.inode ? EIO : 0;
    }
    snprintf(link, sizeof(link), "/proc/self/fd/%d", op->fd);
    return readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, "/warm/") != NULL ? EIO : 0;
}

__attribute__((constructor)) static void disk_open(void)
{
    static const struct file_faults faults = {.before = read_fail};
    disk_path = getenv("DISK_FILE");
    if (disk_path != NULL) {
        file_faults_set(&faults);
    }
}

enum damage_finding finding_aged(enum tiers_finding finding, uint64_t unreadable_ms)
{
    return finding_really(finding, disk_path != NULL && unreadable_ms > 0 ? disk_now().age_ms
                                                                          : unreadable_ms);
}
