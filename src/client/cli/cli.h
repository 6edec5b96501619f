/* Declarations that the whole tierkv command line shares: exit codes, options, verbs and printing.
 * A verb is a subcommand, such as `get`. */
#ifndef TIERKV_CLIENT_CLI_CLI_H
#define TIERKV_CLIENT_CLI_CLI_H

#include "client/cli/output_filter.h"
#include "tierkv/client.h"

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <time.h>

/* The exit codes: X(name, code, meaning). The numbers are part of the public interface. */
#define CLI_EXITS(X)                                                                               \
    X(CLI_OK, 0, "done")                                                                           \
    X(CLI_NO, 1, "no such key, member or user; a condition does not hold; diff found differences") \
    X(CLI_USAGE, 2, "the command line is wrong")                                                   \
    X(CLI_UNAVAILABLE, 3, "no server answered, or the cluster cannot serve now")                   \
    X(CLI_REFUSED, 4, "the server refused the request")                                            \
    X(CLI_OUTCOME_UNKNOWN, 5, "the write may or may not have happened")                            \
    X(CLI_FAILED, 6, "another failure, such as an I/O error, a TLS error or a malformed response")

enum cli_exit {
#define X(name, code, meaning) name = code,
    CLI_EXITS(X)
#undef X
};

#define CLI_ENDPOINTS_DEFAULT "127.0.0.1:8091"

#define CLI_ITEMS_MAX 64

/* One occurrence of an option that has no field of its own, such as those of `tierkv user`, `role`,
 * `rule` and `exec`. Some of these options may be repeated, and their order matters. */
struct cli_item {
    const char *option; /* Name of the option, without "--" */
    const char *text;   /* The option's argument; "" if it takes none */
};

/* The connection, and the options that unrelated verbs share. Numbers are 0 unless they are given.
 */
struct cli {
    const char *endpoints, *format, *to, *author;
    /* The texts of --revision and --before, which may be times (when.h). The numbers `revision` and
     * `before` are set from them before the verb runs. */
    const char *revision_text, *before_text;
    uint64_t timeout_ms, before, limit, revision, ttl_ms;
    bool json, help, version, force, keys, prefix, wait, follow, delete;
    bool dry_run, allow_empty, show_secrets;
    /* Three command-line flags:
     * - --keep-ttl: an import changes no key's expiry.
     * - --include-transient: an import or undo also changes keys with a lease, a lock or a TTL
     *   (see transient.h). backup --revision saves keys whose lease has ended as permanent keys.
     * - --need-write: a dry run fails if the user may not write. */
    bool keep_ttl, include_transient, need_write;
    struct cli_item items[CLI_ITEMS_MAX];
    size_t n_items;
    /* When a file is compared with the stored keys (input_compare()), also report keys whose only
     * change is that they lose their TTL. */
    bool compares_ttls;
    bool is_patient;    /* Lists wait for a busy cluster: see patience.h */
    bool was_unchecked; /* The cluster's access control was off before this command */
    enum tierkv_level level;
    /* The TLS files and credentials from the command line. identity_read() later adds those from
     * other sources, such as `token_file` and `password_file`. */
    struct tierkv_security security;
    const char *token_file, *password_file;
    /* Owns the password or token that was read from a file or the terminal. `security` points to
     * it. */
    char *secret;
    struct tierkv_client *client;
    /* The cluster's rules (formats, schemas and quotas for key prefixes), cached after the first
     * request for them. See rules/rulebook.h. */
    struct json_t *rules;
    struct rule_index *rule_index;
    bool has_asked_rules;
    struct json_t *self; /* The cached response of /whoami. See own_rights.h */
};

/* The options of one verb, or of a few related ones. options.c sets them before the verb runs. */
extern struct cli_key_options { /* Options of get, put and patch */
    const char *pointer, *if_revision;
    uint64_t lease;
} cli_key_options;
extern struct cli_list_options { /* Options of list and export */
    const char *delimiter, *start;
    bool details, counts;
} cli_list_options;
extern struct cli_watch_options {
    const char *exec, *after;
    bool initial;
} cli_watch_options;
extern struct cli_lock_options {
    uint64_t wait_ms;
} cli_lock_options;
extern struct cli_backup_options {
    uint64_t keep;
    bool check, history, no_history, skip_damaged;
} cli_backup_options;
extern struct cli_node_options { /* Options of tiers, top and defragment */
    const char *node;
    bool cluster;
} cli_node_options;
extern struct cli_certificates_options {
    const char *folder;
    uint64_t days;
    bool renew;
} cli_certificates_options;
extern struct cli_import_options { /* Options of import and diff with files */
    const char *into;
    bool in_steps;
} cli_import_options;
extern struct cli_copy_options { /* Options of import and export between running stores */
    const char *from_etcd, *from_consul, *to_etcd, *only, *revisions;
    const char *etcd_user, *etcd_password_file;
    bool skip, abort, overwrite, source_gone, no_raise, allow_open, keys_only, replace_transient;
} cli_copy_options;
extern struct cli_delivery_options { /* Options of sync, render and exec */
    const char *template, *check_command, *reload, *cache, *mode, *signal;
    uint64_t settle_ms;
} cli_delivery_options;

struct cli_verb {
    const char *name;
    const char *arguments; /* Synopsis of the arguments, shown in the help */
    const char *help;
    int n_least, n_most; /* Minimum and maximum number of arguments */
    int (*run)(struct cli *cli, char **arguments, int n);
    const char *details; /* Text that the verb's --help prints after the options; may be NULL */
    /* The arguments include another command line, so option parsing stops at the first argument. */
    bool has_command;
    /* No connection (cli->client) is opened before `run` is called, because the verb needs none, or
     * opens its own. */
    bool is_local;
    /* The possible first arguments, separated by spaces, for shell completion. May be NULL. */
    const char *actions;
    /* If not NULL, this verb begins a group with this heading in the help. */
    const char *heading;
};
/* The table of all verbs. It ends with an entry whose name is NULL. Internal verbs come last, and
 * their `help` is NULL. */
extern const struct cli_verb cli_verbs[];
/* Returns the verb with this name, or NULL. */
const struct cli_verb *cli_verb_find(const char *name);

/* The exit code for a TIERKV_ code. */
int cli_exit_of(int error);
/* Prints the message for a TIERKV_ code and the client's error text on standard error. Returns the
 * matching exit code. For 0 it prints nothing, and returns CLI_OK. */
int cli_report(const struct cli *cli, int error);
/* Prints "tierkv: ", the message and a newline on standard error. Returns the exit code `code`. */
__attribute__((format(printf, 2, 3))) int cli_fail(int code, const char *format, ...);
/* Prints `path` and the message for errno on standard error. Returns CLI_FAILED. */
int cli_report_errno(const char *path);

int cli_run_auth(struct cli *cli, char **arguments, int n);
int cli_run_backup(struct cli *cli, char **arguments, int n);
int cli_run_certificates(struct cli *cli, char **arguments, int n);
int cli_run_check(struct cli *cli, char **arguments, int n);
int cli_run_defragment(struct cli *cli, char **arguments, int n);
int cli_run_delete(struct cli *cli, char **arguments, int n);
int cli_run_erase(struct cli *cli, char **arguments, int n);
int cli_run_diff(struct cli *cli, char **arguments, int n);
int cli_run_edit(struct cli *cli, char **arguments, int n);
int cli_run_exec(struct cli *cli, char **arguments, int n);
int cli_run_export(struct cli *cli, char **arguments, int n);
int cli_run_get(struct cli *cli, char **arguments, int n);
int cli_run_health(struct cli *cli, char **arguments, int n);
int cli_run_history(struct cli *cli, char **arguments, int n);
int cli_run_import(struct cli *cli, char **arguments, int n);
int cli_run_issuer(struct cli *cli, char **arguments, int n);
int cli_run_lease(struct cli *cli, char **arguments, int n);
int cli_run_list(struct cli *cli, char **arguments, int n);
int cli_run_lock(struct cli *cli, char **arguments, int n);
int cli_run_login(struct cli *cli, char **arguments, int n);
int cli_run_logout(struct cli *cli, char **arguments, int n);
int cli_run_members(struct cli *cli, char **arguments, int n);
int cli_run_patch(struct cli *cli, char **arguments, int n);
int cli_run_put(struct cli *cli, char **arguments, int n);
int cli_run_render(struct cli *cli, char **arguments, int n);
int cli_run_role(struct cli *cli, char **arguments, int n);
int cli_run_revert(struct cli *cli, char **arguments, int n);
int cli_run_rollback(struct cli *cli, char **arguments, int n);
int cli_run_rollout(struct cli *cli, char **arguments, int n);
int cli_run_rule(struct cli *cli, char **arguments, int n);
int cli_run_status(struct cli *cli, char **arguments, int n);
int cli_run_sync(struct cli *cli, char **arguments, int n);
int cli_run_tiers(struct cli *cli, char **arguments, int n);
int cli_run_top(struct cli *cli, char **arguments, int n);
int cli_run_txn(struct cli *cli, char **arguments, int n);
int cli_run_user(struct cli *cli, char **arguments, int n);
int cli_run_watch(struct cli *cli, char **arguments, int n);
int cli_run_whoami(struct cli *cli, char **arguments, int n);
int cli_run_complete(struct cli *cli, char **arguments, int n);

/* Returns a copy of the prefix, with a slash added unless it is empty or ends with punctuation. So
 * "app" does not match "apple/". The caller must free() the result. Returns NULL if out of memory.
 */
char *cli_folder(const char *prefix);
/* Returns `before` followed by the `n` bytes and a NUL, or NULL if out of memory. The caller frees
 * the result. */
char *cli_joined(const char *before, size_t before_len, const char *bytes, size_t n);
/* Likewise, with nothing before the bytes. */
char *cli_copied(const char *bytes, size_t n);

/* Returns the value of an environment variable, or `otherwise` if it is unset or empty. */
const char *cli_variable(const char *name, const char *otherwise);
/* Prints "out of memory" on standard error. Returns CLI_FAILED. */
int cli_no_memory(void);

/* Returns the time of a clock, such as CLOCK_MONOTONIC or CLOCK_REALTIME, in milliseconds. */
uint64_t cli_now_ms(clockid_t clock);

/* Printing. The functions of type int return an exit code, and report write errors of standard
 * output. */

/* Flushes standard output, and reports any write error. */
int cli_print_finish(void);

/* Prints a value like cli_print_bytes(), or with --json as {"key":…,"value":…,"mod_revision":N}. A
 * key or value that is not UTF-8 is then printed as key_base64 or value_base64. */
int cli_print_value(const struct cli *cli, const char *key, const void *value, size_t value_len,
                    uint64_t mod_revision);
/* Prints the bytes unchanged. On a terminal, control characters are escaped (see output_filter.h),
 * and the output ends with a newline. */
int cli_print_bytes(const void *bytes, size_t length);
/* Returns the width of the terminal in columns. Returns SIZE_MAX if standard output is not a
 * terminal, so that nothing is truncated. */
size_t cli_columns(void);
/* Prints a value on one line, truncated to `columns`, without a newline. Control characters are
 * escaped. */
void cli_print_line(const void *value, size_t n, size_t columns);
void cli_write_line(FILE *out, const void *value, size_t n, size_t columns);
/* The same line as an argument of a message. It has room for any key, and for as much as a message
 * on standard error may have. It is empty if out of memory. */
struct cli_line {
    char text[16 << 10];
};
struct cli_line cli_line(const void *value, size_t n, size_t columns);
/* The same for a whole string. */
struct cli_line cli_line_of(const char *text);
/* A number of bytes as readable text, such as "1.5 MiB". */
struct cli_size {
    char text[32];
};
struct cli_size cli_size(uint64_t bytes);
/* Prints "revision N", or {"revision":N} if `json` is set. */
int cli_print_revision(uint64_t revision, bool json);
/* Prints a tree as compact JSON, and releases it. NULL means that memory ran out. */
int cli_print_json_new(struct json_t *json);
/* Prints a JSON text without reformatting it. */
int cli_print_text(const char *text);
/* Prints a JSON object as aligned lines of the form "path.to.name value". */
int cli_print_properties(struct json_t *root);
/* Prints a JSON array as a table, with one row for each object in it. */
int cli_print_table(const struct json_t *rows);
/* Prints a node's JSON response, and frees it. With --json it is printed as it is. Otherwise its
 * array `table` becomes a table, or if that is NULL, its members become aligned lines. */
int cli_print_response(const struct cli *cli, char *response, const char *table);

#endif
