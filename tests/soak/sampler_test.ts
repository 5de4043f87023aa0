import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { GuideReader } from "../support/guides/security_guide.ts";
import { isPackagedProgram } from "../support/processes/takhin.ts";
import { SoakCluster } from "./cluster.ts";
import { probeEnvironment, Sampler } from "./sampler.ts";
import { prepare, WORKLOADS } from "./workloads.ts";

/** The probe needs `deno run`, and the sampler needs /proc. */
const options = { ignore: isPackagedProgram || Deno.build.os !== "linux" };

// The soak test runs only before a release, so nothing else would notice a change that breaks it.
Deno.test(
  "soak: every process reports its heap after a cycle of each workload",
  options,
  async () => {
    await using reader = await GuideReader.create();
    using cluster = new SoakCluster(reader);
    const output = cluster.path("output");
    await Deno.mkdir(output);
    await cluster.start(output, probeEnvironment(output));
    await prepare(cluster);
    const sampler = await Sampler.create(cluster, output);
    await Promise.all(Object.values(WORKLOADS).map(({ run }) => run(cluster, 0)));

    const sample = await sampler.sample({ leakBytes: 0, snapshot: null });

    const heaps = Object.values(sample).flatMap(({ heapBytes }) => heapBytes ?? []);
    assertEquals(heaps.length, 8);
    assert(heaps.every((bytes) => bytes > 0), `heap sizes: ${heaps}`);
  },
);
