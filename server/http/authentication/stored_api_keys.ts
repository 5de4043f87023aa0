/**
 * The API keys of a node that has not caught up with the metadata yet. They are read from its local
 * metadata log, including uncommitted records, because monitoring matters most when a node cannot
 * reach the quorum.
 */
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
} from "../../../cluster/image/metadata_image.ts";
import { apiKeyNameOf } from "../../../config/api_keys.ts";
import type { Scheduler } from "../../../lib/async/scheduler.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { decodeMetadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { readRecords } from "../../../protocol/records/read.ts";
import type { RaftNode } from "../../../raft/raft_node.ts";

/** The stored value of each key, by name. */
type KeyValues = ReadonlyMap<string, string>;

/** API keys are stored as cluster-wide broker configs. */
const ALL_BROKERS = "";

/** `image` holds the state of the latest snapshot. */
function* keyValues(
  raft: Pick<RaftNode, "storedBatches">,
  image: MetadataImage,
): Steps<KeyValues> {
  const keys = new Map<string, string>();
  const apply = (config: string, value: string | null) => {
    const name = apiKeyNameOf(config);
    if (name === null) return;
    if (value === null) keys.delete(name);
    else keys.set(name, value);
  };
  const snapshotConfigs = configsOf(image, ConfigResourceType.BROKER, ALL_BROKERS);
  for (const [config, value] of snapshotConfigs) apply(config, value);
  for (const batch of raft.storedBatches()) {
    if (batch.isControl) continue;
    for (const { value } of readRecords(batch)) {
      yield;
      const { type, data } = decodeMetadataRecord(value!);
      const isClusterWide = type === "ConfigRecord" && data.resourceName === ALL_BROKERS &&
        data.resourceType === ConfigResourceType.BROKER;
      if (isClusterWide) apply(data.name, data.value);
    }
  }
  return keys;
}

interface Sources {
  readonly raft: Pick<RaftNode, "storedBatches" | "logEndOffset">;
  readonly image: MetadataImage;
  readonly scheduler: Scheduler;
}

interface CachedRead {
  readonly endOffset: number;
  readonly image: MetadataImage;
  readonly values: Promise<KeyValues>;
}

export class StoredApiKeys {
  private cached: CachedRead | null = null;

  constructor(private readonly sources: Sources) {}

  /**
   * Reads the log, and caches the result until the log or the image changes. A failed read is
   * retried on the next call.
   */
  get(): Promise<KeyValues> {
    const { raft, image, scheduler } = this.sources;
    const endOffset = raft.logEndOffset;
    const previous = this.cached;
    // The log is opened before the preceding snapshot is loaded, so the image is part of the cache
    // key.
    if (previous?.endOffset === endOffset && previous.image === image) return previous.values;
    const values = Promise.resolve(scheduler.run(keyValues(raft, image)));
    const cached = this.cached = { endOffset, image, values };
    values.catch(() => {
      if (this.cached === cached) this.cached = null;
    });
    return values;
  }
}
