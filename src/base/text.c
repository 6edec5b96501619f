/* See text.h. */
#include "base/text.h"

#include <stdlib.h>
#include <string.h>

char *text_room(struct text *text, size_t n)
{
    if (text->failed || text->n + n > text->capacity) {
        size_t capacity = text->capacity + text->capacity / 2 + n;
        char *grown = text->failed ? NULL : realloc(text->bytes, capacity);
        if (grown == NULL) {
            text->failed = true;
            return NULL;
        }
        text->bytes = grown;
        text->capacity = capacity;
    }
    return text->bytes + text->n;
}

void text_add(struct text *text, const char *bytes, size_t n)
{
    char *out = text_room(text, n);

    if (out != NULL) {
        memcpy(out, bytes, n);
        text->n += n;
    }
}

void text_add_string(struct text *text, const char *more)
{
    text_add(text, more, strlen(more));
}
