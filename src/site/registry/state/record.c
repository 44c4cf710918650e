#include "site/registry/state/record.h"

#include "base/calendar.h"
#include "base/text.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "resp/number.h"

const char *sk_device_field_name(enum sk_device_field field)
{
    static const char names[][13] = {"kind",      "name",     "manufacturer", "model",   "firmware", "place",
                                     "longitude", "latitude", "via",          "user",    "every",    "capabilities",
                                     "label",     "sha256",   "certificate",  "disabled"};
    _Static_assert(sizeof names / sizeof *names == SK_DEVICE_ANNOUNCED, "each option has a name");
    return names[field];
}

sk_device sk_device_read(sk_slice bytes)
{
    sk_device device = {0};
    sk_reader reader = sk_reader_make(bytes);
    for (size_t i = 0; i < SK_DEVICE_FIELDS && reader.at < reader.end; i++) {
        if (*reader.at || reader.bad) device.fields[i] = sk_read_sized(&reader);
        else device.fields[i].data = ++reader.at; // most are empty
    }
    return device;
}

bool sk_device_is_word(sk_slice text)
{
    return sk_text_is_name(text, "_-.:@") && text.size <= SK_DEVICE_WORD_MAX;
}

static bool read_point(sk_slice longitude, sk_slice latitude, sk_geo_point *out)
{
    return longitude.size && latitude.size && sk_double_parse(longitude, &out->longitude) &&
           sk_double_parse(latitude, &out->latitude) && sk_geo_valid(*out);
}

bool sk_device_point(const sk_device *device, sk_geo_point *out)
{
    return read_point(device->fields[SK_DEVICE_LONGITUDE], device->fields[SK_DEVICE_LATITUDE], out);
}

uint32_t sk_device_every_s(const sk_device *device)
{
    int64_t seconds;
    sk_slice text = device->fields[SK_DEVICE_EVERY];
    return text.size && sk_number_parse(text, &seconds) ? (uint32_t)seconds : 0;
}

uint64_t sk_device_expires_ms(const sk_device *device)
{
    int64_t ms;
    sk_slice text = device->fields[SK_DEVICE_EXPIRES];
    return text.size && sk_number_parse(text, &ms) ? (uint64_t)ms : 0;
}

bool sk_device_renewed(const sk_device *device, sk_device *out)
{
    sk_slice rest = device->fields[SK_DEVICE_RENEWAL], first;
    *out = *device;
    if (!rest.size || !sk_text_next_word(&rest, &first)) return false;
    sk_text_next(&first, ':', &out->fields[SK_DEVICE_CERTIFICATE]);
    out->fields[SK_DEVICE_EXPIRES] = first;
    out->fields[SK_DEVICE_RENEWAL] = sk_text_trim(rest);
    return true;
}

// ---- Changing ----

void sk_device_draft_init(sk_device_draft *draft, const sk_device *from)
{
    *draft = (sk_device_draft){0};
    for (size_t i = 0; i < SK_DEVICE_FIELDS; i++) sk_buffer_append_slice(&draft->fields[i], from->fields[i]);
}

void sk_device_draft_deinit(sk_device_draft *draft)
{
    for (size_t i = 0; i < SK_DEVICE_FIELDS; i++) sk_buffer_deinit(&draft->fields[i]);
}

void sk_device_draft_put(sk_device_draft *draft, enum sk_device_field field, sk_slice text)
{
    sk_buffer_set(&draft->fields[field], text);
}

void sk_device_draft_write(const sk_device_draft *draft, sk_buffer *out)
{
    size_t count = SK_DEVICE_FIELDS;
    while (count > SK_DEVICE_EXPIRES && !draft->fields[count - 1].size) count--;
    for (size_t i = 0; i < count; i++) sk_write_sized(out, sk_buffer_slice(&draft->fields[i]));
}

static sk_slice name_of(sk_slice item)
{
    sk_slice name = {0};
    sk_text_next(&item, '=', &name);
    return name;
}

// `name=` only removes.
bool sk_device_list_put(sk_buffer *list, sk_slice item)
{
    sk_slice name = name_of(item), rest = sk_buffer_slice(list);
    size_t at = 0, replaced = 0, others = 0;
    for (sk_slice other; rest.size && sk_text_next(&rest, '\n', &other);) {
        int order = sk_slice_compare(name_of(other), name);
        if (order < 0) at += other.size + 1;
        if (order == 0) replaced = other.size + 1;
        else others++;
    }
    size_t added = item.size == name.size + 1 ? 0 : item.size + 1;
    if (!added && !replaced) return true;
    if (added && others >= SK_DEVICE_LIST_MAX) return false;
    sk_buffer_reserve(list, added);
    memmove(list->data + at + added, list->data + at + replaced, list->size - at - replaced);
    if (added) memcpy(list->data + at, item.data, item.size);
    if (added) list->data[at + item.size] = '\n';
    list->size = list->size + added - replaced;
    return true;
}

#define NOT_A_WORD "takes up to 128 letters, digits and _-.:@"

static const char *set_capabilities(sk_buffer *list, sk_slice text)
{
    sk_buffer_clear(list);
    for (sk_slice one; text.size && sk_text_next(&text, ',', &one);) {
        if (!sk_device_is_word(sk_text_trim(one))) return NOT_A_WORD ", between commas";
        if (!sk_device_list_put(list, sk_text_trim(one))) return "takes 256 at most";
    }
    return NULL;
}

static const char *set_hash(sk_buffer *field, sk_slice text)
{
    uint8_t hash[32];
    sk_buffer_clear(field);
    if (!text.size) return NULL;
    if (!sk_text_read_pasted_hex(text, hash, sizeof hash)) return "takes 64 hexadecimal digits";
    sk_text_append_hex(field, hash, sizeof hash);
    return NULL;
}

static bool is_pin(sk_slice text)
{
    uint8_t fingerprint[16];
    return sk_slice_equal(text, sk_slice_text("revoked")) || sk_text_read_hex(text, fingerprint, sizeof fingerprint);
}

bool sk_device_options_need_level_4(const sk_slice *options, size_t count)
{
    for (size_t i = 0; i + 1 < count; i += 2) {
        if (sk_slice_equal_nocase(options[i], "certificate") && is_pin(options[i + 1])) return true;
    }
    return false;
}

static bool read_expiry(sk_slice text, uint8_t digits[SK_NUMBER_SIZE_MAX], sk_slice *out)
{
    sk_date date;
    int64_t ms;
    bool is_time = sk_date_read(text, &date) ? sk_date_to_ms(&date, &ms) : sk_epoch_to_ms(text, &ms);
    if (!is_time || ms <= 0) return false;
    *out = sk_slice_make(digits, sk_number_format(digits, ms));
    return true;
}

static const char *check_renewal(const sk_device_draft *draft, sk_slice text)
{
    uint8_t bytes[16];
    sk_slice present = sk_buffer_slice(&draft->fields[SK_DEVICE_CERTIFICATE]), fingerprint;
    int64_t ms;
    if (!sk_text_next(&text, ':', &fingerprint) || !sk_text_read_hex(fingerprint, bytes, sizeof bytes) || !text.size ||
        !sk_number_parse(text, &ms) || ms <= 0)
        return "takes a fingerprint, a colon, and that certificate's end in milliseconds since 1970";
    return present.size && !sk_slice_equal(present, sk_slice_text("revoked"))
               ? NULL
               : "is for a device that has a certificate";
}

// An earlier renewal may be on the device already, waiting for its next login. So they form a queue, with blanks
// between them, and a login with one ends only those before it.
static const char *add_renewal(sk_device_draft *draft, sk_slice text)
{
    enum { RENEWALS_MAX = 4 };
    sk_buffer *queue = &draft->fields[SK_DEVICE_RENEWAL];
    const char *problem = check_renewal(draft, text);
    if (problem) return problem;
    size_t count = 0;
    for (sk_slice rest = sk_buffer_slice(queue), one; rest.size && sk_text_next_word(&rest, &one); count++) {
        if (sk_slice_equal(one, text)) return NULL;
    }
    if (count >= RENEWALS_MAX) return "is one too many: 4 are unused. To end those: skein device set ID renewal ''";
    if (count) sk_buffer_append_byte(queue, ' ');
    sk_buffer_append_slice(queue, text);
    return NULL;
}

static const char *set_field(sk_device_draft *draft, enum sk_device_field field, sk_slice text)
{
    int64_t seconds = 0;
    uint8_t digits[SK_NUMBER_SIZE_MAX];
    if (field == SK_DEVICE_CAPABILITIES) return set_capabilities(&draft->fields[field], text);
    if (field == SK_DEVICE_SHA256) return set_hash(&draft->fields[field], text);
    if (text.size > SK_DEVICE_TEXT_MAX || !sk_mqtt_string_valid(text))
        return "takes up to 256 bytes of UTF-8, without control characters";
    switch (field) {
    case SK_DEVICE_LABELS:
        if (name_of(text).size == text.size || !sk_device_is_word(name_of(text)))
            return "takes name=value; the name " NOT_A_WORD;
        return sk_device_list_put(&draft->fields[field], text) ? NULL : "is one too many: a device has 256 at most";
    case SK_DEVICE_KIND:
    case SK_DEVICE_VIA:
        if (text.size && !sk_device_is_word(text)) return NOT_A_WORD;
        break;
    case SK_DEVICE_EVERY:
        if (text.size && (!sk_number_parse(text, &seconds) || seconds < 0 || seconds > SK_DEVICE_EVERY_MAX))
            return "takes whole seconds, up to a year";
        if (!seconds) text.size = 0;
        break;
    case SK_DEVICE_EXPIRES:
        if (text.size && !read_expiry(text, digits, &text))
            return "takes a time such as 2031-05-17T00:00:00Z, or milliseconds since 1970";
        break;
    case SK_DEVICE_RENEWAL:
        if (text.size) return add_renewal(draft, text);
        break;
    case SK_DEVICE_CERTIFICATE:
    case SK_DEVICE_DISABLED:
        if (field == SK_DEVICE_CERTIFICATE && is_pin(text)) break;
        if (!sk_slice_equal_nocase(text, "yes") && !sk_slice_equal_nocase(text, "no")) return "takes yes or no";
        text = sk_slice_text(sk_slice_equal_nocase(text, "yes") ? "yes" : "");
        break;
    default: break;
    }
    sk_device_draft_put(draft, field, text);
    return NULL;
}

const char *sk_device_draft_edit(sk_device_draft *draft, const sk_slice *options, size_t count, size_t *wrong)
{
    size_t located = 0;
    bool is_dated = false;
    for (*wrong = 0; *wrong < count; *wrong += 2) {
        enum sk_device_field field = 0;
        while (field < SK_DEVICE_ANNOUNCED && !sk_slice_equal_nocase(options[*wrong], sk_device_field_name(field)))
            field++;
        if (!draft->is_below_level_5 && sk_slice_equal_nocase(options[*wrong], SK_DEVICE_OPTION_EXPIRES))
            field = SK_DEVICE_EXPIRES;
        if (!draft->is_below_level_5 && sk_slice_equal_nocase(options[*wrong], SK_DEVICE_OPTION_RENEWAL))
            field = SK_DEVICE_RENEWAL;
        if (field == SK_DEVICE_ANNOUNCED) return "is no option of a device: see DEVICE HELP";
        if (field == SK_DEVICE_CERTIFICATE) sk_buffer_clear(&draft->fields[SK_DEVICE_RENEWAL]);
        is_dated |= field == SK_DEVICE_EXPIRES;
        // The date was that of the certificate before.
        if (field == SK_DEVICE_CERTIFICATE && !is_dated && *wrong + 1 < count &&
            !sk_slice_equal(options[*wrong + 1], sk_buffer_slice(&draft->fields[field])))
            sk_buffer_clear(&draft->fields[SK_DEVICE_EXPIRES]);
        const char *problem = *wrong + 1 < count ? set_field(draft, field, options[*wrong + 1]) : "needs a value";
        if (problem) return problem;
        if (field == SK_DEVICE_LONGITUDE || field == SK_DEVICE_LATITUDE) located = *wrong;
    }
    *wrong = located;
    sk_slice longitude = sk_buffer_slice(&draft->fields[SK_DEVICE_LONGITUDE]);
    sk_slice latitude = sk_buffer_slice(&draft->fields[SK_DEVICE_LATITUDE]);
    if (!count || (!longitude.size && !latitude.size) || read_point(longitude, latitude, &(sk_geo_point){0}))
        return NULL;
    return "needs both LONGITUDE, from -180 to 180, and LATITUDE, from -85.05 to 85.05";
}
