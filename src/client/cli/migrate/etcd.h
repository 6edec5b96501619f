/* A client that reads etcd's keys and changes for an import or export, by implementing struct
 * source. etcd.c sends requests, etcd_scan.c reads all keys page by page (a *scan*), and
 * etcd_watch.c follows changes. "The prefix" is the value of --prefix, which selects the keys to
 * copy. */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_ETCD_H
#define TIERKV_CLIENT_CLI_MIGRATE_ETCD_H

#include "client/cli/migrate/source.h"

#include <jansson.h>

struct etcd {
    struct source source;
    struct fetch *fetch; /* The connection for all requests except the watch */
    const char *endpoints;
    size_t api;       /* Index of the server's base path, such as /v3/, in `apis` of etcd.c */
    const char *user; /* The value of --etcd-user, or NULL */
    char *password;
    const char *password_file; /* The value of --etcd-password-file, or NULL */
    char token[4096];          /* The Authorization header line; empty if not logged in */
    uint64_t timeout_ms;

    /* If not NULL, etcd_ask() passes the elements of this list in a response to the reader. */
    const struct splitter_reader *reader;

    json_t *page;    /* The scan's current page: a parsed range response */
    size_t at;       /* Index of the next key in `page` */
    char *next;      /* The start key of the next page, in base64; NULL on the last page */
    char *range_end; /* The exclusive end of the prefix's key range, in base64 */
    unsigned limit;  /* Number of keys to request for the next page */
    /* Number of keys that the scan has yet to receive, counted down from the total in the first
     * page. */
    uint64_t n_left;
    struct tierkv_row row;

    struct fetch *watch;
    /* When the etcd server that serves the watch last sent data, or was last probed to see whether
     * it is alive. */
    uint64_t heard_ms;
    /* The watch's events that were read. The first `n_due` form the next result of etcd_follow(),
     * or its last one until it is called again. */
    struct tierkv_row *rows;
    size_t n_rows, n_due, rows_capacity;
    size_t rows_bytes;     /* The size of the keys and values of the events that are not due */
    bool is_amid_revision; /* Only a part of the events of a revision has been delivered */
};

/* Posts `body` to /v3/`path`, after logging in if needed, and parses the whole response. The caller
 * releases *ret_root with json_decref().
 *
 * If the response exceeds `bytes_max`, returns SOURCE_OK without setting *ret_root. A `bytes_max`
 * of 0 means no limit. */
enum source_status etcd_ask(struct etcd *etcd, const char *path, const char *body, size_t bytes_max,
                            json_t **ret_root);
/* Parses a response body. A streamed response, with one message on each line, becomes {"stream":
 * [messages]}. Returns NULL if the body is not JSON. With a `reader`, it works as splitter_load(). */
json_t *etcd_answer_load(const char *text, size_t n, const struct splitter_reader *reader);
/* Makes the client *twin use the same server and credentials as `model`. If *twin is NULL, creates
 * a client that supports only etcd_ask(), and that the caller frees with source_close(). Returns
 * false if out of memory. */
bool etcd_imitate(const struct etcd *model, struct etcd **twin);
/* Logs in to get a token. Does nothing if there is no user, or if a token is already known. */
enum source_status etcd_authenticate(struct etcd *etcd);
/* Starts a request on the connection `fetch`, without waiting for the response. `header` is an
 * additional header line, or NULL. */
enum source_status etcd_begin(struct etcd *etcd, struct fetch *fetch, const char *path,
                              const char *body, const char *header, uint64_t silence_ms);
/* Translates the error response `root` into a status, and stores the message in the source. May
 * discard an expired token, or switch `fetch` to the next endpoint. */
enum source_status etcd_judge(struct etcd *etcd, struct fetch *fetch, const json_t *root);
/* Remembers etcd's cluster id from the first response. Returns SOURCE_REFUSED if a later response
 * comes from another etcd cluster. */
enum source_status etcd_identify(struct etcd *etcd, const struct fetch *fetch,
                                 const json_t *answer);
/* Parses one of etcd's KeyValue objects into `row`. The caller frees the row with row_close(), even
 * after a failure. */
enum source_status etcd_row_read(struct etcd *etcd, const json_t *object, struct tierkv_row *row);

enum source_status etcd_scan(struct source *source);
enum source_status etcd_head_read(struct source *source);
enum source_status etcd_next(struct source *source, const struct tierkv_row **ret_row);
enum source_status etcd_follow(struct source *source, uint64_t wait_ms,
                               const struct tierkv_row **ret_rows, size_t *ret_n);
/* Ends the watch, and frees the events that it has read. */
void etcd_watch_stop(struct etcd *etcd);

#endif
