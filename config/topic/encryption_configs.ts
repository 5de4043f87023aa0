/** Takhin-specific topic configs for encryption at rest. */
import { boolean, type ConfigKeys } from "../define.ts";

export const ENCRYPTION_TOPIC_CONFIGS = {
  "takhin.encryption": boolean(false, {
    doc: "Whether new records are encrypted at rest with the last key in " +
      "takhin.encryption.keys.file or takhin.encryption.keys. Encryption is transparent to " +
      "clients.",
    internal: true,
  }),
} as const satisfies ConfigKeys;
