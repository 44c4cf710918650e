#include "site/series/format/remote_write.h"

#include "wire/protobuf.h"

#define STALE_BITS UINT64_C(0x7ff0000000000002)

enum { FIELD_WORK = 16, PART_SIZE_MAX = 2 * SK_INTAKE_KEY_MAX }; // PART: a label or a sample

static void give_up(sk_remote_write *write, sk_intake *intake, const char *why)
{
    sk_intake_complain(intake, intake->origin, write->name, sk_slice_text(why));
    write->stage = SK_REMOTE_BETWEEN;
}

// A label without a value is an absent one.
static const char *take_label(sk_remote_write *write, sk_slice bytes)
{
    sk_label label = {0};
    sk_reader in = sk_reader_make(bytes);
    if (bytes.size > PART_SIZE_MAX) return "its key would exceed 8 KiB";
    for (sk_proto_field field; sk_proto_next(&in, &field);) {
        if (field.tag == SK_PROTO_BYTES(1)) label.name = field.bytes;
        if (field.tag == SK_PROTO_BYTES(2)) label.value = field.bytes;
    }
    if (in.bad || !label.name.size) return "a label is malformed";
    if (!label.value.size) return NULL;
    if (!write->name.size && sk_slice_equal(label.name, sk_slice_text("__name__"))) write->name = label.value;
    else if (write->label_count == SK_LABELS_MAX - 1) return "it has more than 64 labels";
    else write->labels[write->label_count++] = label;
    return NULL;
}

static const char *make_key(sk_remote_write *write, sk_buffer *key)
{
    if (!write->name.size) return "it has no __name__";
    if (!sk_labels_sort(write->labels, write->label_count)) return "a label is there twice";
    sk_buffer_clear(key);
    sk_key_append_word(key, write->name);
    for (size_t i = 0; i < write->label_count; i++) {
        sk_buffer_append_byte(key, i ? ',' : '{');
        sk_key_append_word(key, write->labels[i].name);
        sk_buffer_append_byte(key, '=');
        sk_key_append_word(key, write->labels[i].value);
    }
    if (write->label_count) sk_buffer_append_byte(key, '}');
    return key->size > SK_INTAKE_KEY_MAX ? "its key would exceed 8 KiB" : NULL;
}

// `series`: the batcher's handle, or UINT32_MAX until it is needed.
static const char *take_sample(sk_intake *intake, sk_slice bytes, uint32_t *series)
{
    uint64_t bits = 0, time = 0;
    sk_reader in = sk_reader_make(bytes);
    in.bad = bytes.size > PART_SIZE_MAX;
    for (sk_proto_field field; sk_proto_next(&in, &field);) {
        if (field.tag == SK_PROTO_FIXED64(1)) bits = field.number;
        if (field.tag == SK_PROTO_VARINT(2)) time = field.number;
    }
    if (in.bad) return "a sample is malformed";
    if (time > SK_TIME_MAX) return "a sample is from before 1970";
    if (bits == STALE_BITS) return NULL;
    if (*series == UINT32_MAX)
        *series = sk_batcher_series(&intake->batcher, sk_buffer_slice(&intake->key), intake->origin);
    sk_batcher_add(&intake->batcher, *series, (sk_sample){time, sk_double_of(bits)});
    return NULL;
}

static void begin_series(sk_remote_write *write, sk_intake *intake, sk_slice bytes)
{
    intake->origin++;
    write->again = bytes;
    write->series = sk_reader_make(bytes);
    write->name = (sk_slice){0};
    write->label_count = 0;
    write->stage = SK_REMOTE_LABELS;
}

static void end_pass(sk_remote_write *write, sk_intake *intake)
{
    bool labelled = write->stage == SK_REMOTE_LABELS;
    const char *why = write->series.bad ? "it is malformed" : labelled ? make_key(write, &intake->key) : NULL;
    write->series = sk_reader_make(write->again);
    write->stage = labelled ? SK_REMOTE_SAMPLES : SK_REMOTE_BETWEEN;
    if (why) give_up(write, intake, why);
}

bool sk_remote_write_read(sk_remote_write *write, sk_intake *intake)
{
    uint32_t series = UINT32_MAX;
    for (size_t work = 0; work < SK_INTAKE_SLICE && !sk_batcher_is_full(&intake->batcher); work += FIELD_WORK) {
        sk_proto_field field;
        const char *why = NULL;
        if (write->stage == SK_REMOTE_BETWEEN) {
            series = UINT32_MAX;
            if (!sk_proto_next(&write->request, &field)) {
                if (write->request.bad)
                    sk_intake_complain(intake, intake->origin + 1, (sk_slice){0},
                                       sk_slice_text("from here on the body is no WriteRequest"));
                return false;
            }
            if (field.tag == SK_PROTO_BYTES(1)) begin_series(write, intake, field.bytes);
        } else if (!sk_proto_next(&write->series, &field)) {
            end_pass(write, intake);
        } else if (write->stage == SK_REMOTE_LABELS) {
            if (field.tag == SK_PROTO_BYTES(1)) why = take_label(write, field.bytes);
            if (why) give_up(write, intake, why);
            work += field.bytes.size;
        } else {
            if (field.tag == SK_PROTO_BYTES(2)) why = take_sample(intake, field.bytes, &series);
            if (field.tag == SK_PROTO_BYTES(4)) why = "a series holds no native histograms";
            if (why) sk_intake_complain(intake, intake->origin, write->name, sk_slice_text(why));
            work += field.bytes.size;
        }
    }
    return true;
}
