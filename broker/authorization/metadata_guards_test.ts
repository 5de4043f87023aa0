import { assertEquals } from "../../lib/testing/assert.ts";
import { errorName } from "../../protocol/errors.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic } from "../../tests/support/test_broker.ts";
import { API_TABLE } from "../dispatch/preload_handlers.ts";

Deno.test("authorization: every Metadata version omits hidden topics from a listing and denies them by name", async () => {
  await using secured = await SecuredBroker.start();
  for (const name of ["open", "secret"]) await createTopic(secured.admin, name);
  await secured.allow({ name: "open", operation: "DESCRIBE" });
  const alice = await secured.as("alice");
  const { min, max } = API_TABLE.find(({ api }) => api.name === Metadata.name)!;
  for (let version = min; version <= max; version++) {
    // Version 0 requests all topics with an empty list, and later versions with null.
    const all = version === 0 ? [] : null;
    const cases = [all, ["open"], ["secret"], ["missing"], ["open", "secret", "missing"]];
    if (version > 0) cases.push([]);
    for (const names of cases) {
      const topics = names?.map((name) => ({ name })) ?? null;
      const response = await alice.request(Metadata, version, { topics });
      assertEquals(
        response.topics.map((t) => [t.name, errorName(t.errorCode), t.partitions.length]),
        (names === all ? ["open"] : names!).map((name) =>
          name === "open" ? [name, "NONE", 1] : [name, "TOPIC_AUTHORIZATION_FAILED", 0]
        ),
        `version ${version}, topics ${JSON.stringify(names)}`,
      );
    }
  }
});
