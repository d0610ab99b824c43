//! Replaces the board: entry point, output and exit, through system calls of Linux.
//!
//! All unsafe code of this example is here, and everything that depends on the processor.

use core::arch::{asm, global_asm};
use core::ffi::c_void;
use core::fmt;
use core::panic::PanicInfo;

#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
compile_error!("this example runs on Linux only, on x86_64 or aarch64");

// The kernel starts the program here. Only the stack pointer is set up.
#[cfg(target_arch = "x86_64")]
global_asm!(
    ".globl _start",
    "_start:",
    "xor ebp, ebp",
    "and rsp, -16",
    "call {}",
    "ud2",
    sym start,
);
#[cfg(target_arch = "aarch64")]
global_asm!(
    ".globl _start",
    "_start:",
    "mov x29, xzr",
    "mov x30, xzr",
    "bl {}",
    "brk 1",
    sym start,
);

extern "C" fn start() -> ! {
    exit(crate::run())
}

#[panic_handler]
fn panic(_: &PanicInfo<'_>) -> ! {
    exit(1)
}

/// Standard output, unbuffered.
pub struct Output;

impl fmt::Write for Output {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let mut rest = text.as_bytes();
        while !rest.is_empty() {
            let written = usize::try_from(write(rest)).map_err(|_| fmt::Error)?;
            rest = rest.get(written..).ok_or(fmt::Error)?;
        }
        Ok(())
    }
}

/// Writes to standard output. Returns how many bytes were written, or a negative error number.
#[cfg(target_arch = "x86_64")]
fn write(bytes: &[u8]) -> isize {
    let result: isize;
    // SAFETY: write(2) only reads the bytes, and they live until it returns. The kernel preserves
    // all registers except these three.
    unsafe {
        asm!(
            "syscall",
            inlateout("rax") 1_isize => result,
            in("rdi") 1_usize,
            in("rsi") bytes.as_ptr(),
            in("rdx") bytes.len(),
            lateout("rcx") _,
            lateout("r11") _,
            options(nostack, readonly),
        );
    }
    result
}

/// Writes to standard output. Returns how many bytes were written, or a negative error number.
#[cfg(target_arch = "aarch64")]
fn write(bytes: &[u8]) -> isize {
    let result: isize;
    // SAFETY: write(2) only reads the bytes, and they live until it returns. The kernel preserves
    // all registers except x0.
    unsafe {
        asm!(
            "svc 0",
            in("x8") 64_usize,
            inlateout("x0") 1_isize => result,
            in("x1") bytes.as_ptr(),
            in("x2") bytes.len(),
            options(nostack, readonly),
        );
    }
    result
}

fn exit(code: u8) -> ! {
    // SAFETY: exit_group(2) takes a number and does not return.
    #[cfg(target_arch = "x86_64")]
    unsafe {
        asm!(
            "syscall",
            in("rax") 231_usize,
            in("rdi") usize::from(code),
            options(noreturn, nostack),
        )
    }
    // SAFETY: exit_group(2) takes a number and does not return.
    #[cfg(target_arch = "aarch64")]
    unsafe {
        asm!(
            "svc 0",
            in("x8") 94_usize,
            in("x0") usize::from(code),
            options(noreturn, nostack),
        )
    }
}

/// Copies memory.
///
/// The compiler inserts calls of this function. Usually the C library provides it.
///
/// # Safety
///
/// As in C: `to` and `from` are valid for `length` bytes and do not overlap.
#[unsafe(no_mangle)]
unsafe extern "C" fn memcpy(to: *mut c_void, from: *const c_void, length: usize) -> *mut c_void {
    let (target, source) = (to.cast::<u8>(), from.cast::<u8>());
    for i in 0..length {
        // SAFETY: the caller guarantees it. The access is volatile because the compiler would
        // otherwise turn this loop into a call of `memcpy` itself.
        unsafe { target.add(i).write_volatile(source.add(i).read_volatile()) };
    }
    to
}

/// Fills memory with the lowest byte of `value`. Exists for the same reason as [`memcpy`].
///
/// # Safety
///
/// As in C: `to` is valid for `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn memset(to: *mut c_void, value: i32, length: usize) -> *mut c_void {
    for i in 0..length {
        // SAFETY: the caller guarantees it.
        unsafe { to.cast::<u8>().add(i).write_volatile(value.to_le_bytes()[0]) };
    }
    to
}
