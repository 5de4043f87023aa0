/**
 * Property tests: the one place that imports `fast-check`. Those that name no seed have the same one in each run,
 * so that a failure can be repeated; PROPERTY_SEED has them try other things.
 */
import fc from "fast-check";

fc.configureGlobal({ seed: Number(Deno.env.get("PROPERTY_SEED") ?? 1) });

export { fc };
