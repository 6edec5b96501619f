/* Reads PEM files, with a specific error message for each common mistake. */
#include "security/tls/pem.h"

#include "base/file.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_MIB_MAX 16
#define DER_SEQUENCE 0x30

int tls_problem_set(struct tls_problem *problem, const char *path, const char *format, ...)
{
    const int n = snprintf(problem->text, sizeof(problem->text), "%.600s: ", path);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(problem->text + n, sizeof(problem->text) - (size_t)n, format, arguments);
    va_end(arguments);
    ERR_clear_error();
    return -1;
}

/* Reads a whole file into a BIO whose memory OpenSSL wipes, since the file may hold a key. Returns
 * NULL on failure. */
static BIO *descriptor_read(int fd, const char *path, struct tls_problem *problem)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode)) {
        tls_problem_set(problem, path, "this is not a regular file");
        return NULL;
    }
    BIO *content = BIO_new(BIO_s_secmem());
    const char *cause = content == NULL ? strerror(ENOMEM) : NULL;
    char piece[4096];
    for (ssize_t n = 1; cause == NULL && n != 0;) {
        n = file_read(fd, piece, sizeof(piece), FILE_STREAM);
        if (n < 0 || (n > 0 && BIO_write(content, piece, (int)n) != n)) {
            cause = strerror(errno);
        } else if (BIO_ctrl_pending(content) > (size_t)FILE_MIB_MAX << 20) {
            cause = "the file has more than 16 MiB, the limit for certificates or a key. Name a "
                    "file with only these";
        }
    }
    OPENSSL_cleanse(piece, sizeof(piece));
    if (cause != NULL) {
        tls_problem_set(problem, path, "%s", cause);
        BIO_free(content);
        return NULL;
    }
    BIO_set_mem_eof_return(content, 0);
    return content;
}

/* Reads a file and checks that it is PEM. Returns NULL on failure. `tool` is the openssl subcommand
 * that the error message suggests for a DER file. */
static BIO *path_read(const char *path, const char *tool, struct tls_problem *problem)
{
    const int fd = file_open(AT_FDCWD, path, O_RDONLY | O_NONBLOCK, 0);
    if (fd < 0) {
        tls_problem_set(problem, path, "%s", strerror(errno));
        return NULL;
    }
    BIO *content = descriptor_read(fd, path, problem);
    close(fd);
    if (content == NULL) {
        return NULL;
    }
    char *bytes;
    const size_t n = (size_t)BIO_get_mem_data(content, &bytes);
    if (n == 0) {
        tls_problem_set(problem, path, "the file is empty");
    } else if (memmem(bytes, n, "-----BEGIN ", 11) != NULL) {
        return content;
    } else if (bytes[0] == DER_SEQUENCE) {
        tls_problem_set(problem, path,
                        "the file seems to be DER, not PEM; `openssl %s -inform DER -in FILE` "
                        "converts it",
                        tool);
    } else {
        tls_problem_set(problem, path, "the file is not PEM: no line begins with -----BEGIN");
    }
    BIO_free(content);
    return NULL;
}

/* The passphrase callback, which only notes that the key is encrypted. Without it OpenSSL would
 * prompt at the terminal. */
/* NOLINTNEXTLINE(readability-non-const-parameter): OpenSSL sets the type. */
static int passphrase_refuse(char *, int, int, void *asked)
{
    *(bool *)asked = true;
    return -1;
}

static bool block_add(struct pem_certificates *file, const char *kind, const unsigned char *bytes,
                      long n)
{
    if (strcmp(kind, PEM_STRING_X509) == 0 || strcmp(kind, PEM_STRING_X509_OLD) == 0 ||
        strcmp(kind, PEM_STRING_X509_TRUSTED) == 0) {
        X509 *certificate = d2i_X509_AUX(NULL, &bytes, n);
        if (certificate == NULL || sk_X509_push(file->certificates, certificate) <= 0) {
            X509_free(certificate);
            return false;
        }
    } else if (strcmp(kind, PEM_STRING_X509_CRL) == 0) {
        X509_CRL *list = d2i_X509_CRL(NULL, &bytes, n);
        if (list == NULL || sk_X509_CRL_push(file->revocations, list) <= 0) {
            X509_CRL_free(list);
            return false;
        }
    }
    return true;
}

/* Adds all certificates and revocation lists of a PEM file. Returns false if a block is damaged. */
static bool blocks_add(struct pem_certificates *file, BIO *content)
{
    for (bool added = true; added;) {
        char *kind, *head;
        unsigned char *bytes;
        long n;
        if (PEM_read_bio(content, &kind, &head, &bytes, &n) != 1) {
            return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
        }
        added = block_add(file, kind, bytes, n);
        OPENSSL_free(kind);
        OPENSSL_free(head);
        OPENSSL_clear_free(bytes, (size_t)n);
    }
    return false;
}

int pem_certificates_read(const char *path, struct pem_certificates *ret_file,
                          struct tls_problem *problem)
{
    *ret_file = (struct pem_certificates){sk_X509_new_null(), sk_X509_CRL_new_null()};
    BIO *content = path_read(path, "x509", problem);
    if (content == NULL) {
        return -1;
    }
    const bool whole = blocks_add(ret_file, content);
    BIO_free(content);
    ERR_clear_error();
    if (!whole) {
        return tls_problem_set(problem, path, "a block of the file is damaged or cut off");
    }
    if (sk_X509_num(ret_file->certificates) > 0) {
        return 0;
    }
    return tls_problem_set(problem, path, "the file has no certificate");
}

void pem_certificates_free(struct pem_certificates *file)
{
    sk_X509_pop_free(file->certificates, X509_free);
    sk_X509_CRL_pop_free(file->revocations, X509_CRL_free);
    *file = (struct pem_certificates){0};
}

int pem_key_read(const char *path, EVP_PKEY **ret_key, struct tls_problem *problem)
{
    BIO *content = path_read(path, "pkey", problem);
    if (content == NULL) {
        return -1;
    }
    bool asked = false;
    EVP_PKEY *key = PEM_read_bio_PrivateKey(content, NULL, passphrase_refuse, &asked);
    BIO_free(content);
    ERR_clear_error();
    if (key == NULL) {
        return tls_problem_set(problem, path, "%s",
                               asked ? "the key is encrypted; `openssl pkey -in FILE` prints it "
                                       "without a passphrase"
                                     : "the file has no private key, or a damaged one");
    }
    *ret_key = key;
    return 0;
}
