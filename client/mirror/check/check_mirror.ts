/** `mirror check`: finds what would prevent or impair a mirror. It changes neither cluster. */
import { MIRROR_FILTERS } from "../../../config/mirror/keys.ts";
import { topicSelector } from "../../../config/mirror/topic_selection.ts";
import { brokerMetadata } from "../../admin/brokers.ts";
import { brokerResource, readConfigs } from "../../admin/configs.ts";
import { viaBroker } from "../../admin/requests.ts";
import { topicMetadata } from "../../admin/topics.ts";
import type { ClusterClient, Node } from "../../cluster.ts";
import { requireBrokerSupport } from "../node_support.ts";
import { readMirrorReports } from "../reports.ts";
import { topicsByName } from "../source_topics.ts";
import { readMirrorSettings, readMirrorTopics } from "../state.ts";
import {
  checkAcls,
  checkGroups,
  checkHiddenTopics,
  deniedOnCluster,
  readSourceAcls,
} from "./access.ts";
import { checkBrokerSettings } from "./broker_settings.ts";
import {
  type CheckContext,
  type Finding,
  Findings,
  type LocalCluster,
  localConfig,
  type MirrorRequest,
  namesText,
} from "./findings.ts";
import { checkNotCopied } from "./not_copied.ts";
import { checkDiskSpace, checkTopics } from "./topics.ts";

export interface CheckResult {
  readonly blockers: readonly Finding[];
  readonly warnings: readonly Finding[];
  /** Null only if there is a blocker. */
  readonly sourceClusterId: string | null;
  /** The topics that are selected or already mirrored. */
  readonly topics: readonly string[];
}

/** Returns null if the cluster cannot be a mirror. */
async function inspectLocal(
  client: ClusterClient,
  findings: Findings,
): Promise<LocalCluster | null> {
  const { clusterId, topics } = await client.metadata(null);
  const nodes = await client.nodes();
  if (nodes.length === 0) {
    findings.block("cluster", "this cluster has no live broker; wait until it is ready");
    return null;
  }
  const denied = await deniedOnCluster(client, nodes[0], ["ALTER", "ALTER_CONFIGS"]);
  if (denied.length > 0) {
    findings.block(
      "cluster",
      "authorization failed: your principal needs Alter and AlterConfigs on this cluster",
    );
    return null;
  }
  for (const { problem } of await readMirrorReports(client)) {
    if (problem !== null) findings.block("cluster", problem);
  }
  if (findings.blockers.length > 0) return null;
  const brokers = await Promise.all(nodes.map(async (node) => {
    const configs = await readConfigs(viaBroker(client, node), brokerResource(node.id));
    return { ...node, configs: new Map(configs.map((each) => [each.name, each])) };
  }));
  const settings = await readMirrorSettings(client);
  const states = settings === null ? [] : [...await readMirrorTopics(client)];
  const mirrored = new Map(
    states.filter(([, topic]) => topic.sourceClusterId === settings?.sourceClusterId),
  );
  const local = { client, clusterId, brokers, topics: topicsByName(topics), settings, mirrored };
  if (localConfig(local, "takhin.remote.read.only") !== "true") return local;
  findings.block(
    "cluster",
    "a read-only cluster cannot be a mirror; use one without takhin.remote.read.only",
  );
  return null;
}

function identityProblem(id: string | null, { clusterId, settings }: LocalCluster): string | null {
  if (!id) return "the source reports no cluster ID; wait until it has started";
  if (id === clusterId) {
    return `the source has this cluster's own cluster ID, ${id}; check --source, or create this cluster with another ID`;
  }
  if (settings === null || settings.sourceClusterId === id) return null;
  return `this cluster mirrors cluster ID ${settings.sourceClusterId}, but the source has ${id}; ` +
    'check --source, or run "takhin mirror stop" first';
}

/** Returns null unless the source is the right cluster, and all its brokers respond. */
async function reachSource(
  source: ClusterClient,
  local: LocalCluster,
  findings: Findings,
): Promise<{ clusterId: string; nodes: Node[] } | null> {
  const unreachable = "the source is unreachable; check --source and --source-config";
  const metadata = await findings.attempt(
    "block",
    "source",
    unreachable,
    () => source.metadata([]),
  );
  if (metadata === null) return null;
  const nodes = metadata.brokers.map(({ nodeId: id, host, port }) => ({ id, host, port }));
  const problem = identityProblem(metadata.clusterId, local) ??
    (nodes.length === 0 ? "the source lists no brokers; wait until it has started" : null);
  if (problem !== null) findings.block("source", problem);
  await Promise.all(nodes.map((node) => {
    const failure = `source broker ${node.id} is unreachable; check its advertised.listeners`;
    return findings.attempt("block", "source", failure, () => brokerMetadata(source, node, []));
  }));
  return findings.blockers.length > 0 ? null : { clusterId: metadata.clusterId!, nodes };
}

function checkSelection({ findings, request, local, selected, sourceNodes }: CheckContext): void {
  const isSelected = topicSelector(request);
  if (selected.length === 0) {
    findings.warn("topics", "no topic of the source is selected; check --include and --exclude");
  }
  for (const [name, { state }] of local.mirrored) {
    if (state !== "mirroring" || isSelected(name)) continue;
    findings.warn(
      name,
      "the topic is no longer selected, but is mirrored until you delete or promote it",
    );
  }
  const replicas = new Set(
    selected.flatMap(({ partitions }) => partitions.flatMap(({ replicaNodes }) => replicaNodes)),
  );
  const down = [...replicas.difference(new Set(sourceNodes.map(({ id }) => id)))].map(String);
  if (down.length === 0) return;
  findings.warn(
    "source",
    `source brokers are down, so their addresses were not checked: ${namesText(down)}`,
  );
}

async function checkSource(context: CheckContext): Promise<void> {
  const { findings, source, sourceNodes, request } = context;
  checkSelection(context);
  const seesCluster = (await deniedOnCluster(source, sourceNodes[0], ["DESCRIBE"])).length === 0;
  const acls = seesCluster ? await readSourceAcls(context) : null;
  await checkHiddenTopics(context, acls);
  await findings.attempt("block", "topics", "cannot check the topics", () => checkTopics(context));
  const groupIds = await findings.attempt(
    "block",
    "groups",
    "cannot check the groups",
    () => checkGroups(context, seesCluster),
  );
  if (request.copiesAcls && !seesCluster) {
    findings.block(
      "source",
      "the source denies access to its ACLs; use --without-acls and create your clients' ACLs " +
        "here, or grant the mirror's principal Describe on the cluster",
    );
  } else if (request.copiesAcls && acls !== null) {
    await findings.attempt("block", "acls", "cannot list the ACLs", () => checkAcls(context, acls));
  }
  await findings.attempt(
    "warn",
    "brokers",
    "cannot compare the broker settings",
    () => checkBrokerSettings(context),
  );
  await findings.attempt(
    "warn",
    "disk",
    "the size of the topics is unknown",
    () => checkDiskSpace(context),
  );
  await checkNotCopied(context, groupIds ?? []);
}

/** A failure of the source is a blocker. Throws if a request to the mirror cluster fails. */
export async function checkMirror(
  mirror: ClusterClient,
  source: ClusterClient,
  request: MirrorRequest,
): Promise<CheckResult> {
  const findings = new Findings();
  const { blockers, warnings } = findings;
  const local = await inspectLocal(mirror, findings);
  for (const [field, key, option] of MIRROR_FILTERS) {
    if (local !== null && request[field]) await requireBrokerSupport(mirror, key, option);
  }
  const reached = local && await reachSource(source, local, findings);
  if (local === null || reached === null) {
    return { blockers, warnings, sourceClusterId: null, topics: [] };
  }
  const topics = await findings.attempt("block", "source", "cannot check the source", async () => {
    const isSelected = topicSelector(request);
    const listed = await topicMetadata(source, null, { includeOperations: true });
    const { include, exclude } = request;
    findings.warnIfUnmatched("topics", "topic", listed.map(({ name }) => name!), {
      include,
      exclude,
    });
    const selected = listed
      .filter(({ name }) => local.mirrored.has(name!) || isSelected(name!))
      .sort((a, b) => a.name! < b.name! ? -1 : 1);
    const added = selected.filter(({ name }) => !local.mirrored.has(name!));
    await checkSource({
      findings,
      request,
      local,
      source,
      sourceNodes: reached.nodes,
      selected,
      added,
    });
    return selected.map(({ name }) => name!);
  });
  return { blockers, warnings, sourceClusterId: reached.clusterId, topics: topics ?? [] };
}
