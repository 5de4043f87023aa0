/**
 * API keys at a node that does not know yet what was decided while it was away: those of its own metadata log,
 * committed or not. Whoever watches a cluster must see above all a node that does not find the others.
 */
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
} from "../../../cluster/image/metadata_image.ts";
import { apiKeyNameOf } from "../../../config/api_keys.ts";
import type { Pacer, Steps } from "../../../lib/async/pacer.ts";
import { decodeMetadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { readRecords } from "../../../protocol/records/read.ts";
import type { RaftNode } from "../../../raft/raft_node.ts";

/** What is stored of each key, by its name. */
type KeyValues = ReadonlyMap<string, string>;

/** API keys are configs of all brokers. */
const ALL_BROKERS = "";

/** `image` has what the newest snapshot stands for. */
function* keyValues(
  raft: Pick<RaftNode, "storedBatches">,
  image: MetadataImage,
): Steps<KeyValues> {
  const keys = new Map<string, string>();
  const note = (config: string, value: string | null) => {
    const name = apiKeyNameOf(config);
    if (name === null) return;
    if (value === null) keys.delete(name);
    else keys.set(name, value);
  };
  const known = configsOf(image, ConfigResourceType.BROKER, ALL_BROKERS);
  for (const [config, value] of known) note(config, value);
  for (const batch of raft.storedBatches()) {
    if (batch.isControl) continue;
    for (const { value } of readRecords(batch)) {
      yield;
      const { type, data } = decodeMetadataRecord(value!);
      const isOfAll = type === "ConfigRecord" && data.resourceName === ALL_BROKERS &&
        data.resourceType === ConfigResourceType.BROKER;
      if (isOfAll) note(data.name, data.value);
    }
  }
  return keys;
}

interface Sources {
  readonly raft: Pick<RaftNode, "storedBatches" | "logEndOffset">;
  readonly image: MetadataImage;
  readonly pacer: Pacer;
}

interface Reading {
  readonly endOffset: number;
  readonly image: MetadataImage;
  readonly values: Promise<KeyValues>;
}

export class StoredKeys {
  private reading: Reading | null = null;

  constructor(private readonly sources: Sources) {}

  /** Reads the log once, and again when more is known. What could not be read is tried again by the next one. */
  get(): Promise<KeyValues> {
    const { raft, image, pacer } = this.sources;
    const endOffset = raft.logEndOffset;
    const known = this.reading;
    // The log is there before the snapshot that it goes on from.
    if (known?.endOffset === endOffset && known.image === image) return known.values;
    const values = Promise.resolve(pacer.run(keyValues(raft, image)));
    const reading = this.reading = { endOffset, image, values };
    values.catch(() => {
      if (this.reading === reading) this.reading = null;
    });
    return values;
  }
}
