/** Bootstraps the users of a new cluster (`initial.users`), who can then create other users. */
import type { Random } from "../lib/random.ts";
import { type MetadataRecord, metadataRecord } from "../protocol/metadata_records/mod.ts";
import {
  deriveScramCredential,
  saltPasswordSync,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
} from "./sasl/scram_keys.ts";

const SALT_BYTES = 16;

/** Parses semicolon-separated `NAME:PASSWORD` entries into passwords by name. */
export function parseInitialUsers(text: string): Map<string, string> {
  const entries = text.split(";").filter((each) => each.trim() !== "");
  return new Map(entries.map((entry) => {
    const colon = entry.indexOf(":");
    return [entry.slice(0, colon).trim(), entry.slice(colon + 1)];
  }));
}

/** Returns the metadata records that give each user a credential for every SCRAM mechanism. */
export function initialUserRecords(
  users: ReadonlyMap<string, string>,
  random: Random,
): MetadataRecord[] {
  return [...users].flatMap(([name, password]) =>
    SCRAM_MECHANISMS.map((mechanism) => {
      const salt = random.bytes(SALT_BYTES);
      const salted = saltPasswordSync(mechanism, password, salt, SCRAM_ITERATIONS_MIN);
      const keys = deriveScramCredential(mechanism, salted, salt, SCRAM_ITERATIONS_MIN);
      return metadataRecord("UserScramCredentialRecord", 0, {
        name,
        mechanism: mechanism.code,
        ...keys,
      });
    })
  );
}
