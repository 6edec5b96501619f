/* `hard_disk IMAGE FOLDER [COUNTERS]` is `mount -o loop` for an ext4 image, with the speed of a
 * hard disk. `umount FOLDER` ends it, and so does the end of the mount namespace. Needs root, FUSE
 * and loop devices.
 *
 * A background process serves the image to the loop device, by FUSE. So it sees what a disk sees:
 * all reads and writes below the page cache, with their places, whatever system call has caused
 * them. It serves one at a time, in the order of arrival.
 *
 * - A request that continues the last one takes the time of its bytes, at 150 MB a second.
 * - One that begins less than 1 MB further on also takes the time of that gap.
 * - Any other, and the first after a flush of writes, also takes a seek of 6.7 ms.
 *
 * A real disk and the kernel reorder a long queue, and short seeks are faster. So the model is hard
 * on a deep queue, and on a read behind many writes. It has no cache beyond 1 MB for the current
 * stream, no slower inner tracks and no shingled writes. Each request also takes processor time,
 * which shows on a busy machine.
 *
 * The file COUNTERS gets a `struct counters`, which is always up to date.
 * With `--faults FILE` before IMAGE, a test controls the disk through that file: see faults.h.
 * Exit status: 0 mounted, 1 failed, 2 wrong usage, 77 this machine does not allow it. */
#include "suite/disk/faults.h"
#include "tierbench/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <linux/loop.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define SEEK_NS           (NS_PER_SECOND / 150)
#define BYTES_PER_SECOND  150000000
#define REQUEST_BYTES_MAX (1 << 20)
#define NOWHERE           UINT64_MAX
#define EXIT_USAGE        2
#define EXIT_SKIPPED      77

struct counters {
    uint64_t seeks, read_bytes, written_bytes, busy_ns;
};

struct disk {
    int fuse_fd, image_fd;
    uint64_t bytes;
    uint64_t head, free_ns; /* End offset and completion time of the last request */
    bool has_written;
    struct counters *counters;
    struct disk_faults *faults;
};

static void need(bool holds, int status, const char *what)
{
    if (!holds) {
        fprintf(stderr, "hard_disk: %s: %s\n", what, strerror(errno));
        exit(status);
    }
}

/* ---- The timing model of the disk ---- */

static uint64_t passing_ns(uint64_t bytes)
{
    return bytes * 1000 / (BYTES_PER_SECOND / 1000000);
}

/* Simulates the seek and the transfer of a request, and sleeps until a real disk would be done. A
 * gap ahead of the head is passed at transfer speed if that is faster than a seek. A sequential
 * request may start up to one seek time before it arrives, because a disk's buffer bridges such
 * pauses. */
static void head_move(struct disk *disk, uint64_t came_ns, uint64_t offset, uint32_t bytes)
{
    const bool seeks = offset < disk->head || passing_ns(offset - disk->head) >= SEEK_NS;
    const uint64_t ns = (seeks ? SEEK_NS : passing_ns(offset - disk->head)) + passing_ns(bytes);
    const uint64_t earliest_ns = seeks ? came_ns : came_ns - SEEK_NS;

    disk->head = offset + bytes;
    disk->counters->seeks += seeks;
    disk->counters->busy_ns += ns;
    if (disk->faults->is_fast) {
        return;
    }
    disk->free_ns = (disk->free_ns > earliest_ns ? disk->free_ns : earliest_ns) + ns;

    const struct timespec end = {.tv_sec = (time_t)(disk->free_ns / NS_PER_SECOND),
                                 .tv_nsec = (long)(disk->free_ns % NS_PER_SECOND)};
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) {
    }
}

/* Simulates a cache flush: after writes, the next request needs a seek. By the time the data is
 * written, the platter has turned past the next sector. */
static void head_flush(struct disk *disk)
{
    if (disk->has_written) {
        disk->head = NOWHERE;
        disk->has_written = false;
    }
}

/* ---- Serving the disk image as a FUSE file system with a single file ---- */

static void reply(const struct disk *disk, const struct fuse_in_header *request, int error,
                  void *body, size_t bytes)
{
    struct fuse_out_header header = {.error = -error, .unique = request->unique};
    const struct iovec parts[] = {{&header, sizeof(header)}, {body, error ? 0 : bytes}};

    header.len = (uint32_t)(parts[0].iov_len + parts[1].iov_len);
    /* ENOENT is harmless: the kernel has cancelled the request. */
    need(writev(disk->fuse_fd, parts, 2) > 0 || errno == ENOENT, EXIT_FAILURE, "reply");
}

static void serve_read(struct disk *disk, const struct fuse_in_header *request)
{
    static char data[REQUEST_BYTES_MAX];
    const struct fuse_read_in *in = (const void *)(request + 1);
    const uint64_t came_ns = clock_now_ns();
    const bool fails = disk->faults->reads_fail;
    const bool is_whole = !fails && in->size <= sizeof(data) &&
                          pread(disk->image_fd, data, in->size, (off_t)in->offset) == in->size;

    disk->faults->n_failed += fails;
    disk->counters->read_bytes += in->size;
    head_move(disk, came_ns, in->offset, in->size);
    reply(disk, request, is_whole ? 0 : EIO, data, in->size);
}

static void serve_write(struct disk *disk, const struct fuse_in_header *request)
{
    const struct fuse_write_in *in = (const void *)(request + 1);
    struct fuse_write_out out = {.size = in->size};
    const uint64_t came_ns = clock_now_ns();
    const bool is_whole = pwrite(disk->image_fd, in + 1, in->size, (off_t)in->offset) == in->size;

    disk->counters->written_bytes += in->size;
    disk->has_written = true;
    head_move(disk, came_ns, in->offset, in->size);
    reply(disk, request, is_whole ? 0 : EIO, &out, sizeof(out));
}

static void serve(struct disk *disk, const struct fuse_in_header *request)
{
    struct fuse_init_out init = {.major = FUSE_KERNEL_VERSION,
                                 .minor = FUSE_KERNEL_MINOR_VERSION,
                                 .flags = FUSE_BIG_WRITES | FUSE_MAX_PAGES | FUSE_ASYNC_DIO,
                                 .max_background = 1024,
                                 .congestion_threshold = 1024,
                                 .max_write = REQUEST_BYTES_MAX,
                                 .max_pages = (uint16_t)(REQUEST_BYTES_MAX / getpagesize())};
    struct fuse_attr_out attributes = {
        .attr_valid = UINT32_MAX,
        .attr = {.ino = FUSE_ROOT_ID, .size = disk->bytes, .mode = S_IFREG | 0600, .nlink = 1}};
    struct fuse_open_out opened = {.open_flags = FOPEN_DIRECT_IO};

    switch (request->opcode) {
    case FUSE_INIT:
        reply(disk, request, 0, &init, sizeof(init));
        break;
    case FUSE_GETATTR:
        reply(disk, request, 0, &attributes, sizeof(attributes));
        break;
    case FUSE_OPEN:
        reply(disk, request, 0, &opened, sizeof(opened));
        break;
    case FUSE_READ:
        serve_read(disk, request);
        break;
    case FUSE_WRITE:
        serve_write(disk, request);
        break;
    case FUSE_FSYNC:
        head_flush(disk);
        reply(disk, request, 0, NULL, 0);
        break;
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
        break;
    default:
        reply(disk, request, ENOSYS, NULL, 0);
    }
}

/* Serves FUSE requests until the file system is gone. An unmount writes to the disk, so the server
 * must outlive both its parent and the file system. It detaches from all mounts, so that it keeps
 * none of them alive. */
static void server_run(struct disk *disk)
{
    static uint64_t request[(REQUEST_BYTES_MAX + FUSE_MIN_READ_BUFFER) / sizeof(uint64_t)];

    setsid();
    /* Take the highest priority, because a real disk does not wait for a processor. */
    setpriority(PRIO_PROCESS, 0, -20);
    need(chdir("/") == 0 && unshare(CLONE_NEWNS) == 0 &&
             mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
             umount2("/", MNT_DETACH) == 0,
         EXIT_SKIPPED, "a mount namespace");
    for (int fd = 0; fd < 1024; fd++) {
        if (fd != disk->fuse_fd && fd != disk->image_fd) {
            close(fd);
        }
    }
    for (;;) {
        if (read(disk->fuse_fd, request, sizeof(request)) > 0) {
            serve(disk, (const void *)request);
        } else if (errno != EINTR && errno != ENOENT) {
            return;
        }
    }
}

/* ---- Starting the FUSE server, and mounting its file through a loop device ---- */

/* Forks the FUSE server, and returns a descriptor of the file that it serves. That file is mounted
 * over `image` only until it has been opened. */
static int server_start(struct disk *disk, const char *image)
{
    char options[128];

    disk->fuse_fd = open("/dev/fuse", O_RDWR);
    need(disk->fuse_fd >= 0, EXIT_SKIPPED, "/dev/fuse");
    snprintf(options, sizeof(options), "fd=%d,rootmode=%o,user_id=0,group_id=0,allow_other",
             disk->fuse_fd, S_IFREG);
    need(mount("hard_disk", image, "fuse", 0, options) == 0, EXIT_SKIPPED, "mount of FUSE");
    if (fork() == 0) {
        server_run(disk);
        _exit(EXIT_SUCCESS);
    }
    close(disk->fuse_fd);
    const int fd = open(image, O_RDWR);
    need(umount2(image, MNT_DETACH) == 0 && fd >= 0, EXIT_SKIPPED, "the served image");
    return fd;
}

/* Attaches `fd` to a free loop device, and writes the device's path. The kernel detaches the device
 * when its last user closes it. Retries, because another program may take a free device first. */
static void loop_attach(int fd, char ret_path[32])
{
    const struct loop_config config = {.fd = (uint32_t)fd,
                                       .block_size = 512,
                                       .info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO};
    const int control_fd = open("/dev/loop-control", O_RDWR);

    need(control_fd >= 0, EXIT_SKIPPED, "/dev/loop-control");
    for (int attempt = 1;; attempt++) {
        snprintf(ret_path, 32, "/dev/loop%d", ioctl(control_fd, LOOP_CTL_GET_FREE));
        const int loop_fd = open(ret_path, O_RDWR);
        if (loop_fd >= 0 && ioctl(loop_fd, LOOP_CONFIGURE, &config) == 0) {
            return;
        }
        need((errno == EBUSY || errno == ENXIO) && attempt < 100, EXIT_SKIPPED, ret_path);
        close(loop_fd);
    }
}

static void *file_map(const char *path, int flags, size_t bytes)
{
    const int fd = open(path, O_RDWR | flags, 0600);

    need(fd >= 0 && ftruncate(fd, (off_t)bytes) == 0, EXIT_FAILURE, path);
    void *map = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    need(map != MAP_FAILED, EXIT_FAILURE, path);
    return map;
}

int main(int argc, char **argv)
{
    struct counters unread = {0};
    struct disk_faults none = {0};
    struct disk disk = {.head = NOWHERE, .faults = &none};
    struct stat status;
    char device[32];

    if (argc > 2 && strcmp(argv[1], "--faults") == 0) {
        disk.faults = file_map(argv[2], 0, sizeof(none));
        argc -= 2;
        argv += 2;
    }
    if (argc < 3 || argc > 4) {
        fprintf(stderr, "usage: hard_disk [--faults FILE] IMAGE FOLDER [COUNTERS]\n");
        return EXIT_USAGE;
    }
    disk.image_fd = open(argv[1], O_RDWR);
    need(disk.image_fd >= 0 && fstat(disk.image_fd, &status) == 0, EXIT_FAILURE, argv[1]);
    disk.bytes = (uint64_t)status.st_size;
    disk.counters = &unread;
    if (argc == 4) {
        disk.counters = file_map(argv[3], O_CREAT | O_TRUNC, sizeof(unread));
    }
    loop_attach(server_start(&disk, argv[1]), device);
    /* Without noinit_itable, a new file system would spend its first minutes on zeroing its inode
     * tables. */
    need(mount(device, argv[2], "ext4", 0, "noinit_itable") == 0, EXIT_FAILURE, argv[2]);
    return EXIT_SUCCESS;
}
