"""Disks for machines: files, known there by their serial numbers."""

from dataclasses import dataclass
from pathlib import Path

# What stands before the serial number in the names that udev makes, and QEMU's device.
KINDS = {
    "": ("virtio-", "virtio-blk-pci"),
    "ssd": ("virtio-", "virtio-blk-pci,write-zeroes=off"),  # as SATA: it discards, and can't be told to zero
    "plain": ("virtio-", "virtio-blk-pci,write-zeroes=off,discard=off"),  # knows neither
    "nvme": ("nvme-QEMU_NVMe_Ctrl_", "nvme"),
}


@dataclass(frozen=True)
class Disk:
    """Of a kind, with blocks of so many bytes."""

    file: Path
    serial: str
    block: str
    kind: str

    @property
    def path(self) -> str:
        """In the machine. What the kernel calls it may change with each boot."""
        return f"/dev/disk/by-id/{KINDS[self.kind][0]}{self.serial}"

    def options(self) -> tuple[str, str]:
        """QEMU's -drive and -device"""
        return (f"file={self.file},if=none,id={self.serial},format=raw,cache=unsafe,discard=unmap",
                f"{KINDS[self.kind][1]},id={self.serial}-device,drive={self.serial},serial={self.serial},"
                f"logical_block_size={self.block},physical_block_size={self.block}")

    def allocated_mib(self) -> float:
        return self.file.stat().st_blocks * 512 / (1 << 20)
