/* Reads the files and pipes that the user names, each up to the limit of its kind. The path "-" is
 * standard input. The functions return an exit code, and print their errors. */
#ifndef TIERKV_CLIENT_CLI_INPUT_FILE_H
#define TIERKV_CLIENT_CLI_INPUT_FILE_H

#include <stddef.h>
#include <stdint.h>

enum input_file_kind {
    INPUT_FILE_VALUE,
    INPUT_FILE_TRANSACTION,
    INPUT_FILE_SETTINGS,
    INPUT_FILE_PIPED_DUMP,
    INPUT_FILE_SCHEMA,
    INPUT_FILE_TEMPLATE,
    INPUT_FILE_RENDERED,
    INPUT_FILE_PEM,
    INPUT_FILE_ISSUER,
    INPUT_FILE_SECRET,
};

uint64_t input_file_bytes_max(enum input_file_kind kind);
/* Reports that the file is larger than its kind allows, with the limit and the way on. Returns
 * CLI_REFUSED. */
int input_file_refuse(const char *path, enum input_file_kind kind);

/* Reads a whole file. *ret_bytes ends with a NUL, and the caller frees it. */
int input_file_read(const char *path, enum input_file_kind kind, char **ret_bytes, size_t *ret_n);
/* Like input_file_read(), for a text that must be UTF-8. Drops a leading byte-order mark. */
int input_file_read_text(const char *path, enum input_file_kind kind, char **ret_text,
                         size_t *ret_n);
/* Applies the limit to a PEM file that libcurl opens by its name, anew for each connection. A pipe
 * or device is read once, and *path then names a copy in memory, until the process ends. Ignores a
 * *path that is NULL or cannot be found. */
int input_file_pem_admit(const char **path);

#endif
