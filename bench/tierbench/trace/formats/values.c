/* The slow paths of parsing a field: long numbers, word comparisons, and names of operations. */
#include "tierbench/trace/formats/values.h"

#include <stdckdint.h>
#include <strings.h>

bool number_parse_long(struct text text, uint64_t *ret_number)
{
    size_t i = text.length > 1 && text.bytes[0] == '+';
    uint64_t number = 0, eight;

    if (text.length == 0) {
        return false;
    }
    for (size_t n = (text.length - i - 1) % 8 + 1; i < text.length; i += n, n = 8) {
        if (!digits_parse(text.bytes + i, n, &eight) || ckd_mul(&number, number, 100000000) ||
            ckd_add(&number, number, eight)) {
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

bool text_has(struct text text, const char *part)
{
    size_t length = strlen(part);

    for (size_t i = 0; i + length <= text.length; i++) {
        if (strncasecmp(text.bytes + i, part, length) == 0) {
            return true;
        }
    }
    return false;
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

char op_of_word(struct text text)
{
    /* Block traces may give SCSI opcodes in hexadecimal: 28, a8 and 88 are READ(10), READ(12) and
     * READ(16). 2a, aa and 8a are the matching WRITE commands. */
    if (text_is_among(text, "r read get gets gat gats get_lease mget head lookup load fetch select "
                            "hit miss ra rs rm rd 28 a8 88 0x28 0xa8 0x88 ")) {
        return 'r';
    }
    if (text_is_among(text, "w write put set set_lease add replace cas append prepend incr decr "
                            "touch setex mset post patch insert update store ws wm wr 2a aa 8a "
                            "0x2a 0xaa 0x8a ")) {
        return 'w';
    }
    return text_is_among(text, "d delete del remove erase unlink purge invalidate discard trim ")
               ? 'd'
               : 0;
}
