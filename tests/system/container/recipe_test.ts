import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { DEPLOY } from "./image.ts";

const read = (path: string): string => Deno.readTextFileSync(new URL(path, DEPLOY));

Deno.test("Containerfile: the image copies only from a build stage that uses the project's Deno", () => {
  const [, build, image = ""] = read("Containerfile").split(/^FROM /m);
  assertStringIncludes(build, `deno@${/deno@([\d.]+)/.exec(read("../CONTRIBUTING.md"))![1]}\n`);
  assertEquals(image.match(/^(?:COPY|ADD) \S+/gm), ["COPY --from=build"]);
});
