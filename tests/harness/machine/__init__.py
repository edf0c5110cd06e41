"""Whole Debian systems as QEMU guests."""
