#include "site/series/format/description.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/text.h"
#include "base/words.h"
#include "resp/number.h"
#include "site/series/format/calibration_text.h"
#include "site/series/format/deleted_periods.h"
#include "site/series/format/duration.h"
#include "site/series/format/meter_fields.h"
#include "wire/codec.h"

enum { TAG_WORDS = 127 };

static const char quantity_names[SK_QUANTITIES][8] = {"gauge", "counter", "state"};
static const char switch_words[SK_STATE_WORD_FIRST][4] = {"off", "on"};

static bool is_one_line(sk_slice text, size_t size_max)
{
    if (text.size > size_max) return false;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < ' ' || text.data[i] == 0x7f) return false;
    }
    return sk_text_is_utf8(text);
}

// ---- Fields ----

const char *sk_quantity_name(enum sk_quantity type)
{
    return quantity_names[type];
}

static bool parse_type(sk_slice text, enum sk_quantity *out)
{
    for (*out = 0; *out < SK_QUANTITIES; ++*out) {
        if (sk_slice_equal_nocase(text, quantity_names[*out])) return true;
    }
    return false;
}

static bool parse_hold(sk_slice text, int64_t *out)
{
    uint64_t ms = 0;
    bool has_unit = text.size && text.data[text.size - 1] > '9'; // or HOLD 900, meant as seconds, would be milliseconds
    if (sk_slice_equal_nocase(text, "change")) *out = SK_HOLD_CHANGE;
    else if (sk_slice_equal_nocase(text, "auto")) *out = SK_HOLD_OBSERVED;
    else if (has_unit && sk_duration_parse(text, &ms) && ms) *out = (int64_t)ms;
    else return false;
    return true;
}

static bool is_type(sk_slice text)
{
    return parse_type(text, &(enum sk_quantity){0});
}

static bool is_unit(sk_slice text)
{
    return is_one_line(text, SK_UNIT_SIZE_MAX);
}

static bool is_title(sk_slice text)
{
    return is_one_line(text, SK_TITLE_SIZE_MAX);
}

static bool is_hold(sk_slice text)
{
    return parse_hold(text, &(int64_t){0});
}

static bool is_time(sk_slice text)
{
    int64_t ms;
    return sk_number_parse(text, &ms) && ms >= 0;
}

static bool is_yes_or_no(sk_slice text)
{
    return sk_slice_equal_nocase(text, "yes") || sk_slice_equal_nocase(text, "no");
}

static const struct {
    const char *name;
    bool (*accepts)(sk_slice text);
    const char *error;
} fields[SK_DESCRIPTION_FIELDS] = {
    [SK_FIELD_TYPE] = {"type", is_type, "ERR TSDB: a type is gauge, counter or state"},
    [SK_FIELD_UNIT] = {"unit", is_unit, "ERR TSDB: a unit is one line of at most 32 bytes of UTF-8"},
    [SK_FIELD_TITLE] = {"title", is_title, "ERR TSDB: a title is one line of at most 200 bytes of UTF-8"},
    [SK_FIELD_HOLD] = {"hold", is_hold, "ERR TSDB: a hold is change, auto, or a time with its unit such as 15m"},
    [SK_FIELD_VALID] = {"valid", sk_calibration_is_range, "ERR TSDB: a valid range is LOW,HIGH, such as -55,84"},
    [SK_FIELD_OFFSET] =
        {"offset", sk_calibration_is_offset,
         "ERR TSDB: an offset is a number, or up to 16 of NUMBER@MILLISECONDS with commas, the earliest first"},
    [SK_FIELD_SCALE] = {"scale", sk_calibration_is_scale,
                        "ERR TSDB: a scale is a number other than 0, or up to 16 of NUMBER@MILLISECONDS with commas, "
                        "the earliest first"},
    [SK_FIELD_FALLS] = {"falls", sk_meter_is_falls,
                        "ERR TSDB: a meter's falls are restart, net, or wrap:SIZE such as wrap:65536"},
    [SK_FIELD_MOST] = {"most", sk_meter_is_most, "ERR TSDB: the most that a meter counts is AMOUNT/h, such as 25/h"},
    [SK_FIELD_EXCHANGES] =
        {"exchanges", sk_meter_is_exchanges,
         "ERR TSDB: exchanges are up to 32 of MILLISECONDS[:OLD[:NEW]] with commas, the earliest first"},
    [SK_FIELD_BEGAN] = {"began", is_time, "ERR TSDB: a series' beginning is milliseconds since 1970"},
    [SK_FIELD_RELABELLED] = {"relabelled", is_time, "ERR TSDB: a change of unit is milliseconds since 1970, or 0"},
    [SK_FIELD_DELETED] = {"deleted", sk_deleted_periods_are_valid,
                          "ERR TSDB: deleted is 0, ignore, or up to 16 of FROM-TO with commas, the earliest first"},
    [SK_FIELD_FORECAST] = {"forecast", is_yes_or_no, "ERR TSDB: forecast is yes or no"},
};

const char *sk_description_field_name(enum sk_description_field field)
{
    return fields[field].name;
}

unsigned sk_description_field_level(enum sk_description_field field)
{
    return field < SK_BASIC_FIELDS ? SK_LEVEL_5 : SK_LEVEL_6;
}

bool sk_description_field_find(sk_slice name, unsigned level, enum sk_description_field *out)
{
    for (*out = 0; *out < SK_DESCRIPTION_FIELDS; ++*out) {
        if (sk_slice_equal_nocase(name, fields[*out].name)) return level >= sk_description_field_level(*out);
    }
    return false;
}

const char *sk_description_check(enum sk_description_field field, sk_slice text)
{
    return !text.size || fields[field].accepts(text) ? NULL : fields[field].error;
}

enum sk_quantity sk_description_type(const sk_description *description)
{
    enum sk_quantity type;
    if (parse_type(sk_description_get(description, SK_FIELD_TYPE), &type)) return type;
    return description->words.size ? SK_QUANTITY_STATE : SK_QUANTITY_GAUGE;
}

int64_t sk_description_hold_ms(const sk_description *description)
{
    int64_t ms;
    if (parse_hold(sk_description_get(description, SK_FIELD_HOLD), &ms)) return ms;
    return sk_description_type(description) == SK_QUANTITY_STATE ? SK_HOLD_CHANGE : SK_HOLD_OBSERVED;
}

int64_t sk_description_began(const sk_description *description)
{
    int64_t ms;
    sk_slice text = sk_description_get(description, SK_FIELD_BEGAN);
    return text.size && sk_number_parse(text, &ms) ? ms : INT64_MAX;
}

int64_t sk_description_relabelled(const sk_description *description)
{
    int64_t ms;
    sk_slice text = sk_description_get(description, SK_FIELD_RELABELLED);
    return text.size && sk_number_parse(text, &ms) ? ms : 0;
}

bool sk_description_is_forecast(sk_slice stored)
{
    sk_description description = sk_description_of(stored);
    return sk_slice_equal_nocase(sk_description_get(&description, SK_FIELD_FORECAST), "yes");
}

// It decides outcomes. Case counts only where it tells milli from mega.
uint32_t sk_description_unit_code(sk_slice unit)
{
    static const struct {
        const char *usual, *others;
    } spellings[] = {
        {"L", "litre litres liter liters Liter Litre"}, {"m3", "M3 M³"},          {"C", "℃ degC celsius Celsius"},
        {"F", "℉ degF fahrenheit Fahrenheit"},          {"%", "percent %RH %rH"}, {"lx", "lux Lux"}};
    uint32_t code = 0;
    for (size_t i = 0; unit.size > 1 && i < sizeof spellings / sizeof *spellings; i++) {
        if (sk_text_is_among(unit, spellings[i].others)) unit = sk_slice_text(spellings[i].usual);
    }
    while (unit.size) {
        if (sk_text_take(&unit, " ") || sk_text_take(&unit, "°") || sk_text_take(&unit, "º")) continue;
        uint8_t byte = sk_text_take(&unit, "³") ? '3' : sk_text_take(&unit, "²") ? '2' : 0;
        if (!byte && (sk_text_take(&unit, "µ") || sk_text_take(&unit, "μ"))) byte = 'u'; // the sign, and Greek's letter
        if (!byte) byte = unit.data[0], unit = sk_text_after(unit, 1);
        bool folds = byte >= 'A' && byte <= 'Z' && (code || byte != 'M');
        code = (code ^ (folds ? byte | 32u : byte)) * 16777619u;
    }
    return code;
}

// ---- Words ----

bool sk_state_word_is_valid(sk_slice word)
{
    return word.size && is_one_line(word, SK_STATE_WORD_SIZE_MAX);
}

bool sk_state_number(sk_slice words, sk_slice word, unsigned *number)
{
    for (*number = 0; *number < SK_STATE_WORD_FIRST; ++*number) {
        if (sk_slice_equal_nocase(word, switch_words[*number])) return true;
    }
    for (sk_reader in = sk_reader_make(words); sk_reader_left(&in); ++*number) {
        if (sk_slice_equal(sk_read_sized(&in), word)) return true;
    }
    return false;
}

bool sk_state_word(sk_slice words, double value, sk_slice *word)
{
    sk_reader in = sk_reader_make(words);
    for (unsigned number = 0; number < SK_STATE_WORD_FIRST || sk_reader_left(&in); number++) {
        *word = number < SK_STATE_WORD_FIRST ? sk_slice_text(switch_words[number]) : sk_read_sized(&in);
        if (value == number) return true;
    }
    return false;
}

static bool words_are_valid(sk_slice words)
{
    sk_reader in = sk_reader_make(words);
    for (unsigned number = SK_STATE_WORD_FIRST, first; sk_reader_left(&in); number++) {
        sk_slice word = sk_read_sized(&in);
        if (number == SK_STATE_WORDS_MAX || !sk_state_word_is_valid(word)) return false;
        if (!sk_state_number(words, word, &first) || first != number) return false;
    }
    return sk_reader_done(&in);
}

// ---- The stored form ----

sk_description sk_description_of(sk_slice stored)
{
    sk_description description = {0};
    for (sk_reader in = sk_reader_make(stored); sk_reader_left(&in);) {
        uint8_t tag = sk_read_u8(&in);
        SK_ASSERT(tag == TAG_WORDS || tag < SK_DESCRIPTION_FIELDS * SK_AUTHORS);
        if (tag == TAG_WORDS) description.words = sk_read_sized(&in);
        else description.given[tag / SK_AUTHORS][tag % SK_AUTHORS] = sk_read_sized(&in);
    }
    return description;
}

static void write_item(sk_buffer *out, uint8_t tag, sk_slice text)
{
    if (!text.size) return;
    sk_write_u8(out, tag);
    sk_write_sized(out, text);
}

void sk_description_write(sk_buffer *out, const sk_description *description)
{
    for (int tag = 0; tag < SK_DESCRIPTION_FIELDS * SK_AUTHORS; tag++)
        write_item(out, (uint8_t)tag, description->given[tag / SK_AUTHORS][tag % SK_AUTHORS]);
    write_item(out, TAG_WORDS, description->words);
}

bool sk_description_is_valid(sk_slice stored)
{
    sk_reader in = sk_reader_make(stored);
    for (int least = 0; sk_reader_left(&in);) {
        uint8_t tag = sk_read_u8(&in);
        sk_slice text = sk_read_sized(&in);
        if (tag < least || !text.size) return false;
        bool is_field = tag < SK_DESCRIPTION_FIELDS * SK_AUTHORS;
        if (is_field ? sk_description_check(tag / SK_AUTHORS, text) != NULL
                     : tag != TAG_WORDS || !words_are_valid(text))
            return false;
        least = tag + 1;
    }
    return sk_reader_done(&in);
}

unsigned sk_description_level(sk_slice stored)
{
    unsigned level = stored.size ? SK_LEVEL_5 : 0;
    for (sk_reader in = sk_reader_make(stored); sk_reader_left(&in); (void)sk_read_sized(&in)) {
        uint8_t tag = sk_read_u8(&in);
        if (tag != TAG_WORDS) level = sk_description_field_level(tag / SK_AUTHORS);
    }
    return level;
}

// ---- Changing a stored description ----

const char *sk_description_change_put(sk_description_change *change, enum sk_description_field field, sk_slice text)
{
    change->has[field] = true;
    change->texts[field] = text;
    return sk_description_check(field, text);
}

bool sk_description_change_is_empty(const sk_description_change *change)
{
    return !memchr(change->has, true, sizeof change->has);
}

sk_description_change sk_description_change_to(const sk_description *description)
{
    sk_description_change change;
    for (size_t field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        change.has[field] = true;
        change.texts[field] = description->given[field][SK_AUTHOR_WRITER];
    }
    return change;
}

// The description may borrow from `stored`.
static void replace(sk_buffer *stored, const sk_description *description)
{
    sk_buffer fresh = {0};
    sk_description_write(&fresh, description);
    sk_buffer_deinit(stored);
    *stored = fresh;
}

void sk_description_edit(sk_buffer *stored, enum sk_author author, const sk_description_change *change)
{
    sk_description description = sk_description_of(sk_buffer_slice(stored));
    for (size_t field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        if (change->has[field]) description.given[field][author] = change->texts[field];
    }
    replace(stored, &description);
}

const char *sk_description_take_word(sk_buffer *stored, sk_slice word, double *value)
{
    sk_description description = sk_description_of(sk_buffer_slice(stored));
    unsigned number;
    if (!sk_state_word_is_valid(word)) return "ERR TSDB: a state's word is one line of 1 to 64 bytes of UTF-8";
    if (!sk_state_number(description.words, word, &number)) {
        if (number >= SK_STATE_WORDS_MAX) return "ERR TSDB: a state has at most 64 words, off and on among them";
        sk_buffer words = {0};
        sk_buffer_set(&words, description.words);
        sk_write_sized(&words, word);
        description.words = sk_buffer_slice(&words);
        replace(stored, &description);
        sk_buffer_deinit(&words);
    }
    *value = number;
    return NULL;
}
