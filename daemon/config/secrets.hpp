// The one guess at what is a secret. It serves the masking of differences and messages, doctor, and
// the modes of files.
//
// A secret is the value of a name such as password, shared-secret or API_TOKEN, the password option
// of a known client such as `mysql -pX`, and the password or the token of a URL. It lasts to the
// end of the statement, the quoted word or the comment.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::settings {

struct masked_text {
    std::string text;                 // it has the same lines, with *** for each secret
    std::vector<std::string> secrets; // in their order
    // What follows a word such as "password" in the prose of a comment. It is masked too, but is no
    // reason to restrict a file.
    std::vector<std::string> remarks;
};

// For a file in the syntax of lockstep.conf or drbd.conf. It need not be valid.
masked_text mask_secrets(std::string_view text);
// For shell commands, and the files of other programs.
masked_text mask_command(std::string_view text);

bool has_secret(std::string_view text);
bool names_a_secret(std::string_view name);

// A message about a file may quote any word of a secret.
std::string hide_secrets(std::string message, const std::vector<std::string>& secrets);
error without_secrets(error about, std::string_view text);

} // namespace lockstep::settings
