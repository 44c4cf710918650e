// The site's promises as a list (promises.h). A promise that is broken for several reasons has a row for each, such as
// node/3/disk_full, so that an alarm which was acknowledged long ago does not hide the next.
#ifndef SK_SERVER_REPORT_PROMISE_LIST_H
#define SK_SERVER_REPORT_PROMISE_LIST_H

#include "base/arena.h"
#include "base/ring.h"

enum sk_promise_state {
    SK_PROMISE_KEPT,
    SK_PROMISE_WAIVED,
    SK_PROMISE_ADVICE, // nothing has failed: it is listed apart, and the site stays well
    SK_PROMISE_NOTED,  // broken, but it wakes nobody: it was never set up, or another row has the cause
    SK_PROMISE_BROKEN, // an alarm of the rule `health`
};

// No text has words of a far side or the name of a device or series, since all who may see the site's status can read
// it. A row that needs such a name is added with a public form (verdict.h), or only for the rule `health`.
typedef struct sk_promise {
    enum sk_promise_state state;
    const char *name;  // also that of its alarm
    const char *title; // a few words; empty unless it is broken
    const char *text;  // what is so, and what to do
} sk_promise;

typedef struct sk_listed_promise {
    sk_promise row;
    const char *public_name, *public_text; // NULL: the row is for all
} sk_listed_promise;

typedef struct sk_promises {
    sk_ring rows; // of sk_listed_promise
    sk_arena texts;
    // What the heartbeat vouches for. NULL: it is so. Else the reason why it is not.
    const char *no_writes, *no_room, *no_health;
    const char *loss;     // the text of the promise of that name; NULL: it is kept
    bool health_fails;    // which is then the reason in `no_health`
    bool health_is_heard; // by a receiver that works, whatever is waived
} sk_promises;

void sk_promises_init(sk_promises *list);
void sk_promises_deinit(sk_promises *list);
// The text lasts as long as the list.
const char *sk_promises_print(sk_promises *list, const char *format, ...) __attribute__((format(printf, 2, 3)));
void sk_promises_add(sk_promises *list, sk_promise row); // its texts must last as long
// Of the rows with the same public name, only the first is public.
void sk_promises_add_private(sk_promises *list, sk_promise row, const char *public_name, const char *public_text);

static inline const sk_listed_promise *sk_promises_listed_at(const sk_promises *list, size_t index)
{
    return sk_ring_at(&list->rows, index);
}

static inline const sk_promise *sk_promises_at(const sk_promises *list, size_t index)
{
    return &sk_promises_listed_at(list, index)->row;
}

#endif
