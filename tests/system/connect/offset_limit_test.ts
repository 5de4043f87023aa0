import { offsetRecord } from "../../../connect/store/offset_records.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { sharedConnectState } from "../../../services/connect/core/connect_state.ts";
import { appendLines, ConnectNode, fileSource } from "../../support/connect/connect_node.ts";

Deno.test("source offsets: above the limit, a source still advances, and a new one fails without writing", async () => {
  await using connect = await ConnectNode.start();
  const { api, files, node } = connect;
  const file = files.join("in");
  await appendLines(file, "a");
  await api.put("old", fileSource(file, "old"));
  await connect.waitForValues("old", 1);
  const state = sharedConnectState(node.broker.serviceHost);
  const offset = { padding: "x".repeat(512 * 1024) };
  const stored = Array.from(
    { length: 65 },
    (_, id) => offsetRecord("large", { partition: { id }, offset }),
  );
  await state.writeSourceOffsets(stored);

  await api.call("POST", "/connectors/old/tasks/0/restart");
  await api.put("new", fileSource(file, "new"));
  const { trace } = await api.waitForTask("new", "FAILED");
  assertStringIncludes(trace!, "the maximum is 100000 offsets and 33554432 characters");
  assertEquals(await connect.waitForValues("new", 0), []);
  await api.waitForTask("old", "RUNNING");
  const lines = ["a", "a line that adds a digit to the position"];
  await appendLines(file, lines[1]);
  assertEquals(await connect.waitForValues("old", 2), lines);

  await state.writeSourceOffsets(stored.map(({ key }) => ({ key, value: null })));
  await api.call("POST", "/connectors/new/tasks/0/restart");
  assertEquals(await connect.waitForValues("new", 2), lines);
});
