/* Renders the metrics of the process and its disks. The process metrics have the same names as in
 * Prometheus' client libraries, because dashboards and `etcdctl check datascale` expect those. A
 * figure that cannot be read is omitted. */
#include "runtime/metrics_system.h"

#include "base/clock.h"
#include "base/file.h"

#include <dirent.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

static _Atomic uint64_t free_bytes[METRICS_DISKS_N], size_bytes[METRICS_DISKS_N];
static uint64_t started_wall_ms;
static pthread_mutex_t memory_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct metrics_memory memory;

__attribute__((constructor)) static void start_note(void)
{
    started_wall_ms = clock_wall_ms();
}

void metrics_disk_set(enum metrics_disk disk, const struct statvfs *fs)
{
    if (fs != NULL) {
        atomic_store(&free_bytes[disk], (uint64_t)fs->f_bavail * fs->f_frsize);
    }
    atomic_store(&size_bytes[disk], fs != NULL ? (uint64_t)fs->f_blocks * fs->f_frsize : 0);
}

struct metrics_disk_space metrics_disk_space(enum metrics_disk disk)
{
    const uint64_t size = atomic_load(&size_bytes[disk]);

    return (struct metrics_disk_space){atomic_load(&free_bytes[disk]), size};
}

static void disks_render(struct text *text, const char *family, const char *help,
                         const _Atomic uint64_t bytes[METRICS_DISKS_N])
{
    for (enum metrics_disk disk = 0; disk < METRICS_DISKS_N; disk++) {
        if (atomic_load(&size_bytes[disk]) != 0) {
            char name[64];
            snprintf(name, sizeof(name), "%s{disk=\"%s\"}", family,
                     disk == METRICS_DISK_DATA ? "data" : "cold");
            metrics_render_one(text, name, "gauge", help, (double)atomic_load(&bytes[disk]));
        }
    }
}

void metrics_memory_set(const struct metrics_memory *figures)
{
    pthread_mutex_lock(&memory_mutex);
    memory = *figures;
    pthread_mutex_unlock(&memory_mutex);
}

static void memory_render(struct text *text)
{
    pthread_mutex_lock(&memory_mutex);
    const struct metrics_memory figures = memory;
    pthread_mutex_unlock(&memory_mutex);

    metrics_render_one(text, "tierkv_memory_limit_bytes", "gauge",
                       "Memory limit of the node: usually the setting memory_bytes",
                       (double)figures.limit_bytes);
    metrics_render_one(
        text, "tierkv_memory_used_bytes", "gauge",
        "Memory that the kernel cannot reclaim, including page tables and sockets; 0 if unknown",
        (double)figures.used_bytes);
    metrics_render_one(text, "tierkv_memory_socket_bytes", "gauge",
                       "Memory that the kernel holds for the sockets of clients",
                       (double)figures.socket_bytes);
    metrics_render_one(text, "tierkv_memory_waste_bytes", "gauge",
                       "Memory lost to fragmentation; 0 without jemalloc",
                       (double)figures.waste_bytes);
    metrics_render_one(
        text, "tierkv_memory_hot_yielded_bytes", "gauge",
        "Bytes by which the hot tier has shrunk to keep the node within its memory limit",
        (double)figures.yielded_bytes);
    metrics_render_one(text, "tierkv_memory_compacted_bytes_total", "counter",
                       "Bytes that the hot tier has moved to defragment memory",
                       (double)figures.compacted_bytes);
    metrics_render_one(text, "tierkv_memory_short", "gauge",
                       "1 if the node uses over 90 % of its memory, or had to shrink a full hot "
                       "tier by over a third",
                       figures.is_short);
}

static void address_space_render(struct text *text)
{
    const double page_bytes = (double)sysconf(_SC_PAGESIZE);
    char line[128], *rest;

    if (file_load(AT_FDCWD, "/proc/self/statm", line, sizeof(line)) > 0) {
        metrics_render_one(text, "process_virtual_memory_bytes", "gauge",
                           "Address space, including the warm tier's mapped file",
                           strtod(line, &rest) * page_bytes);
        metrics_render_one(text, "process_resident_memory_bytes", "gauge",
                           "Resident memory, including mapped pages of the warm tier",
                           strtod(rest, NULL) * page_bytes);
    }
}

/* Returns the number of open file descriptors, or -1 if it is unknown. */
static long descriptors_count(void)
{
    struct stat status;
    long n = -1; /* The descriptor of opendir() itself does not count */

    if (stat("/proc/self/fd", &status) == 0 && status.st_size > 0) {
        return status.st_size; /* Since Linux 6.2, this size is the number of descriptors */
    }
    DIR *folder = opendir("/proc/self/fd");
    if (folder != NULL) {
        for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
            n += entry->d_name[0] != '.';
        }
        closedir(folder);
    }
    return n;
}

void metrics_system_render(struct text *text)
{
    const long descriptors = descriptors_count();
    struct timespec used;
    struct rlimit limit;

    disks_render(text, "tierkv_disk_free_bytes", "Free space of the disk of data_dir or cold_dir",
                 free_bytes);
    disks_render(text, "tierkv_disk_size_bytes", "Size of the disk of data_dir or cold_dir",
                 size_bytes);
    memory_render(text);
    address_space_render(text);
    metrics_render_one(text, "process_start_time_seconds", "gauge",
                       "Unix time at which the process started", (double)started_wall_ms / 1e3);
    if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) == 0) {
        metrics_render_one(text, "process_cpu_seconds_total", "counter", "User and system CPU time",
                           (double)used.tv_sec + (double)used.tv_nsec / 1e9);
    }
    if (descriptors >= 0) {
        metrics_render_one(text, "process_open_fds", "gauge", "Open file descriptors",
                           (double)descriptors);
    }
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        metrics_render_one(text, "process_max_fds", "gauge", "Limit of open file descriptors",
                           (double)limit.rlim_cur);
    }
}
