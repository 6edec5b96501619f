/* Resolves the references of $id and $ref (RFC 3986, section 5). Nothing is fetched. */
#ifndef TIERKV_DOCUMENT_SCHEMA_URI_H
#define TIERKV_DOCUMENT_SCHEMA_URI_H

#include <stddef.h>

#define URI_BYTES 1024

/* Resolves `reference` against `base`, which must have no fragment. An empty fragment is dropped.
 * Returns false if the result is too long, or the reference contains a NUL. */
bool uri_resolve(const char *base, const char *reference, size_t n, char ret_uri[URI_BYTES]);
/* Decodes %XX in place, and returns the new length. */
size_t uri_unescape(char *text);

#endif
