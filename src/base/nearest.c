/* Finds the known name with the smallest edit distance to a misspelled name. See nearest.h. */
#include "base/nearest.h"

#include <ctype.h>
#include <stdint.h>

#define NAME_LENGTH_MAX 63

/* Copies a name in lower case, without dashes and underscores. Returns the length of the copy, or
 * SIZE_MAX if it would exceed NAME_LENGTH_MAX. */
static size_t letters_of(const char *name, char ret_letters[NAME_LENGTH_MAX + 1])
{
    size_t length = 0;
    for (; *name != '\0'; name++) {
        if (*name == '-' || *name == '_') {
            continue;
        }
        if (length == NAME_LENGTH_MAX) {
            return SIZE_MAX;
        }
        ret_letters[length++] = (char)tolower((unsigned char)*name);
    }
    ret_letters[length] = '\0';
    return length;
}

/* Returns the smallest number of insertions, deletions and replacements that turn one text into the
 * other. */
static size_t edit_distance(const char *a, const char *b, size_t b_length)
{
    size_t row[NAME_LENGTH_MAX + 1];
    for (size_t j = 0; j <= b_length; j++) {
        row[j] = j;
    }
    for (size_t i = 1; a[i - 1] != '\0'; i++) {
        size_t diagonal = row[0];
        row[0] = i;
        for (size_t j = 1; j <= b_length; j++) {
            size_t best = diagonal + (a[i - 1] != b[j - 1]);
            diagonal = row[j];
            best = row[j] + 1 < best ? row[j] + 1 : best;
            best = row[j - 1] + 1 < best ? row[j - 1] + 1 : best;
            row[j] = best;
        }
    }
    return row[b_length];
}

const char *nearest_name(const char *name, const char *const *names, size_t n)
{
    char wanted[NAME_LENGTH_MAX + 1], known[NAME_LENGTH_MAX + 1];
    const char *nearest = NULL;
    size_t least = 3;
    if (letters_of(name, wanted) == SIZE_MAX) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        size_t length = letters_of(names[i], known);
        if (length == SIZE_MAX) {
            continue;
        }
        size_t distance = edit_distance(wanted, known, length);
        /* Allow at most one edit for every three letters. Otherwise a short name would match almost
         * anything. */
        if (distance < least && distance * 3 <= length) {
            nearest = names[i];
            least = distance;
        }
    }
    return nearest;
}
