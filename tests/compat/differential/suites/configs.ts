/** The config APIs, and the validation of values. These leave cluster-wide overrides behind. */
import { testConfigValues } from "../cases/config_values.ts";
import { testConfigs } from "../cases/configs.ts";
import type { SuiteSet } from "./suite_set.ts";

export const CONFIGS: SuiteSet = {
  name: "configs",
  moduleUrl: import.meta.url,
  sharesState: true,
  suites: {
    configs: testConfigs,
    configValues: testConfigValues,
  },
};
