/** Inspects the cluster as an operator does, with `cluster status` and `/health`. */
import type { Problem } from "../../../services/host.ts";
import { outputOf, type ProgramResult } from "../../support/processes/run.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { sleep } from "../../support/sleep.ts";
import { CheckError, requireTrue } from "../report.ts";
import {
  type Cause,
  falseAlarms,
  namesCause,
  type Status,
  wrongRestartAdvice,
} from "./diagnosis.ts";
import { PARTITIONS } from "./history.ts";
import type { Lab } from "./lab.ts";
import { HEALTH_URL, type LabNode } from "./lab_node.ts";
import type { Load } from "./load.ts";

/** Each poll starts several processes, which compete with the nodes for the CPU. */
const POLL_INTERVAL_MS = 2000;
const TIMEOUT_MS = 120_000;

/**
 * Polls until `findObstacle` returns null. Unlike `eventually`, it lets the last poll finish, which
 * would otherwise overlap with the next fault.
 */
async function pollUntilClear(findObstacle: () => Promise<string | null>): Promise<void> {
  const endMs = performance.now() + TIMEOUT_MS;
  for (;; await sleep(POLL_INTERVAL_MS)) {
    const obstacle = await findObstacle();
    if (obstacle === null) return;
    if (performance.now() > endMs) throw new CheckError(`after ${TIMEOUT_MS} ms, ${obstacle}`);
  }
}

/** Appends to the transcript that explains a failed check. */
export function record({ directory }: Lab, text: string): Promise<void> {
  const entry = `${new Date().toISOString()} ${text.trimEnd()}\n`;
  return Deno.writeTextFile(`${directory}/operator.log`, entry, { append: true });
}

async function runStatus(
  lab: Lab,
  node: LabNode,
  options: readonly string[] = [],
  wrapper = lab.clientWrapper,
): Promise<ProgramResult> {
  const connection = ["--bootstrap-server", node.bootstrap, "--command-config", lab.clientConfig];
  const args = ["cluster", "status", ...connection, ...options];
  const result = await runProgram(args, { wrapper });
  await record(lab, `status from node ${node.id}: ${result.stdout}${result.stderr}`);
  return result;
}

function parseStatus(json: string): Status {
  const { controller, nodes, faultyNodes, peerProblems } = JSON.parse(json);
  return { controller, nodes, faultyNodes, peerProblems };
}

function describe(node: LabNode, { nodes, ...rest }: Status): string {
  const brief = nodes.map(({ id, isUp, leads, behind }) => ({ id, isUp, leads, behind }));
  return `status from node ${node.id} is ${JSON.stringify({ ...rest, nodes: brief })}`;
}

async function readProblems(lab: Lab, node: LabNode): Promise<Problem[]> {
  const curl = [...node.host.wrapper, "curl", "-sS", "--noproxy", "*", HEALTH_URL];
  const { problems } = JSON.parse(await outputOf(curl, { timeoutMs: TIMEOUT_MS }));
  await record(lab, `/health of node ${node.id}: ${JSON.stringify(problems)}`);
  const isPastStall = ({ problem }: Problem) =>
    node.wasDiskFrozen && /stalled recently/.test(problem);
  // On a busy test machine, `overloaded` is true without any fault.
  return problems.filter((each: Problem) => each.code !== "overloaded" && !isPastStall(each));
}

function requireSoundAdvice(source: string, text: string, cause: Cause): void {
  const advice = wrongRestartAdvice(text, cause);
  requireTrue(advice.length === 0, `${source} advises restarting a healthy node: ${advice}`);
}

/** Throws `CheckError` for a wrong diagnosis. Returns null once the right one has appeared. */
async function inspect(lab: Lab, node: LabNode, cause: Cause): Promise<string | null> {
  for (const { problem, remedy } of await readProblems(lab, node)) {
    requireTrue(cause.kind !== "none", `/health of node ${node.id} reports: ${problem}`);
    requireSoundAdvice(`/health of node ${node.id}`, remedy, cause);
  }
  const { code, stdout, stderr } = await runStatus(lab, node, ["--json"]);
  if (code !== 0) return `status from node ${node.id} fails: ${stderr}`;
  const status = parseStatus(stdout);
  const blamed = falseAlarms(status, cause).join(" and ");
  requireTrue(blamed === "", `${blamed} is wrongly blamed: ${describe(node, status)}`);
  return namesCause(status, cause) ? null : describe(node, status);
}

/**
 * Polls all reachable nodes until `endMs` (Unix time), and then until each names the cause. One wrong
 * diagnosis in that time fails the check.
 */
export async function requireDiagnosis(lab: Lab, cause: Cause, endMs: number): Promise<void> {
  const hungId = cause.kind === "node" && cause.mayHang ? cause.id : null;
  const reachable = lab.nodes.filter(({ id }) => id !== hungId);
  await pollUntilClear(async () => {
    const obstacles = await Promise.all(reachable.map((node) => inspect(lab, node, cause)));
    return obstacles.find(Boolean) ?? (Date.now() < endMs ? "the fault is too recent" : null);
  });
  await Promise.all(reachable.map(async (node) => {
    const { code, stdout, stderr } = await runStatus(lab, node);
    requireTrue(code === 0, `status from node ${node.id} fails: ${stderr}`);
    requireSoundAdvice(`status from node ${node.id}`, stdout + stderr, cause);
  }));
}

/** Runs `cluster status` on a node's own host, where the fault affects the command too. */
export async function requireLocalDiagnosis(lab: Lab, node: LabNode, cause: Cause): Promise<void> {
  const { code, stdout, stderr } = await runStatus(lab, node, ["--json"], node.wrapper);
  requireTrue(code === 0, `status fails: ${stderr}`);
  const status = parseStatus(stdout);
  const isCorrect = namesCause(status, cause) && falseAlarms(status, cause).length === 0;
  requireTrue(isCorrect, describe(node, status));
}

/** Waits until all replicas are in the ISR, leadership is balanced and all alarms have cleared. */
export function waitUntilHealthy(lab: Lab, load: Load): Promise<void> {
  return pollUntilClear(async () => {
    for (const node of lab.nodes) {
      if (node.process.hasExited) throw node.process.error("exited");
      const problems = lab.system === "Takhin" ? await readProblems(lab, node) : [];
      if (problems.length > 0) return `/health of node ${node.id} reports: ${problems[0].problem}`;
    }
    const [node] = lab.nodes;
    const { code, stdout, stderr } = await runStatus(lab, node, ["--json"]);
    if (code !== 0) return `status from node ${node.id} fails: ${stderr}`;
    const status = parseStatus(stdout);
    const isHealthy = status.controller !== null &&
      status.nodes.every(({ behind }) => behind === 0) &&
      falseAlarms(status, { kind: "none" }).length === 0;
    if (!isHealthy) return describe(node, status);
    if (status.nodes.every(({ leads }) => leads >= PARTITIONS.length / lab.nodes.length)) {
      return null;
    }
    await load.electPreferredLeaders();
    return describe(node, status);
  });
}
