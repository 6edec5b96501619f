/* See file_exists.h. */
#include "base/file_exists.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int file_exists(const char *path, char *error_text, size_t error_text_size)
{
    struct stat status;
    if (stat(path, &status) == 0) {
        return 1;
    }
    return errno == ENOENT ? 0 : file_explain("look for", path, error_text, error_text_size);
}

int file_explain(const char *action, const char *path, char *error_text, size_t error_text_size)
{
    const int cause = errno;
    char user[80] = "";
    if (cause == EACCES) {
        snprintf(user, sizeof(user), ". This process runs as user %u: check owner and mode",
                 (unsigned)geteuid());
    }
    snprintf(error_text, error_text_size, "cannot %s %s: %s%s", action, path, strerror(cause),
             user);
    return -1;
}
