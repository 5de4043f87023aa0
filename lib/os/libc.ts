/** Bindings to libc functions that the runtime does not expose. */
import { lazySymbols } from "./lazy_symbols.ts";

const LIBRARIES: Partial<Record<typeof Deno.build.os, string>> = {
  linux: "libc.so.6",
  darwin: "libSystem.B.dylib",
};

function load(path: string) {
  // None of these is variadic, because some platforms pass variadic arguments differently.
  return lazySymbols(path, {
    creat: { parameters: ["buffer", "i32"], result: "i32" },
    lockf: { parameters: ["i32", "i32", "i64"], result: "i32" },
    close: { parameters: ["i32"], result: "i32" },
    setpriority: { parameters: ["i32", "u32", "i32"], result: "i32" },
    errnoLocation: {
      name: Deno.build.os === "darwin" ? "__error" : "__errno_location",
      parameters: [],
      result: "pointer",
    },
    getrlimit: { parameters: ["i32", "buffer"], result: "i32" },
  });
}

/** Linux-specific functions. */
function loadLinux(path: string) {
  const address = { parameters: ["i32", "buffer", "buffer"], result: "i32" } as const;
  return lazySymbols(path, {
    sched_setscheduler: { parameters: ["i32", "i32", "buffer"], result: "i32" },
    // For calls that glibc has no wrapper for. Linux passes variadic integers like fixed ones.
    syscall: { parameters: ["i64", "i64", "buffer", "i64"], result: "i64" },
    execv: { parameters: ["buffer", "buffer"], result: "i32" },
    getsockname: address,
    getpeername: address,
    poll: { parameters: ["buffer", "usize", "i32"], result: "i32" },
    sendfile: { parameters: ["i32", "i32", "buffer", "usize"], result: "isize" },
    syncfs: { parameters: ["i32"], result: "i32", nonblocking: true },
    fdatasync: { parameters: ["i32"], result: "i32", nonblocking: true },
    sync_file_range: { parameters: ["i32", "i64", "i64", "u32"], result: "i32", nonblocking: true },
    probeSyncFileRange: {
      name: "sync_file_range",
      parameters: ["i32", "i64", "i64", "u32"],
      result: "i32",
    },
    closeInBackground: { name: "close", parameters: ["i32"], result: "i32", nonblocking: true },
    fstatfs: { parameters: ["i32", "buffer"], result: "i32" },
    pread: { parameters: ["i32", "buffer", "usize", "i64"], result: "isize", nonblocking: true },
    // Linux writes less than 2 GiB per call, so the result needs no bigint.
    pwrite: { parameters: ["i32", "buffer", "usize", "i64"], result: "i32" },
    posix_fadvise: { parameters: ["i32", "i64", "i64", "i32"], result: "i32" },
    getpagesize: { parameters: [], result: "i32" },
    mmap: { parameters: ["isize", "usize", "i32", "i32", "i32", "i64"], result: "isize" },
    munmap: { parameters: ["isize", "usize"], result: "i32" },
    mincore: { parameters: ["isize", "usize", "buffer"], result: "i32" },
    // Null in older libc versions.
    statx: {
      parameters: ["i32", "buffer", "i32", "u32", "buffer"],
      result: "i32",
      optional: true,
    },
    // Before glibc 2.34, these are in other libraries.
    timer_create: { parameters: ["i32", "buffer", "buffer"], result: "i32", optional: true },
    timer_settime: { parameters: ["u64", "i32", "buffer", "usize"], result: "i32", optional: true },
    timer_delete: { parameters: ["u64"], result: "i32", optional: true },
    sem_init: { parameters: ["pointer", "i32", "u32"], result: "i32", optional: true },
    sem_getvalue: { parameters: ["pointer", "buffer"], result: "i32", optional: true },
    sem_post: { type: "pointer", optional: true },
    malloc: { parameters: ["usize"], result: "pointer" },
    // Only glibc has it.
    malloc_trim: { parameters: ["usize"], result: "i32", nonblocking: true, optional: true },
    socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
    sendto: { parameters: ["i32", "buffer", "usize", "i32", "buffer", "u32"], result: "isize" },
    // For `/proc`, which the runtime blocks without `--allow-all`.
    open: { parameters: ["buffer", "i32"], result: "i32" },
    read: { parameters: ["i32", "buffer", "usize"], result: "isize" },
    write: { parameters: ["i32", "buffer", "usize"], result: "isize" },
  });
}

let symbols: ReturnType<typeof load> | undefined;
let linuxSymbols: ReturnType<typeof loadLinux> | undefined;

/** Returns the portable bindings, or null on unsupported platforms (Windows). */
export function libc(): ReturnType<typeof load> | null {
  const path = LIBRARIES[Deno.build.os];
  return path === undefined ? null : symbols ??= load(path);
}

/** Returns the Linux-specific bindings, or null on other platforms. */
export function linuxLibc(): ReturnType<typeof loadLinux> | null {
  return Deno.build.os === "linux" ? linuxSymbols ??= loadLinux(LIBRARIES.linux!) : null;
}
