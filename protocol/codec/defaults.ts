/**
 * Fills in defaults for messages that stay in the process, as an encode and decode round trip
 * would.
 */
import type { Decoded, Draft, Field, Fields, Message, Struct } from "../schema/schema.ts";
import { defaultOf } from "./shape.ts";

/**
 * Returns the draft with defaults for all omitted fields. Arrays are copied, and scalars are
 * shared.
 */
export function withDefaults<F extends Fields>(
  message: Message<F>,
  draft: Draft<Message<F>>,
): Decoded<Message<F>> {
  return structWithDefaults(message, draft as Record<string, unknown>) as Decoded<Message<F>>;
}

function structWithDefaults(
  { fields }: Struct,
  draft: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  for (const name in fields) result[name] = valueWithDefaults(fields[name], draft[name]);
  result.unknownTaggedFields = draft.unknownTaggedFields;
  return result;
}

function valueWithDefaults(field: Field, value: unknown): unknown {
  if (value === undefined) return defaultOf(field);
  if (value === null) return null;
  const { kind, element, struct } = field;
  if (kind === "struct") return structWithDefaults(struct!, value as Record<string, unknown>);
  if (kind !== "array") return value;
  return (value as readonly unknown[]).map((each) => valueWithDefaults(element!, each));
}
