/* The rarer cases of reading a field. */
#include "tierbench/trace/formats/values.h"

#include <strings.h>

bool number_parse_long(struct text text, uint64_t *ret_number)
{
    size_t i = text.length > 1 && text.bytes[0] == '+';
    uint64_t number = 0, eight;

    if (text.length == 0) {
        return false;
    }
    for (size_t n = (text.length - i - 1) % 8 + 1; i < text.length; i += n, n = 8) {
        if (!digits_parse(text.bytes + i, n, &eight) ||
            __builtin_mul_overflow(number, 100000000, &number) ||
            __builtin_add_overflow(number, eight, &number)) {
            return false;
        }
    }
    *ret_number = number;
    return true;
}

bool text_is_number(struct text text)
{
    uint64_t number;

    return number_parse_long(text, &number);
}

bool text_is(struct text text, const char *word)
{
    return text.length == strlen(word) && strncasecmp(text.bytes, word, text.length) == 0;
}

bool text_is_among(struct text text, const char *list)
{
    for (const char *blank; (blank = strchr(list, ' ')) != NULL; list = blank + 1) {
        if ((size_t)(blank - list) == text.length &&
            strncasecmp(text.bytes, list, text.length) == 0) {
            return true;
        }
    }
    return false;
}
