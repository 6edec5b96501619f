/* Turns nested names into those of properties, as Spring reads YAML: server.port, hosts[0].name. No I/O. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_DOTTED_H
#define TIERKV_CLIENT_CLI_FORMATS_DOTTED_H

#include "base/syntax/settings.h"

/* Fills empty `dotted`, sorted. Free them in any case. It fails if two settings get the same name. */
bool dotted_make(const struct settings *settings, struct settings *dotted,
                 struct format_error *ret_error);
/* True: a name has a slash that would become a dot. The warning names the first such key. */
bool dotted_is_advised(const struct settings *settings, struct format_error *ret_warning);

#endif
