import { assertEquals } from "../../../lib/testing/assert.ts";
import { computeGuid } from "./guid.ts";
import { type Change, decodeChange, encodeChange, type SchemaVersion } from "./records.ts";
import { RegistryState } from "./state.ts";

const schema = (subject: string, version: number, id: number, text = `"${id}"`): SchemaVersion => ({
  subject,
  version,
  id,
  type: "AVRO",
  text,
  references: [],
  metadata: null,
  ruleSet: null,
  isDeleted: false,
});

const added = (value: SchemaVersion): Change => (
  { kind: "SCHEMA", subject: value.subject, version: value.version, value }
);

Deno.test("_schemas records: key properties are written in Confluent's order", () => {
  const { key, value } = encodeChange(added(schema("orders", 1, 7, '"int"')));
  assertEquals(key, '{"keytype":"SCHEMA","subject":"orders","version":1,"magic":1}');
  assertEquals(
    value,
    '{"subject":"orders","version":1,"id":7,"schema":"\\"int\\"","deleted":false}',
  );
  assertEquals(encodeChange({ kind: "CONFIG", subject: null, value: null }), {
    key: '{"keytype":"CONFIG","magic":0}',
    value: null,
  });
});

Deno.test("_schemas records: records written by other registries are decoded", () => {
  // Karapace writes a null subject, and orders the key's properties differently.
  assertEquals(
    decodeChange({
      key: '{"subject":null,"magic":0,"keytype":"CONFIG"}',
      value: '{"compatibilityLevel":"FULL"}',
    }),
    { kind: "CONFIG", subject: null, value: { compatibilityLevel: "FULL" } },
  );
  assertEquals(decodeChange({ key: '{"keytype":"NOOP","magic":0}', value: null }), null);
  const changes = [
    added({ ...schema("a", 1, 1), metadata: { properties: { owner: "x" } }, type: "JSON" }),
    { kind: "MODE", subject: "a", value: "IMPORT" },
    { kind: "DELETE_SUBJECT", subject: "a", version: 3 },
    { kind: "CONTEXT", context: ".dev", isThere: true },
  ] as const satisfies readonly Change[];
  for (const change of changes) {
    assertEquals<Change | null>(decodeChange(encodeChange(change)), change);
  }
});

Deno.test("RegistryState: an ID stays readable after a soft delete until its last version is purged", () => {
  const state = new RegistryState();
  state.apply(added(schema("a", 1, 1)), 0);
  state.apply(added(schema("a", 2, 2)), 0);
  state.apply({ kind: "DELETE_SUBJECT", subject: "a", version: 2 }, 0);
  assertEquals([state.latest("a"), state.has("a", true), state.has("a", false)], [
    null,
    true,
    false,
  ]);
  assertEquals(state.byId(1)?.isDeleted, true);
  state.apply({ kind: "SCHEMA", subject: "a", version: 1, value: null }, 0);
  assertEquals(state.byId(1), null);
  assertEquals(state.highestId("."), 2);
});

Deno.test("computeGuid() hashes the text, and distinguishes empty metadata from none", () => {
  const plain = { text: '"int"', references: [], metadata: null, ruleSet: null };
  assertEquals(computeGuid(plain), "ef524ea1-b91e-7317-3d93-8ade36c1db32");
  assertEquals(computeGuid({ ...plain, metadata: {} }) === computeGuid(plain), false);
});
