#include "store/serial_disk.h"

static void submit(sk_disk *disk, sk_disk_request *request)
{
    sk_list_push_back(&SK_CONTAINER(disk, sk_serial_disk, disk)->queue, &request->link);
}

static int64_t run(sk_disk *disk, sk_disk_request *request)
{
    return sk_disk_run(SK_CONTAINER(disk, sk_serial_disk, disk)->inner, request);
}

static const sk_disk_ops ops = {.submit = submit, .run = run};

void sk_serial_disk_init(sk_serial_disk *serial, sk_disk *inner)
{
    *serial = (sk_serial_disk){.disk.ops = &ops, .inner = inner};
    sk_list_init(&serial->queue);
}

void sk_serial_disk_drain(sk_serial_disk *serial)
{
    while (!sk_list_empty(&serial->queue)) {
        sk_disk_request *request = SK_CONTAINER(serial->queue.next, sk_disk_request, link);
        sk_list_remove(&request->link);
        request->result = sk_disk_run(serial->inner, request);
        request->done(request);
    }
}
