/** Takhin-specific broker configs for encryption at rest. */
import { boolean, type ConfigKeys, password, string } from "../define.ts";

export const ENCRYPTION_CONFIGS = {
  "takhin.encryption.keys.file": string(null, {
    doc: "File with the encryption keys for topics with takhin.encryption=true. Each line is " +
      "id=key, with a 32-byte key in base64. The last key encrypts new records; earlier keys " +
      "only decrypt existing ones.",
    isPath: true,
    internal: true,
  }),
  "takhin.encryption.keys": password(null, {
    doc: "Comma-separated encryption keys, as an alternative to takhin.encryption.keys.file. " +
      "Intended for the TAKHIN_ENCRYPTION_KEYS environment variable.",
    internal: true,
  }),
  "takhin.encryption.new.topics": boolean(false, {
    doc: "Whether new topics get takhin.encryption=true unless they set it. It applies to the " +
      "whole cluster if any node sets it. The coordinators' internal topics are not affected.",
    internal: true,
  }),
} as const satisfies ConfigKeys;
