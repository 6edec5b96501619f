/* Makes authorities and certificates in a folder: NAME.pem and NAME.key. Fails the test if it cannot.
 *
 * A foreign certificate is one of a second authority: certificates_authority(folder, "foreign"). */
#ifndef TIERKV_TESTS_CERTIFICATES_H
#define TIERKV_TESTS_CERTIFICATES_H

#define CERTIFICATES_PATH_BYTES 700

struct certificate_files {
    char certificate[CERTIFICATES_PATH_BYTES], key[CERTIFICATES_PATH_BYTES];
};

enum certificate_kind { CERTIFICATE_CLIENT, CERTIFICATE_NODE, CERTIFICATE_AUTHORITY };

/* All but the name may be left out. */
struct certificate_options {
    enum certificate_kind kind;
    const char *name;      /* The common name */
    const char *file;      /* Without its ending; by default the name */
    const char *authority; /* The file of the signer; by default "ca". An authority signs itself */
    /* As OpenSSL writes them: "DNS:a,URI:b". A node has NAME.node.tierkv, localhost and 127.0.0.1 */
    const char *alternatives;
    const char *usages;   /* A node has "serverAuth,clientAuth", a client "clientAuth" */
    const char *key_type; /* "EC" by default, "RSA", "RSA1024" or "ED25519" */
    long from_s,
        until_s; /* From now. By default a month ago (with until_s: an hour), and in a year. Expired: until_s = -60 */
};

struct certificate_files certificates_make(const char *folder, struct certificate_options options);
struct certificate_files certificates_authority(const char *folder, const char *name);
/* These two are signed by the authority "ca". */
struct certificate_files certificates_node(const char *folder, const char *name);
struct certificate_files certificates_client(const char *folder, const char *name);
/* The paths alone. */
struct certificate_files certificates_files(const char *folder, const char *file);

/* Appends a list to AUTHORITY.pem that revokes the certificate in FILE.pem. */
void certificates_revoke(const char *folder, const char *authority, const char *file);
/* The same with the list's dates, in seconds from now. */
void certificates_revoke_at(const char *folder, const char *authority, const char *file,
                            long from_s, long until_s);

#endif
