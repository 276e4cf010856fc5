// Keeps gRPC's callback threads alive, to avoid a crash when the last channel is released. They belong to a
// queue that all channels and servers share, and its last user joins them (1.51, CallbackAlternativeCQ). If a
// callback holds the last channel, its thread tries to join itself, deletes the queue that it works on, and
// the process aborts. So one channel is kept for ever.
//
// MakeChannel calls this. Repeated calls are harmless.
#ifndef MAINSTAY_LIB_RPC_CALLBACK_THREADS_H_
#define MAINSTAY_LIB_RPC_CALLBACK_THREADS_H_

namespace mainstay::rpc {

void KeepCallbackThreads();

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_CALLBACK_THREADS_H_
