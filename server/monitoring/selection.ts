/** What of all metrics is asked for: everything, or details of one thing. */
export interface Selection {
  /** Only series about this topic. */
  readonly topic: string | null;
  /** Only series about this group. */
  readonly group: string | null;
  /** Only these families; empty for all. */
  readonly names: readonly string[];
  /** If false, every series that names a topic or a group is omitted. */
  readonly showsNames: boolean;
}

export const EVERYTHING: Selection = { topic: null, group: null, names: [], showsNames: true };

/** Reads `?topic=NAME&group=NAME&name[]=FAMILY`. */
export function selectionOf(query: URLSearchParams, showsNames: boolean): Selection {
  const [topic, group] = [query.get("topic"), query.get("group")];
  return { topic, group, names: query.getAll("name[]"), showsNames };
}
