#include "store/replace.h"

#include <stdio.h>
#include "base/assert.h"

enum { STEP_CREATE, STEP_WRITE, STEP_CLOSE, STEP_RENAME, STEP_SYNC_FOLDER, STEP_DONE };

static void advance(sk_replacement *replacement);

static void on_step(sk_disk_request *request)
{
    sk_replacement *replacement = request->owner;
    if (request->result < 0) replacement->error = (int)request->result;
    bool open = replacement->step == STEP_WRITE; // so it is closed even after an error
    if (!replacement->error && replacement->step == STEP_CREATE && replacement->created)
        replacement->created(replacement, request->which);
    if (++replacement->step == STEP_DONE || (replacement->error && !open))
        replacement->done(replacement, replacement->error);
    else advance(replacement);
}

static void advance(sk_replacement *replacement)
{
    sk_disk_request *request = &replacement->request;
    *request = (sk_disk_request){.file = request->file, .done = on_step, .owner = replacement};
    if (replacement->step == STEP_CREATE || replacement->step == STEP_RENAME)
        (void)snprintf(request->name, sizeof request->name, "%s.part", replacement->name);
    switch (replacement->step) {
    case STEP_CREATE:
        request->op = SK_DISK_CREATE;
        request->size = replacement->bytes.size;
        break;
    case STEP_WRITE:
        request->op = SK_DISK_WRITE;
        request->bytes = sk_buffer_slice(&replacement->bytes);
        request->sync = true;
        break;
    case STEP_CLOSE: request->op = SK_DISK_CLOSE; break;
    case STEP_RENAME:
        request->op = SK_DISK_RENAME;
        (void)snprintf(request->name_new, sizeof request->name_new, "%s", replacement->name);
        break;
    case STEP_SYNC_FOLDER: request->op = SK_DISK_SYNC_FOLDER; break;
    default: SK_UNREACHABLE();
    }
    sk_disk_submit(replacement->disk, request);
}

void sk_replacement_begin(sk_replacement *replacement)
{
    SK_ASSERT(replacement->bytes.size && replacement->done);
    replacement->step = STEP_CREATE;
    replacement->error = 0;
    advance(replacement);
}
