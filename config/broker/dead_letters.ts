/** Broker configs for the dead-letter topics of share groups (KIP-1191). */
import { DEAD_LETTER_AUTO_CREATE, DEAD_LETTER_PREFIX } from "../dead_letter_configs.ts";
import { boolean, type ConfigKeys, string } from "../define.ts";

export const DEAD_LETTER_BROKER_CONFIGS = {
  [DEAD_LETTER_PREFIX]: string("dlq.", {
    doc: "Required name prefix of share groups' dead-letter topics. If empty, any name is allowed.",
    update: "cluster-wide",
  }),
  [DEAD_LETTER_AUTO_CREATE]: boolean(false, {
    doc:
      "Whether a share group's dead-letter topic is created automatically when it is first needed.",
    update: "cluster-wide",
  }),
} as const satisfies ConfigKeys;
