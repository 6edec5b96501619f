/* The parts of the two-way coder that check lengths or allocate: see coder.h. */
#include "cluster/replica/messages/coder.h"

#include <stdlib.h>

bool coder_read(coder_function code, void *subject, const void *bytes, size_t n)
{
    struct coder coder = {.reads = true, .reader = bytes_reader_of(bytes, n)};
    code(&coder, subject);
    return coder_is_sound(&coder);
}

size_t coder_size(struct coder *coder, size_t value, size_t max, size_t width)
{
    const uint64_t found = coder_number(coder, value, width);
    coder_require(coder, found <= max);
    return coder_is_sound(coder) ? found : 0;
}

const void *coder_string(struct coder *coder, const void *bytes, size_t *n, size_t max,
                         size_t width)
{
    *n = coder_size(coder, *n, max, width);
    const void *found = coder_bytes(coder, bytes, *n);
    if (!coder_is_sound(coder)) {
        *n = 0;
        return "";
    }
    return found;
}

void coder_string_within(struct coder *coder, void *buffer, size_t *n, size_t max, size_t width)
{
    const void *found = coder_string(coder, buffer, n, max, width);
    if (coder->reads) {
        memcpy(buffer, found, *n);
    }
}

void *coder_string_owned(struct coder *coder, const void *bytes, size_t *n, size_t max,
                         size_t width)
{
    const void *found = coder_string(coder, bytes, n, max, width);
    if (!coder->reads) {
        return (void *)(uintptr_t)bytes;
    }
    char *copy = coder_is_sound(coder) ? malloc(*n + 1) : NULL;
    coder_require(coder, copy != NULL);
    if (copy != NULL) {
        *(char *)mempcpy(copy, found, *n) = '\0';
    }
    return copy;
}

void *coder_array(struct coder *coder, void *array, size_t *n, size_t max, size_t item_bytes,
                  size_t width)
{
    *n = coder_size(coder, *n, max, width);
    if (coder->reads) {
        array = calloc(*n + 1, item_bytes);
        coder_require(coder, array != NULL);
        *n = array != NULL ? *n : 0;
    }
    return array;
}
