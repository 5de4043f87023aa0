/** Only `takhin start` loads modules on first use, so these tests need a process. */
import { serializePrincipal } from "../../../broker/authentication/principal_serde.ts";
import { API_TABLE } from "../../../broker/dispatch/preload_handlers.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { encode } from "../../../protocol/codec/codec.ts";
import { Writer } from "../../../protocol/codec/writer.ts";
import { RequestHeader } from "../../../protocol/headers.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { Envelope } from "../../../protocol/messages/58_envelope.ts";
import { ANONYMOUS } from "../../../security/principal.ts";
import { freePort } from "../../support/processes/ports.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { INITIALIZE_SIGNALS } from "../../support/processes/descriptors.ts";
import { runText } from "../../support/processes/run.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { WireClient } from "../../support/wire_client.ts";

Deno.test("first use: pipelined requests for unloaded handlers get their responses in order", async () => {
  await using directory = await TemporaryDirectory.create();
  await using node = await NodeProcess.start({ dataDirectory: directory.path });
  // The omitted APIs close the connection or change the quorum if all fields have their defaults.
  const entries = API_TABLE.filter(({ api, module }) =>
    api.name === "Metadata" ||
    (module !== null && api.listeners.includes("broker") &&
      !/DescribeAcls|Voter|Unregister/.test(api.name))
  );
  await Promise.all([entries, entries.toReversed()].map(async (order) => {
    using wire = await WireClient.connect(node.port);
    const ids: number[] = [];
    for (const { api, max } of order) ids.push(await wire.send(api, max, {}));
    for (const [i, { api, max }] of order.entries()) {
      assertEquals((await wire.receive(api, max)).correlationId, ids[i], api.name);
    }
  }));
  assertEquals(await node.stop(), 0);
  assertEquals(node.log.filter(({ level }) => level === "error"), []);
});

function forwardedDeletion(topic: string): Uint8Array {
  const writer = new Writer();
  encode(RequestHeader, 1, { requestApiKey: DeleteTopics.key, requestApiVersion: 1 }, writer);
  encode(DeleteTopics.request, 1, { topicNames: [topic], timeoutMs: 60_000 }, writer);
  return writer.copy();
}

Deno.test("first use: a controller loads the handler of a forwarded request", async () => {
  await using directory = await TemporaryDirectory.create();
  const port = freePort();
  await using _node = await NodeProcess.start({
    dataDirectory: directory.path,
    settings: {
      "listeners": `PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${port}`,
      "controller.listener.names": "CONTROLLER",
    },
  });
  using wire = await WireClient.connect(port);
  const topics = ["first", "second"];
  for (const topic of topics) {
    await wire.send(Envelope, 0, {
      requestData: forwardedDeletion(topic),
      requestPrincipal: serializePrincipal(ANONYMOUS),
      clientHostAddress: Uint8Array.of(127, 0, 0, 1),
    });
  }
  for (const topic of topics) {
    const { errorCode, responseData } = (await wire.receive(Envelope, 0)).body;
    assertEquals(errorCode, 0);
    assert(new TextDecoder().decode(responseData!).includes(topic));
  }
});

const LIB = new URL("../../../lib/", import.meta.url);

const AT_DESCRIPTOR_LIMIT = `
  import { LazyModule } from "${LIB}os/lazy_module.ts";
  ${INITIALIZE_SIGNALS}
  const files = [];
  try {
    while (true) files.push(Deno.openSync("/dev/null"));
  } catch (error) {
    console.log(error.message);
  }
  setTimeout(() => files.forEach((file) => file.close()), 50);
  const path = "${LIB}crypto/java_hash.ts";
  console.log(typeof (await new LazyModule(() => import(path)).load()).hashOf);
`;

Deno.test("first use: an import at the file descriptor limit waits for free descriptors", async () => {
  const limited = ["sh", "-c", 'ulimit -n 128 && exec "$@"', "sh"];
  const { stdout, stderr } = await runText([
    ...limited,
    Deno.execPath(),
    "eval",
    AT_DESCRIPTOR_LIMIT,
  ], { timeoutMs: 60_000 });
  assert(/^Too many open files.*\nfunction/.test(stdout), stdout + stderr);
});
