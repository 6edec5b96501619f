/* Whether a caller may carry out the steps of a form.
 *
 * This node tries them on its own catalog, and checks the right on each service that they concern. The
 * catalog may change before they are applied. So a last step lists these services, and the command is refused
 * if it then concerns another one. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_NAMING_ACCESS_CHECK_H
#define TIERKV_API_CONSUL_NAMING_ACCESS_CHECK_H

#include "api/consul/naming/form.h"
#include "security/services.h"

struct access_check {
    /* Set by the caller */
    const struct grants *grants;
    const struct client_identity *identity;
    const struct replica *replica;
    const char *agent; /* The client's node */
    /* After a refusal: where the identity lacks RIGHT_WRITE */
    struct scope lacking;
    char name[NAMING_ID_BYTES_MAX];
};

/* True: it may, and the form has got that last step. */
bool access_check_steps(struct access_check *access, const struct naming_catalog *catalog,
                        struct form *form);
/* For the session checks of a session: the first step that names a check which the identity may not read.
 * SIZE_MAX: none does. */
size_t access_check_session(const struct access_check *access, const struct naming_catalog *catalog,
                            const struct form *form);

#endif
