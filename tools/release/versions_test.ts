import { assertThrows } from "../../lib/testing/assert.ts";
import { VERSION } from "./artifacts.ts";
import { declaredVersions, verifyTag } from "./versions.ts";

Deno.test("deno.json, package.json and the chart declare the same version", () => {
  verifyTag(`v${VERSION}`, declaredVersions());
});

Deno.test("verifyTag() names each version that differs from the tag", () => {
  const versions = { first: "1.2.3", second: "1.2.3-rc.1", third: "1.2.4" };
  const message = "the tag is v1.2.3-rc.1, but first is 1.2.3, third is 1.2.4;";
  assertThrows(() => verifyTag("v1.2.3-rc.1", versions), Error, message);
});

Deno.test("verifyTag() rejects a tag that a registry would not accept as a version", () => {
  for (const tag of ["1.2.3", "v1.2", "v1.2.3+build", "vnext"]) {
    assertThrows(() => verifyTag(tag, { only: tag.slice(1) }), Error, "invalid tag");
  }
});
