/** What a short-lived worker process offers to a job, such as the validation of a config. */
import type { RawConfig } from "../config/config_def.ts";
import type { PluginContext } from "./plugin.ts";

export interface JobEnvironment {
  readonly context: PluginContext;
  /** `takhin.connect.plugin.dirs`. */
  readonly pluginDirectories: readonly string[];
  /**
   * Replaces the `${provider:…}` variables. Rejects with `ConfigError` for the first one that is not allowed or not
   * found. The node removes the resolved values from the job's result.
   */
  resolve(config: RawConfig): Promise<RawConfig>;
}
