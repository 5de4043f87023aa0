/** The configuration checks that need the code of a node. */
import type { IgnoredKey } from "../../broker/configs/node_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { type RootLog, silentLog } from "../../lib/logging/log_output.ts";
import { DataMissingError } from "../../server/missing_directories.ts";
import { checkStart } from "../../server/start_broker.ts";
import { printError } from "../format/output.ts";
import { HTTP_ADDRESS } from "../node/start_options.ts";
import { locateError, validateNodeConfig } from "./options.ts";
import { configValues, type RawConfig } from "./sources.ts";
import { stateDirectory } from "./state_directory.ts";

/**
 * Runs the startup checks, which also read keys, certificates and JAAS files, and prints their
 * warnings. Returns the settings that have no effect. Throws as `validateNodeConfig` does.
 */
export async function runStartupChecks(rawConfig: RawConfig): Promise<readonly IgnoredKey[]> {
  validateNodeConfig(rawConfig);
  const warn: RootLog["warn"] = (message, fields) =>
    printError(fields === undefined ? message : `${message} ${JSON.stringify(fields)}`);
  const logger: RootLog = { ...silentLog, level: "warn", warn };
  try {
    return await checkStart({
      config: configValues(rawConfig),
      logger,
      httpAddress: HTTP_ADDRESS,
      stateDirectory: stateDirectory(),
    });
  } catch (error) {
    if (error instanceof DataMissingError) throw new ConfigError("log.dirs", error.message);
    throw locateError(error, rawConfig);
  }
}
