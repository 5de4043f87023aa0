/** Topic configs that only `_schemas` uses. */
import { type ConfigKeys, int } from "../define.ts";

export const SCHEMAS_TOPIC_CONFIGS = {
  "takhin.schemas.first.id": int(0, {
    doc: "On _schemas, the lowest ID that the registry assigns to a new schema. If the topic has " +
      "lost records or has several partitions, the registry assigns no IDs until this is set.",
    min: 0,
    internal: true,
  }),
} as const satisfies ConfigKeys;
