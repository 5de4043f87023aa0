/**
 * The only tests and `compat` checks that CI may skip, by exact name, with the reason. If a test
 * needs a program, install the program in `tests/compat/install/` instead of listing the test.
 */

const FIVE_NODES = "it takes minutes, so test:release runs it; compat injects one of the faults";

export const ALLOWED_SKIPS: ReadonlyMap<string, string> = new Map([
  ["five nodes: no acknowledged record is lost under node faults", FIVE_NODES],
  ["five nodes: no acknowledged record is lost under network and disk faults", FIVE_NODES],
  [
    "executable: the executable itself runs",
    "no package registry has denort, so the executable's extracted payload is tested instead",
  ],
]);
