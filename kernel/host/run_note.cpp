#include "kernel/host/run_note.hpp"

#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

#include "kernel/base/file_replacement.hpp"

namespace lockstep::host {

void run_note::keep(const std::string& text) const {
    if (text.empty() || !replace_file(path_, text, {.mode = 0666, .is_durable = false})) {
        std::error_code ignored;
        std::filesystem::remove(path_, ignored); // the old one does not hold any more
    }
}

void run_note::move_to(std::string path) {
    const std::string text = read();
    keep({});
    path_ = std::move(path);
    keep(text);
}

std::string run_note::read() const {
    std::ifstream in(path_, std::ios::binary);
    std::stringstream text;
    text << in.rdbuf();
    return text.str();
}

} // namespace lockstep::host
