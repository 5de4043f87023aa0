/**
 * Reports the connected clients, their produce and fetch traffic, and the telemetry that they push
 * (KIP-714).
 */
import type { Steps } from "../../lib/async/steps.ts";
import type { NodeView } from "./node_view.ts";
import { TOPICS_MAX } from "../../broker/network/client_activity.ts";
import type { ClientReport, FlowReport } from "../../services/host.ts";

const NO_FLOW: FlowReport = { bytes: 0, topics: [] };

/** Yields one report per connection to this node. */
export function* connectionReports({ server, services }: NodeView): Iterable<ClientReport> {
  const pushed = new Map(services.telemetry.all.map(({ client, values }) => [client, values]));
  const nodeIds = [services.nodeId];
  for (const client of [...server.clients]) {
    const { clientId, host, listener, software, activityIfAny: activity } = client;
    yield {
      clientId,
      host,
      listener,
      nodeIds,
      user: client.principal.name,
      software: software && `${software.name} ${software.version}`,
      connections: 1,
      produced: activity?.produced ?? NO_FLOW,
      fetched: activity?.fetched ?? NO_FLOW,
      throttledMs: Math.round(activity?.throttledMs ?? 0),
      metrics: Object.fromEntries(pushed.get(client) ?? []),
    };
  }
}

const union = <T>(a: readonly T[], b: readonly T[]) => [...new Set([...a, ...b])];

function mergeFlows(a: FlowReport, b: FlowReport): FlowReport {
  return { bytes: a.bytes + b.bytes, topics: union(a.topics, b.topics).slice(0, TOPICS_MAX) };
}

/** Merges connections that differ only in their source port or target node into one client. */
export function* mergeClients(reports: Iterable<ClientReport>): Steps<ClientReport[]> {
  const clients = new Map<string, ClientReport>();
  for (const report of reports) {
    yield;
    const { clientId, host, listener, user, software } = report;
    const key = JSON.stringify([clientId, host, listener, user, software]);
    const existing = clients.get(key);
    clients.set(
      key,
      existing === undefined ? report : {
        ...existing,
        nodeIds: union(existing.nodeIds, report.nodeIds).sort((a, b) => a - b),
        connections: existing.connections + report.connections,
        produced: mergeFlows(existing.produced, report.produced),
        fetched: mergeFlows(existing.fetched, report.fetched),
        throttledMs: existing.throttledMs + report.throttledMs,
        metrics: { ...existing.metrics, ...report.metrics },
      },
    );
  }
  return [...clients.values()];
}
