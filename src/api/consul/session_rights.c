/* See session_rights.h. */
#include "api/consul/session_rights.h"

#include "api/consul/entry.h"
#include "api/consul/session.h"

#include <string.h>

#define TEXT_BEGIN ",\"Name\":"
#define ALL_KEYS   scope_keys("", 0, "", 0)

bool session_text_is_one(const char *text, size_t n)
{
    return n >= strlen(TEXT_BEGIN) && memcmp(text, TEXT_BEGIN, strlen(TEXT_BEGIN)) == 0;
}

void session_owner_write(const struct client_identity *identity, struct text *owner)
{
    if (identity->name[0] != '\0') {
        text_add_string(owner, ",\"User\":");
        entry_write_key(owner, identity->name, strlen(identity->name));
    }
}

/* Without a user the text ends with a list of checks. */
bool session_is_owner(const struct text *owner, const char *text, size_t n)
{
    return owner->n == 0
               ? n == 0 || text[n - 1] != '"'
               : n >= owner->n && memcmp(text + n - owner->n, owner->bytes, owner->n) == 0;
}

bool session_is_master(const struct request *request)
{
    return caller_has(request->loop, request->caller, RIGHT_WRITE, ALL_KEYS);
}

static bool may(struct request *request, unsigned rights, struct scope scope)
{
    struct loop *loop = request->loop;
    const enum verdict verdict = caller_check(loop, request->caller, rights, scope);
    if (verdict != VERDICT_ALLOWED) {
        caller_refuse(request_take(request), loop, verdict, rights);
    }
    return verdict == VERDICT_ALLOWED;
}

/* A session without keys may be about to take some, so strangers must not end it. The keys of another kind of
 * lease are data, and no locks. */
bool session_may_end(struct request *request, const struct text *owner,
                     const struct replica_lease *lease)
{
    const bool is_session = session_text_is_one(lease->text, lease->text_len);
    const bool is_own = is_session && session_is_owner(owner, lease->text, lease->text_len);
    const unsigned rights = is_session ? SESSION_RIGHTS_TO_CHANGE : RIGHT_WRITE;
    if (lease->more_keys || (lease->n_keys == 0 && !is_own)) {
        return may(request, rights, ALL_KEYS);
    }
    for (size_t i = 0; i < lease->n_keys; i++) {
        if (!may(request, rights, scope_key(lease->keys[i].bytes, lease->keys[i].len))) {
            return false;
        }
    }
    return true;
}
