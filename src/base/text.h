/* A string buffer that grows as bytes are appended. No NUL is added. No I/O. */
#ifndef TIERKV_BASE_TEXT_H
#define TIERKV_BASE_TEXT_H

#include <string.h>

/* Initialize the buffer to zeros, and release it with free(bytes). */
struct text {
    char *bytes;
    size_t n, capacity;
    bool failed; /* An allocation has failed, so the text is incomplete */
};

void text_add(struct text *text, const void *bytes, size_t n);
void text_add_string(struct text *text, const char *more);
/* Reserves `n` more bytes, and returns their address, or NULL if out of memory. The caller fills
 * them, and then increases text->n. */
char *text_room(struct text *text, size_t n);

/* Returns whether the `n` bytes at `bytes` begin with the string `start`. */
static inline bool text_begins(const char *bytes, size_t n, const char *start)
{
    return n >= strlen(start) && memcmp(bytes, start, strlen(start)) == 0;
}

#endif
