/**
 * Preloaded by `deno task test`. With `--coverage`, every Deno process that a test starts would write
 * a profile for each of its modules, and a killed process would leave a truncated one.
 */
Deno.env.delete("DENO_COVERAGE_DIR");
