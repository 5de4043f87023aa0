/** Routes for configs. */
import { z } from "zod";
import { delayedJobWarnings } from "../../../../client/admin/data_loss/delayed_jobs.ts";
import { PAGE_LIMIT } from "../../api/common.ts";
import {
  CONFIG_KINDS,
  ConfigEntity,
  ConfigEntityQuery,
  ConfigKind,
  ConfigPatch,
  ConfigPatchQuery,
  ConfigPlan,
  ConfigSearchQuery,
  type FoundConfig,
  FoundConfigs,
} from "../../api/configs.ts";
import {
  ALL_BROKERS,
  allConfigs,
  alterEntity,
  entityConfigs,
  ignoredConfigWarnings,
} from "../../state/configs.ts";
import {
  comparedClusterDefaults,
  comparedTopicConfigs,
  differenceWarnings,
  plannedChanges,
} from "../../state/config_comparison.ts";
import { paginate } from "../../state/page.ts";
import { configDataLoss } from "../../state/topics/config_data_loss.ts";
import { operation } from "../operation.ts";

const tag = "Configuration";
const path = "/configs/{kind}/{name}";
const params = z.strictObject({
  kind: ConfigKind,
  name: z.string().min(1).max(1_000).meta({
    description:
      "Topic name, broker ID or group ID; `default` means the cluster-wide broker defaults",
  }),
});

const search = operation({
  method: "get",
  path: "/configs",
  tag,
  summary: "Search configs",
  description:
    "Searches all broker configs, and the overrides of topics, groups and other entities.",
  role: "view",
  query: ConfigSearchQuery,
  response: FoundConfigs,
  async run({ query }, { cluster, serviceHost }) {
    const { q = "", kind = CONFIG_KINDS, set = false, limit = PAGE_LIMIT, order = "asc" } = query;
    const text = q.toLowerCase();
    const matches = ({ name, value, entity, isSet }: FoundConfig) =>
      (isSet || !set) && [name, value, entity].some((each) => each?.toLowerCase().includes(text));
    const found = (await allConfigs(cluster, kind, serviceHost)).filter(matches);
    const entries = found.map((item) => ({
      item,
      value: item.name,
      name: `${item.kind}/${item.entity}`,
    }));
    const after = query.after || undefined;
    return await serviceHost.scheduler.run(paginate(entries, { order, limit, after }));
  },
});

const read = operation({
  method: "get",
  path,
  tag,
  summary: "Describe the configs of a topic, broker, group or other entity",
  role: "view",
  params,
  query: ConfigEntityQuery,
  response: ConfigEntity,
  async run({ params, query }, context) {
    const { kind, name } = params;
    if (kind === "topic") return { ...params, configs: await comparedTopicConfigs(context, name) };
    const configs = query.unset && kind === "broker" && name === ALL_BROKERS
      ? await comparedClusterDefaults(context)
      : await entityConfigs(context.cluster, params, context.serviceHost.config);
    return { ...params, configs };
  },
});

const change = operation({
  method: "patch",
  path,
  tag,
  summary: "Alter configs",
  role: "admin",
  params,
  query: ConfigPatchQuery,
  body: ConfigPatch,
  response: ConfigPlan,
  async run({ params, query: { dryRun = false }, body: { configs } }, context) {
    const changes = await plannedChanges(context, params, configs);
    const differences = await differenceWarnings(context.serviceHost, params, configs);
    await alterEntity(context.cluster, params, configs, dryRun);
    const dataLoss = dryRun ? await configDataLoss(context, params, changes) : null;
    const { cluster } = context;
    const jobs = dataLoss?.[0] ? await delayedJobWarnings(cluster, params.name, "cleanup") : [];
    return {
      ...params,
      dryRun,
      warnings: [...jobs, ...ignoredConfigWarnings(params.kind, configs), ...differences],
      changes,
      dataLoss,
    };
  },
});

export const CONFIG_OPERATIONS = [search, read, change];
