#include "server/report/promise_list.h"

#include <stdarg.h>
#include <stdio.h>
#include "base/assert.h"

enum { TEXT_SIZE = 512 };

void sk_promises_init(sk_promises *list)
{
    *list = (sk_promises){0};
    sk_ring_init(&list->rows, sizeof(sk_listed_promise));
}

void sk_promises_deinit(sk_promises *list)
{
    sk_ring_deinit(&list->rows);
    sk_arena_deinit(&list->texts);
}

const char *sk_promises_print(sk_promises *list, const char *format, ...)
{
    char text[TEXT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return (const char *)sk_arena_copy(&list->texts, sk_slice_make(text, strlen(text) + 1)).data;
}

void sk_promises_add(sk_promises *list, sk_promise row)
{
    sk_promises_add_private(list, row, NULL, NULL);
}

void sk_promises_add_private(sk_promises *list, sk_promise row, const char *public_name, const char *public_text)
{
    SK_ASSERT(!public_name == !public_text);
    SK_ASSERT(*row.name && *row.text && (row.state >= SK_PROMISE_NOTED) == (*row.title != 0));
    *(sk_listed_promise *)sk_ring_push(&list->rows) = (sk_listed_promise){row, public_name, public_text};
}
