/* One event of the audit trail: as it waits in memory, and as a line of JSON. Pure except for memory. */
#ifndef TIERKV_SECURITY_AUDIT_LINE_H
#define TIERKV_SECURITY_AUDIT_LINE_H

#include "security/audit.h"

#define AUDIT_TEXTS_MAX 5
#define AUDIT_MEMBERS   "" /* As a name: the text is a JSON object, whose members go into the line */

struct audit_text {
    const char *name; /* Constant; NULL: there are no more */
    const void *bytes;
    size_t n; /* 0: it is left out */
};

struct audit_event {
    const char *event; /* Constant */
    uint64_t time_ms;
    bool has_source;
    struct source source;
    struct audit_change change; /* index 0: it is none */
    uint64_t lease, count;      /* 0: left out */
    struct audit_text texts[AUDIT_TEXTS_MAX];
};

/* From malloc, without a newline. NULL: out of memory. */
char *audit_line_write(const struct audit_event *event);
/* Which change a line tells of. False: none. */
bool audit_line_read(const char *line, size_t n, struct audit_change *ret_change);

#endif
