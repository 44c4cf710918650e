#include "node/client/client.h"

#include "base/alloc.h"

sk_task sk_task_copy(const sk_task *task)
{
    sk_task copy = *task;
    copy.command.data = memcpy(sk_alloc(task->command.size), task->command.data, task->command.size);
    return copy;
}

void sk_task_free(sk_task *task)
{
    sk_free((void *)(uintptr_t)task->command.data);
    task->command = (sk_slice){0};
    task->client = NULL;
    task->future = NULL;
}
