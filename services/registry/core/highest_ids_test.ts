import { assertEquals } from "../../../lib/testing/assert.ts";
import { parseAvroSchema } from "../schemas/avro/avro_schema.ts";
import { setMode } from "./configuring.ts";
import { deleteSubject, deleteVersion } from "./deleting.ts";
import { SchemaParser } from "./parsing.ts";
import { decodeChange, encodeChange } from "./records.ts";
import { Registration, type RegistryResult } from "./registering.ts";
import { RegistryState } from "./state.ts";

/** A registry whose topic is compacted and replayed after every change. */
class CompactedRegistry {
  readonly records = new Map<string, string>();
  state = new RegistryState();

  apply<T>({ changes, response }: RegistryResult<T>): T {
    for (const { key, value } of changes.map(encodeChange)) {
      this.records.delete(key);
      if (value !== null) this.records.set(key, value);
    }
    this.state = new RegistryState();
    for (const [key, value] of this.records) this.state.apply(decodeChange({ key, value })!, 0);
    return response;
  }

  register(subject: string, name: string): number {
    const text = JSON.stringify({ type: "fixed", name, size: 1 });
    const schema = { type: "AVRO", text, references: [], metadata: null, ruleSet: null };
    const parser = new SchemaParser(this.state, () => parseAvroSchema);
    const registration = new Registration(this.state, parser);
    return this.apply(registration.register(subject, schema, { normalize: false })).id;
  }
}

Deno.test("registry: a schema ID is not reused after a permanent delete, compaction and restart", () => {
  const deletes: ((state: RegistryState, subject: string) => RegistryResult<unknown>)[] = [
    (state, subject) => deleteSubject(state, subject, true),
    (state, subject) => deleteVersion(state, subject, 1, true),
    (state, subject) => setMode(state, subject, "IMPORT", false),
  ];
  for (const prefix of ["", ":.dev:"]) {
    for (const deletePermanently of deletes) {
      const registry = new CompactedRegistry();
      const subjects = ["a", "b"].map((name) => prefix + name);
      assertEquals(subjects.map((subject, i) => registry.register(subject, `S${i}`)), [1, 2]);
      for (const subject of subjects.toReversed()) {
        registry.apply(deleteSubject(registry.state, subject, false));
        registry.apply(deletePermanently(registry.state, subject));
      }
      assertEquals(registry.state.subjects(), []);
      assertEquals(registry.register(`${prefix}c`, "C"), 3);
      assertEquals(registry.register(":.other:c", "C"), 1);
    }
  }
});

Deno.test("registry: the highest ID is stored in a record type that Confluent Schema Registry supports", () => {
  assertEquals(encodeChange({ kind: "HIGHEST_ID", context: ".dev", id: 7 }), {
    key: '{"keytype":"CLEAR_SUBJECT","subject":":.dev:__takhin_highest_id","magic":0}',
    value: '{"subject":":.dev:__takhin_highest_id","highestId":7}',
  });
});
