/** Functions of the system's C library that the runtime does not offer. */

const LIBRARIES: Partial<Record<typeof Deno.build.os, string>> = {
  linux: "libc.so.6",
  darwin: "libSystem.B.dylib",
};

function load(path: string) {
  // None of these has variable arguments, which some platforms pass differently.
  return Deno.dlopen(path, {
    creat: { parameters: ["buffer", "i32"], result: "i32" },
    lockf: { parameters: ["i32", "i32", "i64"], result: "i32" },
    close: { parameters: ["i32"], result: "i32" },
    setpriority: { parameters: ["i32", "u32", "i32"], result: "i32" },
    getrlimit: { parameters: ["i32", "buffer"], result: "i32" },
  }).symbols;
}

/** Functions that only Linux has in this form. */
function loadLinux(path: string) {
  const address = { parameters: ["i32", "buffer", "buffer"], result: "i32" } as const;
  return Deno.dlopen(path, {
    getsockname: address,
    getpeername: address,
    poll: { parameters: ["buffer", "usize", "i32"], result: "i32" },
    sendfile: { parameters: ["i32", "i32", "buffer", "usize"], result: "isize" },
    syncfs: { parameters: ["i32"], result: "i32", nonblocking: true },
    fdatasync: { parameters: ["i32"], result: "i32", nonblocking: true },
    // Null in older versions of the library.
    statx: {
      parameters: ["i32", "buffer", "i32", "u32", "buffer"],
      result: "i32",
      optional: true,
    },
    socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
    sendto: { parameters: ["i32", "buffer", "usize", "i32", "buffer", "u32"], result: "isize" },
    // For `/proc`, which the runtime keeps from programs without all permissions.
    open: { parameters: ["buffer", "i32"], result: "i32" },
    read: { parameters: ["i32", "buffer", "usize"], result: "isize" },
  }).symbols;
}

let symbols: ReturnType<typeof load> | undefined;
let linuxSymbols: ReturnType<typeof loadLinux> | undefined;

/** The library's functions, or null on platforms where it is not known (Windows). */
export function libc(): ReturnType<typeof load> | null {
  const path = LIBRARIES[Deno.build.os];
  return path === undefined ? null : symbols ??= load(path);
}

/** What Linux has beyond that; null elsewhere. */
export function linuxLibc(): ReturnType<typeof loadLinux> | null {
  return Deno.build.os === "linux" ? linuxSymbols ??= loadLinux(LIBRARIES.linux!) : null;
}
