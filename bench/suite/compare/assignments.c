/* Reads the arguments NAME=NUMBER of a benchmark's command line (assignments.h). */
#include "suite/compare/assignments.h"

#include <stdlib.h>
#include <string.h>

uint64_t assignments_take(char **words, const char *name, uint64_t otherwise)
{
    const size_t name_len = strlen(name);
    uint64_t number = otherwise;
    char **kept = words;

    for (char **word = words; *word != NULL; word++) {
        if (strncmp(*word, name, name_len) == 0 && (*word)[name_len] == '=') {
            number = strtoull(*word + name_len + 1, NULL, 10);
        } else {
            *kept++ = *word;
        }
    }
    *kept = NULL;
    return number;
}
