/* Looks up the embedded files of the web console. They are stored with gzip, which every browser
 * accepts. A file is decompressed only when a client without gzip first asks for it. */
#include "api/console/files.h"

#include <pthread.h>
#include <string.h>
#define ZLIB_CONST
#include <zlib.h>

#define GZIP_WINDOW_BITS (16 + MAX_WBITS)

const struct console_file *console_file_find(const char *path, size_t length)
{
    for (const struct console_file *file = console_files; file->path != NULL; file++) {
        if (strlen(file->path) == length && memcmp(file->path, path, length) == 0) {
            return file;
        }
    }
    return NULL;
}

const char *console_file_type(const struct console_file *file)
{
    const char *ending = strrchr(file->path, '.');
    if (ending == NULL) {
        return "text/html; charset=utf-8";
    }
    if (strcmp(ending, ".js") == 0) {
        return "text/javascript; charset=utf-8";
    }
    if (strcmp(ending, ".css") == 0) {
        return "text/css; charset=utf-8";
    }
    if (strcmp(ending, ".svg") == 0) {
        return "image/svg+xml";
    }
    return "text/plain; charset=utf-8";
}

static bool decompress(const struct console_file *file)
{
    z_stream stream = {.next_in = (const Bytef *)file->gzip,
                       .avail_in = (uInt)file->gzip_bytes,
                       .next_out = (Bytef *)file->plain,
                       .avail_out = (uInt)file->plain_bytes};
    const bool is_whole = inflateInit2(&stream, GZIP_WINDOW_BITS) == Z_OK &&
                          inflate(&stream, Z_FINISH) == Z_STREAM_END;
    inflateEnd(&stream);
    return is_whole;
}

const char *console_file_plain(const struct console_file *file)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&mutex);
    const bool is_there = file->plain[0] != '\0' || decompress(file);
    pthread_mutex_unlock(&mutex);
    return is_there ? file->plain : NULL;
}
