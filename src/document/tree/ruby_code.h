/* Finds Ruby code (ERB) in YAML. Ruby runs each *tag*, from <% to %>, before YAML sees the file. So
 * a tag must reach the hosts byte for byte, whatever YAML makes of it. No I/O. */
#ifndef TIERKV_DOCUMENT_TREE_RUBY_CODE_H
#define TIERKV_DOCUMENT_TREE_RUBY_CODE_H

#include "document/flat/syntax.h"

#include <yaml.h>

/* Whether a tag of the text contains one of `characters`. A NUL must follow the text, at once
 * or later. */
bool ruby_code_has_any(const char *text, size_t n, const char *characters);

/* Walks through a YAML text along with its parser. */
struct ruby_code_scan {
    const char *at;
    size_t index;    /* The number of characters before `at`, as libyaml's marks count them */
    const char *end; /* Behind the last %> of the text. No tag begins later */
    const char *text;
    size_t depth;        /* The open mappings and sequences */
    size_t anchor_depth; /* The depth inside the outermost of them that has an anchor, or 0 */
};

struct ruby_code_scan ruby_code_scan_begin(const char *text);
/* Takes each event of the parser in turn. Fails if the text up to the event's end has a tag that an
 * import would cut, change or drop, or whose output depends on a column that would change. */
bool ruby_code_check(struct ruby_code_scan *scan, const yaml_event_t *event,
                     struct settings_format_error *error);

#endif
