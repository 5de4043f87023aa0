/** Validates the `MirrorChange` in a request. */
import { MIRROR_CHANGE } from "../../config/mirror/keys.ts";
import type { MirrorAction, MirrorChange } from "../../config/mirror/model.ts";
import { chunksOf } from "../../config/mirror/stored_values.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { KafkaError } from "../../protocol/errors.ts";

const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && value as number >= 0;

function isValid(action: MirrorAction | undefined): boolean {
  switch (action?.kind) {
    case "fail":
    case "flag-unverified":
      return typeof action.reason === "string";
    case "verified":
      return typeof action.reason === "string" || action.reason === null;
    case "skipped":
      return typeof action.description === "string";
    case "caught-up":
      return Number.isFinite(action.atMs);
    case "seal":
      return typeof action.isForced === "boolean";
    case "promote":
      return Array.isArray(action.endOffsets) && action.endOffsets.every(isCount) &&
        (action.highestSchemaId === undefined || isCount(action.highestSchemaId));
    case "unseal":
    case "roll-back":
    case "copied-back":
      return true;
    default:
      return false;
  }
}

/** Throws INVALID_CONFIG unless the edits consist of one valid change. */
export function parseMirrorChange(
  topic: string,
  edits: ReadonlyMap<string, string | null>,
): MirrorChange {
  const values = new Map([...edits].map(([name, value]) => [name, value ?? ""]));
  const chunks = chunksOf(MIRROR_CHANGE, values);
  try {
    const { revision, action } = parsePlainJson(chunks.join("")) ?? {};
    if (chunks.length === edits.size && Number.isSafeInteger(revision) && isValid(action)) {
      return { topic, revision, action };
    }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw new KafkaError(
    "INVALID_CONFIG",
    `Cannot edit the takhin.mirror.* configs of ${topic}. Use the \`takhin mirror\` commands.`,
  );
}
