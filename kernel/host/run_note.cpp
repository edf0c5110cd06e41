#include "kernel/host/run_note.hpp"

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

namespace lockstep::host {

void run_note::keep(const std::string& text) const {
    const std::string fresh = path_ + ".new";
    std::error_code problem;
    if (!text.empty()) {
        std::ofstream out(fresh, std::ios::binary);
        out << text;
        out.close();
        if (out && std::rename(fresh.c_str(), path_.c_str()) == 0) {
            return;
        }
        std::filesystem::remove(fresh, problem);
    }
    std::filesystem::remove(path_, problem); // the old one does not hold any more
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
