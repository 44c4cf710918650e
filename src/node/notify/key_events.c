// Keyspace events. Each node makes them from the entries that it applies, for its own subscribers only.
#include "node/notify/subscribers.h"

// Bit i of the setting is letter i. "A" stands for the first ten.
static const char letters[] = "g$lshzxetdnKEm";
enum { ALL_CLASSES = (1 << 10) - 1, SCRATCH_KEPT = 16 * 1024 };

static uint32_t bit_of(char letter)
{
    const char *at = letter ? strchr(letters, letter) : NULL;
    return at ? 1u << (at - letters) : 0;
}

bool sk_key_events_parse(sk_slice text, uint32_t *out)
{
    uint32_t events = 0;
    for (size_t i = 0; i < text.size; i++) {
        uint32_t bits = text.data[i] == 'A' ? ALL_CLASSES : bit_of((char)text.data[i]);
        if (!bits) return false;
        events |= bits;
    }
    *out = events;
    return true;
}

void sk_key_events_format(uint32_t events, char *out)
{
    if ((events & ALL_CLASSES) == ALL_CLASSES) {
        *out++ = 'A';
        events -= ALL_CLASSES;
    }
    for (const char *letter = letters; *letter; letter++) {
        if (events & bit_of(*letter)) *out++ = *letter;
    }
    *out = '\0';
}

static void announce(sk_subscribers *subscribers, const char *family, uint32_t number, sk_slice name, sk_slice text)
{
    sk_buffer *channel = &subscribers->channel;
    sk_buffer_printf(channel, "__%s@%u__:", family, number);
    sk_buffer_append_slice(channel, name);
    sk_subscribers_deliver(subscribers,
                           &(sk_notice){.kind = SK_NOTICE_MESSAGE, .name = sk_buffer_slice(channel), .text = text});
    sk_buffer_reset(channel, SCRATCH_KEPT);
}

static void announce_in(sk_subscribers *subscribers, uint32_t number, sk_slice key, sk_slice event)
{
    if (subscribers->events & bit_of('K')) announce(subscribers, "keyspace", number, key, event);
    if (subscribers->events & bit_of('E')) announce(subscribers, "keyevent", number, event, key);
}

// A key of a created space has two names: with its prefix in database 0, and without it under the space's number.
void sk_key_events_deliver(sk_subscribers *subscribers, const sk_space *space, const sk_notice *change)
{
    if (!subscribers->events || !(subscribers->events & bit_of(change->class))) return;
    if (space->id != SK_SPACE_DEFAULT) announce_in(subscribers, space->number, change->name, change->text);
    if (space->id != SK_SPACE_DEFAULT && !space->prefix.size) return;
    sk_buffer_append_slice(&subscribers->key, sk_buffer_slice(&space->prefix));
    sk_buffer_append_slice(&subscribers->key, change->name);
    announce_in(subscribers, 0, sk_buffer_slice(&subscribers->key), change->text);
    sk_buffer_reset(&subscribers->key, SCRATCH_KEPT);
}
