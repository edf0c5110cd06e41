# A boot sector that counts in the next sector of its disk, through the BIOS. After each write it prints the number in
# hexadecimal on the serial port. It turns the machine off at the power button; the ports are those of QEMU's ACPI.
        .code16
        ljmp $0, $start
start:  xor %ax, %ax
        mov %ax, %ds
        mov %ax, %ss
        mov $0x7c00, %sp
        sti
        mov $0x100, %ax
        mov $0x602, %dx
        out %ax, %dx
        mov $0x4200, %ax
        call transfer
next:   incw 0x8000
        mov $0x4300, %ax
        call transfer
        mov 0x8000, %bx
        mov $0x3f8, %dx
        mov $4, %cx
digit:  rol $4, %bx
        mov %bl, %al
        and $15, %al
        cmp $10, %al
        sbb $0x69, %al
        das
        out %al, %dx
        loop digit
        mov $10, %al
        out %al, %dx
        hlt
        hlt
        hlt
        mov $0x600, %dx
        in %dx, %ax
        test $0x100, %ax
        jz next
        mov $0x2000, %ax
        mov $0x604, %dx
        out %ax, %dx
off:    hlt
        jmp off

transfer:
        mov $packet, %si
        mov $0x80, %dl
        int $0x13
failed: jc failed
        ret

packet: .word 16, 1, 0x8000, 0
        .quad 1
        .org 510
        .word 0xaa55
