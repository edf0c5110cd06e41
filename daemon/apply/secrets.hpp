// Keeps the secrets of configuration files out of differences and messages.
//
// A secret follows a word that contains passw, pwd, secret, token, community, or key or auth as a
// part of its own, such as api_key. It lasts to the end of the statement, the quoted word or the
// comment. The password of a URL is a secret too. That hides too much rather than too little.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace lockstep::apply {

struct masked_text {
    std::string text;                 // it has the same lines, with *** for each secret
    std::vector<std::string> secrets; // in their order
};

masked_text mask_secrets(std::string_view text);

// A message about a file may quote any word of a secret.
std::string hide_secrets(std::string message, const std::vector<std::string>& secrets);

} // namespace lockstep::apply
