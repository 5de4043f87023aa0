/** Classic, consumer and streams groups, and throttling. */
import {
  testClassicGroups,
  testConsumerGroups,
  testGroupOffsets,
  testGroupTimeouts,
} from "../groups/mod.ts";
import { testStreamsGroups } from "../streams/mod.ts";
import { testThrottling } from "../throttling/mod.ts";
import type { SuiteSet } from "./suite_set.ts";

export const GROUPS: SuiteSet = {
  name: "groups",
  moduleUrl: import.meta.url,
  sharesState: false,
  suites: {
    classicGroups: testClassicGroups,
    groupOffsets: testGroupOffsets,
    consumerGroups: testConsumerGroups,
    streamsGroups: testStreamsGroups,
    groupTimeouts: testGroupTimeouts,
    throttling: testThrottling,
  },
};
