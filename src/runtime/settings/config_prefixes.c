/* Decodes and escapes comma-separated lists of key prefixes, in which %XX stands for a byte. */
#include "runtime/settings/config_prefixes.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

size_t config_prefixes_count(const char *list)
{
    size_t n = *list != '\0';
    for (; *list != '\0'; list++) {
        n += *list == ',';
    }
    return n;
}

const char *config_prefix_next(const char **at, struct config_prefix *ret_prefix)
{
    const char *text = *at, *end = text + strcspn(text, ",");
    for (ret_prefix->len = 0; text < end; text++) {
        unsigned char byte = (unsigned char)*text;
        if (byte == '%') {
            if (!isxdigit((unsigned char)text[1]) || !isxdigit((unsigned char)text[2])) {
                return "has a % without two hexadecimal digits; write %25 for the sign itself";
            }
            byte = (unsigned char)strtoul((const char[]){text[1], text[2], '\0'}, NULL, 16);
            text += 2;
        }
        if (ret_prefix->len == CONFIG_PREFIX_BYTES_MAX) {
            return "is longer than a key can be: 2048 bytes";
        }
        ret_prefix->bytes[ret_prefix->len++] = byte;
    }
    *at = end + (*end == ',');
    return ret_prefix->len > 0 ? NULL : "is empty; write %2C for a comma within a prefix";
}

void config_prefix_quote(const char *item, FILE *out)
{
    for (const char *at = item; *at != '\0'; at++) {
        const unsigned char byte = (unsigned char)*at;
        if (byte == ',' || byte < ' ' || byte == 0x7f ||
            (byte == ' ' && (at == item || at[1] == '\0'))) {
            fprintf(out, "%%%02X", byte);
        } else {
            fputc(byte, out);
        }
    }
}
