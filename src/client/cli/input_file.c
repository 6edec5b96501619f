/* Has the limits of the command line's input files, and reads such files. See input_file.h. */
#include "client/cli/input_file.h"

#include "base/file.h"
#include "client/cli/overlays/overlay_format.h"
#include "client/cli/rows.h"
#include "document/flat/syntax.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define KIB        UINT64_C(1024)
#define MIB        (1024 * KIB)
#define GIB        (1024 * MIB)
#define COPIES_MAX 6 /* A CA, a certificate and a key, for the cluster and for a source */

/* docs/reference/config-files.md states these limits. The first two are the upper bounds of the
 * server's max-value-bytes and max-body-bytes. */
static const struct {
    uint64_t bytes_max;
    const char *noun, *way_on;
} kinds[] = {
    [INPUT_FILE_VALUE] = {16 * MIB, "a value", "Split it into several keys"},
    [INPUT_FILE_TRANSACTION] = {64 * MIB, "a transaction", "Split it into several transactions"},
    [INPUT_FILE_SETTINGS] = {64 * MIB, "a file of settings",
                             "Split it into several files. Only a dump, as from tierkv export, "
                             "may be larger"},
    [INPUT_FILE_PIPED_DUMP] = {64 * GIB, "a dump in a pipe", "Save it as a file, and name that"},
    [INPUT_FILE_SCHEMA] = {16 * MIB, "a schema file", "Remove the definitions that are not used"},
    [INPUT_FILE_TEMPLATE] = {16 * MIB, "a template", "Split it into several templates"},
    [INPUT_FILE_RENDERED] = {GIB, "a rendered file", "Render smaller prefixes into several files"},
    [INPUT_FILE_PEM] = {16 * MIB, "certificates or a key", "Name a file with only these, as PEM"},
    [INPUT_FILE_ISSUER] = {MIB, "an issuer's keys or CA", "Name a file with only those in use"},
    [INPUT_FILE_SECRET] = {4 * KIB, "a token or password", "Name a file with only that secret"},
};

uint64_t input_file_bytes_max(enum input_file_kind kind)
{
    return kinds[kind].bytes_max;
}

int input_file_refuse(const char *path, enum input_file_kind kind)
{
    const uint64_t bytes = kinds[kind].bytes_max;
    const uint64_t unit = bytes >= GIB ? GIB : bytes >= MIB ? MIB : KIB;
    const char *unit_name = unit == GIB ? "GiB" : unit == MIB ? "MiB" : "KiB";
    (void)cli_file_fail(path, "has more than %" PRIu64 " %s, the limit for %s. %s", bytes / unit,
                        unit_name, kinds[kind].noun, kinds[kind].way_on);
    return CLI_REFUSED;
}

int input_file_read(const char *path, enum input_file_kind kind, char **ret_bytes, size_t *ret_n)
{
    int result;
    if (strcmp(path, "-") == 0) {
        result = file_read_whole(STDIN_FILENO, kinds[kind].bytes_max, ret_bytes, ret_n);
    } else {
        result = file_load_whole(path, kinds[kind].bytes_max, ret_bytes, ret_n);
    }
    if (result == 0) {
        return CLI_OK;
    }
    if (errno == EFBIG) {
        return input_file_refuse(path, kind);
    }
    return cli_file_fail(path, "%s", strerror(errno));
}

int input_file_read_text(const char *path, enum input_file_kind kind, char **ret_text,
                         size_t *ret_n)
{
    char *bytes = NULL;
    size_t n = 0;
    const int code = input_file_read(path, kind, &bytes, &n);
    if (code != CLI_OK) {
        return code;
    }
    struct settings_format_error error = {0};
    const bool is_decoded = overlay_format_decode(bytes, n, ret_text, ret_n, &error);
    free(bytes);
    if (!is_decoded) {
        char description[SYNTAX_DESCRIPTION_BYTES];
        return cli_file_fail(path, "%s", syntax_error_describe(&error, description));
    }
    return CLI_OK;
}

/* Copies the bytes into a file in memory, and makes *path name that. */
static int copy_make(const char **path, const char *bytes, size_t n)
{
    static char names[COPIES_MAX][32];
    static size_t n_copies;
    if (n_copies == COPIES_MAX) {
        return cli_file_fail(*path, "%s", strerror(EMFILE));
    }
    const int fd = memfd_create("pem", MFD_CLOEXEC);
    if (fd < 0) {
        return cli_report_errno(*path);
    }
    if (file_write(fd, bytes, n, 0) != 0) {
        (void)file_close(fd, -1);
        return cli_report_errno(*path);
    }
    snprintf(names[n_copies], sizeof(*names), "/proc/self/fd/%d", fd);
    *path = names[n_copies++];
    return CLI_OK;
}

int input_file_pem_admit(const char **path)
{
    struct stat status;
    if (*path == NULL || stat(*path, &status) != 0 || S_ISDIR(status.st_mode)) {
        return CLI_OK;
    }
    if ((uint64_t)status.st_size > kinds[INPUT_FILE_PEM].bytes_max) {
        return input_file_refuse(*path, INPUT_FILE_PEM);
    }
    if (S_ISREG(status.st_mode)) {
        return CLI_OK;
    }
    char *bytes = NULL;
    size_t n = 0;
    int code = input_file_read(*path, INPUT_FILE_PEM, &bytes, &n);
    if (bytes != NULL) {
        code = copy_make(path, bytes, n);
        explicit_bzero(bytes, n);
    }
    free(bytes);
    return code;
}
