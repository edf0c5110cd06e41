// The <option> elements of `drbdsetup xml-help CMD`, as drbdsetup 8.4 prints them.
#pragma once

#include <string>

#include "kernel/options/table.hpp"
#include "kernel/options/topology.hpp"

namespace lockstep::options {

// All options of the section, or only those that can be changed at run time (disk-options,
// net-options, resource-options). Each line ends with a line feed.
std::string xml_help(section where, bool only_at_run_time);
std::string xml_help(const option_row& row); // of one
// Lists only the words that work in that topology.
std::string xml_help(option_row row, topology in);

} // namespace lockstep::options
