/* One block of code and constants, which runs at any page boundary. */
SECTIONS
{
  .text 0 : { *(.entry) *(.text*) *(.rodata*) . = ALIGN(16); original = .; }
  .data : { *(.data*) *(.bss*) }
  ASSERT(SIZEOF(.data) == 0, "enter.c has variables, or constants that need relocation")
  /DISCARD/ : { *(.note*) *(.eh_frame*) }
}
