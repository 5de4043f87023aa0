/** Judges what Takhin reports about a fault whose cause the test knows. */

export type Cause =
  /** The cluster is healthy, so any alarm is false. */
  | { readonly kind: "none" }
  /** The fault ends without a repair. */
  | { readonly kind: "transient" }
  /** The name servers of one node, or by default of all nodes. */
  | { readonly kind: "dns"; readonly id?: number }
  /** A node or its links. With `mayHang`, the node need not respond to clients. */
  | { readonly kind: "node"; readonly id: number; readonly mayHang?: true };

/** The fields of `cluster status --json` that the checks use. */
export interface Status {
  readonly controller: number | null;
  readonly nodes: readonly { id: number; isUp: boolean; leads: number; behind: number }[];
  readonly faultyNodes: readonly number[];
  readonly peerProblems: readonly { node: number; peer: number; kind: string }[];
}

const downNodes = ({ nodes }: Status) => nodes.filter(({ isUp }) => !isUp).map(({ id }) => id);

/** Returns the nodes and links that the status blames, although the cause does not explain it. */
export function falseAlarms(status: Status, cause: Cause): string[] {
  const isFaulty = (id: number) =>
    (cause.kind === "dns" || cause.kind === "node") && (cause.id ?? id) === id;
  const nodes = [...new Set([...status.faultyNodes, ...downNodes(status)])];
  const links = status.peerProblems.filter(({ node, peer, kind }) =>
    kind === "dns" ? cause.kind !== "dns" || !isFaulty(node) : !isFaulty(node) && !isFaulty(peer)
  );
  return [
    ...nodes.filter((id) => !isFaulty(id)).map((id) => `node ${id}`),
    ...links.map(({ node, peer, kind }) => `the link from ${node} to ${peer} (${kind})`),
  ];
}

/** Returns whether the status names the cause, and the active controller that every fault leaves. */
export function namesCause(status: Status, cause: Cause): boolean {
  const { controller, faultyNodes, peerProblems } = status;
  if (controller === null) return false;
  if (cause.kind === "dns") {
    return downNodes(status).length === 0 && peerProblems.some(({ kind }) => kind === "dns");
  }
  if (cause.kind !== "node") return true;
  const linked = peerProblems.flatMap(({ node, peer }) => [node, peer]);
  return [...faultyNodes, ...downNodes(status), ...linked].includes(cause.id);
}

/** Returns the sentences that advise a restart, unless they limit it to faulty or stopped nodes. */
export function wrongRestartAdvice(text: string, cause: Cause): string[] {
  return text.split(/(?<=\.)\s+|\n/).filter((sentence) => {
    if (!/(?<!\b(?:not|no|a) )\brestart\b/i.test(sentence)) return false;
    const named = [...sentence.matchAll(/\b(?:node|broker) (\d+)/gi)].map(([, id]) => Number(id));
    if (named.length === 0) return !/\b(?:is|are) down\b/.test(sentence);
    return named.some((id) => cause.kind !== "node" || id !== cause.id);
  });
}
