/* Verifies a backup as a restore would: each part (chunk) of the file against its checksum, and
 * each value against its digest.
 *
 * The functions return an exit code. They report their failures, and name damaged and missing
 * values on standard error.
 */
#ifndef TIERKV_CLIENT_CLI_BACKUP_BACKUP_CHECK_H
#define TIERKV_CLIENT_CLI_BACKUP_BACKUP_CHECK_H

#include "client/cli/cli.h"

/* Runs `tierkv backup --check`: verifies the file at `path` ("-" is standard input), and prints the
 * result. */
int backup_check_run(const struct cli *cli, const char *path);

/* Verifies a backup that was just written, from the current offset of `fd`. *ret_n_lost is the
 * number of values that the backup omits on purpose, because the node had lost them to damage. */
int backup_check_new(int fd, const char *path, uint64_t *ret_n_lost);

/* These functions verify a backup on another thread while it is written, for output that cannot be
 * read back. _begin() starts the thread, or returns NULL with errno set. _put() passes it the next
 * bytes. _end() waits for the result and frees `beside`. */
struct backup_check_beside *backup_check_beside_begin(void);
void backup_check_beside_put(struct backup_check_beside *beside, const void *bytes, size_t n);
int backup_check_beside_end(struct backup_check_beside *beside);

#endif
