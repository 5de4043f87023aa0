/** Each dynamic config, and quotas. These need a broker without cluster-wide overrides. */
import { testConfigKeys } from "../cases/config_keys.ts";
import { testConfigPairs } from "../cases/config_pairs.ts";
import { testCordoning } from "../cases/cordoning.ts";
import { testQuotas } from "../cases/quotas.ts";
import type { SuiteSet } from "./suite_set.ts";

export const CONFIG_KEYS: SuiteSet = {
  name: "config_keys",
  moduleUrl: import.meta.url,
  sharesState: true,
  suites: {
    configKeys: testConfigKeys,
    configPairs: testConfigPairs,
    cordoning: testCordoning,
    quotas: testQuotas,
  },
};
