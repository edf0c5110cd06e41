// Turns the definitions that setup and add show to people into the XML of the CIB, so that cibadmin
// can load them. They are in crmsh's language, of which only our own statements are known here:
// primitive, group, clone, location with one rule, colocation and order. Pure.
#pragma once

#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep::cib {

// An element `configuration`. Schemas before 3.7 know the roles only as Master and Slave.
result<std::string> xml_of_definitions(std::string_view text, bool has_old_roles);

} // namespace lockstep::cib
