/**
 * Computes a schema's GUID: a hash of its text, references, metadata and rules that is the same in
 * every registry.
 */
import { createHash, type Hash } from "node:crypto";
import { hyphenatedUuid } from "../../../lib/uuid.ts";
import type { Metadata, Rule, RuleSet } from "./metadata.ts";

/** A reference to another schema. `name` is how the referencing schema refers to it. */
export interface Reference {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface Identity {
  readonly text: string;
  readonly references: readonly Reference[];
  readonly metadata: Metadata | null;
  readonly ruleSet: RuleSet | null;
}

/** Distinguishes an empty value from an absent one. */
const PRESENT = Uint8Array.of(1);

export function computeGuid({ text, references, metadata, ruleSet }: Identity): string {
  const hash = createHash("md5").update(text);
  for (const { name, subject, version } of references) {
    const bytes = new Uint8Array(4);
    new DataView(bytes.buffer).setInt32(0, version);
    hash.update(name).update(subject).update(bytes);
  }
  if (metadata !== null) hashMetadata(hash.update(PRESENT), metadata);
  if (ruleSet !== null) hashRuleSet(hash.update(PRESENT), ruleSet);
  return hyphenatedUuid(hash.digest());
}

function hashMetadata(hash: Hash, { tags = {}, properties = {}, sensitive = [] }: Metadata): void {
  for (const [path, names] of Object.entries(tags)) {
    hash.update(path);
    for (const name of names) hash.update(name);
  }
  for (const [name, value] of Object.entries(properties)) hash.update(name).update(value);
  for (const name of sensitive) hash.update(name);
}

function hashRuleSet(hash: Hash, ruleSet: RuleSet): void {
  const { migrationRules = [], domainRules = [], encodingRules = [], enableAt } = ruleSet;
  for (const rule of [...migrationRules, ...domainRules, ...encodingRules]) hashRule(hash, rule);
  if (enableAt !== undefined) hash.update(enableAt);
}

function hashRule(hash: Hash, rule: Rule): void {
  const { name, doc, kind, mode, type, tags = [], params = {}, expr, onSuccess, onFailure } = rule;
  const parts = [name, doc, kind, mode, type, ...tags, ...Object.entries(params).flat()];
  for (const part of [...parts, expr, onSuccess, onFailure]) {
    if (part !== undefined) hash.update(part);
  }
  if (rule.disabled) hash.update(PRESENT);
}
