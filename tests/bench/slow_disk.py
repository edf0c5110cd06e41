"""A plugin of nbdkit: a file whose writes and flushes take time.

    nbdkit python slow_disk.py file=IMAGE delays=FILE

The second file has the seconds of a write and of a flush, and may change at any time. FUA is free: a guest sends it only
while its disk has no cache, and else sends a write and a flush. QEMU leaves out a flush that follows no write."""

import os
import time
from pathlib import Path

import nbdkit

API_VERSION = 2
paths = {}


def config(key, value):
    paths[key] = Path(value).resolve()


def wait(which):
    time.sleep(float(paths["delays"].read_text(encoding="ascii").split()[which]))


def thread_model():
    return nbdkit.THREAD_MODEL_PARALLEL


def open(_readonly):
    return os.open(paths["file"], os.O_RDWR)


def get_size(file):
    return os.fstat(file).st_size


def can_fua(_file):
    return nbdkit.FUA_NATIVE


def pread(file, buffer, offset, _flags):
    os.preadv(file, [buffer], offset)


def pwrite(file, buffer, offset, _flags):
    os.pwrite(file, buffer, offset)
    wait(0)


def flush(_file, _flags):
    wait(1)
