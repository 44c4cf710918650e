// A message in its forms: a title, lines for people, JSON, and templates that are filled from these. No I/O.
#ifndef SK_CONNECTORS_NOTIFY_MESSAGE_H
#define SK_CONNECTORS_NOTIFY_MESSAGE_H

#include "connectors/notify/event.h"

enum { SK_NOTIFY_KEY_SIZE = 160, SK_NOTIFY_TIME_SIZE = 32 };
enum { SK_NOTIFY_CHAT_MAX = 2900 }; // bytes of text that Slack, Telegram and ntfy all take, with room for a last line
enum { SK_NOTIFY_MAIL_MAX = 512 * 1024 };

typedef struct sk_notify_message {
    const sk_notify_event *events; // more than one: a summary
    size_t count;
    char key[SK_NOTIFY_KEY_SIZE]; // the same whenever it is sent; letters, digits and . - _
    const char *site, *chat;      // may be empty
    sk_slice dashboard;           // its address, without a slash at the end; empty: the message has no link
    uint32_t only;                // a bit for each recipient of a mail who is to get it; 0: all
    // Set by sk_notify_fit. Its text then names every event, and has at most so many bytes unless there is only one.
    size_t fitted_size;
    size_t waiting; // alarms that are left for later messages
} sk_notify_message;

enum sk_notify_escape { SK_NOTIFY_PLAIN, SK_NOTIFY_JSON, SK_NOTIFY_FORM, SK_NOTIFY_HTML };

// For events that are in the order of their urgency, each of another alarm. Keeps as many as a text of `size_max` bytes can
// name, but at least one, and counts the others as waiting. Returns the size of the text.
size_t sk_notify_fit(sk_notify_message *message, size_t size_max);

// All of these append.
void sk_notify_title(const sk_notify_message *message, sk_buffer *out); // one line
// The title, and more lines. A summary that is not fitted has the most urgent events first. It only counts those that are repeated, so that
// one restless sensor hides no other, and those beyond `size_max`.
void sk_notify_text(const sk_notify_message *message, size_t size_max, sk_buffer *out);
void sk_notify_json(const sk_notify_message *message, sk_buffer *out);
// Replaces each {name} and {name|html}; other braces stay. Returns the first name that it does not know, else nothing.
sk_slice sk_notify_fill(const char *form, enum sk_notify_escape escape, const sk_notify_message *message,
                        sk_buffer *out);
// UTF-8 as the value of a header, in the words of RFC 2047 unless it is plain. `fold` goes between those.
void sk_notify_header_value(sk_slice text, const char *fold, sk_buffer *out);

const char *sk_notify_time(uint64_t time_ms, char out[SK_NOTIFY_TIME_SIZE]); // RFC 3339

#endif
