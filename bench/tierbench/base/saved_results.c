/* Parses a file of saved JSON results, and explains on stderr why a file is unusable. */
#include "tierbench/base/saved_results.h"

#include "tierbench/base/text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_BYTES_MAX ((size_t)64 << 20)
#define TOO_LARGE                                                                                  \
    "the file has more than 64 MiB, the limit for results; save fewer runs in each file"

int saved_results_refuse(const char *path, const char *why)
{
    char text[1024];

    text_format(text, sizeof(text), "%.600s: %s", path, why);
    text_make_printable(text);
    fprintf(stderr, "tierbench: %s\n", text);
    return -1;
}

static void tell_fault(const char *path, const char *bytes, size_t n, const json_error_t *error)
{
    char why[400];

    if (n == 0) {
        saved_results_refuse(path, "the file is empty; " SAVED_RESULTS_HINT);
    } else if (strncmp(bytes, "\xff\xfe", 2) == 0 || strncmp(bytes, "\xfe\xff", 2) == 0) {
        /* A redirection in Windows PowerShell writes such a file. */
        saved_results_refuse(path, "the file is UTF-16; convert it with iconv -f UTF-16 -t UTF-8");
    } else {
        text_format(why, sizeof(why), "no complete JSON (line %d: %s); " SAVED_RESULTS_HINT,
                    error->line, error->text);
        saved_results_refuse(path, why);
    }
}

/* Reads the file into `bytes`, which has room for FILE_BYTES_MAX + 1. Returns 0 or an errno value. */
static int bytes_read(const char *path, char *bytes, size_t *ret_n)
{
    FILE *file = stdin;

    if (strcmp(path, "-") != 0) {
        file = fopen(path, "re");
    }
    if (file == NULL) {
        return errno;
    }
    *ret_n = fread(bytes, 1, FILE_BYTES_MAX + 1, file);
    const int error = ferror(file) ? errno : *ret_n > FILE_BYTES_MAX ? EFBIG : 0;
    if (file != stdin) {
        fclose(file);
    }
    return error;
}

json_t *saved_results_read(const char *path)
{
    /* Only the pages that are written take memory. */
    char *bytes = calloc(1, FILE_BYTES_MAX + 1);
    json_t *results = NULL;
    json_error_t error;
    size_t n = 0;

    if (bytes == NULL) {
        saved_results_refuse(path, strerror(ENOMEM));
        return NULL;
    }
    const int cause = bytes_read(path, bytes, &n);
    if (cause != 0) {
        saved_results_refuse(path, cause == EFBIG ? TOO_LARGE : strerror(cause));
        goto done;
    }
    if (strncmp(bytes, "\xef\xbb\xbf", 3) == 0) {
        memset(bytes, ' ', 3);
    }
    results = json_loadb(bytes, n, 0, &error);
    if (results == NULL) {
        tell_fault(path, bytes, n, &error);
    }
done:
    free(bytes);
    return results;
}
