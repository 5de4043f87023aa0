/** The controller operation for an IncrementalAlterConfigs request that changes the mirror. */
import type { Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  incrementalAlterConfigs,
  isMirrorChange,
  type ResourceChange,
  type ResourceResult,
} from "../controller/configs.ts";
import {
  apiErrorOf,
  type ControllerContext,
  type ControllerResult,
  NO_ERROR,
  RECORDS_PER_REQUEST_MAX,
} from "../controller/operation.ts";
import { applyRecords } from "../image/apply.ts";
import { ConfigResourceType, type MetadataImage } from "../image/metadata_image.ts";
import { ownershipRecords } from "../image/mirror_ownership.ts";
import { parseMirrorChange } from "./parse_change.ts";
import { settingsChangeRecords } from "./settings_change.ts";
import { mirrorChangeRecords } from "./transitions.ts";

/**
 * A topic's change is atomic, however many partitions it has. Once the batch is full, the remaining
 * changes fail with THROTTLING_QUOTA_EXCEEDED, and the client sends them again.
 */
export function* alterWithMirror(
  changes: readonly ResourceChange[],
  context: ControllerContext,
): Steps<ControllerResult<ResourceResult[]>> {
  const records: MetadataRecord[] = [];
  const results = new Map<ResourceChange, ResourceResult>();
  for (const change of changes) {
    yield;
    if (!isMirrorChange(change)) continue;
    try {
      if (records.length >= RECORDS_PER_REQUEST_MAX) {
        throw new KafkaError("THROTTLING_QUOTA_EXCEEDED", "The batch is full. Retry this change.");
      }
      for (const record of recordsOf(change, context)) records.push(record);
      results.set(change, { resource: change.resource, ...NO_ERROR });
    } catch (error) {
      results.set(change, { resource: change.resource, ...apiErrorOf(error) });
    }
  }
  const others = changes.filter((change) => !results.has(change));
  const ordinary = yield* incrementalAlterConfigs(others, context);
  others.forEach((change, index) => results.set(change, ordinary.response[index]));
  return {
    records: records.concat(transferRecords(context.image, records), ordinary.records),
    response: changes.map((change) => results.get(change)!),
  };
}

/** Ownership changes in the same batch as the topics' states. Each change of state bumps the leader epochs. */
function transferRecords(
  image: MetadataImage,
  records: readonly MetadataRecord[],
): MetadataRecord[] {
  if (!records.some(({ type }) => type === "PartitionChangeRecord")) return [];
  const configs = records.filter(({ type }) => type === "ConfigRecord");
  return ownershipRecords(applyRecords(image, configs, image.offset, image.epoch).image);
}

function recordsOf(
  { resource, operations }: ResourceChange,
  context: ControllerContext,
): MetadataRecord[] {
  const edits = new Map<string, string | null>();
  for (const [name, operation] of operations) {
    if ("set" in operation) edits.set(name, operation.set);
    else if ("delete" in operation) edits.set(name, null);
    else throw new KafkaError("INVALID_CONFIG", `${name} is not a list. Use SET or DELETE.`);
  }
  return resource.type === ConfigResourceType.TOPIC
    ? mirrorChangeRecords(context.image, parseMirrorChange(resource.name, edits))
    : settingsChangeRecords(edits, context);
}
