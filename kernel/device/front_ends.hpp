// All the ways to reach a resource's volumes from this machine, behind one class that the engine
// uses: the device node and its links, the block device behind the node, and the NBD
// server.
//
// The life of a volume, as the engine drives it:
//
//   configure()  new-minor: the node /dev/drbdN exists, with major 147, which no driver answers
//   publish()    the resource has become Primary: a fresh block device, and the node made its own;
//                the volume is an NBD export
//   grow()       the size has changed
//   withdraw()   before demotion: refused if somebody uses the volume, unless forced
//   remove()     del-minor: no node, no links
//
// Under auto-promote a volume is published in every role. Otherwise demotion is: withdraw() all
// volumes; if one is in use, publish() those again that went, and report -12; if all went,
// replica::resource::secondary(). If that is refused, publish() again.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "kernel/base/error.hpp"
#include "kernel/device/open_probe.hpp"
#include "kernel/device/volume_io.hpp"
#include "kernel/host/event_loop.hpp"
#include "kernel/host/succession.hpp"

namespace lockstep::host {
class keeper;
}

namespace lockstep::device {

// Automatic: ublk, and a loop device where none can be had.
enum class device_choice : std::uint8_t { automatic, ublk, loop };

struct front_end_settings {
    std::string resource;
    std::string device_directory = "/dev"; // where drbdN and drbd/by-res, drbd/by-disk are made
    std::string nbd_socket;                // path of the NBD server's unix socket; empty: none
    std::string nbd_listen;                // "ADDRESS:PORT" for NBD over TCP as well; empty: none
    bool device_nodes = true;              // false: NBD only (no root, or no FUSE)
    device_choice device = device_choice::loop;
    bool outlives_engine = false; // devices wait for the next engine when this one dies
    // What block_device() says is something else now.
    std::function<void()> changed = [] {};
    std::function<void()> clients_changed = [] {}; // of NBD
    std::function<void(const std::string&)> warn = [](const std::string&) {};
    // A published volume lost its device node for a reason outside (somebody detached the loop
    // device). It is still an NBD export; for a new node, withdraw() and publish() it.
    std::function<void(volume_number, std::string why)> lost;
};

// What configure() needs to know for the links, as udev's rules for DRBD would make them.
struct volume_names {
    volume_number volume = 0;
    std::uint32_t minor = 0;
    bool by_res_has_volume = false; // by-res/RES/VOL instead of by-res/RES
    std::string resource;
    std::string backing_disk;  // "/dev/sdb1" gives by-disk/sdb1; empty: no such link
    bool is_permanent = false; // a block device with one number in every role
};

struct block_device_facts {
    std::string front_end; // "ublk" or "loop"; empty while there is none
    bool outlives_engine = false;
};

enum class withdrawal : std::uint8_t { done, in_use };

class front_ends {
public:
    using on_done = std::function<void(result<>)>;
    using on_probed = std::function<void(probe_result)>;
    using on_searched = std::function<void(bool has_writer)>;
    using on_withdrawn = std::function<void(withdrawal, std::string who)>;

    static result<std::unique_ptr<front_ends>> create(host::event_loop& loop, host::keeper& keeper,
                                                      volume_io& engine,
                                                      replica::buffer_pool& buffers,
                                                      front_end_settings settings);
    virtual ~front_ends() = default;

    // Before configure(): takes what the engine before has left of this minor. Its node stays as it
    // is then, and publish() takes the device over.
    virtual result<> inherit(std::uint32_t minor, host::held_items& from) = 0;
    // The callbacks come later, from the loop, exactly once, and within bounded time.
    virtual void configure(const volume_names& names, on_done done) = 0;
    // The backing disk has come or gone: the link by-disk follows.
    virtual void set_backing_disk(volume_number volume, const std::string& disk) = 0;
    // by-res/RES becomes by-res/RES/VOL; whether it is published does not matter.
    virtual void name_by_volume(volume_number volume, on_done done) = 0;
    // The links by-res and the NBD exports follow. The caller has moved the NBD socket.
    virtual void rename(const std::string& resource, const std::string& nbd_socket,
                        on_done done) = 0;
    virtual void publish(const volume_properties& properties, on_done done) = 0;
    // force: never in_use; requests under way and later ones fail with I/O errors for their
    // holders.
    virtual void withdraw(volume_number volume, bool force, on_withdrawn done) = 0;
    virtual void grow(volume_number volume, std::uint64_t size_bytes, on_done done) = 0;
    virtual void remove(volume_number volume, on_done done) = 0;
    // For a volume that is not published: see placeholder.hpp. False: nothing has to be done, and
    // `done` is not called.
    virtual bool update_placeholder(volume_number volume, std::uint64_t size_bytes,
                                    on_done done) = 0;

    // For auto-promote. An NBD client counts as an opener, and as a writer.
    virtual void probe(volume_number volume, std::uint64_t offset, on_probed done) = 0;
    virtual void search_writer(volume_number volume, on_searched done) = 0;
    virtual void drop_cache(volume_number volume) = 0;

    // For replica::ports::in_use(). What can be told without asking the kernel: false once
    // withdraw() has succeeded; while a device node is published somebody may use it, so true.
    virtual bool in_use(volume_number volume) = 0;
    virtual block_device_facts block_device(volume_number volume) = 0;
    // NBD clients of the volume, for status.
    virtual unsigned clients(volume_number volume) = 0;
    // Nothing is under way or published any more: it may be destroyed. A forced withdraw() can
    // leave requests in the engine that end only when I/O is resumed.
    virtual bool idle() const = 0;
};

} // namespace lockstep::device
