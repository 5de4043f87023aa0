import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { DirectoryUnusableError } from "../../storage/manager/log_directory.ts";
import { fixedVoters, type FixedVotersOptions } from "./static_voters.ts";

function voters(options: Partial<FixedVotersOptions>): readonly number[] {
  const none = { configured: null, stored: [], inLog: null };
  return fixedVoters({ nodeId: 1, directory: "/data", ...none, ...options });
}

function assertRefused(options: Partial<FixedVotersOptions>, why: string): void {
  assertThrows(() => voters(options), DirectoryUnusableError, why);
}

Deno.test("the fixed voters are those of the configuration, or those that the folder had", () => {
  assertEquals(voters({}), [1]);
  assertEquals(voters({ configured: [1, 2, 3] }), [1, 2, 3]);
  assertEquals(voters({ configured: [3, 2, 1], stored: [1, 2, 3] }), [3, 2, 1]);
  assertEquals(voters({ configured: [], stored: [1, 2, 3] }), [1, 2, 3]);
});

Deno.test("a log is refused whose fixed voters are not those that are configured", () => {
  const why = "voters 1, 2, 3, 4, 5, and controller.quorum.voters names 1, 2, 3";
  assertRefused({ configured: [1, 2, 3], stored: [1, 2, 3, 4, 5] }, why);
  assertRefused({ configured: [1, 2, 3], stored: [1] }, "names 1, 2, 3");
});

Deno.test("a node that others cannot reach does not go on with their log", () => {
  assertRefused({ stored: [1, 2, 3] }, "voters 2, 3 besides this node");
  assertRefused({ inLog: [1, 2] }, "set controller.listener.names");
  assertEquals(voters({ inLog: [1] }), [1]);
});

Deno.test("where the log names the voters, the configuration does not count", () => {
  assertEquals(voters({ configured: [1, 2], stored: [1], inLog: [1, 2, 3] }), [1, 2]);
});
