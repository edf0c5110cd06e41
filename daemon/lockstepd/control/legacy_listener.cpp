#include "daemon/lockstepd/control/legacy_listener.hpp"

#include <sys/uio.h>

#include <cerrno>
#include <utility>

#include <qb/qbipcs.h>

#include "kernel/base/check.hpp"
#include "kernel/base/peer_user.hpp"

namespace lockstep::daemon {

namespace {

legacy_listener* serving = nullptr;
qb_loop_t* main_loop = nullptr;

std::int32_t add_job(qb_loop_priority priority, void* data, qb_loop_job_dispatch_fn call) {
    return qb_loop_job_add(main_loop, priority, data, call);
}

// libqb checks the user only after a client has sent something, but closes a new connection that
// the loop refuses.
std::int32_t add_descriptor(qb_loop_priority priority, std::int32_t descriptor, std::int32_t events,
                            void* data, qb_ipcs_dispatch_fn_t call) {
    return is_peer_root(descriptor)
               ? qb_loop_poll_add(main_loop, priority, descriptor, events, data, call)
               : -EACCES;
}

std::int32_t change_descriptor(qb_loop_priority priority, std::int32_t descriptor,
                               std::int32_t events, void* data, qb_ipcs_dispatch_fn_t call) {
    return qb_loop_poll_mod(main_loop, priority, descriptor, events, data, call);
}

std::int32_t remove_descriptor(std::int32_t descriptor) {
    return qb_loop_poll_del(main_loop, descriptor);
}

void send_response(qb_ipcs_connection_t* to, const std::string& text) {
    qb_ipc_response_header head = {};
    head.size = static_cast<std::int32_t>(sizeof head + text.size());
    const iovec parts[] = {{&head, sizeof head}, {const_cast<char*>(text.data()), text.size()}};
    // One that does not read what it has asked for loses it.
    if (qb_ipcs_response_sendv(to, parts, 2) < 0) {
        qb_ipcs_disconnect(to);
    }
}

} // namespace

struct legacy_listener::callbacks {
    static std::int32_t accept(qb_ipcs_connection_t*, uid_t user, gid_t) {
        return user == 0 && serving != nullptr ? 0 : -EACCES;
    }
    static void created(qb_ipcs_connection_t* client) {
        serving->numbers_[client] = serving->clients_.connected(
            [client](const std::string& text) { send_response(client, text); });
    }
    static std::int32_t message(qb_ipcs_connection_t* client, void* data, std::size_t size) {
        if (size < sizeof(qb_ipc_request_header)) {
            return -EINVAL;
        }
        serving->clients_.received(serving->numbers_.at(client),
                                   {static_cast<const char*>(data) + sizeof(qb_ipc_request_header),
                                    size - sizeof(qb_ipc_request_header)});
        return 0;
    }
    static std::int32_t closed(qb_ipcs_connection_t* client) {
        if (serving == nullptr) {
            return 0;
        }
        if (const auto found = serving->numbers_.extract(client)) {
            serving->clients_.disconnected(found.mapped());
        }
        return 0;
    }
    static void destroyed(qb_ipcs_connection_t*) {}
};

legacy_listener::legacy_listener(qb_loop_t* loop, control_clients& clients, control_user& user)
    : clients_(clients), user_(user), listen_again_(loop, [this] { listen(); }) {
    LOCKSTEP_CHECK(serving == nullptr);
    serving = this;
    main_loop = loop;
    listen();
}

legacy_listener::~legacy_listener() {
    serving = nullptr;
    if (service_ != nullptr) {
        qb_ipcs_destroy(service_);
    }
}

void legacy_listener::listen() {
    const int code = publish();
    if (code == 0) {
        return;
    }
    listen_again_.set(std::chrono::seconds(2));
    if (!std::exchange(has_reported_, true)) {
        user_.problem(fail_errno(code, "cannot listen for the tools of earlier releases",
                                 std::string("@") + service_name,
                                 "Current tools are not affected. ss -xlp shows which process has "
                                 "that name; lockstepd takes it as soon as it is free")
                          .value()
                          .text());
    }
}

int legacy_listener::publish() {
    qb_ipcs_service_handlers handlers = {};
    handlers.connection_accept = callbacks::accept;
    handlers.connection_created = callbacks::created;
    handlers.msg_process = callbacks::message;
    handlers.connection_closed = callbacks::closed;
    handlers.connection_destroyed = callbacks::destroyed;
    qb_ipcs_service_t* const service = qb_ipcs_create(service_name, 0, QB_IPC_SHM, &handlers);
    if (service == nullptr) {
        return ENOMEM;
    }
    qb_ipcs_poll_handlers polls = {};
    polls.job_add = add_job;
    polls.dispatch_add = add_descriptor;
    polls.dispatch_mod = change_descriptor;
    polls.dispatch_del = remove_descriptor;
    qb_ipcs_poll_handlers_set(service, &polls);
    if (const std::int32_t code = qb_ipcs_run(service); code < 0) {
        return -code; // libqb has freed the service
    }
    service_ = service;
    return 0;
}

} // namespace lockstep::daemon
