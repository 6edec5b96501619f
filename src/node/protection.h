/* What protects a node: its certificates, its audit trail, and the rule that it listens beyond loopback only
 * with TLS. Main thread.
 *
 * The setting `insecure` lifts the rule. So does a data directory of an earlier release that was open to
 * other machines, until the node has once started safely. DIR/exposure remembers which kind it is. */
#ifndef TIERKV_NODE_PROTECTION_H
#define TIERKV_NODE_PROTECTION_H

#include "runtime/settings/config.h"

struct audit;
struct tls;

/* All zeros: closed. */
struct protection {
    struct tls *tls;     /* NULL: there is none */
    struct audit *audit; /* The same */
    bool was_open;       /* An earlier release was open to other machines, and this node still is */
    bool trusts_all; /* Until there are users, clients on other machines may do everything, too */
};

/* Before the data directory is opened. Both return 0, or -1 with a message. */
int protection_open(struct protection *protection, const struct config *config, char *error_text,
                    size_t error_text_size);
/* Once the data directory is opened, before it gets an identity. */
int protection_store(const struct protection *protection, const struct config *config,
                     char *error_text, size_t error_text_size);
void protection_close(struct protection *protection);

#endif
