/* Joins the settings of several prefixes into those of one file, which may have several documents. No I/O. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_LAYERS_H
#define TIERKV_CLIENT_CLI_FORMATS_LAYERS_H

#include "client/cli/formats/formats.h"

/* Fills empty `joined`, sorted, from `n` sorted layers, of which later ones win. Free it in any case. `format` is
 * NULL for a template. Fails if dotted names collide, or if it is unclear which object a document changes. */
bool layers_merge(const struct settings *layers, size_t n, const struct format *format,
                  bool is_dotted, struct settings *joined, struct format_error *ret_error);
/* Whether merged YAML keeps two keys that may be one setting, such as maxSize and max-size. Names the first pair. */
bool layers_have_respelling(const struct settings *layers, size_t n, const struct format *format,
                            struct format_error *ret_warning);

#endif
