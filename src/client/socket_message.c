#include "client/socket_message.h"

#include <errno.h>
#include <sys/socket.h>

#include "base/words.h"

enum { PIECE_SIZE = 64 * 1024 };

bool sk_socket_message_send(int socket, sk_slice bytes)
{
    while (bytes.size) {
        ssize_t sent = send(socket, bytes.data, bytes.size, MSG_NOSIGNAL);
        if (sent < 0 && errno != EINTR) return false;
        if (sent > 0) bytes = sk_text_after(bytes, (size_t)sent);
    }
    return !shutdown(socket, SHUT_WR);
}

bool sk_socket_message_receive(int socket, sk_buffer *out)
{
    for (ssize_t got; (got = recv(socket, sk_buffer_reserve(out, PIECE_SIZE), PIECE_SIZE, 0));) {
        if (got < 0 && errno != EINTR) return false;
        if (got > 0) out->size += (size_t)got;
    }
    return true;
}
