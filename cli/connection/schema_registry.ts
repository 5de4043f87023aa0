/**
 * Accesses the schema registry through the Kafka protocol, so it needs no separate address or
 * credentials.
 */
import type { Arguments } from "../../lib/text/args.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { schedulerOf } from "../../lib/async/scheduler.ts";
import { RegistryError } from "../../services/registry/core/errors.ts";
import { Registry } from "../../services/registry/registry.ts";
import { Serdes } from "../../services/registry/serdes.ts";
import { InputError, PROGRAM } from "../command.ts";
import { clusterOpener } from "./connect.ts";
import { printError } from "../format/output.ts";

/** Selects the cluster's default replication factor. */
const BROKER_DEFAULT = -1;

const log = {
  debug() {},
  info() {},
  warn: (message: string, fields = {}) =>
    printError(`${PROGRAM}: ${message} ${JSON.stringify(fields)}`),
  error: (message: string, fields = {}) =>
    printError(`${PROGRAM}: ${message} ${JSON.stringify(fields)}`),
};

/** Calls `run` with the registry. Converts a `RegistryError` to an `InputError`. */
export async function withRegistry<T>(
  args: Arguments,
  run: (registry: Registry) => Promise<T>,
): Promise<T> {
  const { open } = await clusterOpener(args);
  const registry = new Registry({
    connect: open,
    clock: systemClock,
    scheduler: schedulerOf(systemClock),
    logger: log,
    replicationFactor: () => BROKER_DEFAULT,
  });
  try {
    return await run(registry);
  } catch (error) {
    if (error instanceof RegistryError) throw new InputError(error.message);
    throw error;
  } finally {
    registry.close();
  }
}

/** Like `withRegistry`, for commands that serialize or deserialize records. */
export function withSerdes<T>(args: Arguments, run: (serdes: Serdes) => Promise<T>): Promise<T> {
  return withRegistry(args, (registry) => run(new Serdes(registry, () => systemClock.monotonic())));
}
