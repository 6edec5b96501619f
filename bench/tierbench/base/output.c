/* Checks the paths of reports before a measurement, and writes reports to files or to standard
 * output. */
#include "tierbench/base/output.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Checks that a report can be written to `path`, by opening the file for writing. Skips pipes and
 * devices, because their reader might notice the open. */
int output_check(const char *path)
{
    struct stat status;

    if (path[0] == '\0' ||
        (stat(path, &status) == 0 && !S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode))) {
        return 0;
    }
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (fd >= 0) {
        (void)unlink(path);
    } else if (errno == EEXIST) {
        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    }
    if (fd < 0) {
        fprintf(stderr, "tierbench: %s: %s\n", path, strerror(errno));
        return -1;
    }
    close(fd);
    return 0;
}

static bool same_inode(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* Calls stat() on the parent folder of `path`. Returns the path's last component, or NULL if there
 * is no such folder. */
static const char *split_path(const char *path, struct stat *ret_folder)
{
    const char *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;
    char folder[PATH_MAX];

    snprintf(folder, sizeof(folder), "%.*s.", (int)(name - path), path);
    return stat(folder, ret_folder) == 0 ? name : NULL;
}

/* Whether two paths have the same name in the same folder. The files need not exist yet. */
static bool same_place(const char *a, const char *b)
{
    struct stat folder_a, folder_b;
    const char *name_a = split_path(a, &folder_a), *name_b = split_path(b, &folder_b);

    return name_a != NULL && name_b != NULL && strcmp(name_a, name_b) == 0 &&
           same_inode(&folder_a, &folder_b);
}

/* Whether writing to `b` would overwrite `a`. Devices and pipes never conflict, because they take
 * any number of reports. */
static bool same_file(const char *a, const char *b, bool a_is_read)
{
    struct stat of_a, of_b;

    if (a == NULL || b == NULL || a[0] == '\0' || b[0] == '\0') {
        return false;
    }
    int error;
    if (a_is_read && strcmp(a, "-") == 0) {
        error = fstat(STDIN_FILENO, &of_a);
    } else {
        error = stat(a, &of_a);
    }
    if (error != 0) {
        return !a_is_read && same_place(a, b);
    }
    return S_ISREG(of_a.st_mode) && stat(b, &of_b) == 0 && same_inode(&of_a, &of_b);
}

int output_check_apart(const char *const *paths, size_t n_inputs, size_t n)
{
    for (size_t written = n_inputs; written < n; written++) {
        for (size_t i = 0; i < written; i++) {
            if (same_file(paths[i], paths[written], i < n_inputs)) {
                fprintf(stderr, "tierbench: %s: %s\n", paths[written],
                        i < n_inputs ? "the report would overwrite the input"
                                     : "two reports would go to this file");
                return -1;
            }
        }
    }
    return 0;
}

int output_write(const char *path, output_writer *write, const void *context)
{
    int error = -1;

    errno = 0;
    FILE *out = stdout;
    if (path[0] != '\0') {
        out = fopen(path, "we");
    }
    if (out != NULL) {
        error = write(context, out);
        if (fflush(out) != 0 || ferror(out)) {
            error = -1;
        }
        if (out != stdout && fclose(out) != 0) {
            error = -1;
        }
    }
    if (error != 0) {
        fprintf(stderr, "tierbench: %s: %s\n", path[0] == '\0' ? "standard output" : path,
                strerror(errno != 0 ? errno : ENOMEM));
    }
    return error;
}

int output_json(const void *results, FILE *out)
{
    if (json_dumpf(results, out, JSON_INDENT(2) | JSON_REAL_PRECISION(9)) != 0) {
        return -1;
    }
    fputc('\n', out);
    return 0;
}
