import { assertEquals } from "../../../../../lib/testing/assert.ts";
import { SchemaParser } from "../../../core/parsing.ts";
import { Registration } from "../../../core/registering.ts";
import { RegistryState } from "../../../core/state.ts";
import { parseProtobufSchema } from "../mod.ts";

/** A schema that was registered, and the text that an earlier version stored for it. */
interface Stored {
  readonly source: string;
  readonly normalize: boolean;
  readonly stored: string;
  /** Whether the stored text is valid, so that registering the source must not add a version. */
  readonly isEquivalent: boolean;
}

Deno.test("Protobuf: schemas stored by earlier versions can be looked up, used and corrected", async () => {
  const file = new URL("../testdata/stored_by_earlier_versions.jsonl", import.meta.url);
  for (const line of (await Deno.readTextFile(file)).trim().split("\n")) {
    const { source, normalize, stored, isEquivalent }: Stored = JSON.parse(line);
    const common = { type: "PROTOBUF", references: [], metadata: null, ruleSet: null } as const;
    const location = { subject: "s", version: 1 };
    const value = { ...common, ...location, id: 7, text: stored, isDeleted: false };
    const state = new RegistryState();
    state.apply({ kind: "SCHEMA", ...location, value }, 0);
    const parser = new SchemaParser(state, () => parseProtobufSchema);
    const registration = new Registration(state, parser);
    const request = { ...common, text: source };

    assertEquals(registration.lookUp("s", request, normalize, false)?.id, 7, line);
    assertEquals(registration.lookUp("s", { ...common, text: stored }, false, false)?.id, 7, line);
    const old = parser.stored(state.latest("s")!);
    assertEquals(
      parseProtobufSchema({ text: old.canonical, references: [] }).canonical,
      old.canonical,
    );
    if (!stored.includes("required")) assertEquals([...old.fromJson("{}")], [0], line);

    const { changes, response } = registration.register("s", request, { normalize });
    assertEquals([response.id, response.version], isEquivalent ? [7, 1] : [8, 2], line);
    for (const change of changes) state.apply(change, 0);
    assertEquals(registration.lookUp("s", request, normalize, false)?.id, response.id, line);
    assertEquals(state.byId(7)?.text, stored);
  }
});

Deno.test("Protobuf: an invalid option in a stored schema does not prevent its use", () => {
  const text = "option optimize_for = FAST; message A { optional int32 a = 1 [packed = 5]; }";
  const schema = parseProtobufSchema({ text, references: [], isStored: true });
  const serialized = parseProtobufSchema({ text: schema.formatted("serialized")!, references: [] });
  assertEquals(serialized.toJson(schema.fromJson('{"a":1}')), '{"a":1}');
});
