/* Counts or removes the files of a folder whose names match a regular expression. See
 * named_files.h. */
#include "base/named_files.h"

#include "base/file.h"

#include <dirent.h>
#include <errno.h>
#include <regex.h>
#include <string.h>

static bool is_named(const regex_t *names, const char *name)
{
    regmatch_t match;
    return strcmp(name, ".") != 0 && strcmp(name, "..") != 0 &&
           regexec(names, name, 1, &match, 0) == 0 && match.rm_so == 0 && name[match.rm_eo] == '\0';
}

static int entries_walk(DIR *folder, const regex_t *names, bool removes)
{
    const struct dirent *entry;
    int n = 0;
    while ((errno = 0, entry = readdir(folder)) != NULL) {
        if (!is_named(names, entry->d_name)) {
            continue;
        }
        if (removes && file_unlink(dirfd(folder), entry->d_name) != 0 && errno != EISDIR) {
            return -1;
        }
        n++;
    }
    if (errno != 0) {
        return -1;
    }
    if (removes && n > 0 && file_sync(dirfd(folder)) != 0) {
        return -1;
    }
    return n;
}

static int folder_walk(const char *path, const char *names, bool removes)
{
    regex_t compiled;
    if (regcomp(&compiled, names, REG_EXTENDED) != 0) {
        errno = ENOMEM;
        return -1;
    }
    DIR *folder = opendir(path);
    int n = -1;
    if (folder != NULL) {
        n = entries_walk(folder, &compiled, removes);
    } else if (errno == ENOENT || errno == ENOTDIR) {
        n = 0;
    }
    const int cause = errno;
    if (folder != NULL) {
        closedir(folder);
    }
    regfree(&compiled);
    errno = cause;
    return n;
}

int named_files_count(const char *path, const char *names)
{
    return folder_walk(path, names, false);
}

int named_files_remove(const char *path, const char *names)
{
    if (folder_walk(path, names, true) < 0) {
        return -1;
    }
    /* Ignore a failure: the folder stays if it has other files, or is a mount point or a link. */
    (void)file_folder_remove(path);
    return 0;
}
