/* Checks the validity period of certificates, and warns before they expire. */
#include "security/tls/expiry.h"

#include "base/when.h"
#include "runtime/log.h"

#include <time.h>

#define DAY_S    INT64_C(86400)
#define NOTICE_S (30 * DAY_S)

static int64_t seconds_of(const ASN1_TIME *time)
{
    struct tm parts;
    return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

static int64_t begin_s(const X509 *certificate)
{
    return seconds_of(X509_get0_notBefore(certificate));
}

static int64_t end_s(const X509 *certificate)
{
    return seconds_of(X509_get0_notAfter(certificate));
}

static struct when_text date_of(int64_t time_s)
{
    return when_format(time_s > 0 ? (uint64_t)time_s * 1000 : 0, WHEN_UTC);
}

int64_t expiry_first_s(const STACK_OF(X509) * certificates)
{
    int64_t first_s = INT64_MAX;
    for (int i = 0; i < sk_X509_num(certificates); i++) {
        const int64_t time_s = end_s(sk_X509_value(certificates, i));
        first_s = time_s < first_s ? time_s : first_s;
    }
    return first_s;
}

int expiry_check(const X509 *certificate, const char *path, int64_t now_s,
                 struct tls_problem *problem)
{
    if (now_s >= end_s(certificate)) {
        return tls_problem_set(problem, path, "the certificate expired at %s",
                               date_of(end_s(certificate)).text);
    }
    if (now_s < begin_s(certificate)) {
        return tls_problem_set(problem, path,
                               "the certificate is not valid before %s; is this machine's clock "
                               "right?",
                               date_of(begin_s(certificate)).text);
    }
    return 0;
}

bool expiry_warn(const STACK_OF(X509) * certificates, const char *path, int64_t now_s)
{
    const X509 *first = NULL;
    for (int i = 0; i < sk_X509_num(certificates); i++) {
        const X509 *certificate = sk_X509_value(certificates, i);
        const int64_t left_s = end_s(certificate) - now_s;
        if (left_s <= NOTICE_S && left_s <= (end_s(certificate) - begin_s(certificate)) / 3 &&
            (first == NULL || end_s(certificate) < end_s(first))) {
            first = certificate;
        }
    }
    if (first == NULL) {
        return false;
    }
    char subject[256] = "";
    X509_NAME_oneline(X509_get_subject_name(first), subject, sizeof(subject));
    log_warning(now_s >= end_s(first) ? "a certificate has expired" : "a certificate expires soon",
                LOG_TEXT("file", path), LOG_TEXT("subject", subject),
                LOG_TEXT("expires", date_of(end_s(first)).text),
                LOG_TEXT("advice", "replace the file; the node reads it without a restart"));
    return true;
}
