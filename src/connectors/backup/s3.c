// --to s3+tls://HOST/BUCKET[/FOLDER], with the bucket in the path. An object appears whole or not at all.
// A large one goes in parts, each of which is repeated by itself if the link breaks.
#include <inttypes.h>
#include <time.h>

#include "base/numbers.h"
#include "base/words.h"
#include "connectors/backup/s3_signature.h"
#include "connectors/backup/store.h"
#include "crypto/base64.h"
#include "crypto/md5.h"
#include "crypto/sha256_pieces.h"

enum { PATH_SIZE = 1024, PAGES_MAX = 100 };
enum { PART_SIZE_MIN = 5 * 1024 * 1024, PARTS_MAX = 10000 }; // "Amazon S3 multipart upload limits"

static bool is_word(const char *text)
{
    for (const char *at = text; *at; at++) {
        if (*at <= ' ' || *at > '~') return false;
    }
    return *text;
}

static bool has_tls(const sk_store *store)
{
    return strstr(store->kind->scheme, "+tls");
}

static bool check(sk_store *store)
{
    sk_connector *connector = store->connector;
    if (!store->region) store->region = "us-east-1";
    if (!store->path[1]) return sk_connector_refuse(connector, "--to is s3+tls://HOST/BUCKET[/FOLDER]");
    if (!store->access_key || !store->secret_key || !is_word(store->access_key) || !is_word(store->region))
        return sk_connector_refuse(connector,
                                   "S3 needs --credentials with access-key and secret-key, and may have region");
    if (store->cacert && !has_tls(store))
        return sk_connector_refuse(connector, "there is a cacert, so --to must begin with s3+tls://");
    return true;
}

// Takes the next <tag>text</tag> off `xml`. False: there is none.
static bool next_element(sk_slice *xml, const char *tag, sk_slice *text)
{
    char start[32];
    size_t size = (size_t)snprintf(start, sizeof start, "<%s>", tag);
    const uint8_t *at = xml->size ? memmem(xml->data, xml->size, start, size) : NULL;
    if (!at) return false;
    *xml = sk_text_after(*xml, (size_t)(at - xml->data) + size);
    const uint8_t *end = memchr(xml->data, '<', xml->size);
    *text = sk_slice_make(xml->data, end ? (size_t)(end - xml->data) : xml->size);
    return true;
}

static sk_slice element(const sk_store *store, const char *tag)
{
    sk_slice xml = sk_buffer_slice(&store->curl.answer), text;
    return next_element(&xml, tag, &text) ? text : sk_slice_text("");
}

static bool fail_with_answer(sk_store *store, const char *method)
{
    sk_slice code = element(store, "Code"), message = element(store, "Message");
    // If the server finds this machine's clock wrong, another machine may do better.
    sk_store_fail(store, sk_slice_equal_nocase(code, "RequestTimeTooSkewed"), "%s answers %s with %ld %.*s%s%.*s",
                  store->host, method, store->curl.status, (int)code.size, (const char *)code.data,
                  message.size ? ": " : "", (int)message.size, (const char *)message.data);
    store->is_transient = store->curl.status >= 500 || sk_slice_equal_nocase(code, "RequestTimeout");
    return false;
}

static size_t read_body(void *context, void *out, size_t size)
{
    sk_transfer *body = context;
    size_t count = body->upload ? fread(out, 1, (size_t)sk_min(size, body->to - body->from), body->upload) : 0;
    body->from += count;
    return count;
}

static void append_body_hash(sk_buffer *out, sk_transfer body)
{
    uint8_t hash[SK_SHA256_SIZE];
    if (body.upload) (void)fseeko(body.upload, (off_t)body.from, SEEK_SET);
    sk_sha256_pieces(read_body, &body, hash);
    sk_text_append_hex(out, hash, sizeof hash);
}

// A bucket with Object Lock takes no upload without this header. Returns its value.
static const char *write_md5_header(sk_buffer *out, sk_transfer body)
{
    static const char name[] = "Content-MD5: ";
    uint8_t hash[SK_MD5_SIZE];
    (void)fseeko(body.upload, (off_t)body.from, SEEK_SET);
    sk_md5_pieces(read_body, &body, hash);
    sk_buffer_append_text(out, name);
    sk_base64_encode(out, sk_slice_make(hash, sizeof hash));
    sk_buffer_append_byte(out, 0);
    return (const char *)out->data + strlen(name);
}

// True: the answer has the status `wanted`.
static bool request(sk_store *store, const char *method, const char *path, const char *query, sk_transfer *transfer,
                    long wanted)
{
    char time_text[32];
    time_t now = time(NULL);
    (void)strftime(time_text, sizeof time_text, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &(struct tm){0}));
    enum { URL, HOST, DATE, HASH, AUTHORIZATION, RANGE_OR_MD5, TEXTS };
    sk_buffer texts[TEXTS] = {0};
    sk_buffer_printf(&texts[URL], "%s://%s%s%s%s", has_tls(store) ? "https" : "http", store->host, path,
                     *query ? "?" : "", query);
    sk_buffer_printf(&texts[HOST], "Host: %s", store->host);
    sk_buffer_printf(&texts[DATE], "x-amz-date: %s", time_text);
    sk_buffer_append_text(&texts[HASH], "x-amz-content-sha256: ");
    size_t hash_at = texts[HASH].size;
    append_body_hash(&texts[HASH], *transfer);
    for (size_t i = 0; i < AUTHORIZATION; i++) sk_buffer_append_byte(&texts[i], 0);
    const char *md5 = !strcmp(method, "PUT") ? write_md5_header(&texts[RANGE_OR_MD5], *transfer) : NULL;
    sk_buffer_append_text(&texts[AUTHORIZATION], "Authorization: ");
    sk_s3_append_authorization(&texts[AUTHORIZATION],
                               &(sk_s3_request){method, store->host, path, query, time_text,
                                                (const char *)texts[HASH].data + hash_at, store->region,
                                                store->access_key, store->secret_key, md5});
    sk_buffer_append_byte(&texts[AUTHORIZATION], 0);
    if (wanted == 206)
        sk_buffer_printf(&texts[RANGE_OR_MD5], "Range: bytes=%" PRIu64 "-%" PRIu64 "%c", transfer->from,
                         transfer->to - 1, 0);
    const char *lines[TEXTS + 1] = {0};
    for (size_t i = 0; i < TEXTS; i++) lines[i] = (const char *)texts[i].data;
    transfer->lines = lines + HOST;
    transfer->lines_option = SK_CURL_HEADERS;
    bool answered = sk_store_open(store, lines[URL], &(sk_curl_login){.authorities = store->cacert}) &&
                    sk_curl_set_text(&store->curl, SK_CURL_METHOD, method) && sk_store_perform(store, transfer);
    transfer->lines = NULL;
    for (size_t i = 0; i < TEXTS; i++) sk_buffer_deinit(&texts[i]);
    // Some servers answer a DELETE with 200.
    return answered && (store->curl.status == wanted || store->curl.status == 200 || fail_with_answer(store, method));
}

// The object that is being stored.
typedef struct s3_object {
    sk_store *store;
    char path[PATH_SIZE];
    FILE *file;
    uint64_t size, part_size;
    sk_buffer upload; // "uploadId=...", terminated, once its parts may be sent
} s3_object;

static bool ask_with_retries(s3_object *object, const char *method, const char *query, sk_transfer *transfer,
                             long wanted)
{
    for (unsigned failures = 0; !request(object->store, method, object->path, query, transfer, wanted);) {
        if (!sk_store_tries_again(object->store, object->size, &failures)) return false;
    }
    return true;
}

static void append_encoded(sk_buffer *out, sk_slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        bool plain = (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (c && strchr("-_.~", c));
        sk_buffer_printf(out, plain ? "%c" : "%%%02X", c);
    }
}

// Returns what follows it in the store's path.
static const char *find_bucket(const sk_store *store, char bucket[PATH_SIZE])
{
    const char *folder = strchr(store->path + 1, '/') + 1;
    (void)snprintf(bucket, PATH_SIZE, "%.*s", (int)(folder - store->path - 1), store->path);
    return folder;
}

// ListObjectsV2. A page that is no listing, such as a login page, must not pass for an empty one.
static bool list(sk_store *store, const char *prefix, sk_buffer *names)
{
    char bucket[PATH_SIZE];
    const char *folder = find_bucket(store, bucket);
    sk_buffer query = {0};
    sk_slice last = {0};
    bool good = true, more = true;
    for (int page = 0; good && more; page++) {
        sk_buffer_clear(&query);
        sk_buffer_append_text(&query, "list-type=2&prefix=");
        append_encoded(&query, sk_slice_text(folder));
        sk_buffer_printf(&query, "%s%s", prefix, last.size ? "&start-after=" : "");
        append_encoded(&query, last);
        sk_buffer_append_byte(&query, 0);
        good = request(store, "GET", bucket, (const char *)query.data, &(sk_transfer){0}, 200);
        if (good && (!element(store, "IsTruncated").size || page == PAGES_MAX))
            good = sk_store_fail(store, false, "%s does not list its objects as S3 does", store->host);
        for (sk_slice xml = sk_buffer_slice(&store->curl.answer); good && next_element(&xml, "Key", &last);) {
            if (!sk_text_begins(last, sk_slice_text(folder))) continue;
            sk_buffer_append_slice(names, sk_text_after(last, strlen(folder)));
            sk_buffer_append_byte(names, '\n');
        }
        more = sk_slice_equal_nocase(element(store, "IsTruncated"), "true");
        if (!element(store, "Key").size) last = (sk_slice){0}; // it lay in the earlier answer
    }
    sk_buffer_deinit(&query);
    return good;
}

static bool remove_file(sk_store *store, const char *name)
{
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof path, "%s%s", store->path, name);
    return request(store, "DELETE", path, "", &(sk_transfer){0}, 204);
}

static bool get(sk_store *store, const char *name, uint64_t offset, size_t size, sk_buffer *out)
{
    enum { WHOLE = 200, PART = 206, BEYOND_END = 416 };
    const sk_curl *curl = &store->curl;
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof path, "%s%s", store->path, name);
    store->curl.status = 0;
    sk_transfer transfer = {.from = offset, .to = offset + size};
    bool good = request(store, "GET", path, "", &transfer, PART);
    // rclone sends the part with the status of a whole object, so Content-Range decides.
    if (curl->status == WHOLE && transfer.answer.range_from != offset)
        return sk_store_fail(store, false, "%s gives no part of an object", store->host);
    if (curl->status == WHOLE || curl->status == PART)
        sk_buffer_append_slice(out, sk_buffer_part(&curl->answer, 0, (size_t)sk_min(size, curl->answer.size)));
    return good || curl->status == BEYOND_END;
}

// ---- Uploads in parts ----

static const char *name_upload(sk_buffer *query, sk_slice id)
{
    sk_buffer_set(query, sk_slice_text("uploadId="));
    append_encoded(query, id);
    sk_buffer_append_byte(query, 0);
    return (const char *)query->data;
}

// The parts of an upload that nobody completes are in no list of objects, and are paid for.
static void sweep(sk_store *store, const char *prefix)
{
    char bucket[PATH_SIZE], path[2 * PATH_SIZE];
    sk_buffer ours = {0}, query = {0}, answer = {0};
    sk_buffer_printf(&ours, "%s%s", find_bucket(store, bucket), prefix);
    sk_buffer_append_text(&query, "prefix=");
    append_encoded(&query, sk_buffer_slice(&ours));
    sk_buffer_printf(&query, "&uploads=%c", 0);
    if (request(store, "GET", bucket, (const char *)query.data, &(sk_transfer){0}, 200))
        sk_buffer_set(&answer, sk_buffer_slice(&store->curl.answer));
    sk_slice keys = sk_buffer_slice(&answer), ids = keys, key, id;
    for (bool good = true; good && next_element(&keys, "Key", &key) && next_element(&ids, "UploadId", &id);) {
        if (!sk_text_begins(key, sk_buffer_slice(&ours)) || !sk_text_is_name(key, "/.-_~")) continue;
        (void)snprintf(path, sizeof path, "%s/%.*s", bucket, (int)key.size, (const char *)key.data);
        good = request(store, "DELETE", path, name_upload(&query, id), &(sk_transfer){0}, 204);
    }
    sk_buffer_deinit(&ours);
    sk_buffer_deinit(&query);
    sk_buffer_deinit(&answer);
}

// It may answer 200, and then give an error.
static bool complete(s3_object *object, sk_buffer *parts)
{
    sk_store *store = object->store;
    sk_transfer body = {.upload = fmemopen(parts->data, parts->size, "r"), .to = parts->size};
    if (!body.upload) return sk_store_fail(store, true, "no memory for the list of its parts");
    bool good = ask_with_retries(object, "POST", (const char *)object->upload.data, &body, 200);
    (void)fclose(body.upload);
    return good && (!element(store, "Code").size || fail_with_answer(store, "POST"));
}

static bool put_parts(s3_object *object)
{
    sk_store *store = object->store;
    if (!ask_with_retries(object, "POST", "uploads=", &(sk_transfer){.upload = object->file}, 200)) return false;
    if (!element(store, "UploadId").size)
        return sk_store_fail(store, false, "%s takes no upload in parts", store->host);
    const char *upload = name_upload(&object->upload, element(store, "UploadId"));
    sk_buffer parts = {0}, query = {0};
    sk_buffer_append_text(&parts, "<CompleteMultipartUpload>");
    bool good = true;
    for (uint64_t from = 0, number = 1; good && from < object->size; from += object->part_size, number++) {
        sk_transfer part = {.upload = object->file, .from = from, .to = sk_min(from + object->part_size, object->size)};
        sk_buffer_clear(&query);
        sk_buffer_printf(&query, "partNumber=%" PRIu64 "&%s%c", number, upload, 0);
        good = ask_with_retries(object, "PUT", (const char *)query.data, &part, 200);
        sk_buffer_printf(&parts, "<Part><PartNumber>%" PRIu64 "</PartNumber><ETag>%s</ETag></Part>", number,
                         part.answer.etag);
    }
    sk_buffer_append_text(&parts, "</CompleteMultipartUpload>");
    good = good && complete(object, &parts);
    sk_buffer_deinit(&parts);
    sk_buffer_deinit(&query);
    return good;
}

// ---- Objects ----

static bool read_back(s3_object *object)
{
    sk_store *store = object->store;
    for (uint64_t from = 0; from < object->size; from += object->part_size) {
        sk_transfer back = {
            .expected = object->file, .from = from, .to = sk_min(from + object->part_size, object->size)};
        if (!ask_with_retries(object, "GET", "", &back, object->size > object->part_size ? 206 : 200)) return false;
        if (back.differs) return sk_store_fail(store, false, "%s gives back other bytes than it was sent", store->host);
    }
    return true;
}

// An object that cannot be read back is deleted, or it would count as the last backup.
static bool put(sk_store *store, const char *name, FILE *file, uint64_t size)
{
    s3_object object = {.store = store, .file = file, .size = size, .part_size = size / PARTS_MAX + 1};
    if (object.part_size < PART_SIZE_MIN) object.part_size = PART_SIZE_MIN;
    (void)snprintf(object.path, sizeof object.path, "%s%s", store->path, name);
    bool sent = size > object.part_size
                    ? put_parts(&object)
                    : ask_with_retries(&object, "PUT", "", &(sk_transfer){.upload = file, .to = size}, 200);
    bool good = sent && read_back(&object), unreachable = store->unreachable;
    char why[sizeof store->why];
    memcpy(why, store->why, sizeof why);
    if (sent && !good) (void)remove_file(store, name);
    if (!sent && object.upload.size)
        (void)request(store, "DELETE", object.path, (const char *)object.upload.data, &(sk_transfer){0}, 204);
    sk_buffer_deinit(&object.upload);
    return good || sk_store_fail(store, unreachable, "%s", why);
}

#define S3(name)                                             \
    {.scheme = (name),                                       \
     .credentials = " access-key secret-key region cacert ", \
     .check = check,                                         \
     .list = list,                                           \
     .get = get,                                             \
     .put = put,                                             \
     .remove = remove_file,                                  \
     .sweep = sweep}

const sk_store_kind sk_store_s3 = S3("s3://"), sk_store_s3_tls = S3("s3+tls://");
