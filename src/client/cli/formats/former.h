/* The former entry points of this folder, for the callers that have not moved to the new ones. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_FORMER_H
#define TIERKV_CLIENT_CLI_FORMATS_FORMER_H

#define layers_merge(layers, n, format, is_dotted, joined, error)                                  \
    ((void)(is_dotted), layers_merge_as(layers, n, format, joined, error))
#define layers_have_respelling(layers, n, format, error) false
#define layers_warn_of_flat_merge(layers, n)             ((void)0)
#define dotted_is_advised(settings, error)               false
#define format_keeps_all(format, settings, error)        true

#endif
