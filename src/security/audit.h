/* The audit trail: a line of JSON for each change that a client has asked for, and for logins, refusals and
 * the requests of administrators. No line has a value, a password or a token.
 *
 * Every node writes all changes, as it applies them. The other lines stand only in the trail of the node that
 * was asked. A thread writes the file, so that nobody waits for it. If 16 MiB wait, further lines are lost;
 * a metric and a later line count them.
 *
 * Any thread may call these functions. In place of a struct audit they take NULL: there is no trail. */
#ifndef TIERKV_SECURITY_AUDIT_H
#define TIERKV_SECURITY_AUDIT_H

#include "runtime/source.h"
#include "state/command/codec.h"
#include "state/grants/authorize.h"

struct audit;

/* "-" is standard output. 0, or -1 with one sentence. */
int audit_open(const char *path, struct audit **ret_audit, char *error_text,
               size_t error_text_size);
/* Writes what waits, for a second at most. */
void audit_close(struct audit *audit);

/* A command that was applied. It is the `number`-th of the log entry with this index. Commands that a start
 * applies again are not written again. Raft loop only. */
struct audit_change {
    uint64_t cluster_id, index;
    uint32_t number;
    uint64_t revision; /* The store's, after the command */
};
void audit_change(struct audit *audit, const struct audit_change *change,
                  struct command_view command);

/* Beyond 100 refusals and wrong passwords in a second, the trail only counts them. */
void audit_refusal(struct audit *audit, const struct client_identity *identity,
                   const struct source *source, enum verdict verdict, unsigned rights,
                   const struct scope *scope);
/* `user` is empty if there is none of that name. */
void audit_login(struct audit *audit, const char *user, const struct source *source, bool right);
/* `path` has no query. */
void audit_request(struct audit *audit, const struct client_identity *identity,
                   const struct source *source, const char *method, size_t method_len,
                   const char *path, size_t path_len);

#endif
