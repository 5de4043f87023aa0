/** Begins to search a topic for somebody. */
import type { Caller, ServiceHost } from "../../host.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import type { ExportFormat } from "../../../client/record_files/write.ts";
import { pause } from "../../../lib/async/clock.ts";
import { maskingClientOf } from "../records/view_of.ts";
import type { SearchPiece } from "./partition_scan.ts";
import { type PlannedSearch, sizesOf, specOf } from "./plan_search.ts";
import { rangesOf } from "./ranges.ts";
import type { SearchInWorker } from "./search_in_worker.ts";
import { type Order, TopicScan } from "./topic_scan.ts";
import { withSchemas } from "./with_schemas.ts";

/**
 * Between two pieces, producers have the processor and the event loop for so long, in milliseconds. With less,
 * the buffers of the pieces have the garbage collector hold up more than one write in a hundred.
 */
const PAUSE_MS = 4;

/** Rests between pieces while others write. That makes a search several times as slow, so not otherwise. */
function givingWay(surface: ServiceHost, search: SearchPiece): SearchPiece {
  let written = surface.recordsWritten;
  return async (piece) => {
    const result = await search(piece);
    const isAlone = surface.recordsWritten === written;
    written = surface.recordsWritten;
    if (!isAlone) await pause(surface.clock, PAUSE_MS);
    return result;
  };
}

function searchInWorker(surface: ServiceHost, worker: SearchInWorker): SearchPiece {
  const registry = async () => (await import("../../registry/serdes.ts")).registryOf(surface);
  return withSchemas(registry, (piece) =>
    // The worker takes ownership of the buffer, which other requests may share.
    worker.search({ ...piece, fetched: { ...piece.fetched, bytes: piece.fetched.bytes.slice() } }));
}

export interface OpenScan {
  readonly scan: TopicScan;
  /** To be closed when the search is given up or done. */
  readonly client: ClusterClient;
}

export interface ScanOptions {
  readonly surface: ServiceHost;
  readonly asker: Caller;
  readonly worker: SearchInWorker;
  /** Unless the request says which. */
  readonly order: Order;
  readonly exportFormat?: ExportFormat;
}

/** Throws `KafkaError` and `ConditionError`. */
export async function openScan(
  topic: string,
  request: PlannedSearch,
  { surface, asker, worker, order, exportFormat: format }: ScanOptions,
): Promise<OpenScan> {
  let spec = specOf(surface, asker, topic, request);
  const client = maskingClientOf(surface, asker);
  try {
    if (format !== undefined) {
      spec = { ...spec, export: { format, topicId: (await client.topic(topic)).topicId } };
    }
    const sizeOf = format === undefined ? await sizesOf(surface, topic) : null;
    const ranges = await rangesOf(client, topic, request, sizeOf);
    // Planning needs only DESCRIBE. A missing READ must fail here, before a response has started.
    surface.requireAccess(asker, topic);
    const search = givingWay(surface, searchInWorker(surface, worker));
    const scan = new TopicScan({ client, spec, search }, ranges, request.order ?? order);
    return { scan, client };
  } catch (error) {
    client.close();
    throw error;
  }
}
