#include "base/new_name.h"

#include "base/utf8.h"

#include <string.h>

bool new_name_is_allowed(const char *name)
{
    for (const char *at = name; *at != '\0'; at++) {
        if (utf8_is_control((const unsigned char *)at)) {
            return false;
        }
    }
    const size_t n = strlen(name);
    if (n > 0 && (name[0] == ' ' || name[n - 1] == ' ')) {
        return false;
    }
    return strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}
