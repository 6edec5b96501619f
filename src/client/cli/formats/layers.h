/* Merges the settings of several prefixes ("layers") into the settings of one file, which may have
 * several YAML or .properties documents. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_LAYERS_H
#define TIERKV_CLIENT_CLI_FORMATS_LAYERS_H

#include "client/cli/formats/formats.h"

/* Merges `n` sorted layers into the empty list `joined`, which ends up sorted. Later layers win.
 * `format` is the output file's format, or NULL if the settings will fill a template. `is_dotted`
 * turns names like a/b into a.b, and needs the format .properties. Prints a warning, once, if the
 * result has more documents than any layer, or if kustomize or Spring would give another one.
 *
 * Fails if two names become equal in that way. Also fails if the YAML documents are Kubernetes
 * objects, and it is unclear which of them a later layer's document overrides. Free `joined` even
 * after a failure.
 */
bool layers_merge(const struct settings *layers, size_t n, const struct format *format,
                  bool is_dotted, struct settings *joined, struct settings_format_error *ret_error);
/* Warns, once, if merging the layers key by key loses one of Spring's imports, included profiles or
 * conditions. layers_merge() calls it whenever it merges that way. */
void layers_warn_of_flat_merge(const struct settings *layers, size_t n);
/* Whether the merged YAML would keep two keys that may mean one setting, such as maxSize and
 * max-size. If so, *ret_warning names the first such pair. */
bool layers_have_respelling(const struct settings *layers, size_t n, const struct format *format,
                            struct settings_format_error *ret_warning);

#endif
