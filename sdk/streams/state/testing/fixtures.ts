import { asBuffer } from "../../../../lib/bytes.ts";
import type { StateDefinition } from "../../model/stores.ts";

export const DEFINITION: StateDefinition = {
  stores: [{ name: "table", kind: "keyValue" }, { name: "windows", kind: "window" }],
  identity: "topic-id-1",
  ageMsMax: 60_000,
};

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** One character per byte, so that strings sort like the bytes. */
export const text = (bytes: Uint8Array): string => asBuffer(bytes).toString("latin1");

export const at = (position: number): Map<string, number> => new Map([["changelog-0", position]]);
