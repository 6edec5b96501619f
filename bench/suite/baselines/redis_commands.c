/* Prints SET commands for `redis-cli --pipe`. They give Redis the same keys and JSON values that
 * the benchmark tiers_load writes to TierKV's engine. */
#include "suite/compare/documents.h"

#include <stdio.h>
#include <stdlib.h>

int main(int argc, char **argv)
{
    static char value[DOCUMENT_BYTES_MAX];
    char key[DOCUMENT_KEY_BYTES + 1];
    size_t bytes = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;

    if (bytes < DOCUMENT_BYTES_MIN || bytes > DOCUMENT_BYTES_MAX) {
        fputs("usage: redis_commands KEYS VALUE_BYTES\n", stderr);
        return 1;
    }
    for (uint64_t i = 0, keys = strtoull(argv[1], NULL, 10); i < keys; i++) {
        document_key(i, key);
        document_value(i, value, bytes);
        printf("*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%zu\r\n%.*s\r\n", DOCUMENT_KEY_BYTES, key, bytes,
               (int)bytes, value);
    }
    return fflush(stdout) == 0 && ferror(stdout) == 0 ? 0 : 1;
}
