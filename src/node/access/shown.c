#include "node/access/shown.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/words.h"
#include "node/catalogue/catalogue_machine.h"
#include "resp/number.h"

sk_slice sk_shown_key(uint32_t user, char room[SK_SHOWN_KEY_SIZE])
{
    (void)snprintf(room, SK_SHOWN_KEY_SIZE, SK_SHOWN_KEY_PREFIX "%" PRIu32, user);
    return sk_slice_text(room);
}

static uint64_t take_number(sk_slice *text)
{
    sk_slice word;
    int64_t number;
    return text->size && sk_text_next_word(text, &word) && sk_number_parse(word, &number) ? (uint64_t)number : 0;
}

sk_shown_certificates sk_shown_load(const sk_spaces *spaces, uint32_t user)
{
    char room[SK_SHOWN_KEY_SIZE];
    sk_slice text;
    sk_shown_certificates shown = {0};
    if (!sk_catalogue_machine_find(spaces->list[SK_SPACE_SYSTEM]->machine, sk_shown_key(user, room), &text))
        return shown;
    shown.begin_ms = take_number(&text);
    shown.end_ms = take_number(&text);
    shown.older_end_ms = take_number(&text);
    shown.older_used_ms = take_number(&text);
    return shown;
}
