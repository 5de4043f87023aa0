import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { ClassicMember } from "./classic_member.ts";
import { chooseProtocol, ProtocolSupport } from "./protocol_support.ts";

const protocolsOf = (names: readonly string[]) =>
  names.map((name) => ({ name, metadata: new Uint8Array(0) }));

/** Returns the protocol selected for members with these preferences. */
function chosen(...preferences: string[][]): string {
  const support = new ProtocolSupport();
  const members = preferences.map((names, i) => {
    support.add(protocolsOf(names));
    return new ClassicMember({
      memberId: `${i}`,
      instanceId: null,
      clientId: "c",
      clientHost: "/h",
      rebalanceTimeoutMs: 1,
      sessionTimeoutMs: 1,
      protocols: protocolsOf(names),
    });
  });
  return chooseProtocol(members, (name) => support.count(name) === members.length);
}

Deno.test("chooseProtocol: each member votes for its first protocol that all members support", () => {
  assertEquals(chosen(["x", "b", "a"], ["a", "b"], ["b", "a", "y"]), "b");
});

Deno.test("chooseProtocol: selects the only common protocol even if no member prefers it", () => {
  assertEquals(chosen(["a", "b", "c"], ["a", "c"], ["b", "c"]), "c");
});

Deno.test("chooseProtocol: breaks ties in Java HashMap order", () => {
  const tie = (...names: string[]) => chosen(names, names.toReversed());
  assertEquals(tie("range", "roundrobin"), "range");
  assertEquals(tie("roundrobin", "range"), "range");
  assertEquals(tie("cooperative-sticky", "range"), "range");
  assertEquals(tie("range", "sticky"), "sticky");
  assertEquals(tie("RoundRobinAssigner", "range"), "range");
});

Deno.test("chooseProtocol: throws if there is no common protocol", () => {
  assertThrows(() => chosen(["a"], ["b"]), Error, "supports no protocol");
  assertThrows(() => chosen(), Error, "without members");
});

Deno.test("ProtocolSupport: removing a member decrements the counts of its protocols", () => {
  const support = new ProtocolSupport();
  support.add(protocolsOf(["a", "a", "b"]));
  support.add(protocolsOf(["a"]));
  assertEquals([support.count("a"), support.count("b")], [2, 1]);
  support.remove(protocolsOf(["a", "a", "b"]));
  assertEquals([support.count("a"), support.count("b")], [1, 0]);
});
