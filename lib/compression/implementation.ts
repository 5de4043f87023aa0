/**
 * Selects how a codec runs (ADR 3). `fastest` uses reused contexts and the system's liblz4 where it
 * can. `fallback` uses only the public functions of `node:zlib` and the npm packages. Both accept
 * the same input and return the same output, so only tests and benchmarks select `fallback`.
 */
export type Implementation = "fastest" | "fallback";
