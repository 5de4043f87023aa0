/** The text of an export, chunk by chunk. The API and `takhin export` both write exactly this. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { EXPORT_WRITERS, type ExportFormat } from "../../../client/record_files/write.ts";
import { partitionsOf } from "../../../client/consumer/start_offsets.ts";
import type { RangeRequest } from "./ranges.ts";
import type { TopicScan } from "./topic_scan.ts";

/** The maximum number of records in one chunk. */
const CHUNK_RECORDS_MAX = 5_000;

const BYTE_ORDER_MARK = "\ufeff";

export interface ExportOptions {
  readonly format: ExportFormat;
  /** Start with a UTF-8 byte-order mark, without which Excel assumes a legacy encoding. */
  readonly bom: boolean;
}

export class ExportText {
  /** The number of records in the chunks so far. */
  records = 0;
  private header: string;

  constructor(private readonly scan: TopicScan, private readonly options: ExportOptions) {
    this.header = (options.bom ? BYTE_ORDER_MARK : "") + EXPORT_WRITERS[options.format].header;
  }

  get isDone(): boolean {
    return this.header === "" && this.scan.isDone;
  }

  /** The next chunk, which may be empty. Throws `KafkaError` if any record cannot be read. */
  async next(): Promise<string> {
    const { lineEnd } = EXPORT_WRITERS[this.options.format];
    const { found } = await this.scan.step(CHUNK_RECORDS_MAX);
    const chunk = this.header + found.map(({ text }) => text + lineEnd).join("");
    this.header = "";
    this.records += found.length;
    return chunk;
  }
}

/** The partitions in which an open transaction hides later records from a read_committed consumer. */
export async function blockedPartitions(
  client: ClusterClient,
  topic: string,
  { partitions: requested, isolation }: RangeRequest,
): Promise<number[]> {
  if (isolation !== "committed") return [];
  const partitions = await partitionsOf(client, topic, requested);
  // In this order, records that arrive between the two requests cannot look like an open transaction.
  const ends = await listOffsets(client, topic, partitions, LATEST);
  const stable = await listOffsets(client, topic, partitions, LATEST, "committed");
  return partitions.filter((partition) => stable.get(partition)! < ends.get(partition)!);
}
