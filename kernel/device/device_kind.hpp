// What a block device behind /dev/drbdN is for. udev may read only that of a Primary.
#pragma once

#include <cstdint>

namespace lockstep::device {

enum class device_kind : std::uint8_t { of_primary, placeholder, auto_promoting };

// The rules in conf/udev match these words.
constexpr const char* label_word(device_kind kind) {
    return kind == device_kind::placeholder      ? "placeholder"
           : kind == device_kind::auto_promoting ? "drbd-auto"
                                                 : "drbd";
}

} // namespace lockstep::device
