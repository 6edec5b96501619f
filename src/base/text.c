/* Appends to a growing string buffer. See text.h. */
#include "base/text.h"

#include "base/array.h"

char *text_room(struct text *text, size_t n)
{
    if (text->failed || !array_reserve(&text->bytes, &text->capacity, text->n + n)) {
        text->failed = true;
        return NULL;
    }
    /* `bytes` is NULL before the first allocation, and even NULL + 0 is undefined in C. */
    return text->n > 0 ? text->bytes + text->n : text->bytes;
}

void text_add(struct text *text, const void *bytes, size_t n)
{
    char *out = text_room(text, n);

    if (out != NULL && n > 0) {
        memcpy(out, bytes, n);
        text->n += n;
    }
}

void text_add_string(struct text *text, const char *more)
{
    text_add(text, more, strlen(more));
}
