/* The two disks of each node: small ext4 file systems on loop devices, and what can befall them.
 *
 * The images are in memory, and go with the round. With TIERKV_KEEP=1 they are files in its folder.
 * A process of its own thaws all disks when the round ends, however it ends. Main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_DISKS_H
#define TIERKV_TESTS_DISTURBANCE_DISKS_H

#include <stddef.h>
#include <stdint.h>

enum disk_kind { DISK_DATA, DISK_COLD, DISK_KINDS_N };

struct disk;

/* Before disks_open(): all cold disks are as slow as hard disks, by bench/suite/disk/hard_disk.c. */
void disks_use_hard_disks(void);
/* After hosts_open(), before any thread starts. Returns false without loop devices. */
bool disks_open(const char *folder);
struct disk *disk_of(size_t node, enum disk_kind kind);
/* Where it is mounted. Borrowed. */
const char *disk_folder(const struct disk *disk);
/* Counts from 1 how often it has got a new file system. */
uint64_t disk_generation(const struct disk *disk);

/* Writes wait until disk_thaw(). So does the end of a process that writes. */
void disk_freeze(struct disk *disk);
void disk_thaw(struct disk *disk);
/* Until disk_steady(), writes take up to some tenths of a second. One disk at a time. */
void disk_slow_down(struct disk *disk, uint64_t seed);
void disk_steady(void);

/* Takes all room but `left_bytes`, until disk_free(). */
void disk_fill(struct disk *disk, uint64_t left_bytes);
void disk_free(struct disk *disk);

/* Drops all that was not synced. Each access then gets an I/O error, until disk_remount(). */
void disk_fail(struct disk *disk);
bool disk_has_failed(const struct disk *disk);
/* The node must have ended for these two. */
void disk_remount(struct disk *disk);
void disk_replace(struct disk *disk);

/* Whether its reads can be made to fail. That needs FUSE, which costs time, so a disk begins without it. */
bool disk_can_fail_reads(const struct disk *disk);
/* Makes that so until the next mount. The node must have ended. False: this machine has no FUSE. */
bool disk_remount_for_read_errors(struct disk *disk);
/* Reads of files get I/O errors, but for pages that are mapped or newly written. Writes work, and no byte changes. */
void disk_read_errors_begin(struct disk *disk);
/* Returns how many reads have failed. */
uint64_t disk_read_errors_end(struct disk *disk);

/* Copies a frozen disk. */
void disk_snapshot(struct disk *disk);
/* Puts that copy in its place. The node must have ended. */
void disk_revert(struct disk *disk);

#endif
