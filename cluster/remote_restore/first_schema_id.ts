/** Finds the lowest ID for new schemas in the store, so that excluded and lost schemas count too. */
import { FIRST_SCHEMA_ID, SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import type { BatchCipher } from "../../storage/encryption/batch_cipher.ts";
import { sumOf } from "../../storage/remote/manifest.ts";
import { batchesIn } from "../../storage/remote/object_builder.ts";
import { firstSchemaIdAfter, highestSchemaIdIn } from "../backup/schema_ids.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "../image/metadata_image.ts";
import { recoverPartition, type RecoveryOptions } from "./partition/recovery.ts";
import type { StoredPartition } from "./store_contents.ts";

export interface SchemaIdOptions
  extends Pick<RecoveryOptions, "io" | "clock" | "random" | "checked"> {
  readonly cipher: BatchCipher;
}

/** @param images The metadata that may have the lowest ID of an earlier restore. */
export async function findFirstSchemaId(
  options: SchemaIdOptions,
  directories: readonly StoredPartition[],
  images: readonly MetadataImage[],
): Promise<number> {
  const { io, cipher } = options;
  const reading = { ...options, isCompacted: true, readsData: true, dropsStaleKeys: false };
  let highest = Math.max(
    ...images.map((image) =>
      Number(configsOf(image, ConfigResourceType.TOPIC, SCHEMAS_TOPIC).get(FIRST_SCHEMA_ID) ?? 0)
    ),
  );
  let unread = 0;
  for (const { objects } of directories.filter(({ topic }) => topic === SCHEMAS_TOPIC)) {
    const { entries, fillers, losses } = await recoverPartition(reading, objects);
    unread += sumOf(losses, ({ baseOffset, nextOffset }) => nextOffset - baseOffset);
    for (const entry of entries) {
      if (fillers.some((filler) => filler.entry === entry)) continue;
      if (entry.keyIds.some((id) => !cipher.keysInUse.byId.has(id))) {
        unread += entry.nextOffset - entry.baseOffset;
        continue;
      }
      for (const chunk of entry.chunks) {
        const { batches } = await io.readChunk(objects.prefix + entry.name, chunk);
        const decrypted = batchesIn(batches).map((batch) => cipher.decrypted(batch));
        highest = Math.max(highest, highestSchemaIdIn(decrypted));
      }
    }
  }
  return firstSchemaIdAfter(highest, unread);
}
