// One message in each direction between two of our processes, over a blocking socket. The end of the stream ends it.
#ifndef SK_CLIENT_SOCKET_MESSAGE_H
#define SK_CLIENT_SOCKET_MESSAGE_H

#include "base/bytes.h"

// False: see errno.
bool sk_socket_message_send(int socket, sk_slice bytes);
bool sk_socket_message_receive(int socket, sk_buffer *out); // appends; a sender that dies leaves it short

#endif
