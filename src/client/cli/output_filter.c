/* Replaces stdout and stderr with streams that escape control characters and invalid UTF-8. So
 * stored data cannot send escape sequences to the user's terminal. */
#include "client/cli/output_filter.h"

#include "base/file.h"
#include "base/plain_text.h"
#include "base/progress.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHARACTER_BYTES_MAX 4
#define SHOWN_BYTES_MAX     8
#define MESSAGE_BYTES_MAX   (16 << 10)

struct filter {
    int fd;
    bool is_terminal;
    /* Bytes that wait for more input: an incomplete UTF-8 character, or a CR that an LF may follow.
     */
    unsigned char held[CHARACTER_BYTES_MAX];
    size_t n_held;
    char out[BUFSIZ];
    size_t n_out;
};

/* Returns the length of a UTF-8 character by its first byte, or 0 for an invalid first byte. */
static size_t length_of_first(unsigned char first)
{
    if (first < 0x80) {
        return 1;
    }
    if (first < 0xc2) {
        return 0;
    }
    if (first < 0xe0) {
        return 2;
    }
    if (first < 0xf0) {
        return 3;
    }
    return first < 0xf5 ? 4 : 0;
}

/* Returns the length of the UTF-8 character that begins with these `n` bytes; the length may exceed
 * `n`. Returns 0 if no valid character begins with them. */
static size_t character_length(const unsigned char *bytes, size_t n)
{
    const unsigned char first = bytes[0];
    const size_t length = length_of_first(first);
    unsigned char low = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
    unsigned char high = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
    for (size_t i = 1; i < length && i < n; i++, low = 0x80, high = 0xbf) {
        if (bytes[i] < low || bytes[i] > high) {
            return 0;
        }
    }
    return length;
}

size_t output_filter_printable(const void *bytes, size_t n)
{
    const unsigned char *at = bytes;
    const size_t length = character_length(at, n);
    if (length == 0 || length > n) {
        return 0;
    }
    return plain_text_is_misleading(plain_text_code_point(bytes, length)) ? 0 : length;
}

/* Appends the first character of filter->held to the output buffer, escaped if necessary. Returns
 * the number of bytes consumed, or 0 if the character is still incomplete. */
static size_t held_show(struct filter *filter)
{
    const unsigned char *held = filter->held;
    char *out = filter->out + filter->n_out;
    const size_t length = character_length(held, filter->n_held);
    if (length > filter->n_held || (held[0] == '\r' && filter->n_held == 1)) {
        return 0;
    }
    if (length == 0) {
        filter->n_out += (size_t)snprintf(out, SHOWN_BYTES_MAX, "\\x%02x", held[0]);
        return 1;
    }
    if (output_filter_printable(held, length) > 0 || held[0] == '\n' || held[0] == '\t' ||
        (held[0] == '\r' && held[1] == '\n')) {
        memcpy(out, held, length);
        filter->n_out += length;
    } else {
        const uint32_t character = plain_text_code_point((const char *)held, length);
        filter->n_out += (size_t)snprintf(out, SHOWN_BYTES_MAX, "\\u%04x", (uint16_t)character);
    }
    return length;
}

static bool filter_flush(struct filter *filter)
{
    const size_t n = filter->n_out;
    filter->n_out = 0;
    if (filter->is_terminal) {
        progress_clear();
    }
    return file_write(filter->fd, filter->out, n, FILE_STREAM) == 0;
}

static ssize_t filter_write(void *context, const char *bytes, size_t n)
{
    struct filter *filter = context;
    for (size_t i = 0; i < n; i++) {
        if (sizeof(filter->out) - filter->n_out < CHARACTER_BYTES_MAX * SHOWN_BYTES_MAX &&
            !filter_flush(filter)) {
            return 0;
        }
        if (filter->n_held == 0 && bytes[i] >= ' ' && bytes[i] <= '~') {
            filter->out[filter->n_out++] = bytes[i];
            continue;
        }
        filter->held[filter->n_held++] = (unsigned char)bytes[i];
        for (size_t length; filter->n_held > 0 && (length = held_show(filter)) > 0;) {
            filter->n_held -= length;
            memmove(filter->held, filter->held + length, filter->n_held);
        }
    }
    return filter_flush(filter) ? (ssize_t)n : 0;
}

/* Whether standard output and standard error are the same file or pipe, as after 2>&1. */
static bool is_shared(void)
{
    struct stat output, errors;
    return fstat(STDOUT_FILENO, &output) == 0 && fstat(STDERR_FILENO, &errors) == 0 &&
           output.st_dev == errors.st_dev && output.st_ino == errors.st_ino;
}

bool output_filter_open(void)
{
    static struct filter output = {.fd = STDOUT_FILENO}, errors = {.fd = STDERR_FILENO};
    const cookie_io_functions_t functions = {.write = filter_write};
    FILE *out = fopencookie(&output, "w", functions), *err = fopencookie(&errors, "w", functions);
    if (out == NULL || err == NULL) {
        return false;
    }
    output.is_terminal = isatty(STDOUT_FILENO);
    errors.is_terminal = isatty(STDERR_FILENO);
    /* A full buffer ends within a line, and a message must not land there. */
    setvbuf(out, NULL, output.is_terminal || is_shared() ? _IOLBF : _IOFBF, BUFSIZ);
    setvbuf(err, NULL, _IONBF, 0);
    stdout = out;
    stderr = err;
    return true;
}

/* Formats a message with a blank for each newline of the format. So all newlines of the result come
 * from the arguments. */
static void format_on_one_line(char ret_line[static MESSAGE_BYTES_MAX], const char *format,
                               va_list arguments)
{
    char flat[OUTPUT_FILTER_FORMAT_BYTES_MAX];
    assert(strlen(format) < sizeof(flat));
    memcpy(flat, format, strlen(format) + 1);
    for (char *at = flat; (at = strchr(at, '\n')) != NULL;) {
        *at = ' ';
    }
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    vsnprintf(ret_line, MESSAGE_BYTES_MAX, flat, arguments);
#pragma GCC diagnostic pop
}

int output_filter_vfprintf(FILE *out, const char *format, va_list arguments)
{
    if (out != stderr) {
        return (vfprintf)(out, format, arguments);
    }
    char message[MESSAGE_BYTES_MAX] = "", line[MESSAGE_BYTES_MAX] = "";
    va_list copy;
    va_copy(copy, arguments);
    format_on_one_line(line, format, copy);
    va_end(copy);
    const int length = vsnprintf(message, sizeof(message), format, arguments);

    flockfile(out);
    size_t begin = 0;
    for (const char *at; (at = strchr(line + begin, '\n')) != NULL;
         begin = (size_t)(at - line) + 1) {
        fwrite(message + begin, 1, (size_t)(at - line) - begin, out);
        fputs("\\n", out);
    }
    fputs(message + begin, out);
    if (length >= MESSAGE_BYTES_MAX) {
        fputs("…\n", out);
    }
    funlockfile(out);
    return length;
}

int output_filter_fprintf(FILE *out, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const int length = output_filter_vfprintf(out, format, arguments);
    va_end(arguments);
    return length;
}
