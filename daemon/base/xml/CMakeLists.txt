pkg_check_modules(LIBXML REQUIRED IMPORTED_TARGET libxml-2.0)

lockstep_room(daemon/base/xml
  SOURCES xml.cpp
  DEPENDS kernel/base
  LIBRARIES PkgConfig::LIBXML tl::expected
  PRIVATE fmt::fmt)
