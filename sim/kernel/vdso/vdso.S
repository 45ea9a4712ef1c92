// The shared object that packaged programs find in the place of the kernel's vDSO.
//
// It is in assembly, because a run must not depend on the compiler. Preemption counts these
// instructions, and what they leave in registers shows in a program's next calls. So any change to
// them, even one that looks harmless, changes stored runs.
#include <asm/unistd.h>

// The fields of ClockPage. clock_page.h asserts these numbers.
  .set page, 0x7ffff7f10000
  .set now, 0
  .set to_wall, 8
  .set per_read, 16
  .set turn_end, 24
  .set reads, 4032
  .set may_read_slowly, 4040
  .set processor, 4044

// The constants of read_clock() in clock_page.h.
  .set first_growing_read, 14
  .set last_quick_read, 26
  .set last_slow_read, 47
  .set steady_ns, 2500

  .set clock_realtime_coarse, 5
  .set clock_boottime, 7
// The bits are for CLOCK_MONOTONIC, its raw and its coarse form, and CLOCK_BOOTTIME.
  .set monotonic_clocks, (1 << 1) | (1 << 4) | (1 << 6) | (1 << clock_boottime)

// A division is a multiplication by one of these, and a shift.
  .set second, 1000000000
  .set per_second, 0x112e0be826d694b3  // 2^(64 + 26) / 10^9
  .set per_thousand, 0x20c49ba5e353f7cf  // 2^(64 + 7) / 10^3

.macro begin name
  .p2align 4
  .globl \name
  .type \name, @function
\name:
.endm

.macro end name
  .size \name, . - \name
.endm

// Moves the nanoseconds from rax to rcx, and puts their whole seconds into rdx.
.macro to_seconds
  mov %rax, %rcx
  movabs $per_second, %rax
  imul %rcx
  mov %rcx, %rax
  sar $63, %rax
  sar $26, %rdx
  sub %rax, %rdx
.endm

  .text

// The simulator has a thread make its own calls here.
begin __vdso_system_call
  syscall
  ud2
end __vdso_system_call

// Yields if the thread's turn is over, and then advances the time as read_clock() does. Returns
// nanoseconds: those of the wall clock if edi is 1, and else monotonic ones. It preserves r9.
begin read_time
  movabs $page, %rax
  mov %edi, %r8d
  mov turn_end(%rax), %rcx
  cmp %rcx, now(%rax)
  jle .Lcount_read
  xor %esi, %esi
  mov $__NR_sched_yield, %eax
  mov %rsi, %rdi
  syscall
.Lcount_read:
  movabs $page + reads, %rax
  mov (%rax), %rcx
  movabs $page, %rsi
  lea 1(%rcx), %rax
  movabs %rax, page + reads
  cmp $first_growing_read - 1, %rax
  jg .Lmany_reads
  movabs page + per_read, %rax
  add now(%rsi), %rax
  mov %rax, %rdx
.Lstore_time:
  mov %rdx, %rax
  movabs %rax, page + now
  test %r8b, %r8b
  je 1f
  movabs page + to_wall, %rax
  add %rax, %rdx
1:
  mov %rdx, %rax
  ret
.Lmany_reads:
  mov now(%rsi), %rdx
  cmp $last_quick_read - 1, %rax
  jg .Lafter_quick_reads
.Lgrowing_read:
  movabs page + per_read, %rax
  sub $first_growing_read - 1, %rcx
  sar %rcx
  shl %cl, %rax
  add %rax, %rdx
  jmp .Lstore_time
  .p2align 3
.Lafter_quick_reads:
  cmpb $0, may_read_slowly(%rsi)
  je .Lsteady_read
  cmp $last_slow_read, %rax
  jle .Lgrowing_read
.Lsteady_read:
  add $steady_ns, %rdx
  jmp .Lstore_time
end read_time

// The page has the wall clocks and the monotonic ones. Any other clock takes a system call.
begin __vdso_clock_gettime
  test %edi, %edi
  mov %rsi, %r9
  sete %al
  cmp $clock_realtime_coarse, %edi
  sete %dl
  or %edx, %eax  // Now al is 1 for a wall clock.
  cmp $clock_boottime, %edi
  ja .Lnot_monotonic
  mov $~monotonic_clocks, %rdx
  bt %rdi, %rdx
  jb .Lnot_monotonic
.Lfrom_page:
  movzbl %al, %edi
  call read_time
  to_seconds
  xor %eax, %eax
  mov %rdx, (%r9)
  imul $second, %rdx, %rdx
  sub %rdx, %rcx
  mov %rcx, 8(%r9)
  ret
  .p2align 3
.Lnot_monotonic:
  test %al, %al
  jne .Lfrom_page
  movslq %edi, %rdi
  mov $__NR_clock_gettime, %eax
  mov %r9, %rsi
  syscall
  ret
end __vdso_clock_gettime

begin __vdso_gettimeofday
  mov %rdi, %r9
  test %rdi, %rdi
  je 1f
  mov $1, %edi
  call read_time
  to_seconds
  movabs $per_thousand, %rax
  mov %rdx, (%r9)
  imul $second, %rdx, %rdx
  sub %rdx, %rcx
  imul %rcx
  sar $63, %rcx
  sar $7, %rdx
  sub %rcx, %rdx
  mov %rdx, 8(%r9)
1:
  xor %eax, %eax
  ret
end __vdso_gettimeofday

begin __vdso_time
  mov %rdi, %r9
  mov $1, %edi
  call read_time
  mov %rax, %rcx
  movabs $per_second, %rax
  imul %rcx
  sar $63, %rcx
  mov %rdx, %rax
  sar $26, %rax
  sub %rcx, %rax
  test %r9, %r9
  je 1f
  mov %rax, (%r9)
1:
  ret
end __vdso_time

begin __vdso_clock_getres
  movslq %edi, %rdi
  mov $__NR_clock_getres, %eax
  syscall
  ret
end __vdso_clock_getres

// Every processor is in NUMA node 0.
begin __vdso_getcpu
  test %rdi, %rdi
  je 1f
  movabs page + processor, %eax
  mov %eax, (%rdi)
1:
  test %rsi, %rsi
  je 2f
  movl $0, (%rsi)
2:
  xor %eax, %eax
  ret
end __vdso_getcpu
