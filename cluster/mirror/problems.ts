/** Stores the problems of the controller's metadata copy, because a dedicated controller has no node report. */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ConfigResourceType, type MetadataImage } from "../image/metadata_image.ts";
import { MIRROR_RESOURCE, mirrorConfigsOf } from "../image/mirror_topics.ts";

export const MIRROR_PROBLEMS = "takhin.mirror.problems";

/** With these limits, the JSON fits in a config value. */
const PROBLEMS_MAX = 20;
const MESSAGE_LENGTH_MAX = 400;

export interface MirrorProblem {
  /** A topic's name, or `source`, `acls` or `topics`. */
  readonly resource: string;
  /** Includes the remedy. */
  readonly message: string;
}

export function mirrorProblemsOf(image: MetadataImage): MirrorProblem[] {
  return parsePlainJson(mirrorConfigsOf(image).get(MIRROR_PROBLEMS) ?? "[]");
}

/** Returns no record if the problems have not changed. */
export function problemRecords(
  image: MetadataImage,
  problems: readonly MirrorProblem[],
): MetadataRecord[] {
  const stored = problems.slice(0, PROBLEMS_MAX).map(({ resource, message }) => (
    { resource, message: message.slice(0, MESSAGE_LENGTH_MAX).replace(/\p{C}/gu, " ") }
  ));
  const omitted = problems.length - stored.length;
  if (omitted > 0) {
    stored.push({
      resource: "topics",
      message: `${omitted} more have problems; run "takhin mirror check"`,
    });
  }
  const value = stored.length === 0 ? null : JSON.stringify(stored);
  if (value === (mirrorConfigsOf(image).get(MIRROR_PROBLEMS) ?? null)) return [];
  const resource = { resourceType: ConfigResourceType.BROKER, resourceName: MIRROR_RESOURCE };
  return [metadataRecord("ConfigRecord", 0, { ...resource, name: MIRROR_PROBLEMS, value })];
}
