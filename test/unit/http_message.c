// HTTP messages with bodies, chunks and upgrades, whole and in pieces of every size.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "host/http/message.h"

// Returns what follows the message.
static const char *feed(sk_http_message *message, const char *text, size_t step, enum sk_http_progress wanted)
{
    enum sk_http_progress progress = SK_HTTP_MORE;
    for (size_t used; *text && progress == SK_HTTP_MORE; text += used)
        progress = sk_http_read(message, sk_slice_make(text, strnlen(text, step)), &used);
    assert_int_equal(progress, wanted);
    return text;
}

static void an_upgrade_leaves_what_follows(void **state)
{
    const char *text = "GET /m%71tt?a=%00 HTTP/1.1\r\nHost: a \r\nEmpty:\r\nConnection: keep-alive, Upgrade\r\n"
                       "Upgrade: websocket\r\nOffer: x\r\noffer: y , MQTT\r\n\r\nframes";
    for (size_t step = 1; step <= strlen(text); step++) {
        sk_http_message request = {0};
        assert_string_equal(feed(&request, text, step, SK_HTTP_WHOLE), "frames");
        assert_true(request.upgrade);
        assert_string_equal(request.method, "GET");
        assert_string_equal(request.path, "/mqtt");
        assert_string_equal(request.host, "a");
        assert_string_equal(sk_http_header(&request, "empty"), "");
        assert_null(sk_http_header(&request, "websocket"));
        assert_true(sk_http_header_lists(&request, "Offer", "mqtt"));
        assert_false(sk_http_header_lists(&request, "Offer", "mq"));
        sk_http_message_deinit(&request);
    }
}

static void bodies_have_a_limit(void **state)
{
    const char *texts[] = {"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhellonext",
                           "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: "
                           "chunked\r\n\r\n2\r\nhe\r\n3\r\nllo\r\n0\r\nLate: x\r\n\r\nnext"};
    for (size_t i = 0; i < 2; i++) {
        for (size_t step = 1; step <= strlen(texts[i]); step++) {
            sk_http_message request = {.body_size_max = 5}, small = {.body_size_max = 4};
            assert_string_equal(feed(&request, texts[i], step, SK_HTTP_WHOLE), "next");
            assert_true(sk_slice_equal(sk_buffer_slice(&request.body), sk_slice_text("hello")));
            assert_null(sk_http_header(&request, "Late"));
            feed(&small, texts[i], step, SK_HTTP_REFUSED);
            assert_int_equal(small.status, 413);
            sk_http_message_deinit(&request);
            sk_http_message_deinit(&small);
        }
    }
}

static void refusals(void **state)
{
    static const struct {
        const char *text;
        unsigned status;
    } rows[] = {
        {"BREW / HTTP/1.1\r\n", 405},
        {"GET / HTTP/2.0\r\nHost: a\r\n\r\n", 505},
        {"GET / HTTP/3.0\r\nHost: a\r\n\r\n", 505},
        {"GET /\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost: a\r\nA : b\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost: a\r\nA: \x01\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost: a\r\nAuthorization: a\r\nauthorization: b\r\n\r\n", 400},
        {"GET http://a@b/ HTTP/1.1\r\nHost: a\r\n\r\n", 400},
        {"\x16\x03\x01", 400},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        sk_http_message request = {0};
        feed(&request, rows[i].text, SK_HTTP_HEAD_MAX, SK_HTTP_REFUSED);
        assert_int_equal(request.status, rows[i].status);
        sk_http_message_deinit(&request);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_upgrade_leaves_what_follows),
        cmocka_unit_test(bodies_have_a_limit),
        cmocka_unit_test(refusals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
