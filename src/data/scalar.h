// A register and a counter together: the value of a key or of a map field.
//
// It reads as the register's winner, plus the counter if the winner is a decimal number. So INCR continues from what
// SET wrote, and concurrent INCRs all count. SET replaces the register and resets the counter.
#ifndef SK_DATA_SCALAR_H
#define SK_DATA_SCALAR_H

#include "data/counter.h"
#include "data/register.h"

typedef struct sk_scalar {
    sk_register reg;
    sk_counter counter;
} sk_scalar;

static inline bool sk_scalar_live(const sk_scalar *scalar)
{
    return scalar->reg.count || sk_counter_live(&scalar->counter);
}
static inline bool sk_scalar_empty(const sk_scalar *scalar)
{
    return scalar->reg.count == 0 && scalar->counter.count == 0;
}
void sk_scalar_clear(sk_scalar *scalar);
void sk_scalar_merge(sk_scalar *into, sk_seen into_seen, const sk_scalar *other, sk_seen other_seen);
void sk_scalar_write(const sk_scalar *scalar, bool dead_too, sk_buffer *out);
void sk_scalar_read(sk_scalar *out, sk_reader *reader);
void sk_scalar_deinit(sk_scalar *scalar);

#endif
