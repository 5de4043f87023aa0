import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { DirectoryUnusableError } from "../../storage/manager/log_directory.ts";
import { resolveStaticVoters, type StaticVotersOptions } from "./static_voters.ts";

function voters(options: Partial<StaticVotersOptions>): readonly number[] {
  const none = { configured: null, stored: [], inLog: null };
  return resolveStaticVoters({ nodeId: 1, directory: "/data", ...none, ...options });
}

function assertRejected(options: Partial<StaticVotersOptions>, message: string): void {
  assertThrows(() => voters(options), DirectoryUnusableError, message);
}

Deno.test("static voters come from the configuration, or else from quorum-state", () => {
  assertEquals(voters({}), [1]);
  assertEquals(voters({ configured: [1, 2, 3] }), [1, 2, 3]);
  assertEquals(voters({ configured: [3, 2, 1], stored: [1, 2, 3] }), [3, 2, 1]);
  assertEquals(voters({ configured: [], stored: [1, 2, 3] }), [1, 2, 3]);
});

Deno.test("a log whose static voters differ from the configured ones is rejected", () => {
  const message = "voters 1, 2, 3, 4, 5, but controller.quorum.voters lists 1, 2, 3";
  assertRejected({ configured: [1, 2, 3], stored: [1, 2, 3, 4, 5] }, message);
  assertRejected({ configured: [1, 2, 3], stored: [1] }, "lists 1, 2, 3");
});

Deno.test("a node without a controller listener rejects a log that has other voters", () => {
  assertRejected({ stored: [1, 2, 3] }, "other voters (2, 3)");
  assertRejected({ inLog: [1, 2] }, "set controller.listener.names");
  assertEquals(voters({ inLog: [1] }), [1]);
});

Deno.test("the configured voters are not validated if the log contains a voter set", () => {
  assertEquals(voters({ configured: [1, 2], stored: [1], inLog: [1, 2, 3] }), [1, 2]);
});
