/* Resolves a relative URI against a base URI, as in RFC 3986, section 5. See uri.h. */
#include "document/schema/uri.h"

#include "base/number.h"

#include <stdio.h>
#include <string.h>

/* Returns the length of the URI's scheme including the colon, or 0 if it has no scheme. */
static size_t scheme_length(const char *uri)
{
    const size_t n = strcspn(uri, ":/?#");
    return uri[n] == ':' ? n + 1 : 0;
}

static size_t path_offset(const char *uri)
{
    const size_t n = scheme_length(uri);
    return strncmp(uri + n, "//", 2) == 0 ? n + 2 + strcspn(uri + n + 2, "/?#") : n;
}

/* Returns how many leading bytes of `base` must be put before `reference` to resolve it. */
static size_t base_kept(const char *base, const char *reference)
{
    const size_t path = path_offset(base);
    size_t end = strcspn(base, "?");

    if (scheme_length(reference) > 0) {
        return 0;
    }
    switch (*reference) {
    case '\0':
    case '#':
        return strlen(base);
    case '?':
        return end;
    case '/':
        return reference[1] == '/' ? scheme_length(base) : path;
    default:
        while (end > path && base[end - 1] != '/') {
            end--;
        }
        return end;
    }
}

/* Resolves the segments "." and ".." of a path in place. A query or fragment stays unchanged. */
static void dots_remove(char *path)
{
    char *const first = path + (*path == '/');
    const char *in = first, *end = path + strcspn(path, "?#");
    char *out = first;

    while (in < end) {
        const size_t n = strcspn(in, "/?#"), with_slash = n + (in[n] == '/');
        if (n == 0 || n > 2 || strspn(in, ".") != n) {
            memmove(out, in, with_slash);
            out += with_slash;
        } else if (n == 2 && out > first) {
            do {
                out--;
            } while (out > first && out[-1] != '/');
        }
        in += with_slash;
    }
    memmove(out, end, strlen(end) + 1);
}

bool uri_resolve(const char *base, const char *reference, size_t n, char ret_uri[URI_BYTES])
{
    char own[URI_BYTES];

    if (n >= sizeof(own) || memchr(reference, '\0', n) != NULL) {
        return false;
    }
    memcpy(own, reference, n);
    own[n - (n > 0 && memchr(own, '#', n) == own + n - 1)] = '\0';
    const size_t kept = base_kept(base, own);
    const bool lacks_slash =
        kept > scheme_length(base) && kept == path_offset(base) && strchr("/?#", *own) == NULL;
    if (snprintf(ret_uri, URI_BYTES, "%.*s%s%s", (int)kept, base, lacks_slash ? "/" : "", own) >=
        URI_BYTES) {
        return false;
    }
    dots_remove(ret_uri + path_offset(ret_uri));
    return true;
}

size_t uri_unescape(char *text)
{
    size_t n = 0;

    for (const char *in = text; *in != '\0'; in++) {
        const int high = *in == '%' ? number_of_hex_digit(in[1]) : -1;
        const int low = high >= 0 ? number_of_hex_digit(in[2]) : -1;
        text[n++] = (char)(low >= 0 ? high * 16 + low : *in);
        in += low >= 0 ? 2 : 0;
    }
    text[n] = '\0';
    return n;
}
