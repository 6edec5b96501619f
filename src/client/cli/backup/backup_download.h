/* Downloads a backup from the cluster, and writes it to a file descriptor.
 *
 * The functions return an exit code, and report their failures. */
#ifndef TIERKV_CLIENT_CLI_BACKUP_BACKUP_DOWNLOAD_H
#define TIERKV_CLIENT_CLI_BACKUP_BACKUP_DOWNLOAD_H

#include "client/cli/cli.h"
#include "state/backup/format.h"

struct backup_order {
    struct cli *cli;
    const char *name; /* Name of the output, for messages */
    int fd;
    /* Header of the backup that the new one is to replace, or NULL. The download stops as soon as
     * the new one is known to be worse (backup_rank.h). */
    const struct backup_head *existing;
};

struct backup_result {
    /* May differ from the header that was written: only the end shows whether versions are missing.
     */
    struct backup_head head;
    uint64_t bytes;
};

/* Writes to an output that cannot be rewound. Fails if the node drops its snapshot midway. */
int backup_download_to_stream(const struct backup_order *order);
/* Overwrites a regular file, and begins again if the node drops its snapshot. */
int backup_download_to_file(const struct backup_order *order, struct backup_result *ret_result);

#endif
