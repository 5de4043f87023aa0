/** Warns about the source's state that a mirror does not copy. */
import { CONNECT_CONFIGS_TOPIC, SCHEMAS_TOPIC } from "../../../config/internal_topics.ts";
import { groupSelector } from "../../../config/mirror/topic_selection.ts";
import { listOf } from "../../../config/parse.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import {
  brokerResource,
  describeConfigs,
  groupResource,
  listConfigResources,
  readConfigs,
} from "../../admin/configs.ts";
import { describeQuotas } from "../../admin/quotas.ts";
import { nullOn, requireAll, viaBroker } from "../../admin/requests.ts";
import { describeUsers } from "../../admin/scram_passwords.ts";
import { type ClusterClient, ConnectionError } from "../../cluster.ts";
import { type CheckContext, localConfig, namesText } from "./findings.ts";

const MASK_FIELDS = "takhin.mask.fields";

async function userNames(client: ClusterClient): Promise<string[]> {
  return (await describeUsers(client)).map(({ name }) => name);
}

async function quotaEntities(client: ClusterClient): Promise<string[]> {
  return (await describeQuotas(client)).map(({ entity }) =>
    Object.entries(entity).map(([type, name]) => `${type}=${name ?? "<default>"}`).sort().join(" ")
  );
}

async function missingHere(
  { source, local }: CheckContext,
  list: (client: ClusterClient) => Promise<string[]>,
): Promise<string[]> {
  return [...new Set(await list(source)).difference(new Set(await list(local.client)))];
}

async function configuredGroups(
  { source, request }: CheckContext,
  groupIds: readonly string[],
): Promise<string[]> {
  // A group can have configs before it exists.
  const resources = await listConfigResources(source, ["group"])
    .catch(nullOn("UNSUPPORTED_VERSION", "CLUSTER_AUTHORIZATION_FAILED"));
  const isSelected = groupSelector(request);
  const groups = resources?.filter(({ name }) => isSelected(name)) ?? groupIds.map(groupResource);
  return requireAll(await describeConfigs(source, groups))
    .filter(({ configs }) => configs.some((each) => each.source === "group")).map(({ name }) =>
      name
    );
}

async function maskingRules(
  { source, sourceNodes: [node], local }: CheckContext,
): Promise<string[]> {
  const configs = await readConfigs(viaBroker(source, node), brokerResource(node.id), {
    keys: [MASK_FIELDS],
  });
  const rules = listOf(configs.find(({ name }) => name === MASK_FIELDS)?.value ?? "");
  const here = listOf(localConfig(local, MASK_FIELDS) ?? "");
  return rules.filter((rule) => rule !== "" && !here.includes(rule));
}

async function checkInternalTopics(
  { findings, source, selected, local }: CheckContext,
): Promise<void> {
  if (!selected.some(({ name }) => name === SCHEMAS_TOPIC)) {
    const remedy = local.topics.has(SCHEMAS_TOPIC)
      ? 'run "takhin schema import URL" first, which fails if an ID is another schema here: ' +
        "copied records with that ID would be decoded incorrectly"
      : 'select it, or run "takhin schema import URL"';
    findings.warn(
      SCHEMAS_TOPIC,
      `${SCHEMAS_TOPIC} is missing at the source or not selected; if you use a schema registry, ` +
        remedy,
    );
  }
  const { topics: [connectors] } = await source.metadata([CONNECT_CONFIGS_TOPIC]);
  if (connectors?.errorCode !== ErrorCode.NONE) return;
  findings.warn(
    "connectors",
    "connectors and their source offsets are not copied; recreate them after promotion",
  );
}

export async function checkNotCopied(
  context: CheckContext,
  groupIds: readonly string[],
): Promise<void> {
  const { findings } = context;
  await checkInternalTopics(context);
  const subjects: [resource: string, subject: string, list: () => Promise<string[]>][] = [
    ["users", "SCRAM users", () => missingHere(context, userNames)],
    ["quotas", "client quotas", () => missingHere(context, quotaEntities)],
    ["groups", "group configs", () => configuredGroups(context, groupIds)],
    ["masking", `a Takhin source's masking rules (${MASK_FIELDS})`, () => maskingRules(context)],
  ];
  for (const [resource, subject, list] of subjects) {
    const prefix = `${subject} are not copied`;
    try {
      const names = await list().catch(nullOn("UNSUPPORTED_VERSION")) ?? [];
      if (names.length > 0) {
        findings.warn(resource, `${prefix}; recreate them: ${namesText(names)}`);
      }
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof ConnectionError)) throw error;
      const reason = error instanceof KafkaError ? error.errorName : error.message;
      findings.warn(
        resource,
        `${prefix}, and cannot be listed (${reason}); recreate any that you use`,
      );
    }
  }
}
