/** Connects tiered storage to a broker. This module is loaded only if the broker has an object store. */
import { ReadOnlyTiering } from "../cluster/read_only/read_only_tiering.ts";
import type { ImporterOptions } from "../cluster/read_only/topic_importer.ts";
import { Tiering } from "../cluster/tiering/tiering.ts";
import { TieringStats } from "../cluster/tiering/tiering_stats.ts";
import type { StoreLocation } from "../lib/object_store/object_store.ts";
import { DirectIo } from "../storage/remote/direct_io.ts";
import { WorkerIo } from "../storage/remote/worker_io.ts";
import type { Environment } from "./environment.ts";
import { guardSourceReads } from "./startup/source_security.ts";

export interface NodeTieringOptions
  extends Omit<ImporterOptions, "clock" | "random" | "logger" | "io" | "stats"> {
  readonly location: StoreLocation;
  readonly environment: Environment;
}

/** Makes no request, so a broker starts even if its store is unreachable. */
export function createTiering(options: NodeTieringOptions): Tiering | ReadOnlyTiering {
  const { location, config, environment: { files, clock, random, areas, objectStore } } = options;
  const logger = areas.of("storage");
  const stats = new TieringStats(clock, logger);
  const io = objectStore === undefined
    ? new WorkerIo(location, stats.observe)
    : new DirectIo({ store: objectStore(stats.observe), files, clock, random });
  const all = { ...options, clock, random, logger, io, stats };
  if (!config.boolean("takhin.remote.read.only")) return new Tiering(all);
  return new ReadOnlyTiering({ ...all, io: guardSourceReads(io, all) });
}
