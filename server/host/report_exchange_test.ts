import type { ClusterClient } from "../../client/cluster.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { decodeBytes, encodeBytes } from "../../protocol/codec/codec.ts";
import {
  DescribeConfigs,
  type DescribeConfigsRequest,
} from "../../protocol/messages/32_describe_configs.ts";
import { reportResponse, requestedReport } from "../../broker/configs/node_reports.ts";
import { askForReport } from "./report_exchange.ts";
import type { Reports } from "../../services/host.ts";

const VERSION = 4;

/** What comes of a report that goes over the wire. */
function passed(report: Reports["problems"] | null) {
  const askNode = (_node: unknown, _api: unknown, request: DescribeConfigsRequest) => {
    assertEquals(requestedReport(request), "problems");
    const bytes = encodeBytes(DescribeConfigs.response, VERSION, reportResponse(request, report));
    return decodeBytes(DescribeConfigs.response, VERSION, bytes);
  };
  const client = { askNode } as unknown as ClusterClient;
  return askForReport(client, { id: 2, host: "", port: 0 }, "problems");
}

Deno.test("reports: one that is longer than a value arrives whole, in any script", async () => {
  const report = [{ code: "c", problem: "é😀".repeat(20_000), remedy: "" }];
  assertEquals(await passed(report), report);
  assertEquals([await passed([]), await passed(null)], [[], null]);
});
