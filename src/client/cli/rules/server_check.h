/* Asks the server for the checks that the dry run of one transaction cannot make: whether the fields of
 * a document together fit its schema, and whether the steps of a change set together fit the quotas. */
#ifndef TIERKV_CLIENT_CLI_RULES_SERVER_CHECK_H
#define TIERKV_CLIENT_CLI_RULES_SERVER_CHECK_H

#include "base/text.h"
#include "client/cli/cli.h"
#include "document/schema/rule.h"

/* ---- The whole schema of one rule ---- */

struct server_check_schema {
    /* Set these fields, and zero the rest. */
    const struct document_rule *document_rule; /* With its compiled schema */
    const char *rule;                          /* Its name */
    const char *replaced; /* Stored keys with this prefix count as deleted; or NULL */
    bool takes_all; /* Each put with format flags is a field, even if the schema does not name it */
    bool is_typed;  /* The puts come from a file, and their types there must fit the schema */

    /* The verdict. `fault` explains any but SERVER_CHECK_FITS. */
    enum { SERVER_CHECK_FITS, SERVER_CHECK_BREAKS, SERVER_CHECK_UNCHECKED } verdict;
    struct document_fault fault;
    bool has_stored; /* The document has stored keys that stay */

    struct text body;
};

/* Adds a change to the check, unless it is a put of something other than a field. */
void server_check_schema_add(struct server_check_schema *check,
                             const struct tierkv_operation *change);
/* Sets the verdict on the document after the changes, and frees them. Without changes it fits. Returns
 * 0 or a TIERKV_ code, and prints nothing. */
int server_check_schema_finish(struct cli *cli, struct server_check_schema *check);

/* ---- The quotas ---- */

/* Initialise it with zeros. */
struct server_check_quotas {
    bool deletes_first; /* The steps fit only if their deletes come first */
    bool is_unchecked;  /* The user may not read the keys or the rules */
    int code;           /* The first failure, which is reported. Later changes are ignored */

    size_t n, bytes;  /* All changes of the current step */
    struct text body; /* Those under a quota */
    char *next;       /* The server's cursor, or NULL before the first step */
};

/* Adds a change to the current step, or begins the next step with it. The keys must ascend. */
void server_check_quotas_add(struct cli *cli, struct server_check_quotas *check,
                             const struct tierkv_operation *change);
/* Ends the current step, even if it is not full. */
void server_check_quotas_step(struct cli *cli, struct server_check_quotas *check);
/* Ends the last step. Returns an exit code, which is CLI_REFUSED if a quota would be exceeded. */
int server_check_quotas_finish(struct cli *cli, struct server_check_quotas *check);
/* Frees the check, and makes it begin anew. */
void server_check_quotas_clear(struct server_check_quotas *check);

#endif
