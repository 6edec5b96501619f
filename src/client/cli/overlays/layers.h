/* Merges the settings of several prefixes ("layers") into the settings of one file, which may have
 * several YAML or .properties documents. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_LAYERS_H
#define TIERKV_CLIENT_CLI_OVERLAYS_LAYERS_H

#include "client/cli/overlays/overlay_format.h"

/* Merges `n` sorted layers into the empty list `joined`, which ends up sorted. Later layers win.
 * `format` is the output file's format, or NULL if the settings will fill a template. For
 * .properties, names like a/b become a.b.
 *
 * Fails if two names become equal in that way, or if the result would not mean what the layers
 * mean: if it hides a document, if Spring or kustomize would give another one, or if it is unclear
 * which Kubernetes object a document overrides. Free `joined` even after a failure.
 */
bool layers_merge_as(const struct settings *layers, size_t n, const struct overlay_format *format,
                     struct settings *joined, struct settings_format_error *ret_error);
/* Fails if environment variables cannot mean what the layers mean: if a layer has further
 * documents, or if an overlay drops one of Spring's imports, included profiles or conditions. */
bool layers_check_for_variables(const struct settings *layers, size_t n,
                                struct settings_format_error *ret_error);

#endif
