// Two TLS sessions that talk through memory.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tls/pki.h"
#include "tls/session.h"

static char dir[] = "/tmp/skein-tls-XXXXXX";
static sk_tls *node;
static sk_tls_problem problem;

typedef struct pair {
    sk_tls_session *dials, *accepts;
    sk_buffer plain;
} pair;

static int set_up(void **state)
{
    if (!mkdtemp(dir) || chdir(dir) ||
        !sk_pki_init(".", &(sk_pki_subject){.node = 7, .hosts = "gw.local,10.0.0.7", .days = 9}, &problem))
        return -1;
    node = sk_tls_open(
        &(sk_tls_config){.authorities = "ca.crt", .certificate = "node.crt", .key = "node.key", .node = 7}, &problem);
    return !node;
}

static int tear_down(void **state)
{
    sk_tls_close(node);
    return unlink("ca.crt") || unlink("ca.key") || unlink("node.crt") || unlink("node.key") || rmdir(dir);
}

// Delivers what `from` has to send, `step` bytes at a time.
static void carry(sk_tls_session *from, sk_tls_session *to, size_t step, sk_buffer *plain)
{
    for (size_t at = 0; at < from->wire.size; at += step) {
        size_t left = from->wire.size - at;
        sk_tls_decrypt(to, sk_buffer_part(&from->wire, at, left < step ? left : step), plain);
    }
    sk_buffer_clear(&from->wire);
}

// Between nodes if there is no host.
static pair shake(sk_tls *client, const char *host, size_t step)
{
    pair p = {.dials = sk_tls_session_open(client, host ? SK_TLS_CLIENT : SK_TLS_PEER_DIALS, host),
              .accepts = sk_tls_session_open(node, host ? SK_TLS_SERVER : SK_TLS_PEER_ACCEPTS, NULL)};
    assert_true(sk_tls_decrypt(p.dials, (sk_slice){0}, &p.plain));
    while (p.dials->wire.size) {
        carry(p.dials, p.accepts, step, &p.plain);
        carry(p.accepts, p.dials, step, &p.plain);
    }
    return p;
}

// Returns whether it was established.
static bool end(pair p)
{
    bool established = p.dials->established;
    sk_tls_session_close(p.dials);
    sk_tls_session_close(p.accepts);
    sk_buffer_deinit(&p.plain);
    return established;
}

static void A07_nothing_depends_on_how_bytes_are_split(void **state)
{
    static const size_t steps[] = {1, 2, 5, 6, 1000, 16384, 16406, 1 << 20};
    static uint8_t text[40000];
    for (size_t i = 0; i < sizeof text; i++) text[i] = (uint8_t)(i % 251);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        pair p = shake(node, NULL, steps[i]);
        assert_int_equal(sk_tls_other(p.accepts).node, 7);
        assert_true(sk_tls_encrypt(p.dials, sk_slice_make(text, 1)));
        size_t one_record = p.dials->wire.size;
        p.dials->records = SK_TLS_RECORDS_PER_KEY;
        assert_true(sk_tls_encrypt(p.dials, sk_slice_make(text + 1, 1)));
        assert_true(p.dials->wire.size > 3 * one_record); // a KeyUpdate came between
        assert_true(sk_tls_encrypt(p.dials, sk_slice_make(text + 2, sizeof text - 2)));
        carry(p.dials, p.accepts, steps[i], &p.plain);
        assert_true(sk_slice_equal(sk_buffer_slice(&p.plain), sk_slice_make(text, sizeof text)));
        sk_tls_end(p.dials);
        carry(p.dials, p.accepts, steps[i], &p.plain);
        assert_true(p.accepts->ended);
        assert_true(sk_tls_encrypt(p.accepts, sk_slice_text("a late reply")));
        end(p);
    }
}

// A client may stop in the middle of any record or message while replies are due.
static void A07_a_write_does_not_wait_for_a_read(void **state)
{
    pair p = shake(node, NULL, 999);
    p.dials->records = SK_TLS_RECORDS_PER_KEY;
    assert_true(sk_tls_encrypt(p.dials, sk_slice_text("PING")));
    for (size_t at = 0; at < p.dials->wire.size; at++) {
        assert_true(sk_tls_decrypt(p.accepts, sk_buffer_part(&p.dials->wire, at, 1), &p.plain));
        assert_true(sk_tls_encrypt(p.accepts, sk_slice_text("+OK")));
    }
    assert_int_equal(p.plain.size, 4);
    end(p);
}

static void a_changed_record_gives_no_text(void **state)
{
    for (size_t at = 0, size = 1; at < size; at++) {
        pair p = shake(node, "localhost", 999);
        assert_true(sk_tls_encrypt(p.dials, sk_slice_text("PING")));
        size = p.dials->wire.size;
        p.dials->wire.data[at] ^= 1;
        carry(p.dials, p.accepts, 999, &p.plain);
        assert_int_equal(p.plain.size, 0);
        end(p);
    }
}

static void A02_a_client_checks_the_host_or_the_pin(void **state)
{
    assert_true(end(shake(node, "gw.local", 999)) && end(shake(node, "10.0.0.7", 999)) && end(shake(node, "::1", 999)));
    assert_false(end(shake(node, "a.gw.local", 999)) || end(shake(node, "10.0.0.8", 999)) ||
                 end(shake(node, "node 7", 999)) || end(shake(node, "", 999)));
    const char *pins[] = {node->authority.fingerprint, node->own.fingerprint, "00000000000000000000000000000000", ""};
    for (size_t i = 0; i < sizeof pins / sizeof *pins; i++) {
        sk_tls *joining = sk_tls_open(&(sk_tls_config){.pin = pins[i]}, &problem);
        assert_int_equal(end(shake(joining, "elsewhere", 999)), i == 0);
        sk_tls_close(joining);
    }
}

static void a_request_cannot_smuggle_names_in(void **state)
{
    sk_pki_bundle bundle = {0};
    assert_false(sk_pki_sign(".", &(sk_pki_subject){.node = 2, .hosts = "a", .days = 1}, &bundle, &problem)); // no key
    assert_true(sk_pki_make_key(&bundle, &problem));
    const char *hosts[] = {"a,URI:skein:node:1", "*.local", "a\nb", "a:7379", "a"};
    for (size_t i = 0; i < 5; i++)
        assert_int_equal(
            sk_pki_sign(".", &(sk_pki_subject){.node = 2, .hosts = hosts[i], .days = 1}, &bundle, &problem), i == 4);
    sk_pki_bundle_deinit(&bundle);
}

// The site was founded under a date three days ahead.
static void a_node_on_this_machine_is_never_too_new(void **state)
{
    sk_tls *usual = node;
    assert_false(mkdir("ahead", 0700) || chdir("ahead"));
    assert_true(
        sk_pki_init(".", &(sk_pki_subject){.node = 7, .hosts = "gw.local", .days = 9, .days_back = -3}, &problem));
    node = sk_tls_open(
        &(sk_tls_config){.authorities = "ca.crt", .certificate = "node.crt", .key = "node.key", .node = 7}, &problem);
    sk_tls *program = sk_tls_open(&(sk_tls_config){.authorities = "ca.crt"}, &problem);
    assert_true(node && program);
    assert_true(end(shake(program, "127.0.0.1", 999)));
    assert_false(end(shake(program, "gw.local", 999)));
    sk_tls_close(program);
    sk_tls_close(node);
    node = usual;
    assert_false(unlink("ca.crt") || unlink("ca.key") || unlink("node.crt") || unlink("node.key"));
    assert_false(chdir("..") || rmdir("ahead"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(A07_nothing_depends_on_how_bytes_are_split),
        cmocka_unit_test(A07_a_write_does_not_wait_for_a_read),
        cmocka_unit_test(a_changed_record_gives_no_text),
        cmocka_unit_test(A02_a_client_checks_the_host_or_the_pin),
        cmocka_unit_test(a_request_cannot_smuggle_names_in),
        cmocka_unit_test(a_node_on_this_machine_is_never_too_new),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
