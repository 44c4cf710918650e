// For tools without an event loop: a disk that queues what is submitted until its owner drains it.
#ifndef SK_STORE_SERIAL_DISK_H
#define SK_STORE_SERIAL_DISK_H

#include "store/disk.h"

typedef struct sk_serial_disk {
    sk_disk disk;
    sk_disk *inner; // only its `run` is used
    sk_list queue;
} sk_serial_disk;

void sk_serial_disk_init(sk_serial_disk *serial, sk_disk *inner);
void sk_serial_disk_drain(sk_serial_disk *serial); // also what the completions submit

#endif
