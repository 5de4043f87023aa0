/** The drafts of JSON Schema, told by `$schema`. */
import { isObject, type JsonValue } from "./json_text.ts";

export type Draft = "4" | "6" | "7" | "2019-09" | "2020-12";

const DRAFTS: Readonly<Record<string, Draft>> = {
  "draft-04/schema": "4",
  "schema": "4",
  "draft-06/schema": "6",
  "draft-07/schema": "7",
  "draft/2019-09/schema": "2019-09",
  "draft/2020-12/schema": "2020-12",
};

/** The draft that an address of a meta-schema stands for. */
export function draftOfAddress(address: string): Draft | undefined {
  const path = /^https?:\/\/json-schema\.org\/([^#]*)#?$/.exec(address)?.[1];
  return path === undefined ? undefined : DRAFTS[path];
}

/** What a document is written in. Without a known `$schema` that is draft 7, as for Confluent's registry. */
export function draftOf(document: JsonValue): Draft {
  const address = isObject(document) ? document.get("$schema") : undefined;
  return typeof address === "string" ? draftOfAddress(address) ?? "7" : "7";
}

/** Whether keywords beside `$ref` count, `$defs` and the other changes of 2019. */
export function isModern(draft: Draft): boolean {
  return draft.startsWith("20");
}

export function idKeyword(draft: Draft): string {
  return draft === "4" ? "id" : "$id";
}
