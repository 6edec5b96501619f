/* Templates with {{key}} and {{key:-default}}. As in a shell, the default also replaces an empty value. Blanks
 * inside the braces, at either end, do not count. Values are copied as they are, and never filled in again. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_TEMPLATE_H
#define TIERKV_CLIENT_CLI_DELIVERY_TEMPLATE_H

#include "base/syntax/settings.h"

/* From malloc. NULL: a failure, which is reported. */
char *template_read(const char *path);
/* `path` is for messages. Free *ret_text in any case. An exit code; failures are reported. CLI_NO: a key is
 * missing, or braces are not closed. */
int template_fill(const char *path, const char *text, const struct settings *settings,
                  char **ret_text, size_t *ret_n);

#endif
