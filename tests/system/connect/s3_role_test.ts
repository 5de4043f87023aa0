/** Runs an S3 sink without keys on a real node, whose made-up credentials are in a profile. */
import { S3Store } from "../../../lib/object_store/s3/s3_store.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { ConnectApi, POLL } from "../../support/connect/connect_api.ts";
import { FAST_START } from "../../support/connect/connect_node.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { freePort } from "../../support/processes/ports.ts";
import { s3Test, startS3Server } from "../../support/s3_server.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { produceRecords } from "../../support/topics.ts";

s3Test("S3 sink: without keys, it uses the node's role in an allowed prefix only", async () => {
  await using server = await startS3Server();
  await using directory = await TemporaryDirectory.create();
  const { accessKeyId, secretAccessKey, bucket } = server;
  const profile = directory.join("credentials");
  await Deno.writeTextFile(
    profile,
    `[default]\naws_access_key_id=${accessKeyId}\naws_secret_access_key=${secretAccessKey}\n`,
  );
  const address = `127.0.0.1:${freePort()}`;
  await using node = await NodeProcess.start({
    dataDirectory: directory.join("data"),
    settings: {
      ...FAST_START,
      "takhin.connect.address": address,
      "takhin.connect.s3.role.locations": `s3://${bucket}/topics`,
    },
    environment: {
      ...server.env,
      AWS_ACCESS_KEY_ID: "",
      AWS_SECRET_ACCESS_KEY: "",
      AWS_PROFILE: "default",
      AWS_SHARED_CREDENTIALS_FILE: profile,
      AWS_CONFIG_FILE: profile,
      AWS_ENDPOINT_URL_S3: server.endpoint,
    },
  });
  const record = { key: null, value: new TextEncoder().encode("a"), timestamp: Date.now() };
  await node.withClient((client) => produceRecords(client, "t", [record]));
  const api = new ConnectApi(`http://${address}`);
  const config = {
    "connector.class": "io.confluent.connect.s3.S3SinkConnector",
    "topics": "t",
    "value.converter": "StringConverter",
    "s3.bucket.name": bucket,
    "s3.region": "us-east-1",
    "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
    "flush.size": "1",
  };
  const outside = { ...config, "topics.dir": "other" };
  await assertRejects(() => api.put("s3", outside), Error, "takhin.connect.s3.role.locations");
  await api.put("s3", config);
  await api.waitForTask("s3", "RUNNING");
  const location = { ...server, prefix: "topics/t/partition=0/", region: null };
  const store = new S3Store(location, { env: (name) => server.env[name] });
  using _ = { [Symbol.dispose]: () => store.close() };
  const object = await waitFor(() => store.get("t+0+0000000000.json"), "the object", POLL);
  assertEquals(new TextDecoder().decode(object.bytes), '"a"\n');
  assert(!JSON.stringify(node.log).includes(secretAccessKey));
});
