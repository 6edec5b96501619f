/* Reads and writes files that hold one number (number_file.h). Each has two lines: "tierkv-NAME 1",
 * and the number. */
#include "history/number_file.h"

#include "base/file.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES 64

static size_t text_make(const char *name, uint64_t number, char ret_text[TEXT_BYTES])
{
    return (size_t)snprintf(ret_text, TEXT_BYTES, "tierkv-%s 1\n%" PRIu64 "\n", name, number);
}

int number_file_read(const char *directory, const char *name, uint64_t damaged,
                     uint64_t *ret_number)
{
    char text[TEXT_BYTES], again[TEXT_BYTES];
    if (file_load(AT_FDCWD, file_path_of("%s/%s", directory, name).text, text, sizeof(text)) < 0) {
        *ret_number = 0;
        return errno == ENOENT ? 0 : -errno;
    }
    const uint64_t number = strtoull(text + strcspn(text, "\n"), NULL, 10);
    text_make(name, number, again);
    *ret_number = strcmp(text, again) == 0 ? number : damaged;
    return 0;
}

int number_file_write(const char *directory, const char *name, uint64_t number)
{
    char text[TEXT_BYTES];
    const size_t n = text_make(name, number, text);
    return file_replace(file_path_of("%s/%s", directory, name).text, text, n) == 0 ? 0 : -errno;
}
