/** Long random scenarios, in which no session or record lock may expire, even on a busy machine. */
import { testRandomGroups } from "../groups/mod.ts";
import { testShareRandom } from "../share/mod.ts";
import { SHARE_CONFIGS } from "../share/setup.ts";
import type { SuiteSet } from "./suite_set.ts";

const HOUR_MS = "3600000";

export const RANDOM_SCENARIOS: SuiteSet = {
  name: "random_scenarios",
  moduleUrl: import.meta.url,
  configs: {
    ...SHARE_CONFIGS,
    "group.consumer.session.timeout.ms": HOUR_MS,
    "group.consumer.max.session.timeout.ms": HOUR_MS,
    "group.share.record.lock.duration.ms": HOUR_MS,
    "group.share.max.record.lock.duration.ms": HOUR_MS,
  },
  sharesState: false,
  suites: {
    randomGroups: testRandomGroups,
    shareRandom: testShareRandom,
  },
};
