/** The mirror's problems in `/health`. None of them affects readiness. */
import { stallReason } from "../../../client/mirror/status/lag.ts";
import { awaitsPromotion } from "../../../cluster/image/mirror_topics.ts";
import { type MirrorTopic, SHARED_ACLS } from "../../../config/mirror/model.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import type { MirrorReport } from "../../../protocol/mirror_report.ts";
import type { Problem } from "../../../services/host.ts";

/** The controller normally creates a topic within a few seconds. */
const MISSING_MS_MAX = 30_000;

const PROBLEMS = {
  mirrorTopicFailed: {
    text: (n: number) => `${pluralize(n, "mirror topic has", "mirror topics have")} failed`,
    remedy: "Delete the topic to copy it again, or keep its records with " +
      '"takhin mirror promote --force".',
  },
  mirrorSourceUnavailable: {
    text: () => "Requests to the mirror's source are failing",
    remedy: "Check the source and the network. To change its address or credentials, run " +
      '"takhin mirror start" again. If it is lost, run "takhin mirror promote --force".',
  },
  mirrorStalled: {
    text: (n: number) => `The copy of ${pluralize(n, "mirror partition")} is stalled`,
    remedy: 'Fix the cause that "takhin mirror status" shows. The copy resumes automatically.',
  },
  mirrorTopicsMissing: {
    text: (n: number) => `The mirror lacks partitions of ${pluralize(n, "selected source topic")}`,
    remedy: 'Run "takhin mirror check" for the cause, and fix it or exclude the topic.',
  },
  mirrorMetadataFailing: {
    text: () => "Some of the source's topics, configs or ACLs are not being copied",
    remedy: 'Fix the cause that "takhin mirror status" shows. The copy is retried automatically.',
  },
  mirrorOffsetsFailing: {
    text: () => "Some of the source's group offsets are not being copied",
    remedy: "Check the group coordinators of both clusters, and that the source principal has " +
      "Describe on the groups.",
  },
  mirrorTopicSealed: {
    text: (n: number) => `${pluralize(n, "mirror topic is", "mirror topics are")} sealed`,
    remedy: "A sealed topic is neither copied nor writable. If no promotion is in progress, run " +
      '"takhin mirror promote" again.',
  },
  mirrorTopicUnverified: {
    text: (n: number) => `${pluralize(n, "mirror topic")} may differ from the source`,
    remedy: 'Run "takhin mirror verify". If it fails, delete the topic to copy it again.',
  },
  mirrorSourceWritten: {
    text: (n: number) =>
      `The source has records written after the promotion of ${pluralize(n, "topic")}`,
    remedy: "Move the source's producers to this cluster, and copy those records if you need " +
      'them (for _schemas, with "takhin schema import"). "takhin mirror stop" ends this check.',
  },
} as const;

export type ProblemCode = keyof typeof PROBLEMS;

export const PROBLEM_CODES = Object.keys(PROBLEMS) as readonly ProblemCode[];

/** For each problem, the number of affected resources and a description of the first. */
export type Findings = Map<ProblemCode, { count: number; readonly example: string }>;

export type NodeState = Partial<MirrorReport> & { readonly isCutOver?: boolean };

export function* findProblems(
  topics: ReadonlyMap<string, MirrorTopic>,
  { topics: led = [], source, groups, controllerProblems = [], isCutOver }: NodeState,
): Steps<Findings> {
  const findings: Findings = new Map();
  const add = (code: ProblemCode, example: string): void => {
    if (findings.has(code)) findings.get(code)!.count++;
    else findings.set(code, { count: 1, example });
  };
  // After the last promotion, the source may be shut down.
  let needsSource = topics.size === 0 && !isCutOver;
  for (const [name, topic] of topics) {
    yield;
    if (!awaitsPromotion(topic)) continue;
    needsSource = true;
    if (topic.state === "failed") add("mirrorTopicFailed", `${name}: ${topic.reason}`);
    else if (topic.state === "sealed") add("mirrorTopicSealed", name);
    else if (topic.unverified) add("mirrorTopicUnverified", `${name}: ${topic.unverified}`);
  }
  for (const { name, partitions } of led) {
    yield;
    for (const each of topics.get(name)?.state === "mirroring" ? partitions : []) {
      const reason = stallReason(each);
      if (reason !== null) add("mirrorStalled", `${name}-${each.partition}: ${reason}`);
    }
  }
  for (const { topic, offsets } of source?.writtenAfterPromotion ?? []) {
    add("mirrorSourceWritten", `${topic}: ${pluralize(offsets, "record")}`);
  }
  for (const { topic, durationMs } of source?.missing ?? []) {
    if (durationMs > MISSING_MS_MAX) add("mirrorTopicsMissing", topic);
  }
  if (!needsSource) return findings;
  if (source?.problem) add("mirrorSourceUnavailable", source.problem);
  if (groups?.problem) add("mirrorOffsetsFailing", groups.problem);
  for (const { resource, message } of controllerProblems) {
    if (resource !== SHARED_ACLS) add("mirrorMetadataFailing", `${resource}: ${message}`);
  }
  return findings;
}

/** The examples are omitted unless `showsNames` is set, because they name topics, groups and hosts. */
export function describeProblems(findings: Findings, showsNames: boolean): Problem[] {
  return PROBLEM_CODES.filter((code) => findings.has(code)).map((code) => {
    const { count, example } = findings.get(code)!;
    const { text, remedy } = PROBLEMS[code];
    const problem = `${text(count)}${showsNames ? ` (${example})` : ""}.`;
    return { code, values: { count }, problem, remedy };
  });
}
