// What a series measures. A *description* has fields of text, and the words of a state.
//
// Each field may be given twice: by the series' writer, such as a link, and by its owner, whose value wins. No sum or
// mean depends on the type, so a description that comes late cannot have spoiled the history.
//
// It is stored as items of a tag in a byte and a text with its size, by ascending tags. The tag of a field is twice its
// number, plus its author's. The words come last, each with its size. Invariant (sk_description_is_valid): no item is
// empty, and each field is spelled as sk_description_check would accept it.
#ifndef SK_SITE_SERIES_FORMAT_DESCRIPTION_H
#define SK_SITE_SERIES_FORMAT_DESCRIPTION_H

#include "base/bytes.h"
#include "promql/pace.h"

// The numbers of fields and authors are stored. A new field also needs its row in description.c.
enum sk_description_field {
    SK_FIELD_TYPE,
    SK_FIELD_UNIT,
    SK_FIELD_TITLE,
    SK_FIELD_HOLD,
    // From level 6 on. The first three are those of calibration.h.
    SK_FIELD_VALID,
    SK_FIELD_OFFSET,
    SK_FIELD_SCALE,
    // Those of meter_fields.h.
    SK_FIELD_FALLS,
    SK_FIELD_MOST,
    SK_FIELD_EXCHANGES,
    SK_FIELD_BEGAN,      // it has had samples since this time, so a later first one follows a gap
    SK_FIELD_RELABELLED, // its readings before this time were written in another unit
    SK_FIELD_DELETED,    // see deleted_periods.h
    SK_FIELD_FORECAST,   // its writer dates samples ahead on purpose, as in a tariff or a schedule
    SK_DESCRIPTION_FIELDS
};
// Those of level 5. Links, entities and Modbus maps give them, uplinks pass them on, and replies always have them.
#define SK_BASIC_FIELDS SK_FIELD_VALID
enum sk_author { SK_AUTHOR_WRITER, SK_AUTHOR_OWNER, SK_AUTHORS };

enum sk_quantity { SK_QUANTITY_GAUGE, SK_QUANTITY_COUNTER, SK_QUANTITY_STATE, SK_QUANTITIES };

enum { SK_UNIT_SIZE_MAX = 32, SK_TITLE_SIZE_MAX = 200 };
// `off` and `on` are 0 and 1 in every state, and are not stored. Other words count up from 2.
enum { SK_STATE_WORDS_MAX = 64, SK_STATE_WORD_SIZE_MAX = 64, SK_STATE_WORD_FIRST = 2 };

// It borrows its texts. Zeroed, it is that of a series that nobody has described: a gauge without a unit.
typedef struct sk_description {
    sk_slice given[SK_DESCRIPTION_FIELDS][SK_AUTHORS]; // empty: not given
    sk_slice words;
} sk_description;

sk_description sk_description_of(sk_slice stored); // which is valid, or empty
void sk_description_write(sk_buffer *out, const sk_description *description);
bool sk_description_is_valid(sk_slice stored);
unsigned sk_description_level(sk_slice stored); // that a valid one needs; 0 for an empty one

// ---- Fields ----

const char *sk_description_field_name(enum sk_description_field field);
unsigned sk_description_field_level(enum sk_description_field field);
// In any case, among the fields that this level knows.
bool sk_description_field_find(sk_slice name, unsigned level, enum sk_description_field *out);
// NULL, or the error. An empty text is right.
const char *sk_description_check(enum sk_description_field field, sk_slice text);

// The owner's text, else the writer's.
static inline sk_slice sk_description_get(const sk_description *description, enum sk_description_field field)
{
    const sk_slice *given = description->given[field];
    return given[given[SK_AUTHOR_OWNER].size ? SK_AUTHOR_OWNER : SK_AUTHOR_WRITER];
}

const char *sk_quantity_name(enum sk_quantity type);
// Unless it is given, a series with words is a state, and any other is a gauge.
enum sk_quantity sk_description_type(const sk_description *description);
// For sk_pace_init: a duration, SK_HOLD_CHANGE or SK_HOLD_OBSERVED. Unless it is given, a state holds until it changes.
int64_t sk_description_hold_ms(const sk_description *description);
int64_t sk_description_began(const sk_description *description);      // INT64_MAX: not given
int64_t sk_description_relabelled(const sk_description *description); // 0: not given
bool sk_description_is_forecast(sk_slice stored);
// The same for the spellings of one unit, such as m3 and m³. 0: the text names none.
uint32_t sk_description_unit_code(sk_slice unit);

// ---- Words ----

bool sk_state_word_is_valid(sk_slice word);
// False: the state has not had this word. Only `off` and `on` are found in any case.
bool sk_state_number(sk_slice words, sk_slice word, unsigned *number);
bool sk_state_word(sk_slice words, double value, sk_slice *word); // false: the value is no word's number

// ---- Changing a stored description ----

// Zeroed, it changes nothing. An empty text takes its field back.
typedef struct sk_description_change {
    bool has[SK_DESCRIPTION_FIELDS];
    sk_slice texts[SK_DESCRIPTION_FIELDS];
} sk_description_change;

// Borrows the text. NULL, or the error.
const char *sk_description_change_put(sk_description_change *change, enum sk_description_field field, sk_slice text);
bool sk_description_change_is_empty(const sk_description_change *change);
// Replaces all fields of the writer by those of this description.
sk_description_change sk_description_change_to(const sk_description *description);

void sk_description_edit(sk_buffer *stored, enum sk_author author, const sk_description_change *change);
// Gives the word a number if it has none. NULL, or the error, and then nothing has changed.
const char *sk_description_take_word(sk_buffer *stored, sk_slice word, double *value);

#endif
