#include "host/lookup.h"

#include <pthread.h>
#include <stdio.h>

#include "base/alloc.h"

enum { STACK_SIZE = 512 * 1024 };

struct sk_lookup {
    uv_async_t finished;
    sk_lookup_done *done;
    void *owner;
    sk_address address;

    pthread_mutex_t lock; // for the rest
    unsigned users;       // the loop and the thread; the last frees it
    bool cancelled;
    int status;
    struct addrinfo *list;
};

static void release(sk_lookup *lookup)
{
    pthread_mutex_lock(&lookup->lock);
    bool last = --lookup->users == 0;
    pthread_mutex_unlock(&lookup->lock);
    if (!last) return;
    if (lookup->list) freeaddrinfo(lookup->list);
    pthread_mutex_destroy(&lookup->lock);
    sk_free(lookup);
}

static void *look_up(void *argument)
{
    sk_lookup *lookup = argument;
    char port[8];
    snprintf(port, sizeof port, "%u", (unsigned)lookup->address.port);
    struct addrinfo *list = NULL;
    int status = getaddrinfo(lookup->address.host, port, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &list);
    pthread_mutex_lock(&lookup->lock);
    lookup->status = status;
    lookup->list = status ? NULL : list;
    if (!lookup->cancelled) uv_async_send(&lookup->finished);
    pthread_mutex_unlock(&lookup->lock);
    release(lookup);
    return NULL;
}

static void on_closed(uv_handle_t *handle)
{
    release(handle->data);
}

void sk_lookup_cancel(sk_lookup *lookup)
{
    pthread_mutex_lock(&lookup->lock);
    lookup->cancelled = true;
    pthread_mutex_unlock(&lookup->lock);
    uv_close((uv_handle_t *)&lookup->finished, on_closed);
}

static void on_finished(uv_async_t *handle)
{
    sk_lookup *lookup = handle->data;
    sk_lookup_cancel(lookup); // it is freed in a later phase of the loop
    lookup->done(lookup->owner, lookup->list, lookup->status ? gai_strerror(lookup->status) : "no address");
}

sk_lookup *sk_lookup_start(uv_loop_t *loop, const sk_address *address, sk_lookup_done *done, void *owner)
{
    sk_lookup *lookup = sk_alloc(sizeof *lookup);
    *lookup =
        (sk_lookup){.done = done, .owner = owner, .address = *address, .lock = PTHREAD_MUTEX_INITIALIZER, .users = 2};
    if (uv_async_init(loop, &lookup->finished, on_finished)) {
        sk_free(lookup);
        return NULL;
    }
    lookup->finished.data = lookup;
    pthread_t thread;
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_SIZE);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    int error = pthread_create(&thread, &attributes, look_up, lookup);
    pthread_attr_destroy(&attributes);
    if (!error) return lookup;
    lookup->users = 1;
    sk_lookup_cancel(lookup);
    return NULL;
}
