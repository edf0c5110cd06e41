// XML of others, by libxml2.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <libxml/tree.h>

#include "kernel/base/error.hpp"

namespace lockstep::xml {

struct document_end {
    void operator()(xmlDoc* of) const { xmlFreeDoc(of); }
};
using document = std::unique_ptr<xmlDoc, document_end>;

// Never without a root element. Nothing else is read for it: neither files nor addresses that it
// names, nor entities. An error is at FILE:LINE.
result<document> parse(std::string_view text, const std::string& file);

std::string_view name_of(const xmlNode* element);
// The elements of that name right below it; with an empty name all.
std::vector<const xmlNode*> elements(const xmlNode* of, std::string_view name);
std::optional<std::string> attribute(const xmlNode* element, const char* name);
// FILE:LINE
std::string place_of(const xmlNode* element, const std::string& file);

} // namespace lockstep::xml
