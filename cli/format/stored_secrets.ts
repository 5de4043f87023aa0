/** Hides the secrets in stored records, for the output that operators share. */
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { brokerConfigKey } from "../../config/broker_config.ts";
import { connectorNameOf, decodeConnector } from "../../connect/store/config_records.ts";
import { UnreadableRecordError } from "../../connect/store/versioned_json.ts";
import { hideUrlCredentials } from "../../lib/text/url_credentials.ts";
import { toJson } from "../../protocol/codec/json.ts";
import { DecodeError } from "../../protocol/codec/reader.ts";
import {
  decodeMetadataRecord,
  metadataMessage,
  type MetadataRecord,
  type MetadataRecordData,
  UnknownRecordError,
} from "../../protocol/metadata_records/mod.ts";
import type { Record } from "../../protocol/records/read.ts";

export const HIDDEN = "(hidden)";

const decoder = new TextDecoder();

/** Hides passwords, and unknown broker configs, which may be a plugin's passwords. */
function publicValue(
  { resourceType, name, value }: MetadataRecordData<"ConfigRecord">,
): string | null {
  if (value === null) return null;
  const key = brokerConfigKey(name);
  const isPublic = resourceType !== ConfigResourceType.BROKER ||
    (key !== undefined && key.type !== "password");
  return isPublic ? hideUrlCredentials(value) : HIDDEN;
}

/** Returns a metadata record's fields as JSON, without passwords and their hashes. */
export function publicMetadataJson(record: MetadataRecord): object {
  const json = toJson(metadataMessage(record.type), record.version, record.data) as object;
  switch (record.type) {
    case "ConfigRecord":
      return { ...json, value: publicValue(record.data) };
    case "UserScramCredentialRecord":
      return { ...json, salt: HIDDEN, storedKey: HIDDEN, serverKey: HIDDEN };
    default:
      return json;
  }
}

function isSecretMetadata(value: Uint8Array): boolean {
  try {
    const record = decodeMetadataRecord(value);
    return record.type === "UserScramCredentialRecord" ||
      (record.type === "ConfigRecord" && publicValue(record.data) !== record.data.value);
  } catch (error) {
    if (error instanceof DecodeError || error instanceof UnknownRecordError) return false;
    throw error;
  }
}

function isConnectorConfig(key: Uint8Array, value: Uint8Array): boolean {
  const name = connectorNameOf({ key: decoder.decode(key), value: null });
  if (name === null) return false;
  try {
    decodeConnector(name, decoder.decode(value));
    return true;
  } catch (error) {
    if (error instanceof UnreadableRecordError) return false;
    throw error;
  }
}

/** Recognizes such a record by its content, because a copied segment's path names no topic. */
export function holdsSecrets({ key, value }: Pick<Record, "key" | "value">): boolean {
  if (value === null) return false;
  return key === null ? isSecretMetadata(value) : isConnectorConfig(key, value);
}
