/** Chooses `cluster.id` from the variables of Kafka's images. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { systemFiles } from "../../lib/fs/files.ts";
import { readMetaProperties } from "../../storage/manager/meta_properties.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import type { Draft } from "./draft.ts";

const KEY = "cluster.id";
const VARIABLES = ["CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLUSTER_ID"];

/** Apache's image uses this ID by default, and its multi-node examples rely on that. */
const DEFAULT_CLUSTER_ID = "5L6g3nShT-eMCtK--X86sw";

const UUID_BYTES = 16;
const UUID = /^([\w-]{22})(?:==)?$/;

export function completeClusterId(draft: Draft): void {
  if (draft.entries.has(KEY)) return;
  const stored = storedClusterId(draft);
  const name = VARIABLES.find((each) => draft.variable(each) !== "");
  if (name === undefined) {
    const isKraft = draft.isFromKafka("process.roles");
    if (stored === null && isKraft) draft.set(KEY, DEFAULT_CLUSTER_ID);
    return;
  }
  const given = draft.variable(name);
  const id = UUID.exec(given)?.[1] ??
    createHash("sha256").update(given).digest().subarray(0, UUID_BYTES).toString("base64url");
  // Depending on its version, Kafka stores the ID verbatim or clears the bits that are left over.
  const canonical = Buffer.from(id, "base64url").toString("base64url");
  if (stored !== null && stored !== id) {
    if (stored === given || stored === canonical) return;
    // Only CLUSTER_ID is checked against existing data, as in Kafka's images.
    if (name !== "CLUSTER_ID") {
      return draft.warn(`${name}: ignored; the data directory belongs to cluster ${stored}`);
    }
  }
  if (!UUID.test(given)) {
    draft.warn(`${name}: "${given}" is not a base64 UUID; using ${id}, which is derived from it`);
  }
  draft.set(KEY, id, name);
}

function storedClusterId(draft: Draft): string | null {
  const directory = draft.get("metadata.log.dir") || draft.list("log.dirs")[0];
  if (directory === undefined) return null;
  try {
    return readMetaProperties(systemFiles, directory)?.clusterId ?? null;
  } catch (error) {
    // The node reports an unusable directory when it opens it.
    if (error instanceof MalformedFileError || error instanceof Deno.errors.PermissionDenied) {
      return null;
    }
    throw error;
  }
}
