/* Converts text to lower case, so that a search can ignore case. A letter keeps its length, so an
 * offset in the converted text is also one in the original. Uses no locale, so all nodes agree. */
#ifndef TIERS_READER_LETTER_CASE_H
#define TIERS_READER_LETTER_CASE_H

#include <stddef.h>

/* Copies `n` bytes, with the ASCII letters in lower case. */
void letter_case_lower_ascii(unsigned char *to, const unsigned char *from, size_t n);

/* Whether the bytes are valid UTF-8 with a character beyond ASCII. Other search texts must match
 * such characters byte for byte, or cannot match them at all. */
bool letter_case_is_beyond_ascii(const unsigned char *bytes, size_t n);

/* Converts the accented Latin, the Greek, Cyrillic and Armenian letters of UTF-8 in place. All other
 * bytes stay, including those of a letter that is cut off at either end. */
void letter_case_lower_beyond_ascii(unsigned char *bytes, size_t n);

#endif
