# A boot sector that rewrites 64 sectors of its disk in turn, through the BIOS. Before each write it
# checks that the sector holds the number of the last pass. It prints "." after a pass, and "E" at an error.
        .code16
        ljmp $0, $start
start:  xor %ax, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $0x7c00, %sp
        cld
pass:   movw $64, sector
next:   mov $0x4200, %ax
        call transfer
        call prepare
        repe scasw
        jne failed
        call prepare
        inc %ax
        rep stosw
        mov $0x4300, %ax
        call transfer
        decw sector
        jnz next
        incw passes
        mov $'.', %al
        out %al, $0xe9
        jmp pass

prepare:
        mov passes, %ax
        mov $0x8000, %di
        mov $256, %cx
        ret

transfer:
        mov $packet, %si
        mov $0x80, %dl
        int $0x13
        jc failed
        ret

failed: mov $'E', %al
        out %al, $0xe9
        cli
        hlt

packet: .word 16, 1, 0x8000, 0
sector: .quad 0
passes: .word 0
        .org 510
        .word 0xaa55
