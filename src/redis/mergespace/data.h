// The internals of a mergeable key space, for its commands.
#ifndef SK_REDIS_MERGESPACE_DATA_H
#define SK_REDIS_MERGESPACE_DATA_H

#include "base/list.h"
#include "data/mergeable.h"
#include "redis/command.h"
#include "redis/mergespace/mergespace.h"
#include "redis/values.h"
#include "redis/table.h"

#define SK_ERR_GROW_ONLY "ERR counters of this space only grow (OPTION counter g)"

typedef struct sk_slices {
    sk_slice *list;
    size_t count, capacity;
} sk_slices;

struct sk_mergespace {
    sk_machine machine; // first
    sk_mergespace_options options;
    sk_mergeable state;
    sk_writer writer; // of the command that runs
    sk_head head;     // scratch, all below
    sk_scalar scalar;
    sk_buffer text, total, more;
    sk_buffer rule; // owns the text of options.rule
    sk_slices values, lines;
    sk_buffer resolved;      // the result of resolving a conflict
    sk_buffer failure;       // an error that replaces the running command's reply
    uint64_t conflict_steps; // of the command that runs
};

static inline sk_mergespace *sk_mergespace_of(sk_machine *machine)
{
    return SK_CONTAINER(machine, sk_mergespace, machine);
}

// Wall time of the command that runs, in milliseconds.
// A deadline is a date here, so a time to live counts from the latest that it may be.
static inline uint64_t sk_merge_ttl_from_ms(const sk_command_call *call)
{
    uint64_t wall_ms = call->mergespace->writer.wall_ms;
    return call->context->later_ms > wall_ms ? call->context->later_ms : wall_ms;
}

static inline uint64_t sk_merge_wall_ms(const sk_command_call *call)
{
    return call->mergespace->writer.wall_ms;
}

// Counts work that a request's size does not show, in bytes copied or their equivalent. A little of it is part of
// any command.
static inline void sk_merge_charge(sk_mergespace *space, uint64_t bytes)
{
    enum { CHARGED_MIN = 64 * 1024 };
    if (bytes >= CHARGED_MIN) space->machine.work += bytes / SK_WORK_BYTES;
}

// What is shown at a key: 0 (nothing) or one of these.
enum sk_shown { SK_SHOWN_NOTHING, SK_SHOWN_STRING, SK_SHOWN_SET, SK_SHOWN_MAP, SK_SHOWN_SERIES };
enum sk_shown sk_merge_shown(uint8_t tag);
enum sk_shown sk_merge_find(sk_command_call *call, sk_slice key, sk_value *value);

// The string that is shown at a key, until the next command; empty if the space's rule fails (sk_merge_show).
enum sk_found sk_merge_string(sk_command_call *call, sk_slice key, sk_slice *out);

// ---- mergespace/conflict.c ----

// Appends the value of a live scalar. False if the space's rule fails: the command must then change nothing, and its
// reply is replaced by the error.
bool sk_merge_show(sk_mergespace *space, const sk_scalar *scalar, sk_buffer *out);

// A decimal text without exponent, as sk_decimal_add writes it. False: beyond 64 bits of whole.
bool sk_merge_parse_total(sk_slice text, sk_total *out);
void sk_merge_format_total(sk_total total, sk_buffer *out);
// What `shown` (empty: 0) and `more` add up to, and `more` as an amount.
enum sk_values_sum sk_merge_sum(sk_mergespace *space, sk_slice shown, sk_slice more, bool whole, sk_buffer *sum,
                                sk_total *amount);

// Refuses a command that needs a total order.
void sk_merge_refuse(sk_command_call *call, const char *what);

extern const sk_values_ops sk_merge_values;
extern const sk_mergeable_ops sk_merge_ops;

sk_machine_image *sk_merge_image_open(sk_machine *machine);
bool sk_merge_image_next(sk_machine_image *image, sk_buffer *out, size_t budget);
void sk_merge_image_close(sk_machine_image *image);
sk_machine_restore *sk_merge_restore_open(sk_machine *machine);
int sk_merge_restore_add(sk_machine_restore *restore, sk_slice bytes);
int sk_merge_restore_finish(sk_machine_restore *restore);
void sk_merge_restore_abort(sk_machine_restore *restore);

#endif
