import { assertEquals } from "../lib/testing/assert.ts";
import { aclHostProblem, hostMatcher, matchesNoClient } from "./acl_host.ts";
import { createAcl } from "./testing/acls.ts";

Deno.test("ACL host: only an empty host and a malformed range are invalid", () => {
  const valid = ["*", "example.com", "10.0.0.1", "10.0.0.1/8", "2001:db8::/32", "2001:db8::/+32"];
  const invalid = [
    "",
    "10.0.0.0/33",
    "10.0.0.0/+8",
    "example.com/8",
    "::/129",
    "::ffff:10.0.0.0/104",
    "::ffff:10.0.0.0/8",
  ];
  assertEquals([...valid, ...invalid].filter((host) => aclHostProblem(host) !== null), invalid);
});

Deno.test("ACL host: a host name matches no client", () => {
  const hosts = ["*", "10.0.0.1", "::1", "10.0.0.0/8", "example.com"];
  assertEquals(hosts.filter((host) => matchesNoClient(host)), ["example.com"]);
});

Deno.test("ACL host: as in Kafka, an ALLOW matches a single address only in Java's notation", () => {
  const address = "0:0:0:0:0:0:0:1";
  const acls = [address, "::1"].map((host) => createAcl("", { host }));
  assertEquals(acls.map(hostMatcher(address)), [true, false]);
});
