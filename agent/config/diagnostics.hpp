// Places in configuration files, and what was found wrong there.
#pragma once

#include <string>
#include <vector>

namespace lockstep::config {

// A file that was read: the name that messages use (as it was given, or as a glob expanded it)
// and the absolute path that `dump` prints.
struct source_file {
    std::string name;
    std::string path;
    std::string text{};
    unsigned statement = 0; // counts the include and template-file statements up to its own
};

// `file` lives as long as the document that was parsed from it; null stands for no place.
struct position {
    const source_file* file = nullptr;
    int line = 0;

    std::string text() const;      // "name:line"
    std::string path_text() const; // "/absolute/path:line"
};

// A notice: something has no effect. That matters to who looks at the file or brings it into force,
// not to who asks for a state.
enum class severity : unsigned char { notice, warning, error };

struct diagnostic {
    config::severity severity;
    std::string text;    // complete, starts with the place where there is one; no line end
    std::string place{}; // "name:line"; empty if it has none
};

// What a run collects. Errors make the configuration invalid (drbdadm's exit code 10); parsing
// goes on after those that do not disturb the grammar, so that one run shows several.
class diagnostics {
public:
    // While one of these lives, errors belong to one resource: they set `spoilt`, and the rest of
    // the configuration can be used without it.
    class part {
    public:
        part(diagnostics& all, bool& spoilt) : all_(all), before_(all.spoilt_) {
            all.spoilt_ = &spoilt;
        }
        ~part() { all_.spoilt_ = before_; }
        part(const part&) = delete;
        part& operator=(const part&) = delete;

    private:
        diagnostics& all_;
        bool* before_;
    };

    void warn(std::string text);
    void error(std::string text);
    void notice(const position& at, const std::string& text);
    void warn(const position& at, const std::string& text);
    void error(const position& at, const std::string& text);

    // How something is written today that is accepted as it is; only for who asks (`hints`).
    void hint(const position& at, const std::string& text);

    // What has been said stays said: the texts go, the verdict stays.
    void forget_texts();

    bool valid() const { return valid_; }   // no errors at all
    bool usable() const { return usable_; } // none but those of single resources
    const std::vector<diagnostic>& all() const { return all_; }
    // One message a line, of those that weigh that much.
    std::string text(severity from = severity::notice) const;
    const std::vector<std::string>& hints() const { return hints_; }

private:
    std::vector<diagnostic> all_;
    std::vector<std::string> hints_;
    bool* spoilt_ = nullptr;
    bool valid_ = true;
    bool usable_ = true;
};

} // namespace lockstep::config
