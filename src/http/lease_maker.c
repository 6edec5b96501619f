/* See lease_maker.h. */
#include "http/lease_maker.h"

#include <stdio.h>
#include <string.h>

const char *lease_maker_sign(const struct caller *caller, const char *kind,
                             char ret_text[static LEASE_MAKER_TEXT_BYTES])
{
    const char *name = caller->identity.name;
    snprintf(ret_text, LEASE_MAKER_TEXT_BYTES, "%.*s%s%s", LEASE_MAKER_KIND_BYTES_MAX, kind,
             *name != '\0' ? "\n" : "", name);
    return ret_text;
}

struct lease_maker lease_maker_read(const char *text, size_t n)
{
    const char *end = n > 0 ? memchr(text, '\n', n) : NULL;
    if (end == NULL) {
        return (struct lease_maker){.kind_len = n, .name = ""};
    }
    const size_t kind_len = (size_t)(end - text);
    return (struct lease_maker){
        .kind_len = kind_len, .name = end + 1, .name_len = n - kind_len - 1};
}

bool lease_maker_is(const struct caller *caller, const char *text, size_t n)
{
    const struct lease_maker maker = lease_maker_read(text, n);
    return maker.name_len == strlen(caller->identity.name) &&
           memcmp(maker.name, caller->identity.name, maker.name_len) == 0;
}

bool lease_is_of_lock(const char *text, size_t n)
{
    return h2o_memis(text, lease_maker_read(text, n).kind_len, H2O_STRLIT(LEASE_KIND_LOCK));
}

/* Its JSON goes on where the id ends. */
bool lease_is_session(const char *text, size_t n)
{
    return n > 0 && *text == ',';
}
