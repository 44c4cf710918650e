// The part of Jinja that devices use to say where a value lies in their messages, or how a command is spelled.
//
//     statements   {{ }}, {% if %}, {% elif %}, {% else %}, {% endif %}, {% set %}
//     values       value, value_json, numbers, strings, true, false, none, [lists], {tables}, .name, [index], .get()
//     operators    + - * /, comparisons, in, not, and, or, A if B else C, is [not] defined|none|number
//     filters      default int float round abs string lower upper trim truncate is_defined
//
// There are no loops, and every branch is evaluated. So one pass finds all that is not understood, whatever the message.
// Entries are applied by these results: a later level may understand more, but nothing may change.
#ifndef SK_SITE_REGISTRY_FORMAT_TEMPLATE_H
#define SK_SITE_REGISTRY_FORMAT_TEMPLATE_H

#include "base/bytes.h"

enum { SK_TEMPLATE_SIZE_MAX = 2048 };

typedef struct sk_template_input {
    sk_slice value, json; // the latter is empty unless the former is JSON
    uint64_t scanned;     // bytes that rendering has gone through; it adds to them
    sk_buffer *named;     // NULL, or a byte for each of `json`. It is set where a value begins that a template names
    bool met_no_number;   // the last rendering has tried to calculate with a null or a word
    // If the last rendering gave no text, the message has not just omitted the value: an array or an object stands in its
    // place, or what should contain it cannot.
    bool is_denied;
} sk_template_input;

sk_template_input sk_template_input_of(sk_slice payload);

// Unlike in Jinja, a message that has none of the members that a template asks for gives no text. Otherwise
// `'ON' if value_json.leak else 'OFF'` would end an alarm at every message about something else.
enum sk_rendered {
    SK_RENDERED_TEXT,
    SK_RENDERED_ABSENT,
    SK_RENDERED_NULL,    // those members are null
    SK_RENDERED_FAILED,  // no text can be made of them
    SK_RENDERED_UNKNOWN, // the template is not understood
};

// Replaces `out`. An empty template gives the value.
enum sk_rendered sk_template_render(sk_slice template, sk_template_input *input, sk_buffer *out);
bool sk_template_is_understood(sk_slice template);
// If the template only picks a value, this replaces `out` with a message in which it would pick this one.
bool sk_template_example(sk_slice template, sk_slice value, sk_buffer *out);

bool sk_template_number(sk_slice text, double *out); // a finite decimal

#endif
