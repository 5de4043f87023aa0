/** Compares authorization with Apache Kafka's recorded responses, on a node in the test's process. */
import { assert } from "../../../lib/testing/assert.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { parseProperties } from "../../../lib/text/properties.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { HOST } from "../../support/processes/ports.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { TestBroker } from "../../support/test_broker.ts";
import { configsOf, recordingsOf, runOn } from "./brokers.ts";
import { compareTranscripts } from "./comparison.ts";
import { formatDifferences } from "./format_differences.ts";
import { KNOWN_DIFFERENCES } from "./known.ts";
import { createResources, TOPICS } from "./security/resources.ts";
import { asUser } from "./security/setup.ts";
import { AUTHORIZATION } from "./suites/authorization.ts";
import { OPEN_AUTHORIZATION } from "./suites/open_authorization.ts";
import type { Suite } from "./suites/suite_set.ts";
import { deleteTopics } from "./topics_setup.ts";

const PRINTED_CASES_MAX = 10;

/** The recordings come from one broker per set. These create the state that earlier suites left. */
const SETUPS: Readonly<Record<string, Suite>> = {
  async aclRules(admin) {
    await createResources(admin);
    await deleteTopics(admin, TOPICS);
  },
};

for (const set of [AUTHORIZATION, OPEN_AUTHORIZATION]) {
  for (const [name, suite] of Object.entries(set.suites)) {
    Deno.test(`authorization: the responses in ${name} match Kafka's`, async () => {
      await using directory = await TemporaryDirectory.create();
      const site = await createSite(directory.path, configsOf(set));
      const configs = Object.fromEntries(parseProperties(await Deno.readTextFile(site.config)));
      // Only the lock file is on disk.
      await Deno.mkdir(site.data);
      await using _broker = await TestBroker.start(configs, { files: new MemoryFiles() });
      const node = { name: "Takhin", host: HOST, port: site.port, site };
      const recorded = await (await recordingsOf(set, node)).read(name);
      if (name in SETUPS) await runOn(node, (target) => asUser(target, "admin", SETUPS[name]));

      const options = { known: KNOWN_DIFFERENCES, isRecorded: true };
      const { differences } = compareTranscripts(recorded, await runOn(node, suite), options);
      assert(differences.length === 0, formatDifferences(differences, PRINTED_CASES_MAX));
    });
  }
}
