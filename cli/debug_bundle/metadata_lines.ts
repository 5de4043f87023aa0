/** Dumps the metadata log as JSON, without credentials. */
import { brokerConfigKey } from "../../config/broker_config.ts";
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { hideUrlCredentials } from "../../lib/text/url_credentials.ts";
import { toJson } from "../../protocol/codec/json.ts";
import {
  decodeMetadataRecord,
  metadataMessage,
  type MetadataRecord,
} from "../../protocol/metadata_records/mod.ts";
import { readRecords } from "../../protocol/records/read.ts";
import { batchesInFile } from "../../storage/segment/batches_in_file.ts";

/** Record types that contain or identify credentials. */
const SECRET: readonly MetadataRecord["type"][] = [
  "UserScramCredentialRecord",
  "RemoveUserScramCredentialRecord",
  "DelegationTokenRecord",
  "RemoveDelegationTokenRecord",
];

/** Hides the values of broker configs that are passwords or unknown keys. */
function withoutSecrets(record: MetadataRecord): MetadataRecord {
  if (record.type !== "ConfigRecord" || record.data.value === null) return record;
  const { resourceType, name } = record.data;
  const key = brokerConfigKey(name);
  const isPublic = resourceType !== ConfigResourceType.BROKER ||
    (key !== undefined && key.type !== "password");
  const value = isPublic ? hideUrlCredentials(record.data.value) : "(hidden)";
  return { ...record, data: { ...record.data, value } };
}

/** Yields one line for each record in the directory's snapshots and segments. */
export function* metadataLines(files: FileSystem, directory: string): Generator<string> {
  const names = files.list(directory).map(({ name }) => name).sort();
  for (const name of names.filter((each) => /\.(?:checkpoint|log)$/.test(each))) {
    yield `${JSON.stringify({ file: name })}\n`;
    for (const { batch } of batchesInFile(files, joinPath(directory, name))) {
      if (batch.isControl) continue;
      for (const { offset, value } of readRecords(batch)) {
        const record = decodeMetadataRecord(value!);
        if (SECRET.includes(record.type)) continue;
        const { type, version, data } = withoutSecrets(record);
        const json = toJson(metadataMessage(type), version, data);
        yield `${JSON.stringify({ offset, type, data: json })}\n`;
      }
    }
  }
}
