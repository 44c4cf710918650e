// MQTT's packets: known bytes in both directions, and a table of wrong ones with the clause that each breaks.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>
#include "base/words.h"
#include "mqtt/packet.h"
#include "mqtt/topic.h"

enum { MALFORMED = SK_MQTT_MALFORMED_PACKET, FORBIDDEN = SK_MQTT_PROTOCOL_ERROR };

static sk_buffer bytes, out;

// Words are bytes in hexadecimal, or 'text with its length in front. The packet's length is put after the first.
static sk_slice spell(const char *words)
{
    sk_buffer_clear(&bytes);
    for (sk_slice rest = sk_slice_text(words), word; sk_text_next_word(&rest, &word);) {
        if (word.data[0] == '\'') {
            sk_buffer_append(&bytes, (uint8_t[]){0, (uint8_t)(word.size - 1)}, 2);
            sk_buffer_append_slice(&bytes, sk_text_after(word, 1));
        } else {
            assert_true(sk_text_read_hex(word, sk_buffer_reserve(&bytes, word.size), word.size / 2));
            bytes.size += word.size / 2;
        }
        if (bytes.size == 1) sk_buffer_append_byte(&bytes, 0);
    }
    assert_true(bytes.size < 130);
    bytes.data[1] = (uint8_t)(bytes.size - 2);
    return sk_buffer_slice(&bytes);
}

static sk_mqtt_reason decode(sk_slice input, int version, sk_mqtt_direction sender, sk_mqtt_packet *packet)
{
    sk_mqtt_frame frame;
    assert_int_equal(sk_mqtt_frame_read(input, SIZE_MAX, &frame), 0);
    assert_true(frame.whole && frame.size == input.size);
    return sk_mqtt_decode(&frame, (sk_mqtt_version)version, sender, packet);
}

static sk_mqtt_packet good(const char *words, int version, sk_mqtt_direction sender)
{
    sk_mqtt_packet packet;
    if (decode(spell(words), version, sender, &packet)) fail_msg("%s: %s", words, packet.problem);
    return packet;
}

static void expect_written(const char *words)
{
    sk_slice wanted = *words ? spell(words) : sk_slice_text("");
    if (!sk_slice_equal(wanted, sk_buffer_slice(&out))) fail_msg("not written: %s", words);
    sk_buffer_clear(&out);
}

#define EXPECT_TEXT(slice, text) assert_true(sk_slice_equal(slice, sk_slice_text(text)))

// Clauses are of the version in the row.
static const struct {
    int version;
    const char *words;
    int reason;
    const char *clause;
} wrong[] = {
    {5, "00", FORBIDDEN, "2.1.2: type 0 is forbidden"},
    {5, "20 00 00 00", FORBIDDEN, "2.1.2: CONNACK is the server's"},
    {5, "90 0001 00 00", FORBIDDEN, "2.1.2: SUBACK is the server's"},
    {4, "d0", FORBIDDEN, "2.2.1: PINGRESP is the server's"},
    {4, "f0", FORBIDDEN, "2.2.1: type 15 is reserved"},
    {5, "c1", MALFORMED, "MQTT-2.1.3-1"},
    {5, "c0 00", MALFORMED, "3.12.2: no variable header"},
    {5, "11 'MQTT 05 02 003c 00 'c", MALFORMED, "MQTT-2.1.3-1"},
    {5, "10 'MQTX 05 02 003c 00 'c", FORBIDDEN, "MQTT-3.1.2-1"},
    {5, "10 'MQTT 06 02 003c 00 'c", SK_MQTT_UNSUPPORTED_VERSION, "MQTT-3.1.2-2"},
    {4, "10 'MQIsdp 04 02 003c 'c", SK_MQTT_UNSUPPORTED_VERSION, "MQTT-3.1.2-2"},
    {5, "10 'MQTT 05 03 003c 00 'c", MALFORMED, "MQTT-3.1.2-3"},
    {5, "10 'MQTT 05 06 003c 00 'c", MALFORMED, "MQTT-3.1.2-9: the will is missing"},
    {5, "10 'MQTT 05 0a 003c 00 'c", MALFORMED, "MQTT-3.1.2-11"},
    {5, "10 'MQTT 05 1e 003c 00 'c 00 't 'm", MALFORMED, "MQTT-3.1.2-12"},
    {5, "10 'MQTT 05 22 003c 00 'c", MALFORMED, "MQTT-3.1.2-13 (M38)"},
    {5, "10 'MQTT 05 02 003c 00 'c 'user", MALFORMED, "MQTT-3.1.2-16"},
    {5, "10 'MQTT 05 82 003c 00 'c", MALFORMED, "MQTT-3.1.2-17"},
    {5, "10 'MQTT 05 c2 003c 00 'c 'user", MALFORMED, "MQTT-3.1.2-19"},
    {4, "10 'MQTT 04 42 003c 'c 'secret", MALFORMED, "MQTT-3.1.2-22"},
    {5, "10 'MQTT 05 02 003c 00", MALFORMED, "MQTT-3.1.3-3"},
    {5, "10 'MQTT 05 02 003c 00 0001 ff", SK_MQTT_CLIENT_ID_INVALID, "MQTT-3.1.3-4"},
    {5, "10 'MQTT 05 06 003c 00 'c 00 'a/# 'm", MALFORMED, "MQTT-4.7.0-1: in a will"},
    {5, "10 'MQTT 05 06 003c 00 'c 03 230001 't 'm", MALFORMED, "2.2.2.2: an alias in a will"},
    {5, "10 'MQTT 05 02 003c 0a 1100000001 1100000001 'c", FORBIDDEN, "3.1.2.11.2: twice"},
    {5, "10 'MQTT 05 02 003c 03 210000 'c", FORBIDDEN, "3.1.2.11.3: Receive Maximum 0"},
    {5, "10 'MQTT 05 02 003c 05 2700000000 'c", FORBIDDEN, "3.1.2.11.4: Maximum Packet Size 0"},
    {5, "10 'MQTT 05 02 003c 02 1702 'c", FORBIDDEN, "3.1.2.11.7: neither 0 nor 1"},
    {5, "10 'MQTT 05 02 003c 04 16 'd 'c", FORBIDDEN, "3.1.2.11.10: data without a method"},
    {5, "36 't 0001 00", MALFORMED, "MQTT-3.3.1-4"},
    {4, "38 't", MALFORMED, "MQTT-3.3.1-2"},
    {5, "32 't 0000 00", FORBIDDEN, "MQTT-2.2.1-3"},
    {4, "32 't 00", MALFORMED, "3.3.2.2: half an identifier"},
    {4, "30 0005 74", MALFORMED, "1.5.3: the topic is longer than the packet"},
    {4, "30 'a/+", MALFORMED, "MQTT-3.3.2-2"},
    {5, "30 ' 00", FORBIDDEN, "3.3.2.1: neither topic nor alias"},
    {5, "30 0002 6100 00", MALFORMED, "MQTT-1.5.4-2: U+0000"},
    {5, "30 0003 eda080 00", MALFORMED, "MQTT-1.5.4-1: a surrogate"},
    {5, "30 0002 c0af 00", MALFORMED, "MQTT-1.5.4-1: an overlong /"},
    {5, "30 0004 f4908080 00", MALFORMED, "MQTT-1.5.4-1: beyond U+10FFFF"},
    {5, "30 0002 61c3 00", MALFORMED, "MQTT-1.5.4-1: half a character"},
    {5, "30 0002 610a 00", MALFORMED, "1.5.4: a control character"},
    {5, "30 0003 efbfbf 00", MALFORMED, "1.5.4: a non-character"},
    {5, "30 't", MALFORMED, "MQTT-2.2.2-1: no property length"},
    {5, "30 't 8000", MALFORMED, "MQTT-1.5.5-1"},
    {5, "30 't 05 0101", MALFORMED, "2.2.2.1: the properties are longer than the packet"},
    {5, "30 't 02 0200 000001", MALFORMED, "2.2.2.2: a value beyond the properties"},
    {5, "30 't 02 7f00", MALFORMED, "2.2.2.2: an unknown property"},
    {5, "30 't 03 210001", MALFORMED, "2.2.2.2: another packet's property"},
    {5, "30 't 03 230000", SK_MQTT_TOPIC_ALIAS_INVALID, "MQTT-3.3.2-8"},
    {5, "30 't 04 08 '#", FORBIDDEN, "MQTT-3.3.2-14"},
    {5, "30 't 07 26 'k 0001 ff", MALFORMED, "MQTT-1.5.7-1"},
    {5, "30 't 02 0b01", FORBIDDEN, "MQTT-3.3.4-6 (M38)"},
    {4, "40 0001 00", MALFORMED, "3.4.1: the length is 2"},
    {5, "40 0001 92", FORBIDDEN, "MQTT-3.4.2-1"},
    {5, "60 0001", MALFORMED, "MQTT-3.6.1-1"},
    {5, "62 0001 10", FORBIDDEN, "MQTT-3.6.2-1"},
    {5, "80 0001 00 't 00", MALFORMED, "MQTT-3.8.1-1"},
    {5, "82 0001 00", FORBIDDEN, "MQTT-3.8.3-2"},
    {5, "82 0001 00 't", MALFORMED, "3.8.3: no options"},
    {5, "82 0001 02 0b00 't 00", FORBIDDEN, "3.8.2.1.2: identifier 0"},
    {5, "82 0001 04 0b01 0b02 't 00", FORBIDDEN, "3.8.2.1.2: twice"},
    {5, "82 0001 00 't 03", FORBIDDEN, "3.8.3.1: QoS 3"},
    {5, "82 0001 00 't 30", FORBIDDEN, "3.8.3.1: Retain Handling 3"},
    {5, "82 0001 00 '$share/g/t 04", FORBIDDEN, "MQTT-3.8.3-4"},
    {5, "82 0001 00 't 40", MALFORMED, "MQTT-3.8.3-5"},
    {4, "82 0001 't 04", MALFORMED, "MQTT-3-8.3-4"},
    {5, "82 0001 00 'a/#/b 00", MALFORMED, "MQTT-4.7.1-1"},
    {5, "82 0001 00 't 00 'a+ 00", MALFORMED, "MQTT-4.7.1-2"},
    {5, "82 0001 00 ' 00", MALFORMED, "MQTT-4.7.3-1"},
    {5, "82 0001 00 '$share//t 00", MALFORMED, "MQTT-4.8.2-1"},
    {5, "82 0001 00 '$share/+/t 00", MALFORMED, "MQTT-4.8.2-2"},
    {5, "82 0001 00 '$share/g 00", MALFORMED, "MQTT-4.8.2-2"},
    {5, "a0 0001 00 't", MALFORMED, "MQTT-3.10.1-1"},
    {5, "a2 0001 00", FORBIDDEN, "MQTT-3.10.3-2"},
    {5, "e1", MALFORMED, "MQTT-3.14.1-1"},
    {5, "e0 01", FORBIDDEN, "MQTT-3.14.2-1"},
    {4, "e0 00", MALFORMED, "3.14.2: no variable header"},
};

static void wrong_packets_get_their_reason(void **state)
{
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        sk_mqtt_packet packet;
        int reason = (int)decode(spell(wrong[i].words), wrong[i].version, SK_MQTT_FROM_CLIENT, &packet);
        if (reason != wrong[i].reason) fail_msg("%s (%s): 0x%x", wrong[i].words, wrong[i].clause, reason);
        assert_non_null(packet.problem);
    }
}

static void M37_a_length_is_judged_before_its_packet_comes(void **state)
{
    sk_mqtt_frame frame;
    sk_slice greatest = sk_slice_text("\x30\xff\xff\xff\x7f");
    for (size_t size = 0; size < greatest.size; size++) {
        assert_int_equal(sk_mqtt_frame_read(sk_slice_make(greatest.data, size), 100, &frame), 0);
        assert_true(!frame.whole && frame.size == 0);
    }
    assert_int_equal(sk_mqtt_frame_read(greatest, SK_MQTT_REMAINING_MAX + 5, &frame), 0);
    assert_true(!frame.whole && frame.size == SK_MQTT_REMAINING_MAX + 5);
    assert_int_equal(sk_mqtt_frame_read(greatest, SK_MQTT_REMAINING_MAX + 4, &frame), SK_MQTT_PACKET_TOO_LARGE);
    assert_int_equal(sk_mqtt_frame_read(sk_slice_text("\x30\xff\xff\xff\xff"), SIZE_MAX, &frame), MALFORMED);
}

static void connect_both_ways(void **state)
{
    const char *words = "10 'MQTT 05 ee 003c 10 1100000e10 210014 2700001000 220005 'id "
                        "0e 1800000007 0200000009 03 'j 'w/t 'gone 'me 'secret";
    sk_mqtt_connect connect = good(words, 0, SK_MQTT_FROM_CLIENT).connect;
    assert_true(connect.version == 5 && connect.clean_start && connect.keep_alive_s == 60 && !connect.bridge);
    assert_true(connect.session_expiry_s == 3600 && connect.receive_max == 20 && connect.packet_size_max == 4096);
    assert_true(connect.alias_max == 5 && connect.will_delay_s == 7);
    assert_true(connect.will.qos == 1 && connect.will.retain && connect.will.expires && connect.will.expiry_s == 9);
    EXPECT_TEXT(connect.client_id, "id");
    EXPECT_TEXT(connect.will.topic, "w/t");
    EXPECT_TEXT(connect.will.payload, "gone");
    EXPECT_TEXT(connect.user, "me");
    EXPECT_TEXT(connect.password, "secret");
    sk_mqtt_put_connect(&out, &connect);
    expect_written(words);

    connect = good("10 'MQTT 84 00 0000 'bridge", 0, SK_MQTT_FROM_CLIENT).connect;
    assert_true(connect.version == 4 && connect.bridge && connect.session_expiry_s == SK_MQTT_NEVER);
    assert_true(connect.receive_max == 65535 && connect.packet_size_max == UINT32_MAX);
    connect = good("10 'MQIsdp 03 c2 0000 'old", 0, SK_MQTT_FROM_CLIENT).connect;
    assert_true(connect.version == 3 && !connect.has_user && !connect.has_password);
    good("8a 0001 't 01", 3, SK_MQTT_FROM_CLIENT); // sent again, with DUP
}

static void publish_both_ways(void **state)
{
    const char *words = "3b 'a/b 0102 15 020000000a 230002 0b01 0b8001 26 'k 'vv 7879";
    sk_mqtt_publish publish = good(words, 5, SK_MQTT_FROM_SERVER).publish;
    assert_true(publish.qos == 1 && publish.dup && publish.retain && publish.id == 258);
    assert_true(publish.expires && publish.expiry_s == 10 && publish.alias == 2);
    EXPECT_TEXT(publish.payload, "xy");
    sk_buffer forwarded = {0};
    sk_mqtt_properties_copy(&forwarded, publish.properties, SK_MQTT_FORWARDED);
    publish.properties = sk_buffer_slice(&forwarded);
    publish.subscription_ids = (uint32_t[]){1, 128};
    publish.subscription_id_count = 2;
    sk_mqtt_put_publish(&out, 5, &publish);
    assert_int_equal(out.size, sk_mqtt_publish_size(5, &publish));
    expect_written(words);
    sk_mqtt_put_publish(&out, 4, &publish);
    expect_written("3b 'a/b 0102 7879");
    sk_buffer_deinit(&forwarded);
    good("30 ' 03 230001", 5, SK_MQTT_FROM_CLIENT);
    good("30 000c efbbbf c2a0 e282ac f09f9880", 4, SK_MQTT_FROM_CLIENT); // [MQTT-1.5.4-3]: a byte order mark is kept
}

// Around each size at which the length takes another byte.
static void long_payloads(void **state)
{
    enum { SIZE = 2097152 };
    uint8_t *payload = calloc(SIZE, 1);
    for (size_t edge = 128; edge <= SIZE; edge *= 128) {
        for (size_t size = edge - 6; size < edge; size++) {
            sk_mqtt_publish publish = {.topic = sk_slice_text("t"), .payload = sk_slice_make(payload, size)};
            sk_mqtt_packet packet;
            sk_mqtt_put_publish(&out, 5, &publish);
            assert_int_equal(out.size, sk_mqtt_publish_size(5, &publish));
            assert_int_equal(decode(sk_buffer_slice(&out), 5, SK_MQTT_FROM_CLIENT, &packet), 0);
            assert_int_equal(packet.publish.payload.size, size);
            sk_buffer_clear(&out);
        }
    }
    free(payload);
}

static void filters_both_ways(void **state)
{
    const char *words = "82 0007 02 0b05 'a/+ 2d '$share/g/# 02";
    sk_mqtt_packet packet = good(words, 5, SK_MQTT_FROM_CLIENT);
    sk_mqtt_subscription list[3];
    assert_true(packet.filters.count == 2 && packet.filters.subscription_id == 5);
    for (int i = 0; i < 3; i++)
        assert_int_equal(sk_mqtt_subscription_next(&packet.filters.rest, packet.type, &list[i]), i < 2);
    assert_true(list[0].qos == 1 && list[0].no_local && list[0].retain_as_published && list[0].retain_handling == 2);
    EXPECT_TEXT(list[1].group, "g");
    EXPECT_TEXT(list[1].filter, "#");
    sk_mqtt_put_subscribe(&out, 5, SK_MQTT_SUBSCRIBE, 7, packet.properties, list, 2);
    expect_written(words);
    sk_mqtt_put_subscribe(&out, 4, SK_MQTT_UNSUBSCRIBE, 7, packet.properties, list, 1);
    expect_written("a2 0007 'a/+");

    char deep[SK_MQTT_LEVELS_MAX];
    memset(deep, '/', sizeof deep);
    list[0].text = sk_slice_make(deep, sizeof deep);
    sk_mqtt_put_subscribe(&out, 4, SK_MQTT_SUBSCRIBE, 7, packet.properties, list, 1);
    assert_int_equal(decode(sk_buffer_slice(&out), 4, SK_MQTT_FROM_CLIENT, &packet), 0);
    assert_true(sk_mqtt_subscription_next(&packet.filters.rest, packet.type, &list[0]) && !list[0].valid);
    sk_buffer_clear(&out);
}

static void older_versions_get_their_own_codes(void **state)
{
    sk_slice none = {0};
    sk_mqtt_put_connack(&out, 5, true, SK_MQTT_BAD_LOGIN, none);
    expect_written("20 00 86 00");
    sk_mqtt_put_connack(&out, 4, true, SK_MQTT_SUCCESS, sk_slice_text("\x24\x01"));
    expect_written("20 01 00");
    sk_mqtt_put_connack(&out, 3, true, SK_MQTT_SUCCESS, none);
    expect_written("20 00 00");
    sk_mqtt_put_connack(&out, 4, false, SK_MQTT_NOT_AUTHORIZED, none);
    expect_written("20 00 05");
    sk_mqtt_put_connack(&out, 4, false, SK_MQTT_MALFORMED_PACKET, none);
    sk_mqtt_put_connack(&out, 0, false, SK_MQTT_SERVER_BUSY, none);
    sk_mqtt_put_disconnect(&out, 4, SK_MQTT_SESSION_TAKEN_OVER, none);
    expect_written("");
    sk_mqtt_put_disconnect(&out, 5, SK_MQTT_SESSION_TAKEN_OVER, none);
    expect_written("e0 8e");
    sk_mqtt_put_suback(&out, 4, SK_MQTT_SUBACK, 1, sk_slice_text("\x02\x87"));
    expect_written("90 0001 02 80");
    sk_mqtt_put_suback(&out, 4, SK_MQTT_UNSUBACK, 1, sk_slice_text("\x11"));
    expect_written("b0 0001");
    sk_mqtt_put_ack(&out, 5, SK_MQTT_PUBREL, 1, SK_MQTT_PACKET_ID_NOT_FOUND);
    expect_written("62 0001 92");
    sk_mqtt_put_ack(&out, 4, SK_MQTT_PUBACK, 1, SK_MQTT_NOT_AUTHORIZED);
    expect_written("40 0001");
    assert_int_equal(good("20 00 01", 5, SK_MQTT_FROM_SERVER).reason, SK_MQTT_UNSUPPORTED_VERSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(wrong_packets_get_their_reason),
        cmocka_unit_test(M37_a_length_is_judged_before_its_packet_comes),
        cmocka_unit_test(connect_both_ways),
        cmocka_unit_test(publish_both_ways),
        cmocka_unit_test(long_payloads),
        cmocka_unit_test(filters_both_ways),
        cmocka_unit_test(older_versions_get_their_own_codes),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    sk_buffer_deinit(&bytes);
    sk_buffer_deinit(&out);
    return failed;
}
