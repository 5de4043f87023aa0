/** The default object store is next to the data directory, and so outside the image's volume. */
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { LocalImage } from "./image.ts";

Deno.test("container: tiered storage requires a URL, unless the default store already exists", async () => {
  await using image = await LocalImage.create(["takhin"]);
  const check = () =>
    image.run(["takhin", "config", "check"], {
      TAKHIN_LOG_DIRS: image.directory.join("data"),
      KAFKA_REMOTE_LOG_STORAGE_SYSTEM_ENABLE: "true",
    });
  const fresh = await check();
  assertEquals(fresh.code, 2);
  assertStringIncludes(fresh.stderr, "takhin.remote.url");

  Deno.mkdirSync(image.directory.join("remote"));
  Deno.writeTextFileSync(image.directory.join("remote", "store.json"), "");
  const existing = await check();
  assertEquals(existing.code, 0);
  assertStringIncludes(existing.stderr, "volume");
});
