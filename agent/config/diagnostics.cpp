#include "agent/config/diagnostics.hpp"

#include <fmt/format.h>

namespace lockstep::config {

std::string position::text() const {
    return file == nullptr ? std::string{} : fmt::format("{}:{}", file->name, line);
}

std::string position::path_text() const {
    return file == nullptr ? std::string{} : fmt::format("{}:{}", file->path, line);
}

void diagnostics::warn(std::string text) {
    all_.push_back({severity::warning, std::move(text)});
}

void diagnostics::error(std::string text) {
    valid_ = false;
    if (spoilt_ != nullptr) {
        *spoilt_ = true;
    } else {
        usable_ = false;
    }
    all_.push_back({severity::error, std::move(text)});
}

void diagnostics::notice(const position& at, const std::string& text) {
    all_.push_back({severity::notice, fmt::format("{}: {}", at.text(), text), at.text()});
}

void diagnostics::warn(const position& at, const std::string& text) {
    warn(fmt::format("{}: {}", at.text(), text));
    all_.back().place = at.text();
}

void diagnostics::error(const position& at, const std::string& text) {
    error(fmt::format("{}: {}", at.text(), text));
    all_.back().place = at.text();
}

void diagnostics::hint(const position& at, const std::string& text) {
    hints_.push_back(fmt::format("{}: {}", at.text(), text));
}

void diagnostics::forget_texts() {
    all_.clear();
    hints_.clear();
}

std::string diagnostics::text(severity from) const {
    std::string out;
    for (const diagnostic& entry : all_) {
        if (entry.severity >= from) {
            out += entry.text;
            out += '\n';
        }
    }
    return out;
}

} // namespace lockstep::config
