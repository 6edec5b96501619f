/* See disks.h. */
#include "chaos/disks.h"

#include "chaos/nodes.h"
#include "lib/hosts.h"
#include "lib/http.h"
#include "lib/process.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"
#include "suite/disk/faults.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <linux/ioctl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>

/* <linux/fs.h> has the first two, but does not go with <sys/mount.h>. */
#define IOCTL_FREEZE         _IOWR('X', 119, int)
#define IOCTL_THAW           _IOWR('X', 120, int)
#define IOCTL_SHUTDOWN       _IOR('X', 125, uint32_t)
#define SHUTDOWN_NO_LOGFLUSH 2

#define DISK_BYTES   (512u << 20) /* Takes memory only for what is written */
#define TABLES_BYTES (10u << 20)  /* On such a disk, ext4 has its bitmaps and inodes below this */
#define SLOW_MS_MIN  30
#define SLOW_MS_MAX  300
#define MOUNT_MS_MAX 60000
#define PATH_BYTES   (TEMP_FOLDER_PATH_BYTES + 32)

struct disk {
    char folder[PATH_BYTES], image[PATH_BYTES], filler[PATH_BYTES];
    char snapshot[PATH_BYTES], faults_path[PATH_BYTES];
    struct disk_faults *faults; /* That file, mapped */
    bool is_served;             /* By hard_disk */
    bool is_hard, has_failed;
    uint64_t n_replaced;
};

static struct disk disks[HOSTS_MAX * DISK_KINDS_N];
#define DISKS_N (hosts_count() * DISK_KINDS_N)

static bool are_cold_disks_hard;

static struct {
    pthread_t thread;
    struct disk *disk; /* NULL: none is slow */
    struct random random;
    _Atomic bool stops;
} slow;

/* Only for a folder on which the disk is mounted: else it would hit the file system around it. */
static int control(const struct disk *disk, unsigned long request, uint32_t argument)
{
    const int fd = open(disk->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat own, around;
    char parent[PATH_BYTES + 4];

    snprintf(parent, sizeof(parent), "%s/..", disk->folder);
    const bool is_mounted = fd >= 0 && fstat(fd, &own) == 0 && stat(parent, &around) == 0 &&
                            own.st_dev != around.st_dev;
    const int result = is_mounted ? ioctl(fd, request, &argument) : -1;
    if (fd >= 0) {
        close(fd);
    }
    return result;
}

/* The guard waits for the end of a pipe that only the round holds. It is no child of the round and
 * has a session of its own, so that it outlives whatever ends the test. */
static void guard_start(void)
{
    int ends[2];
    char byte;

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    const pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid > 0) {
        close(ends[0]);
        waitpid(pid, NULL, 0);
        return;
    }
    close(ends[1]);
    setsid();
    signal(SIGTERM, SIG_IGN);
    if (fork() == 0) {
        while (read(ends[0], &byte, 1) < 0 && errno == EINTR) {
        }
        for (size_t i = 0; i < DISKS_N; i++) {
            control(&disks[i], IOCTL_THAW, 0);
        }
    }
    _exit(0);
}

static bool program_succeeds(const char *const arguments[])
{
    struct process_result result;

    process_run(arguments, NULL, 0, MOUNT_MS_MAX, &result);
    const bool succeeds = result.status == 0;
    fputs(result.errors, stderr);
    process_result_free(&result);
    return succeeds;
}

static bool mount_served(struct disk *disk)
{
    disk->is_served = program_succeeds((const char *const[]){
        HARD_DISK_PATH, "--faults", disk->faults_path, disk->image, disk->folder, NULL});
    return disk->is_served;
}

static bool mount_again(struct disk *disk)
{
    return disk->is_hard ? mount_served(disk) : hosts_mount_again(disk->folder, disk->image);
}

static void faults_map(struct disk *disk)
{
    const int fd = open(disk->faults_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    assert_int_equal(ftruncate(fd, sizeof(*disk->faults)), 0);
    disk->faults = mmap(NULL, sizeof(*disk->faults), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    assert_true(disk->faults != MAP_FAILED);
    close(fd);
    disk->faults->is_fast = !disk->is_hard;
}

static bool mount_new(struct disk *disk)
{
    return hosts_mount_small(disk->folder, disk->image, DISK_BYTES) &&
           (!disk->is_hard || (umount(disk->folder) == 0 && mount_again(disk)));
}

void disks_use_hard_disks(void)
{
    are_cold_disks_hard = true;
}

bool disks_open(const char *folder)
{
    char base[TEMP_FOLDER_PATH_BYTES + 8];

    snprintf(base, sizeof(base), "%s/disks", folder);
    assert_int_equal(mkdir(base, 0700), 0);
    if (getenv("TIERKV_KEEP") == NULL && mount("tmpfs", base, "tmpfs", 0, "mode=700") != 0) {
        return false;
    }
    for (size_t i = 0; i < DISKS_N; i++) {
        struct disk *disk = &disks[i];
        const char *kind = i % DISK_KINDS_N == DISK_DATA ? "data" : "cold";
        const unsigned char node = i / DISK_KINDS_N;
        snprintf(disk->folder, PATH_BYTES, "%s/n%u-%s", base, node, kind);
        snprintf(disk->image, PATH_BYTES, "%s/n%u-%s.image", base, node, kind);
        snprintf(disk->filler, PATH_BYTES, "%s/n%u-%s/filler", base, node, kind);
        snprintf(disk->snapshot, PATH_BYTES, "%s/n%u-%s.snapshot", base, node, kind);
        snprintf(disk->faults_path, PATH_BYTES, "%s/n%u-%s.faults", base, node, kind);
        assert_int_equal(mkdir(disk->folder, 0700), 0);
        disk->is_hard = are_cold_disks_hard && i % DISK_KINDS_N == DISK_COLD;
        faults_map(disk);
        if (!mount_new(disk)) {
            return false;
        }
    }
    guard_start();
    return true;
}

struct disk *disk_of(size_t node, enum disk_kind kind)
{
    return &disks[node * DISK_KINDS_N + kind];
}

const char *disk_folder(const struct disk *disk)
{
    return disk->folder;
}

uint64_t disk_generation(const struct disk *disk)
{
    return disk->n_replaced + 1;
}

/* ---- Hanging and slow ---- */

void disk_freeze(struct disk *disk)
{
    assert_int_equal(control(disk, IOCTL_FREEZE, 0), 0);
}

void disk_thaw(struct disk *disk)
{
    assert_int_equal(control(disk, IOCTL_THAW, 0), 0);
}

static void *slow_run(void *argument)
{
    while (!slow.stops) {
        disk_freeze(slow.disk);
        test_sleep_ms(SLOW_MS_MIN + random_below(&slow.random, SLOW_MS_MAX - SLOW_MS_MIN));
        disk_thaw(slow.disk);
        test_sleep_ms(random_below(&slow.random, 3));
    }
    return NULL;
}

void disk_slow_down(struct disk *disk, uint64_t seed)
{
    assert_null(slow.disk);
    slow.disk = disk;
    slow.stops = false;
    random_init(&slow.random, seed);
    assert_int_equal(pthread_create(&slow.thread, NULL, slow_run, NULL), 0);
}

void disk_steady(void)
{
    if (slow.disk != NULL) {
        slow.stops = true;
        pthread_join(slow.thread, NULL);
        slow.disk = NULL;
    }
}

/* ---- Full ---- */

void disk_fill(struct disk *disk, uint64_t left_bytes)
{
    const int fd = open(disk->filler, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    struct statvfs room;

    assert_true(fd >= 0);
    assert_int_equal(fstatvfs(fd, &room), 0);
    const uint64_t free_bytes = (uint64_t)room.f_bavail * room.f_frsize;
    assert_true(free_bytes > left_bytes);
    /* The node writes meanwhile. */
    assert_true(fallocate(fd, 0, 0, (off_t)(free_bytes - left_bytes)) == 0 || errno == ENOSPC);
    close(fd);
}

void disk_free(struct disk *disk)
{
    const int fd = open(disk->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    assert_int_equal(unlink(disk->filler), 0);
    assert_int_equal(fsync(fd), 0); /* Or a power cut would bring the filler back */
    close(fd);
}

/* ---- Failing ---- */

void disk_fail(struct disk *disk)
{
    disk->has_failed = true;
    assert_int_equal(control(disk, IOCTL_SHUTDOWN, SHUTDOWN_NO_LOGFLUSH), 0);
}

bool disk_has_failed(const struct disk *disk)
{
    return disk->has_failed;
}

/* The kernel closes the files of an io_uring a little after the end of their process. */
static void unmount(struct disk *disk)
{
    WAIT_UNTIL(umount(disk->folder) == 0);
    disk->has_failed = disk->is_served = false;
}

void disk_remount(struct disk *disk)
{
    unmount(disk);
    assert_true(mount_again(disk));
}

void disk_replace(struct disk *disk)
{
    unmount(disk);
    assert_int_equal(unlink(disk->image), 0);
    disk->n_replaced++;
    assert_true(mount_new(disk));
}

/* ---- Read errors that pass ---- */

bool disk_can_fail_reads(const struct disk *disk)
{
    return disk->is_served;
}

bool disk_remount_for_read_errors(struct disk *disk)
{
    unmount(disk);
    assert_true(mount_served(disk) || mount_again(disk));
    return disk->is_served;
}

/* If ext4 cannot read its own tables, it stays broken until the next mount. */
static void tables_cache(const struct disk *disk)
{
    char device[32], *tables = malloc(TABLES_BYTES);
    struct stat status;

    assert_non_null(tables);
    assert_int_equal(stat(disk->folder, &status), 0);
    snprintf(device, sizeof(device), "/dev/loop%u", minor(status.st_dev));
    const int fd = open(device, O_RDONLY | O_CLOEXEC);
    assert_int_equal(read(fd, tables, TABLES_BYTES), TABLES_BYTES);
    close(fd);
    free(tables);
}

static int file_evict(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    const int fd = kind == FTW_F ? open(path, O_RDONLY | O_CLOEXEC) : -1;

    if (fd >= 0) {
        posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        close(fd);
    }
    return 0;
}

void disk_read_errors_begin(struct disk *disk)
{
    assert_true(disk->is_served);
    tables_cache(disk);
    nftw(disk->folder, file_evict, 8, FTW_PHYS);
    disk->faults->n_failed = 0;
    disk->faults->reads_fail = true;
}

uint64_t disk_read_errors_end(struct disk *disk)
{
    disk->faults->reads_fail = false;
    return disk->faults->n_failed;
}

/* ---- Snapshots ---- */

void disk_snapshot(struct disk *disk)
{
    assert_true(program_succeeds(
        (const char *const[]){"/bin/cp", "--sparse=always", disk->image, disk->snapshot, NULL}));
}

void disk_revert(struct disk *disk)
{
    unmount(disk);
    assert_int_equal(rename(disk->snapshot, disk->image), 0);
    assert_true(mount_again(disk));
}
