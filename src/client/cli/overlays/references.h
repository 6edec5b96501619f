/* Expands the references of .env values as a shell does: $NAME, ${NAME}, and ${NAME:-word} with the
 * operators -, + and ?. Nothing is executed. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_REFERENCES_H
#define TIERKV_CLIENT_CLI_OVERLAYS_REFERENCES_H

#include "document/flat/settings.h"

/* Replaces the references in the sorted `variables`, in the order of their places. A name means an
 * earlier variable, or else one of this process's environment, except for TIERKV_*.
 *
 * Fails if a reference has neither a value nor a default, if a value outgrows `value_bytes_max`, or
 * if all of them outgrow 64 MiB. The error quotes no value. */
bool references_expand(struct settings *variables, size_t value_bytes_max,
                       struct settings_format_error *ret_error);

#endif
