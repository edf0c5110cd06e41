"""Refuses io_uring to this process and all its children, by a seccomp filter like Docker's.

    seccomp.py COMMAND...     runs the command under it
"""

import ctypes
import os
import sys

ALLOW, REFUSE = 0x7fff0000, 0x50001
NO_NEW_PRIVILEGES = 3


def refuse_io_uring():
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(library.seccomp_init(ALLOW))
    library.seccomp_attr_set(rules, NO_NEW_PRIVILEGES, int(os.geteuid() != 0))
    library.seccomp_rule_add(rules, REFUSE, library.seccomp_syscall_resolve_name(b"io_uring_setup"), 0)
    if library.seccomp_load(rules) != 0:
        sys.exit("the seccomp filter cannot be loaded")


if __name__ == "__main__":
    refuse_io_uring()
    os.environ["LOCKSTEP_VARIANT"] = "epoll"  # its clusters then run beside those of the same test with io_uring
    os.execvp(sys.argv[1], sys.argv[1:])
