#include "daemon/base/xml/xml.hpp"

#include <climits>

#include <fmt/format.h>
#include <libxml/parser.h>

namespace lockstep::xml {

namespace {

struct context_end {
    void operator()(xmlParserCtxt* of) const { xmlFreeParserCtxt(of); }
};

// What libxml2 says ends with the line.
std::string one_line(const char* said) {
    std::string text = said != nullptr ? said : "it can't be read";
    while (!text.empty() && text.back() == '\n') {
        text.pop_back();
    }
    return text;
}

} // namespace

result<document> parse(std::string_view text, const std::string& file) {
    const std::unique_ptr<xmlParserCtxt, context_end> context(xmlNewParserCtxt());
    if (!context || text.size() > INT_MAX) {
        return fail("it is too large to be read", file);
    }
    constexpr int options = XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING;
    document made(xmlCtxtReadMemory(context.get(), text.data(), static_cast<int>(text.size()),
                                    nullptr, nullptr, options));
    if (!made || xmlDocGetRootElement(made.get()) == nullptr) {
        const auto* const why = xmlCtxtGetLastError(context.get());
        return fail(
            fmt::format("invalid XML: {}", one_line(why != nullptr ? why->message : nullptr)),
            fmt::format("{}:{}", file, why != nullptr ? why->line : 1));
    }
    return made;
}

std::string_view name_of(const xmlNode* element) {
    return reinterpret_cast<const char*>(element->name);
}

std::vector<const xmlNode*> elements(const xmlNode* of, std::string_view name) {
    std::vector<const xmlNode*> all;
    for (const xmlNode* each = of->children; each != nullptr; each = each->next) {
        if (each->type == XML_ELEMENT_NODE && (name.empty() || name_of(each) == name)) {
            all.push_back(each);
        }
    }
    return all;
}

std::optional<std::string> attribute(const xmlNode* element, const char* name) {
    xmlChar* const value = xmlGetNoNsProp(element, reinterpret_cast<const xmlChar*>(name));
    if (value == nullptr) {
        return std::nullopt;
    }
    std::string text = reinterpret_cast<const char*>(value);
    xmlFree(value);
    return text;
}

std::string place_of(const xmlNode* element, const std::string& file) {
    return fmt::format("{}:{}", file, xmlGetLineNo(element));
}

} // namespace lockstep::xml
