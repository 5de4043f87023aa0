/** The browser test suites. Each suite gets its own node. */
import { FAST_START } from "../support/connect/connect_node.ts";
import { QUICK_GROUPS } from "../support/group_fixtures.ts";
import { CONFIGS, WITH_AUTHORIZER } from "./configs.ts";
import { CONNECTORS } from "./connectors.ts";
import { CREATE_DIALOGS } from "./create_dialogs.ts";
import { FIELD_COLUMNS } from "./field_columns.ts";
import { FILTER_INPUT } from "./filter_input.ts";
import { GROUPS } from "./groups.ts";
import { APPEARANCE } from "./appearance.ts";
import { RECORD_FILTERS } from "./record_filters.ts";
import { RECORDS } from "./records.ts";
import { OUTAGE } from "./outage.ts";
import { KEYS, PROXIED, RESTART } from "./deployment.ts";
import { PRODUCE } from "./produce.ts";
import { SCHEMAS } from "./schemas.ts";
import { SHARE_GROUPS } from "./share_groups.ts";
import type { Scenarios } from "./steps.ts";
import { TOPICS } from "./topics.ts";
import { TRANSFERS } from "./transfers.ts";

export interface Suite {
  readonly settings?: Readonly<Record<string, string>>;
  /** A config key that is set to the fixture's directory for files. */
  readonly fileDirectoryKey?: string;
  readonly scenarios: Scenarios;
}

export const SUITES = {
  topics: {
    settings: WITH_AUTHORIZER,
    scenarios: { ...TOPICS, ...CONFIGS, ...CREATE_DIALOGS, ...OUTAGE },
  },
  messages: { scenarios: { ...RECORDS, ...TRANSFERS } },
  filters: {
    settings: { "transaction.state.log.num.partitions": "1" },
    scenarios: { ...RECORD_FILTERS, ...FILTER_INPUT },
  },
  produce: {
    settings: { "takhin.mask.fields": "masked:email,masked-columns:email" },
    scenarios: { ...PRODUCE, ...FIELD_COLUMNS },
  },
  groups: { settings: QUICK_GROUPS, scenarios: { ...GROUPS, ...SHARE_GROUPS } },
  schemas: { settings: { "takhin.internal.topics.protect": "false" }, scenarios: SCHEMAS },
  connectors: {
    settings: FAST_START,
    fileDirectoryKey: "takhin.connect.file.dirs",
    scenarios: CONNECTORS,
  },
  looks: { scenarios: APPEARANCE },
  restart: { scenarios: RESTART },
  proxy: {
    settings: { "takhin.http.proxies": "127.0.0.1", "takhin.http.auth": "none" },
    scenarios: PROXIED,
  },
  keys: { settings: { "takhin.http.auth": "required" }, scenarios: KEYS },
} satisfies Record<string, Suite>;

/** The suite `cluster` is separate, because it needs three nodes. */
export type SuiteName = keyof typeof SUITES | "cluster";
