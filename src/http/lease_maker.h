/* The text of a lease tells its kind, and after a line break the user who made it. lease_rule.h says what
 * follows from both. */
#ifndef TIERKV_HTTP_LEASE_MAKER_H
#define TIERKV_HTTP_LEASE_MAKER_H

#include "front/caller.h"

#define LEASE_KIND_LOCK            "lock" /* It was made for a lock. A session has its JSON there */
#define LEASE_MAKER_KIND_BYTES_MAX 14
#define LEASE_MAKER_TEXT_BYTES     (LEASE_MAKER_KIND_BYTES_MAX + 1 + GRANTS_NAME_BYTES_MAX + 1)

struct lease_maker {
    size_t kind_len;  /* What the text has before the name */
    const char *name; /* Lies in the text */
    size_t name_len;  /* 0: its maker had no name */
};

/* The text of a new lease. `kind` has no line break. Returns ret_text. */
const char *lease_maker_sign(const struct caller *caller, const char *kind,
                             char ret_text[static LEASE_MAKER_TEXT_BYTES]);
struct lease_maker lease_maker_read(const char *text, size_t n);
/* Whether the caller has made the lease with this text. All callers without a name count as one. */
bool lease_maker_is(const struct caller *caller, const char *text, size_t n);
bool lease_is_of_lock(const char *text, size_t n);
bool lease_is_session(const char *text, size_t n);

#endif
