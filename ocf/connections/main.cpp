// The helper of the agent tickle:
//
//     lockstep-connections note ADDRESS FILE MARK      see notes.hpp
//     lockstep-connections tickle ADDRESS <FILE        see tickles.hpp
#include <arpa/inet.h>

#include <cstdio>
#include <iostream>
#include <vector>

#include "ocf/connections/notes.hpp"
#include "ocf/connections/tickles.hpp"

namespace {

using namespace lockstep;

result<> run(const std::vector<std::string>& words) {
    const bool notes = words.size() == 4 && words[0] == "note";
    if (!notes && (words.size() != 2 || words[0] != "tickle")) {
        return fail("only the agent tickle starts this program");
    }
    ocf::served_address address{words[1].find(':') == std::string::npos ? AF_INET : AF_INET6};
    if (::inet_pton(address.family, words[1].c_str(), address.bytes.data()) != 1) {
        return fail("this is no IP address", words[1]);
    }
    if (notes) {
        return ocf::note_in_background(address, words[2], words[3]);
    }
    ocf::tickle_all(address, std::cin);
    return {};
}

} // namespace

int main(int argc, char** argv) try {
    const result<> ended = run({argv + 1, argv + argc});
    if (!ended) {
        std::fprintf(stderr, "lockstep-connections: %s\n", ended.error().text().c_str());
    }
    return ended ? 0 : 1;
} catch (const std::exception& problem) {
    std::fprintf(stderr, "lockstep-connections: %s\n", problem.what());
    return 1;
}
