/* The files of the web console: page/ and two libraries. The build compresses and embeds them. Any thread. */
#ifndef TIERKV_API_CONSOLE_FILES_H
#define TIERKV_API_CONSOLE_FILES_H

#include <stddef.h>

struct console_file {
    /* Below /ui/. The page's is empty. The others begin with a hash of all files, and so never change */
    const char *path;
    const char *gzip;
    size_t gzip_bytes;
    char *plain; /* For console_file_plain() */
    size_t plain_bytes;
};

/* Ends with a row without a path. */
extern const struct console_file console_files[];

/* NULL: there is none. */
const struct console_file *console_file_find(const char *path, size_t length);
/* Its media type. */
const char *console_file_type(const struct console_file *file);
/* The uncompressed bytes, valid for ever. NULL: out of memory. */
const char *console_file_plain(const struct console_file *file);

#endif
