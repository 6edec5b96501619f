/* Compares two backups. A backup is as good as another if it is of the same cluster, its state is
 * not older, and it is whole wherever the other is: in its values, and in its history. */
#include "client/cli/backup/backup_rank.h"

#include "base/file.h"
#include "client/cli/cli.h"
#include "client/cli/shell.h"

#include <string.h>
#include <unistd.h>

const char *backup_rank_read(const char *path, int open_flags, struct backup_head *ret_head)
{
    unsigned char bytes[BACKUP_HEAD_BYTES] = {0};
    const int fd = file_open(AT_FDCWD, path, O_RDONLY | O_NONBLOCK | open_flags, 0);
    if (fd < 0) {
        return "cannot be opened";
    }
    const ssize_t n = file_read(fd, bytes, sizeof(bytes), 0);
    close(fd);
    if (n < 0) {
        return "cannot be read";
    }
    return backup_head_decode(bytes, ret_head);
}

uint64_t backup_rank_revision(const struct backup_head *head)
{
    return head->as_of != 0 ? head->as_of : head->revision;
}

const char *backup_rank_loss(const struct backup_head *existing,
                             const struct backup_head *successor)
{
    if (existing->cluster_id != successor->cluster_id) {
        return "is a backup of another cluster";
    }
    /* The log index counts too, because some changes, such as a new user, take no revision. */
    if (backup_rank_revision(existing) > backup_rank_revision(successor) ||
        existing->index > successor->index) {
        return "has a later state than the new backup";
    }
    if ((successor->may_lack_values && !existing->may_lack_values) ||
        (successor->lacks_hidden && !existing->lacks_hidden)) {
        return "has values that the new backup lacks";
    }
    if (existing->has_history && !successor->has_history) {
        return "has the history, which the new backup lacks";
    }
    if (existing->has_history && successor->lacks_versions && !existing->lacks_versions) {
        return "has earlier versions that the new backup may lack";
    }
    return NULL;
}

int backup_rank_refuse(const char *path, const char *cause)
{
    fprintf(stderr,
            "tierkv: %s %s, so it is not replaced. Name another file, or first run: mv -i '", path,
            cause);
    shell_write(stderr, path, strlen(path), '\'');
    fputs("' '", stderr);
    shell_write(stderr, path, strlen(path), '\'');
    fputs(".old'\n", stderr);
    return CLI_FAILED;
}
