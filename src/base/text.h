/* A text that grows while it is written. No I/O. */
#ifndef TIERKV_BASE_TEXT_H
#define TIERKV_BASE_TEXT_H

#include <stdbool.h>
#include <string.h>

/* Begins as zeros; free(bytes) at the end. */
struct text {
    char *bytes;
    size_t n, capacity;
    bool failed; /* Out of memory: the text is not complete */
};

void text_add(struct text *text, const char *bytes, size_t n);
void text_add_string(struct text *text, const char *more);
/* Returns where to write `n` bytes; the caller then adds them to text->n. NULL: out of memory. */
char *text_room(struct text *text, size_t n);

/* Whether `n` bytes begin with the string. */
static inline bool text_begins(const char *bytes, size_t n, const char *start)
{
    return n >= strlen(start) && memcmp(bytes, start, strlen(start)) == 0;
}

#endif
