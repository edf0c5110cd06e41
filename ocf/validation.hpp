// Whether a resource can run as the cluster is configured. Sans I/O. Errors have the exit code.
//
// Only what begins something is refused: a mistake in the cluster's configuration must not take
// down what runs, nor keep it from being stopped.
#pragma once

#include "agent/config/tree.hpp"
#include "ocf/call.hpp"
#include "ocf/configuration.hpp"

namespace lockstep::ocf {

// For every action: the names that are handed to other programs.
result<> check_names(const parameters& with);

// The clone's options and notifications.
result<> check_clone(const call& how, const config::version_numbers& driver, bool is_mesh = false);

result<> check_driver(const parameters& with, const config::version_numbers& driver);

result<> check_two_primaries(const call& how, const configured_resource& configured);

} // namespace lockstep::ocf
