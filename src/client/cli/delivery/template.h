/* Templates with the fields {{key}} and {{key:-default}}. As in a shell, the default also replaces
 * an empty value. Blanks after {{ and before }} are ignored. Values are inserted verbatim, so a
 * field inside a value is not expanded. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_TEMPLATE_H
#define TIERKV_CLIENT_CLI_DELIVERY_TEMPLATE_H

#include "document/flat/settings.h"

/* Reads a template file into a string that the caller frees. On failure, prints the reason and
 * returns NULL. */
char *template_read(const char *path);
/* Fills in the template `text` from `settings`. `path` is only used in messages. Prints any error,
 * and returns an exit code: CLI_NO if a key is missing or a field is not closed. Free *ret_text
 * even after a failure. */
int template_fill(const char *path, const char *text, const struct settings *settings,
                  char **ret_text, size_t *ret_n);

#endif
