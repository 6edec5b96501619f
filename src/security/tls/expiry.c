/* Checks the validity period of certificates, and warns before they expire. */
#include "security/tls/expiry.h"

#include "runtime/log.h"

#include <time.h>

#define DAY_S      INT64_C(86400)
#define NOTICE_S   (30 * DAY_S)
#define DATE_BYTES 32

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

static const char *date_text(int64_t time_s, char ret_text[static DATE_BYTES])
{
    const time_t time = (time_t)time_s;
    struct tm parts = {0};
    gmtime_r(&time, &parts);
    strftime(ret_text, DATE_BYTES, "%Y-%m-%dT%H:%M:%SZ", &parts);
    return ret_text;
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
    char date[DATE_BYTES];
    if (now_s >= end_s(certificate)) {
        return tls_problem_set(problem, path, "the certificate expired at %s",
                               date_text(end_s(certificate), date));
    }
    if (now_s < begin_s(certificate)) {
        return tls_problem_set(problem, path,
                               "the certificate is not valid before %s; is this machine's clock "
                               "right?",
                               date_text(begin_s(certificate), date));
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
    char subject[256] = "", date[DATE_BYTES];
    X509_NAME_oneline(X509_get_subject_name(first), subject, sizeof(subject));
    log_warning(now_s >= end_s(first) ? "a certificate has expired" : "a certificate expires soon",
                LOG_TEXT("file", path), LOG_TEXT("subject", subject),
                LOG_TEXT("expires", date_text(end_s(first), date)),
                LOG_TEXT("advice", "replace the file; the node reads it without a restart"));
    return true;
}
