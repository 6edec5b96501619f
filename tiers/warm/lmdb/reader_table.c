/* Moves LMDB's table of readers from its file into memory. See warm/lmdb/reader_table.h. LMDB neither
 * reveals the table's address nor accepts another location. So this file finds the mapping in
 * /proc/self/maps, and maps a copy over it. */
#include "warm/lmdb/reader_table.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define NAME "lock.mdb"

/* Whether a line of /proc/self/maps describes the table's file. Such a line begins with the
 * addresses "FROM-TO", and ends with the path. */
static bool line_names_table(const char *line, const char *directory)
{
    const char *path = strchr(line, '/');
    const size_t n = strlen(directory);
    return path != NULL && strncmp(path, directory, n) == 0 && strcmp(path + n, "/" NAME "\n") == 0;
}

static void mapping_replace(const char *line)
{
    char *end = NULL;
    const uintptr_t from = strtoull(line, &end, 16), bytes = strtoull(end + 1, NULL, 16) - from;
    const int fd = memfd_create(NAME, MFD_CLOEXEC);
    if (fd < 0) {
        return;
    }
    if (write(fd, (void *)from, bytes) == (ssize_t)bytes) {
        (void)mmap((void *)from, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, fd, 0);
    }
    (void)close(fd);
}

void warm_reader_table_detach(const char *directory)
{
    char *real = realpath(directory, NULL), *line = NULL;
    if (real == NULL) {
        return;
    }
    FILE *maps = fopen("/proc/self/maps", "re");
    size_t capacity = 0;
    bool is_found = false;
    while (maps != NULL && !is_found && getline(&line, &capacity, maps) > 0) {
        is_found = line_names_table(line, real);
    }
    if (maps != NULL) {
        (void)fclose(maps);
    }
    if (is_found) {
        mapping_replace(line);
    }
    free(line);
    free(real);
}
