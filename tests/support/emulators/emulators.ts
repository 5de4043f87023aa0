/**
 * The emulators of the object stores other than S3. The first use installs one into `.cache/`;
 * `deno run --allow-all tests/support/emulators/emulators.ts` only installs both.
 */
import { isInstalled, isOnPath } from "../processes/install_once.ts";
import type { StoreServer, StoreServerOptions } from "./store_server.ts";
import { AZURITE_DIRECTORY, installAzurite, startAzurite } from "./azurite.ts";
import { FAKE_GCS_DIRECTORY, installFakeGcsServer, startFakeGcsServer } from "./fake_gcs_server.ts";

export interface Emulator {
  /** The name of the service. */
  readonly name: string;
  /** Why tests that need the emulator are skipped, or null if they run. In CI they always run. */
  readonly skipReason: string | null;
  start(options?: Pick<StoreServerOptions, "parent">): Promise<StoreServer>;
}

function skipReasonOf(directory: string, installer: string): string | null {
  if (Deno.env.get("CI")) return null;
  if (Deno.build.os !== "linux" || Deno.uid() !== 0) {
    return "the emulator runs in a network namespace, which needs Linux and root";
  }
  if (isInstalled(directory) || isOnPath(installer)) return null;
  return `the emulator is not installed, and installing it needs ${installer} on PATH`;
}

export const EMULATORS: Readonly<Record<"gcs" | "azure", Emulator>> = {
  gcs: {
    name: "GCS",
    skipReason: skipReasonOf(FAKE_GCS_DIRECTORY, "go"),
    start: startFakeGcsServer,
  },
  azure: { name: "Azure", skipReason: skipReasonOf(AZURITE_DIRECTORY, "npm"), start: startAzurite },
};

/** Registers a test that needs the emulator. */
export function emulatorTest(
  { skipReason }: Emulator,
  name: string,
  fn: (context: Deno.TestContext) => Promise<void>,
): void {
  const ignore = skipReason !== null;
  Deno.test({ name: ignore ? `${name} (skipped: ${skipReason})` : name, ignore, fn });
}

if (import.meta.main) await Promise.all([installFakeGcsServer(), installAzurite()]);
