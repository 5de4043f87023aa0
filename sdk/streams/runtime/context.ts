import type { Layout } from "../cluster/layout.ts";
import type { KeyMismatches } from "../keys/mismatches.ts";
import type { Codecs, CodecUse } from "../model/plan.ts";
import type { StateStorage } from "../model/stores.ts";
import type { Reporter } from "./reporter.ts";
import type { Settings } from "./settings.ts";

/** What the parts of an instance share. */
export interface Context {
  readonly settings: Settings;
  readonly layout: Layout;
  readonly storage: StateStorage;
  readonly reporter: Reporter;
  readonly mismatches: KeyMismatches;
  readonly codecs: (use: CodecUse) => Codecs;
  /** Ends the main loop's wait. */
  readonly wake: () => void;
  /** Stops the application because background work has failed permanently. */
  readonly fail: (error: unknown) => void;
}
