#include "connectors/uplink/ingest.h"

#include "site/series/format/account.h"
#include "site/series/format/batch.h"
#include "site/series/format/description.h"
#include "site/series/format/origin.h"

#define CLAIM_METRIC "skein_site"

bool sk_ingest_is_word(const sk_uplink_record *record)
{
    double value = record->value, count = (double)sk_resp_field(record->meaning, "words")->count;
    return value >= (double)SK_STATE_WORD_FIRST && value < count && value == (unsigned)value;
}

// Every field is sent with the writer as its author, so that the receiver's owner has the last word.
static void write_description(sk_buffer *out, const sk_resp_value *meaning, enum sk_ingest_form form)
{
    const sk_resp_value *list = sk_resp_field(meaning, "words");
    sk_buffer words = {0};
    for (size_t i = SK_STATE_WORD_FIRST; i < list->count; i++) sk_write_sized(&words, list->items[i].text);
    sk_description description = {.words = sk_buffer_slice(&words)};
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        sk_slice text = sk_resp_field(meaning, sk_description_field_name(field))->text;
        if (form == SK_INGEST_COPY || field < SK_BASIC_FIELDS) description.given[field][SK_AUTHOR_WRITER] = text;
        else if (text.size && (field == SK_FIELD_OFFSET || field == SK_FIELD_SCALE))
            description.given[SK_FIELD_UNIT][SK_AUTHOR_WRITER] = (sk_slice){0}; // The unit fits corrected numbers only.
    }
    sk_description_write(out, &description);
    sk_buffer_deinit(&words);
}

static void write_labels(sk_buffer *out, const sk_uplink_record *record, bool with_place)
{
    static const char *const of_device[] = {"kind", "place"};
    for (size_t i = 0; i + 1 < record->fields->count; i += 2)
        sk_labels_add(out, record->fields->items[i].text, record->fields->items[i + 1].text);
    for (size_t i = 0; with_place && i < sizeof of_device / sizeof *of_device; i++) {
        sk_slice name = sk_slice_text(of_device[i]), value = sk_resp_field(record->meaning, of_device[i])->text;
        size_t before = out->size;
        if (value.size && !sk_labels_get(sk_buffer_slice(out), name, &(sk_slice){0})) sk_labels_add(out, name, value);
        if (sk_labels_check(sk_buffer_slice(out))) out->size = before; // the series matters more than this label
    }
}

void sk_ingest_write_series(sk_buffer *out, const sk_uplink_record *record, const char *login, enum sk_ingest_form form,
                            bool with_place, const sk_uplink_progress *sender)
{
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    sk_slice writer = sk_account_make(room, SK_ACCOUNT_LOGIN, sk_slice_text(login ? login : ""));
    sk_buffer labels = {0}, description = {0}, told = {0};
    bool is_copy = with_place && form == SK_INGEST_COPY;
    if (is_copy && sender && sk_uplink_progress_takes_name(sender->name)) sk_uplink_progress_write(&told, sender);
    write_labels(&labels, record, with_place);
    write_description(&description, record->meaning, form);
    sk_buffer_clear(out);
    sk_batch_begin(out, &(sk_batch_head){.labels = sk_buffer_slice(&labels),
                                         .description = sk_buffer_slice(&description),
                                         .writer = writer,
                                         .is_copy = is_copy,
                                         .progress = sk_buffer_slice(&told)});
    sk_buffer_deinit(&told);
    sk_buffer_deinit(&labels);
    sk_buffer_deinit(&description);
}

void sk_ingest_write_word(sk_buffer *out, const sk_uplink_record *record, const char *login, enum sk_ingest_form form)
{
    sk_ingest_write_series(out, record, login, form, false, NULL);
    sk_batch_add(out, 0, (sk_sample){.time = (uint64_t)record->time_ms, .value = record->value});
}

void sk_ingest_append_rename(sk_buffer *out, const char *login)
{
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    sk_slice writer = sk_account_make(room, SK_ACCOUNT_LOGIN, sk_slice_text(login ? login : ""));
    sk_batch_begin(out, &(sk_batch_head){.writer = writer, .is_copy = true, .is_rename = true});
}

void sk_ingest_append_claim_key(sk_buffer *key, const char *site)
{
    sk_buffer_printf(key, CLAIM_METRIC "{site=%s}", site);
}

void sk_ingest_write_claim(sk_buffer *out, const char *site, const char *token, const char *login,
                           const sk_uplink_progress *progress)
{
    sk_buffer told = {0};
    if (sk_uplink_progress_takes_name(progress->name)) sk_uplink_progress_write(&told, progress);
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    sk_slice writer = sk_account_make(room, SK_ACCOUNT_LOGIN, sk_slice_text(login ? login : ""));
    sk_buffer labels = {0}, stored = {0};
    sk_labels_add(&labels, sk_slice_text("__name__"), sk_slice_text(CLAIM_METRIC));
    sk_labels_add(&labels, sk_slice_text("site"), sk_slice_text(site));
    sk_labels_add(&labels, sk_slice_text(SK_COPY_LABEL), sk_slice_text(token));
    sk_description description = {0};
    description.given[SK_FIELD_TITLE][SK_AUTHOR_WRITER] = sk_slice_text("keeps this name for one site");
    description.given[SK_FIELD_HOLD][SK_AUTHOR_WRITER] = sk_slice_text("change"); // So no retention ends it.
    sk_description_write(&stored, &description);
    sk_buffer_clear(out);
    sk_batch_begin(out, &(sk_batch_head){.labels = sk_buffer_slice(&labels),
                                         .description = sk_buffer_slice(&stored),
                                         .writer = writer,
                                         .is_copy = true,
                                         .progress = sk_buffer_slice(&told)});
    sk_buffer_deinit(&told);
    sk_buffer_deinit(&labels);
    sk_buffer_deinit(&stored);
}

void sk_ingest_append_absences(sk_buffer *out, const sk_resp_value *devices, const char *site, const char *login)
{
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    sk_buffer labels = {0}, stored = {0}, batch = {0};
    sk_description description = {0};
    description.given[SK_FIELD_TYPE][SK_AUTHOR_WRITER] = sk_slice_text("state");
    description.given[SK_FIELD_TITLE][SK_AUTHOR_WRITER] = sk_slice_text("0 while the device is not heard, else 1");
    sk_description_write(&stored, &description);
    sk_batch_head head = {.description = sk_buffer_slice(&stored),
                          .writer = sk_account_make(room, SK_ACCOUNT_LOGIN, sk_slice_text(login ? login : ""))};
    for (size_t i = 0; i < devices->count; i++) {
        const sk_resp_value *device = sk_resp_item(devices, i), *times = sk_resp_item(device, 2);
        sk_buffer_clear(&labels);
        sk_labels_add(&labels, sk_slice_text("__name__"), sk_slice_text(SK_PRESENCE_METRIC));
        sk_labels_add(&labels, sk_slice_text("id"), sk_resp_item(device, 1)->text);
        sk_labels_add(&labels, sk_slice_text("site"), sk_slice_text(site));
        sk_labels_add(&labels, sk_slice_text(SK_COPY_LABEL), sk_slice_text(SK_COPY_MARK));
        head.labels = sk_buffer_slice(&labels);
        sk_buffer_clear(&batch);
        sk_batch_begin(&batch, &head);
        for (size_t k = 0; k < times->count; k++)
            sk_batch_add(&batch, k ? (uint64_t)times->items[k - 1].integer : 0,
                         (sk_sample){(uint64_t)times->items[k].integer, (double)(k % 2)});
        sk_write_sized(out, sk_resp_item(device, 0)->text);
        sk_write_sized(out, sk_buffer_slice(&batch));
    }
    sk_buffer_deinit(&labels);
    sk_buffer_deinit(&stored);
    sk_buffer_deinit(&batch);
}

void sk_ingest_append_unread(sk_buffer *out, const sk_resp_value *series, sk_slice prefix)
{
    sk_buffer text = {0};
    for (size_t i = 0; i + 1 < series->count; i += 2) {
        sk_buffer_set(&text, prefix);
        sk_buffer_append_slice(&text, series->items[i].text);
        sk_write_sized(out, sk_buffer_slice(&text));
        sk_buffer_clear(&text);
        sk_batch_begin(&text,
                       &(sk_batch_head){.is_unreadable = true, .unread_ms = (uint64_t)series->items[i + 1].integer});
        sk_write_sized(out, sk_buffer_slice(&text));
    }
    sk_buffer_deinit(&text);
}
