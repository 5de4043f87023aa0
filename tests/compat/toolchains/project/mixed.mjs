/** `import` and `require` must return the same classes and functions. */
import assert from "node:assert/strict";
import { createRequire } from "node:module";

for (
  const name of ["takhin", "takhin/client", "takhin/connect", "takhin/queue", "takhin/streams"]
) {
  assert.deepEqual({ ...await import(name) }, { ...createRequire(import.meta.url)(name) }, name);
}
