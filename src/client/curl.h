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
    F(int, curl_easy_setopt, (void *, int, ...))         \
    F(int, curl_easy_getinfo, (void *, int, ...))        \
    F(int, curl_easy_perform, (void *))                  \
    F(const char *, curl_easy_strerror, (int))           \
    F(void *, curl_slist_append, (void *, const char *)) \
    F(void, curl_slist_free_all, (void *))

// Our name, that of curl.h, and its value.
#define SK_CURL_CONSTANTS(X)                              \
    X(NO_PROGRESS, CURLOPT_NOPROGRESS, 43)                \
    X(BODY_SIZE, CURLOPT_POSTFIELDSIZE, 60)               \
    X(NO_SIGNAL, CURLOPT_NOSIGNAL, 99)                    \
    X(WRITE_DATA, CURLOPT_WRITEDATA, 10001)               \
    X(URL, CURLOPT_URL, 10002)                            \
    X(ERROR_BUFFER, CURLOPT_ERRORBUFFER, 10010)           \
    X(BODY, CURLOPT_POSTFIELDS, 10015)                    \
    X(USER_AGENT, CURLOPT_USERAGENT, 10018)               \
    X(HEADERS, CURLOPT_HTTPHEADER, 10023)                 \
    X(CERTIFICATE, CURLOPT_SSLCERT, 10025)                \
    X(HEADER_DATA, CURLOPT_HEADERDATA, 10029)             \
    X(PROGRESS_DATA, CURLOPT_XFERINFODATA, 10057)         \
    X(AUTHORITIES, CURLOPT_CAINFO, 10065)                 \
    X(KEY, CURLOPT_SSLKEY, 10087)                         \
    X(AUTHORITY_FOLDER, CURLOPT_CAPATH, 10097)            \
    X(SOCKET_DATA, CURLOPT_SOCKOPTDATA, 10149)            \
    X(USER, CURLOPT_USERNAME, 10173)                      \
    X(PASSWORD, CURLOPT_PASSWORD, 10174)                  \
    X(WRITE_FUNCTION, CURLOPT_WRITEFUNCTION, 20011)       \
    X(HEADER_FUNCTION, CURLOPT_HEADERFUNCTION, 20079)     \
    X(SOCKET_FUNCTION, CURLOPT_SOCKOPTFUNCTION, 20148)    \
    X(PROGRESS_FUNCTION, CURLOPT_XFERINFOFUNCTION, 20219) \
    X(STATUS, CURLINFO_RESPONSE_CODE, 0x200002)           \
    X(REQUEST_SIZE, CURLINFO_REQUEST_SIZE, 0x20000c)      \
    X(ERROR_SIZE, CURL_ERROR_SIZE, 256)

enum {
#define X(ours, theirs, value) SK_CURL_##ours = (value),
    SK_CURL_CONSTANTS(X)
#undef X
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
// Makes the handle, which keeps its connection between transfers. False: see `error`, and close it.
bool sk_curl_open(sk_curl *curl, const sk_curl_login *login);
void sk_curl_close(sk_curl *curl); // it may be opened again

// False: this libcurl does not have the option. It copies texts, but not bodies and lists.
bool sk_curl_set_text(sk_curl *curl, int option, const void *value);
bool sk_curl_set_number(sk_curl *curl, int option, long value);
enum sk_curl_result sk_curl_perform(sk_curl *curl, sk_ns patience);

#endif
