/* Models what a disk holds after a power cut, for the files of one folder.
 *
 * Until a file is synced, a power cut may lose any of the sectors written since its last fsync.
 * Until a folder is synced, it may lose changes of names in it. The code that does the I/O reports
 * each operation just before it, and each fsync after it. The model keeps the durable content of
 * each file in memory, and can restore it at the end.
 *
 * One thread. If the model itself fails, it ends the process with a message.
 */
#ifndef TIERKV_TESTS_FAULTS_DISK_MODEL_H
#define TIERKV_TESTS_FAULTS_DISK_MODEL_H

#include "lib/faults/libc_faults.h"

#include <stdint.h>

#define DISK_SECTOR_BYTES 512u

/* Everything in the folder now counts as durable. `graves` is an empty folder on the same file
 * system. It keeps deleted files. Borrowed. */
void disk_model_start(const char *graves);

/* Call these before a write or a hole, and before a change of the size to `bytes`. */
void disk_model_write(int fd, uint64_t offset, uint64_t n_bytes);
void disk_model_truncate(int fd, uint64_t bytes);
/* The last write there is durable without an fsync (O_DSYNC). */
void disk_model_write_synced(int fd, uint64_t offset, uint64_t n_bytes);
/* Call this before a create, rename, unlink or mkdir. Paths are absolute. */
void disk_model_name(enum libc_kind kind, const char *path, const char *new_path);

/* Call these after an fsync of a file or folder. If it failed, the data counts as clean but lost,
 * as on Linux, until it is written again. */
void disk_model_synced(int fd);
void disk_model_sync_failed(int fd);

/* Loses everything that is not durable, or any part of it, chosen by `seed`. Do not use the model
 * afterwards. */
void disk_model_lose_all(void);
void disk_model_lose_some(uint64_t seed);

#endif
