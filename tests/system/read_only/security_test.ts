/** A read-only cluster does not open the topics of a secured source to everyone. */
import { ConfigError } from "../../../config/parse.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { checkStart } from "../../../server/start_broker.ts";
import { type Configs, createTopic, TestBroker } from "../../support/test_broker.ts";
import {
  consume,
  fetchAt,
  produce,
  READ_ONLY,
  SharedStore,
  TIERED,
  untilImported,
} from "./shared_store.ts";

const AUTHORIZER: Configs = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
};

const SASL: Configs = {
  "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
  "sasl.enabled.mechanisms": "SCRAM-SHA-256",
  "initial.users": "admin:a long password",
};

function untilReported(reader: TestBroker, text: string): Promise<void> {
  return waitUntil(
    async () => (await (await fetch(`${reader.broker.httpUrl}/health`)).text()).includes(text),
    text,
  );
}

for (const [name, configs] of Object.entries({ "an authorizer": AUTHORIZER, "SASL": SASL })) {
  Deno.test(`read-only cluster: if its source has ${name}, it starts only with that too`, async () => {
    const store = new SharedStore();
    const options = store.optionsOf("reader");
    const writable = { ...READ_ONLY, "takhin.remote.read.only": "false", ...configs };
    await using _source = await TestBroker.start(writable, store.optionsOf("source"));
    const check = () => checkStart({ ...options, config: READ_ONLY });
    await waitUntil(() => check().then(() => false, (error) => error instanceof ConfigError));
    await assertRejects(
      () => store.startReader(),
      ConfigError,
      "authorizer.class.name: the source",
    );
    await using _reader = await TestBroker.start({ ...READ_ONLY, ...configs }, options);
  });
}

Deno.test("read-only cluster: it stops reading if its source is secured later, or while the store is down", async () => {
  const store = new SharedStore();
  await using source = await store.startSource();
  await using reader = await store.startReader({ httpAddress: "127.0.0.1:0" });
  const id = await createTopic(await source.connect(), "t", { configs: TIERED });
  await produce(await source.connect(), "t", 1);
  await untilImported(await reader.connect(), "t", id);
  assertEquals(await consume(await reader.connect(), "t", 0, 1), [1]);

  await source.restart({ configs: AUTHORIZER });
  await untilReported(reader, "restricts access with ACLs");
  await produce(await source.connect(), "t", 2);
  await store.untilStored("t", id, ({ endOffset }) => endOffset === 2);
  const assertUnreadable = async (offset: number) => {
    const client = await reader.connect();
    for (let i = 0; i < 5; i++) {
      assertEquals((await fetchAt(client, "t", offset)).values, []);
      await store.untilPolled(2);
    }
  };
  await assertUnreadable(1);

  store.intercept = ({ client }) => client === "reader" ? { failBefore: "unavailable" } : undefined;
  await reader.restart();
  store.intercept = () => undefined;
  await assertUnreadable(0);
  await reader.restart({ configs: AUTHORIZER });
  assertEquals(await consume(await reader.connect(), "t", 0, 2), [1, 2]);
});
