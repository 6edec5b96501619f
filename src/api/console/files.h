/* The files of the web console: those of the directory page/, and two libraries. The build
 * compresses and embeds them. All functions are thread-safe. */
#ifndef TIERKV_API_CONSOLE_FILES_H
#define TIERKV_API_CONSOLE_FILES_H

#include <stddef.h>

struct console_file {
    /* The URL path after /ui/, which is empty for the HTML page. All other paths begin with a hash
     * of all files, so the content at such a path never changes. */
    const char *path;
    const char *gzip;
    size_t gzip_bytes;
    char *plain; /* The buffer into which console_file_plain() decompresses the file */
    size_t plain_bytes;
};

/* All embedded files. The array ends with an element whose path is NULL. */
extern const struct console_file console_files[];

/* Returns the file with this path, or NULL. */
const struct console_file *console_file_find(const char *path, size_t length);
/* Returns the file's media type, for the Content-Type header. */
const char *console_file_type(const struct console_file *file);
/* Returns the uncompressed content, which stays valid forever. Returns NULL if out of memory. */
const char *console_file_plain(const struct console_file *file);

#endif
