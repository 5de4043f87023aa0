/** The JSON Schema drafts, as identified by `$schema`. */
import { isObject, type JsonNode } from "../../../../lib/text/json_tree.ts";

export type Draft = "4" | "6" | "7" | "2019-09" | "2020-12";

const DRAFTS: Readonly<Record<string, Draft>> = {
  "draft-04/schema": "4",
  "schema": "4",
  "draft-06/schema": "6",
  "draft-07/schema": "7",
  "draft/2019-09/schema": "2019-09",
  "draft/2020-12/schema": "2020-12",
};

/** Returns the draft that a meta-schema URI identifies. */
export function draftOfUri(uri: string): Draft | undefined {
  const path = /^https?:\/\/json-schema\.org\/([^#]*)#?$/.exec(uri)?.[1];
  return path === undefined ? undefined : DRAFTS[path];
}

/**
 * Returns a document's draft. Like Confluent Schema Registry, defaults to draft 7 if `$schema` is
 * missing or unknown.
 */
export function draftOf(document: JsonNode): Draft {
  const uri = isObject(document) ? document.get("$schema") : undefined;
  return typeof uri === "string" ? draftOfUri(uri) ?? "7" : "7";
}

/**
 * Whether the draft is 2019-09 or later, which added `$defs` and allows keywords next to `$ref`.
 */
export function isModern(draft: Draft): boolean {
  return draft.startsWith("20");
}

export function idKeyword(draft: Draft): string {
  return draft === "4" ? "id" : "$id";
}
