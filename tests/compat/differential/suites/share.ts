/** Share groups. */
import {
  testShareDelivery,
  testShareGroups,
  testShareLimits,
  testShareLogs,
  testShareSessions,
  testShareState,
} from "../share/mod.ts";
import { SHARE_CONFIGS } from "../share/setup.ts";
import type { SuiteSet } from "./suite_set.ts";

export const SHARE: SuiteSet = {
  name: "share",
  moduleUrl: import.meta.url,
  configs: SHARE_CONFIGS,
  sharesState: false,
  suites: {
    shareState: testShareState,
    shareGroups: testShareGroups,
    shareSessions: testShareSessions,
    shareDelivery: testShareDelivery,
    shareLogs: testShareLogs,
    shareLimits: testShareLimits,
  },
};
