/** Single requests. The later suites make the broker create its internal topics. */
import { testApiVersions } from "../cases/api_versions.ts";
import { testCluster, testCoordinators } from "../cases/cluster.ts";
import { testFeatures } from "../cases/features.ts";
import { testFetch } from "../cases/fetch.ts";
import { testFrames } from "../cases/frames.ts";
import { testMetadata } from "../cases/metadata.ts";
import { testOffsets } from "../cases/offsets.ts";
import { testProduce } from "../cases/produce.ts";
import { testRandom } from "../cases/random.ts";
import { testTopics } from "../cases/topics.ts";
import type { SuiteSet } from "./suite_set.ts";

export const REQUESTS: SuiteSet = {
  name: "requests",
  moduleUrl: import.meta.url,
  sharesState: true,
  suites: {
    apiVersions: testApiVersions,
    frames: testFrames,
    metadata: testMetadata,
    topics: testTopics,
    produce: testProduce,
    fetch: testFetch,
    offsets: testOffsets,
    cluster: testCluster,
    random: testRandom,
    coordinators: testCoordinators,
    features: testFeatures,
  },
};
