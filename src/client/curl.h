// libcurl, loaded at its first use, with a time-out that counts silence and not the length of a transfer.
//
//     sk_curl curl = {0};
//     if (!sk_curl_load(&curl, &why) || !sk_curl_open(&curl, &login)) ...
//     sk_curl_set_text(&curl, SK_CURL_URL, url);
//     enum sk_curl_result result = sk_curl_perform(&curl, 30 * SK_S);
//     sk_curl_close(&curl);
#ifndef SK_CLIENT_CURL_H
#define SK_CLIENT_CURL_H

#include "base/loader.h"
#include "base/time.h"
#include "client/progress.h"

#define SK_CURL_FUNCTIONS(F)                             \
    F(void *, curl_easy_init, (void))                    \
    F(void, curl_easy_cleanup, (void *))                 \
    F(void, curl_easy_reset, (void *))                   \
    F(int, curl_easy_setopt, (void *, int, ...))         \
    F(int, curl_easy_getinfo, (void *, int, ...))        \
    F(int, curl_easy_perform, (void *))                  \
    F(const char *, curl_easy_strerror, (int))           \
    F(void *, curl_slist_append, (void *, const char *)) \
    F(void, curl_slist_free_all, (void *))

// curl.h
enum {
    SK_CURL_NO_PROGRESS = 43,
    SK_CURL_BODY_SIZE = 60,
    SK_CURL_CONNECT_SECONDS = 78,
    SK_CURL_NO_SIGNAL = 99,
    SK_CURL_CONNECT_ONLY = 141,
    SK_CURL_WRITE_DATA = 10001,
    SK_CURL_URL = 10002,
    SK_CURL_ERROR_BUFFER = 10010,
    SK_CURL_BODY = 10015,
    SK_CURL_USER_AGENT = 10018,
    SK_CURL_HEADERS = 10023,
    SK_CURL_CERTIFICATE = 10025,
    SK_CURL_HEADER_DATA = 10029,
    SK_CURL_PROGRESS_DATA = 10057,
    SK_CURL_AUTHORITIES = 10065,
    SK_CURL_KEY = 10087,
    SK_CURL_AUTHORITY_FOLDER = 10097,
    SK_CURL_SOCKET_DATA = 10149,
    SK_CURL_USER = 10173,
    SK_CURL_PASSWORD = 10174,
    SK_CURL_WRITE_FUNCTION = 20011,
    SK_CURL_HEADER_FUNCTION = 20079,
    SK_CURL_SOCKET_FUNCTION = 20148,
    SK_CURL_PROGRESS_FUNCTION = 20219,
    SK_CURL_STATUS = 0x200002,
    SK_CURL_REQUEST_SIZE = 0x20000c,
    SK_CURL_ERROR_SIZE = 256,
    // For files: uploads and SFTP.
    SK_CURL_NO_BODY = 44,
    SK_CURL_UPLOAD = 46,
    SK_CURL_NAMES_ONLY = 48,
    SK_CURL_SSH_METHODS = 151,
    SK_CURL_FILE_MODE = 159,
    SK_CURL_RANGE = 10007,
    SK_CURL_READ_DATA = 10009,
    SK_CURL_KEY_PASSWORD = 10026,
    SK_CURL_COMMANDS = 10028,
    SK_CURL_METHOD = 10036,
    SK_CURL_SSH_KEY = 10153,
    SK_CURL_SSH_KNOWN_HOSTS = 10183,
    SK_CURL_SEEK_DATA = 10168,
    SK_CURL_READ_FUNCTION = 20012,
    SK_CURL_SEEK_FUNCTION = 20167,
    SK_CURL_UPLOAD_SIZE = 30115,
    SK_CURL_RESUME_FROM = 30116,
    SK_CURL_SSH_BY_KEY = 1,
    SK_CURL_SSH_BY_PASSWORD = 2,
    SK_CURL_SSH_BY_KEYBOARD = 8,
    // Codes of failures.
    SK_CURL_ACCESS_DENIED = 9,
    SK_CURL_BEYOND_END = 36,
    SK_CURL_UNKNOWN_PEER = 60,
    SK_CURL_LOGIN_DENIED = 67,
    SK_CURL_NO_FILE = 78,
    // For mail.
    SK_CURL_USE_TLS = 119,
    SK_CURL_MAIL_FROM = 10186,
    SK_CURL_MAIL_TO = 10187,
    SK_CURL_LOGIN_OPTIONS = 10224,
    SK_CURL_TLS_REQUIRED = 3,
};

enum { SK_CURL_ANSWER_MAX = 4 * 1024 * 1024 };

// NULL: not given. The last three are files.
typedef struct sk_curl_login {
    const char *user, *password, *authorities, *certificate, *key;
} sk_curl_login;

// It must not be moved while it is open.
typedef struct sk_curl {
    struct {
        SK_CURL_FUNCTIONS(SK_LOADER_FIELD)
    } library;
    void *handle; // NULL: closed
    // Of the last transfer.
    int code; // libcurl's
    long status;
    sk_buffer answer; // its first SK_CURL_ANSWER_MAX bytes, and a zero that is not counted
    char error[SK_CURL_ERROR_SIZE];

    // private
    int socket, earlier_socket;
    int64_t moved;
    sk_progress progress;
    sk_ns patience, heard_at;
    bool gave_up;
} sk_curl;

enum sk_curl_result {
    SK_CURL_ANSWERED,  // see `status` and `answer`; after the others, `error`
    SK_CURL_UNREACHED, // no request was sent
    SK_CURL_SILENT,    // no byte crossed for as long as the patience
    SK_CURL_BROKEN,    // the connection ended after a request was begun
};

bool sk_curl_load(sk_curl *curl, sk_buffer *why); // as sk_load_library
// Makes the handle, which keeps its connection between transfers. One that is open loses only its options.
// False: see `error`, and close it.
bool sk_curl_open(sk_curl *curl, const sk_curl_login *login);
void sk_curl_close(sk_curl *curl); // it may be opened again

// False: this libcurl does not have the option. It copies texts, but not bodies and lists.
bool sk_curl_set_text(sk_curl *curl, int option, const void *value);
bool sk_curl_set_number(sk_curl *curl, int option, long value);
bool sk_curl_set_offset(sk_curl *curl, int option, int64_t value);
// libcurl's callbacks. `one` is always 1. A NULL function restores the default.
typedef size_t sk_curl_source(char *out, size_t one, size_t room, void *context);
typedef size_t sk_curl_sink(const char *bytes, size_t one, size_t size, void *context);
void sk_curl_on_upload(sk_curl *curl, sk_curl_source *source, void *context);
void sk_curl_on_seek(sk_curl *curl, int (*seek)(void *context, int64_t offset, int origin), void *context);
void sk_curl_on_header(sk_curl *curl, sk_curl_sink *sink, void *context);
void sk_curl_on_download(sk_curl *curl, sk_curl_sink *sink, void *context); // `answer` then stays empty

enum sk_curl_result sk_curl_perform(sk_curl *curl, sk_ns patience);

#endif
