find_package(OpenSSL 3 REQUIRED COMPONENTS Crypto SSL)

lockstep_room(daemon/cli/invitation
  SOURCES channel.cpp listener.cpp message.cpp token.cpp
  DEPENDS kernel/base kernel/tls
  PRIVATE fmt::fmt OpenSSL::SSL OpenSSL::Crypto)
