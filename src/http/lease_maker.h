/* The user who made a lease. Its name ends the lease's text, after a line break.
 *
 * The keys of a lease decide who may use it. A lease without keys may be about to get some, so it is its
 * maker's: a key of somebody else would keep the maker from renewing it. */
#ifndef TIERKV_HTTP_LEASE_MAKER_H
#define TIERKV_HTTP_LEASE_MAKER_H

#include "http/caller.h"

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
/* Whether another user has made it. */
bool lease_maker_is_other(const struct caller *caller, const char *text, size_t n);
/* Whether that user keeps the lease to itself while it has no keys. An administrator does not: it may hand the
 * id to a user, and no key takes the lease from it. */
bool lease_maker_excludes(struct loop *loop, const struct caller *caller, const char *text,
                          size_t n);

#endif
