/** Ties the life of a child process to that of its parent. */

const PR_SET_PDEATHSIG = 1;
const SIGKILL = 9n;

/**
 * Makes Linux kill this process when its parent exits, even if its event loop is blocked. Does
 * nothing on other systems.
 */
export function dieWithParent(): void {
  if (Deno.build.os !== "linux") return;
  // `prctl` is variadic, so it is not in `libc.ts`. Linux passes its arguments like fixed ones.
  const library = Deno.dlopen("libc.so.6", {
    prctl: { parameters: ["i32", "u64"], result: "i32" },
  });
  library.symbols.prctl(PR_SET_PDEATHSIG, SIGKILL);
  library.close();
}
