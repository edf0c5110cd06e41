find_package(OpenSSL 3 REQUIRED COMPONENTS Crypto SSL)

lockstep_room(kernel/tls
  SOURCES authority.cpp credentials.cpp files.cpp pem.cpp session.cpp
  DEPENDS kernel/base
  LIBRARIES tl::expected
  PRIVATE fmt::fmt OpenSSL::SSL OpenSSL::Crypto)
