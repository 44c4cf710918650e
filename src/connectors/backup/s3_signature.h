// AWS Signature Version 4 for S3, with the headers content-md5, host, x-amz-content-sha256 and x-amz-date signed.
// Debian 12's libcurl has its own, which neither sorts a query nor hashes an upload.
#ifndef SK_CONNECTORS_BACKUP_S3_SIGNATURE_H
#define SK_CONNECTORS_BACKUP_S3_SIGNATURE_H

#include "base/bytes.h"

typedef struct sk_s3_request {
    const char *method, *host;
    const char *path, *query; // encoded, and the query sorted by name
    const char *time;         // 20130524T000000Z
    const char *body_hash;    // SHA-256, in hex
    const char *region, *access_key, *secret_key;
    const char *body_md5; // in Base64; NULL: that header is not sent
} sk_s3_request;

void sk_s3_append_authorization(sk_buffer *out, const sk_s3_request *request); // the header's value

#endif
