/* Where this system keeps its CA certificates. A bundled libcurl knows only the place of the system that built it. */
#ifndef TIERKV_BASE_AUTHORITIES_H
#define TIERKV_BASE_AUTHORITIES_H

/* The paths stay valid until the environment changes. NULL: there is none. */
struct authorities {
    const char *file;   /* Certificates in the format PEM */
    const char *folder; /* Certificates under their hashes, as from `openssl rehash` */
};

/* SSL_CERT_FILE and SSL_CERT_DIR name them, unless empty. Else the file is the first that exists of `preferred` and
 * the usual places. `preferred` is NULL or a static string. Any thread may call; once a file was found, no call looks
 * at the disk. */
struct authorities authorities_of_system(const char *preferred);

#endif
