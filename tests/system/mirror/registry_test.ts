import { assert, assertEquals, assertMatch, assertRejects } from "../../../lib/testing/assert.ts";
import { MIRROR_SCHEMA_ID_MIN } from "../../../config/used_schema_ids.ts";
import { RegistryError } from "../../../services/registry/core/errors.ts";
import { Registration } from "../../../services/registry/core/registering.ts";
import { sharedRegistry } from "../../../services/registry/registry.ts";
import { assertFinding, promote } from "../../support/mirror/cutover.ts";
import { promoteDirectly } from "../../support/mirror/direct_promotion.ts";
import { MirrorPair, type PairNode } from "../../support/mirror/mirror_pair.ts";
import { addTopic, produceRecords } from "../../support/topics.ts";

const textOf = (name: string) => JSON.stringify({ type: "enum", name, symbols: ["A"] });
const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));

async function register({ node }: PairNode, name: string, subject = name): Promise<number> {
  const schema = {
    type: "AVRO",
    text: textOf(name),
    references: [],
    metadata: null,
    ruleSet: null,
  };
  const { id } = await sharedRegistry(node.broker.serviceHost).change(({ state, parser }) =>
    new Registration(state, parser).register(subject, schema, { normalize: false })
  );
  return id;
}

Deno.test("mirror registry: follows Takhin's and Confluent's records, and assigns IDs only after promotion", async () => {
  await using pair = await MirrorPair.start();
  const { source, mirror } = pair;
  await register(source, "First");
  await pair.startMirror();
  await pair.caughtUp();
  assertEquals(await register(mirror, "First"), 1);
  assertEquals(
    (await assertRejects(() => register(mirror, "New"), RegistryError, "Promote _schemas last"))
      .code,
    42205,
  );
  await produceRecords(source.client, "_schemas", [
    { timestamp: 1, key: encode({ keytype: "NOOP", magic: 0 }), value: null },
    {
      timestamp: 1,
      key: encode({ keytype: "SCHEMA", subject: "Second", version: 1, magic: 1 }),
      value: encode({
        subject: "Second",
        version: 1,
        id: 70,
        schema: textOf("Second"),
        deleted: false,
      }),
    },
  ]);
  await pair.caughtUp();
  assertEquals(await register(mirror, "Second"), 70);
  await promoteDirectly(mirror.client, "_schemas");
  const id = await register(mirror, "New");
  assert(id > MIRROR_SCHEMA_ID_MIN, `ID ${id}`);
  assertEquals(await register(mirror, "Next"), id + 1);
});

Deno.test("mirror registry: does not create _schemas before the first promotion", async () => {
  await using pair = await MirrorPair.start();
  const { source, mirror } = pair;
  await addTopic(source.client, "a");
  await pair.startMirror();
  await pair.caughtUp();
  await assertRejects(() => register(mirror, "New"), RegistryError, "takhin schema import");
  assertEquals(mirror.node.broker.serviceHost.topics.has("_schemas"), false);
  await promoteDirectly(mirror.client, "a");
  assert(await register(mirror, "New") > MIRROR_SCHEMA_ID_MIN);
});

Deno.test("mirror registry: without _schemas, only the topics' subjects and conflicting IDs block a promotion", async () => {
  await using pair = await MirrorPair.start();
  const { source, mirror } = pair;
  for (const topic of ["a", "b-1", "c"]) await addTopic(source.client, topic);
  await register(source, "Other");
  await register(source, "B", "b-1-value");
  await pair.startMirror("--exclude", "_schemas");
  await pair.caughtUp();
  const { blockers, warnings } = await promote(pair, ["a"]);
  assertEquals(blockers, []);
  assertFinding(warnings, "lacks the source's schemas Other (ID 1), b-1-value (ID 2)");
  assertFinding(
    (await promote(pair, ["b-1"])).blockers,
    'schemas b-1-value (ID 2); run "takhin schema import',
  );
  const dryRun = ["mirror", "promote", "--topics", "b-1", "--dry-run"];
  assertEquals((await mirror.run(...dryRun)).code, 1);
  await mirror.succeed(...dryRun, "--accept-missing-schemas");

  // An earlier release, or a registration before the mirror, assigned this ID.
  await addTopic(mirror.client, "_schemas");
  const local = { subject: "Local", version: 1 };
  await produceRecords(mirror.client, "_schemas", [{
    timestamp: 1,
    key: encode({ keytype: "SCHEMA", ...local, magic: 1 }),
    value: encode({ ...local, id: 1, schema: textOf("Local") }),
  }]);
  assertFinding((await promote(pair, ["c"])).blockers, "schemas Other (ID 1);");
  assertMatch(
    await mirror.succeed("mirror", "check", "--source", source.address, "--exclude", "_schemas"),
    /would be decoded incorrectly/,
  );
});
