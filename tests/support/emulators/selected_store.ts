/** `TEST_STORE=gcs` or `azure` makes the tiering and restore tests use that emulator. */
import type { StoreLocation } from "../../../lib/object_store/object_store.ts";
import type { StoreServer } from "./store_server.ts";
import { type Emulator, EMULATORS } from "./emulators.ts";

function selectedEmulator(): Emulator | null {
  const name = Deno.env.get("TEST_STORE");
  if (!name) return null;
  if (name === "gcs" || name === "azure") return EMULATORS[name];
  throw new Error(`invalid TEST_STORE "${name}": use gcs or azure`);
}

const emulator = selectedEmulator();

export const IS_EMULATOR_SELECTED: boolean = emulator !== null;

/** The tests of an isolate share one server, because Azurite takes seconds to start. */
let shared: Promise<StoreServer> | undefined;
let prefixes = 0;

/** Returns an empty prefix of the selected emulator's bucket. */
export async function emptyEmulatedStore(): Promise<StoreLocation> {
  const { url, endpoint, env } = await (shared ??= emulator!.start());
  // The workers of a node read the real environment. These values are the same for all servers.
  for (const [name, value] of Object.entries(env)) Deno.env.set(name, value);
  return { url: `${url}/store-${prefixes++}`, endpoint, region: null };
}
