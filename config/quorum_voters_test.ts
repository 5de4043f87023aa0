import { assertEquals } from "../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs } from "./broker_config.ts";
import { quorumVoters } from "./quorum_voters.ts";

Deno.test("quorumVoters() parses host names, IPv4 addresses and IPv6 addresses", () => {
  const voters = "1@one:9093, 2@10.0.0.2:9094,3@[2001:db8::3]:9095";
  const config = new BrokerConfig(checkBrokerConfigs([["controller.quorum.voters", voters]]));
  assertEquals(quorumVoters(config), [
    { id: 1, host: "one", port: 9093 },
    { id: 2, host: "10.0.0.2", port: 9094 },
    { id: 3, host: "2001:db8::3", port: 9095 },
  ]);
});
