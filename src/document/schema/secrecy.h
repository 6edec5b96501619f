/* Says how far a secret rule reaches. The server and the command line share this code, and the
 * console follows it. No I/O; any thread may call.
 *
 * A key is secret if a secret rule matches one of its *names*:
 * - the key itself;
 * - for the candidate of a rollout, .rollout/KEY, also KEY;
 * - for a key in a further document of a file, such as shop/---2/db/password, also the key of the
 *   same field in the first document, shop/db/password.
 */
#ifndef TIERKV_DOCUMENT_SCHEMA_SECRECY_H
#define TIERKV_DOCUMENT_SCHEMA_SECRECY_H

#include "document/schema/marker.h"

#include <stddef.h>

/* A prefix of secrecy_any_prefix() is at most this much longer than the rule's. */
#define SECRECY_ADDED_BYTES_MAX (DOCUMENT_STAGE_BYTES + sizeof("---"))

/* A question about `n` bytes, which are valid only during the call. */
typedef bool secrecy_test(const void *context, const char *bytes, size_t n);

/* Whether `test` holds for a name of the key. Also true if memory runs out. */
bool secrecy_any_name(const char *key, size_t key_len, secrecy_test *test, const void *context);
/* Whether `test` holds for one of a few prefixes. These cover all keys that a rule for `prefix` can
 * make secret. Also true if memory runs out. */
bool secrecy_any_prefix(const char *prefix, size_t prefix_len, secrecy_test *test,
                        const void *context);

#endif
