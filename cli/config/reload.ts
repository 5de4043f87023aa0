/** SIGHUP reloads certificates, keys and JAAS files, but not the configuration that names them. */
import { ConfigError } from "../../config/parse.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { RawConfig } from "./sources.ts";

/**
 * Warns about edits since startup, so that a removed user or a new restriction is not assumed to
 * apply.
 */
export function warnIfChanged(
  running: RawConfig,
  reread: () => RawConfig,
  logger: Pick<LogOutput, "warn">,
): void {
  let current: RawConfig;
  try {
    current = reread();
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    logger.warn("the configuration is no longer valid; the next start will fail", {
      reason: error.message,
    });
    return;
  }
  const keys = [...new Set([...running.keys(), ...current.keys()])]
    .filter((key) => running.get(key)?.value !== current.get(key)?.value);
  if (keys.length === 0) return;
  logger.warn("the configuration has changed; restart the node to apply it", { keys });
}
