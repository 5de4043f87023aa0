import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { RegistryError } from "../../../services/registry/core/errors.ts";
import { Registration } from "../../../services/registry/core/registering.ts";
import { sharedRegistry } from "../../../services/registry/registry.ts";
import { promoteDirectly } from "../../support/mirror/direct_promotion.ts";
import { MirrorPair, type PairNode } from "../../support/mirror/mirror_pair.ts";
import { addTopic, produceRecords } from "../../support/topics.ts";

const textOf = (name: string) => JSON.stringify({ type: "enum", name, symbols: ["A"] });
const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));

async function register({ node }: PairNode, name: string): Promise<number> {
  const schema = {
    type: "AVRO",
    text: textOf(name),
    references: [],
    metadata: null,
    ruleSet: null,
  };
  const { id } = await sharedRegistry(node.broker.serviceHost).change(({ state, parser }) =>
    new Registration(state, parser).register(name, schema, { normalize: false })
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
    (await assertRejects(() => register(mirror, "New"), RegistryError, "promote")).code,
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
  assertEquals([await register(mirror, "New"), await register(mirror, "Next")], [71, 72]);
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
  assertEquals(await register(mirror, "New"), 1);
});
