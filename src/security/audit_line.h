/* One event of the audit trail, as a struct and as a line of JSON. These functions do no I/O. */
#ifndef TIERKV_SECURITY_AUDIT_LINE_H
#define TIERKV_SECURITY_AUDIT_LINE_H

#include "security/audit.h"

#define AUDIT_TEXTS_MAX 5
/* An audit_text with this name is a JSON object, whose members are merged into the line. */
#define AUDIT_MEMBERS ""

struct audit_text {
    const char *name; /* The field's name, a literal. NULL ends the array */
    const void *bytes;
    size_t n; /* Length of `bytes`. An empty field is omitted */
};

struct audit_event {
    const char *event; /* The event's name, a literal */
    uint64_t time_ms;
    bool has_source;
    struct source source;
    /* The applied command that the event records; its index is 0 for other events. */
    struct audit_change change;
    uint64_t lease, count; /* Each is omitted from the line if it is 0 */
    struct audit_text texts[AUDIT_TEXTS_MAX];
};

/* Formats an event, without a newline. The caller frees the result. Returns NULL if memory runs
 * out. */
char *audit_line_write(const struct audit_event *event);
/* Parses the id of the applied command that a line records. Returns false if the line has no such
 * id. */
bool audit_line_read(const char *line, size_t n, struct audit_change *ret_change);

#endif
