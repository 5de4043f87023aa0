/**
 * Property-based testing. Only this file imports `fast-check`. Tests without an explicit seed use a
 * fixed one, so that failures are reproducible. Set PROPERTY_SEED to try other inputs.
 */
import fc from "fast-check";

fc.configureGlobal({ seed: Number(Deno.env.get("PROPERTY_SEED") ?? 1) });

export { fc };
