/** Opens a topic scan on behalf of a caller. */
import type { Caller, ServiceHost } from "../../host.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import type { ExportFormat } from "../../../client/record_files/write.ts";
import { sleep } from "../../../lib/async/clock.ts";
import { createMaskingClient } from "../records/view_of.ts";
import type { SearchChunk } from "../../records/scan/partition_scan.ts";
import { buildSearchSpec, fetchPartitionSizes, type PlannedSearch } from "./plan_search.ts";
import { resolveRanges } from "../../records/scan/ranges.ts";
import type { SearchWorker } from "./search_worker.ts";
import { type Order, TopicScan } from "../../records/scan/topic_scan.ts";
import { withSchemas } from "../../records/scan/with_schemas.ts";

/**
 * The delay between chunks, which leaves the CPU and the event loop to producers. With a shorter
 * delay, garbage collection of the chunk buffers stalls more than 1% of writes.
 */
const DELAY_MS = 4;

/**
 * Sleeps between chunks, but only while records are being produced, because it makes a search
 * several times slower.
 */
function yieldingToProducers(serviceHost: ServiceHost, search: SearchChunk): SearchChunk {
  let written = serviceHost.recordsWritten;
  return async (chunk) => {
    const result = await search(chunk);
    const isIdle = serviceHost.recordsWritten === written;
    written = serviceHost.recordsWritten;
    if (!isIdle) await sleep(serviceHost.clock, DELAY_MS);
    return result;
  };
}

function searchInWorker(serviceHost: ServiceHost, worker: SearchWorker): SearchChunk {
  const registry = async () => (await import("../../registry/serdes.ts")).sharedSerdes(serviceHost);
  return withSchemas(registry, (chunk) =>
    // The worker takes ownership of the buffer, which other requests may share.
    worker.search({ ...chunk, fetched: { ...chunk.fetched, bytes: chunk.fetched.bytes.slice() } }));
}

export interface OpenScan {
  readonly scan: TopicScan;
  /** Must be closed when the search completes or is canceled. */
  readonly client: ClusterClient;
}

export interface ScanOptions {
  readonly serviceHost: ServiceHost;
  readonly caller: Caller;
  readonly worker: SearchWorker;
  /** The default, if the request specifies no order. */
  readonly order: Order;
  readonly exportFormat?: ExportFormat;
}

/** Throws `KafkaError` and `ConditionError`. */
export async function openScan(
  topic: string,
  request: PlannedSearch,
  { serviceHost, caller, worker, order, exportFormat: format }: ScanOptions,
): Promise<OpenScan> {
  let spec = buildSearchSpec(serviceHost, caller, topic, request);
  const client = createMaskingClient(serviceHost, caller);
  try {
    if (format !== undefined) {
      const { topicId, partitions } = await client.topic(topic);
      spec = { ...spec, export: { format, topicId, partitionCount: partitions.length } };
    }
    const sizeOf = format === undefined ? await fetchPartitionSizes(serviceHost, topic) : null;
    const ranges = await resolveRanges(client, topic, request, sizeOf);
    // Planning needs only DESCRIBE. A missing READ must fail here, before a response has started.
    await serviceHost.requireAccess(caller, topic);
    const search = yieldingToProducers(serviceHost, searchInWorker(serviceHost, worker));
    const scan = new TopicScan({ client, spec, search }, ranges, request.order ?? order);
    return { scan, client };
  } catch (error) {
    client.close();
    throw error;
  }
}
