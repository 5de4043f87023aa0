/** What only the processes of nodes know of them, for those who may look at the cluster. */
import type { ClusterClient } from "../../client/cluster.ts";
import type { TopicImage } from "../../cluster/image/metadata_image.ts";
import { atMost } from "../../lib/async/clock.ts";
import { javaAddress } from "../../lib/net/ip_address.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { AclOperation, CLUSTER_NAME, ResourceType } from "../../security/acl.ts";
import { connectionReports, joinedClients } from "../monitoring/client_report.ts";
import type {
  ClientReport,
  ClusterReports,
  Gathered,
  Problem,
  ReportKind,
  Reports,
  TopicHistory,
  TrafficReport,
} from "../../services/host.ts";
import { healthFacts } from "../monitoring/health_facts.ts";
import { problemsOf } from "../monitoring/health_problems.ts";
import type { NodeView } from "../monitoring/node_view.ts";
import { SAMPLE_MS, summedSamples, type TrafficHistory } from "../monitoring/traffic_history.ts";
import { nodeClientId } from "../../broker/lifecycle/node_client_id.ts";
import type { Caller } from "../../services/host/caller.ts";
import { askForReport } from "./report_exchange.ts";
import { topicHistory } from "./topic_history.ts";

/** Who has not answered by then is left out, in milliseconds: a page waits for it. */
const ANSWER_MS_MAX = 1_000;

/** Every node would say these of the cluster. */
const OF_THE_CLUSTER: ReadonlySet<string> = new Set(["noController", "withoutLeader"]);

export class ReportCollector implements ClusterReports {
  /** @param connect Makes a client with the rights of a node. */
  constructor(
    private readonly view: NodeView,
    private readonly traffic: TrafficHistory,
    private readonly connect: () => ClusterClient,
  ) {}

  /** What this node knows of itself, whoever asks. */
  async own<K extends ReportKind>(kind: K): Promise<Reports[K]> {
    const { view, view: { services: { pacer } } } = this;
    const makers: { [Kind in ReportKind]: () => Promise<Reports[Kind]> } = {
      clients: async () => await pacer.run(joinedClients(connectionReports(view))),
      traffic: () => Promise.resolve(this.traffic.samples),
      problems: async () => problemsOf(await pacer.run(healthFacts(view))),
    };
    return await makers[kind]();
  }

  /** The reports of all brokers that serve, by their ids. */
  private async gather<K extends ReportKind>(kind: K) {
    const { nodeId, clock, logger, image } = this.view.services;
    const reports = new Map([[nodeId, await this.own(kind)]]);
    const missingNodes: number[] = [];
    if (image.brokers.size < 2) return { reports, missingNodes };
    using client = this.connect();
    const others = (await client.nodes()).filter(({ id }) => id !== nodeId);
    const answers = await Promise.all(others.map((node) => {
      const asked = askForReport(client, node, kind).catch((error) => {
        logger.debug("a node gives no report", { node: node.id, kind, error: String(error) });
        return null;
      });
      return atMost(clock, ANSWER_MS_MAX, asked);
    }));
    for (const [i, answer] of answers.entries()) {
      if (answer === null) missingNodes.push(others[i].id);
      else reports.set(others[i].id, answer);
    }
    return { reports, missingNodes };
  }

  private permits(
    { principal, host }: Caller,
    operation: keyof typeof AclOperation,
    type: keyof typeof ResourceType,
    name: string,
  ): boolean {
    const { authorizer } = this.view.services;
    return authorizer === null ||
      authorizer.rightsOf(principal, javaAddress(host))
        .permits(AclOperation[operation], ResourceType[type], name);
  }

  /** Throws CLUSTER_AUTHORIZATION_FAILED, as DescribeCluster's neighbours do. */
  private require(asker: Caller): void {
    if (this.permits(asker, "DESCRIBE", "CLUSTER", CLUSTER_NAME)) return;
    throw new KafkaError(
      "CLUSTER_AUTHORIZATION_FAILED",
      `The request needs DESCRIBE on Cluster ${CLUSTER_NAME}`,
    );
  }

  /** Who is connected to this node. */
  async ownClients(asker: Caller): Promise<readonly ClientReport[]> {
    this.require(asker);
    return await this.own("clients");
  }

  /** Who is connected to any broker; other nodes of the cluster only `withNodes`. */
  async clients(
    asker: Caller,
    withNodes = false,
  ): Promise<Gathered & { readonly clients: ClientReport[] }> {
    this.require(asker);
    const { reports, missingNodes } = await this.gather("clients");
    const { pacer, image: { brokers, controllers } } = this.view.services;
    const ids = new Set([...brokers.keys(), ...controllers.keys()]);
    const hidden = new Set<string | null>(
      withNodes || ids.size < 2 ? [] : [...ids].map(nodeClientId),
    );
    const shown = [...reports.values()].flat().filter(({ clientId }) => !hidden.has(clientId));
    const clients = await pacer.run(joinedClients(shown));
    return { clients, missingNodes };
  }

  /** What went through all brokers together. */
  async history(asker: Caller): Promise<TrafficReport> {
    this.require(asker);
    const { reports, missingNodes } = await this.gather("traffic");
    return { intervalMs: SAMPLE_MS, samples: summedSamples([...reports.values()]), missingNodes };
  }

  /** What was changed of a topic. Throws TOPIC_AUTHORIZATION_FAILED for who may not see its settings. */
  async topicHistory(asker: Caller, topic: TopicImage): Promise<TopicHistory> {
    if (!this.permits(asker, "DESCRIBE_CONFIGS", "TOPIC", topic.name)) {
      throw new KafkaError(
        "TOPIC_AUTHORIZATION_FAILED",
        `The request needs DESCRIBE_CONFIGS on Topic ${topic.name}`,
      );
    }
    const { services: { pacer, raft } } = this.view;
    return await pacer.run(topicHistory(raft, topic));
  }

  /** What is wrong, and what to do about it. `nodeId` is null where it is the cluster's. */
  async problems(asker: Caller): Promise<(Problem & { readonly nodeId: number | null })[]> {
    this.require(asker);
    const { reports } = await this.gather("problems");
    return [...reports].flatMap(([id, problems]) =>
      problems
        .map((problem) => ({ ...problem, nodeId: OF_THE_CLUSTER.has(problem.code) ? null : id }))
        .filter(({ nodeId }) => nodeId !== null || id === this.view.services.nodeId)
    );
  }
}
