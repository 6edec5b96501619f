/* Reads and writes the file last-backup of the data directory. It has one line: "tierkv-backup 1",
 * and a Unix time in seconds. */
#include "core/storage/last_backup.h"

#include "base/file.h"
#include "runtime/log.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_FORMAT "%s/last-backup"
#define HEAD        "tierkv-backup 1 "
#define LINE_BYTES  64

uint64_t last_backup_load_s(const char *data_directory)
{
    char path[PATH_MAX], line[LINE_BYTES];

    snprintf(path, sizeof(path), PATH_FORMAT, data_directory);
    if (file_load(AT_FDCWD, path, line, sizeof(line)) < 0 ||
        strncmp(line, HEAD, strlen(HEAD)) != 0) {
        return 0;
    }
    return strtoull(line + strlen(HEAD), NULL, 10);
}

void last_backup_store(const char *data_directory, uint64_t time_s)
{
    char path[PATH_MAX], line[LINE_BYTES];
    const int n = snprintf(line, sizeof(line), HEAD "%" PRIu64 "\n", time_s);

    snprintf(path, sizeof(path), PATH_FORMAT, data_directory);
    if (file_replace(path, line, (size_t)n) != 0) {
        log_warning("time of the backup not stored", LOG_TEXT("path", path),
                    LOG_TEXT("cause", strerror(errno)));
    }
}
