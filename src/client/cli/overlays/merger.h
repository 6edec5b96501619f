/* The state of one merge of layers, which layers.c shares with the search for partners (pairing.h). */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_MERGER_H
#define TIERKV_CLIENT_CLI_OVERLAYS_MERGER_H

#include "client/cli/overlays/document_index.h"
#include "client/cli/overlays/documents.h"
#include "client/cli/overlays/overlay.h"

enum merger_pairing { MERGER_BY_NUMBER, MERGER_BY_CONDITION, MERGER_BY_OBJECT };

struct merger {
    struct documents result;
    enum merger_pairing pairing;
    enum overlay_kind kind;
    bool is_dotted;
    bool has_objects; /* The layers are Kubernetes objects */
    /* The documents of the result that may be partners: Spring's by their conditions, and objects by
     * their identities. */
    struct document_index partners;
    unsigned listed_sets; /* A bit for each set of identifying fields that `partners` has */
    /* For Spring: the documents of the result by their normalized names, and by their directives. */
    struct document_index properties, directives;
    struct settings_format_error *error;
};

#endif
