/* Turns nested names into Java property names, as Spring does when it reads YAML: server.port,
 * hosts[0].name. No I/O. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_DOTTED_H
#define TIERKV_CLIENT_CLI_OVERLAYS_DOTTED_H

#include "document/flat/settings.h"

/* Fills the empty list `dotted` with the converted settings, sorted. Fails if two settings get the
 * same name. Free `dotted` even after a failure. */
bool dotted_make(const struct settings *settings, struct settings *dotted,
                 struct settings_format_error *ret_error);
/* Gives the settings of a .properties file the shapes with which dotted_make() leaves them as they
 * are: a slash is part of its name, and null or [1] is text. */
void dotted_protect(struct settings *settings);

#endif
