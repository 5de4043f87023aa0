/** Finds the source topics whose names this cluster cannot give to a mirror topic. */
import { LIFT_PROTECTION, SCHEMAS_TOPIC } from "../internal_topics.ts";

export class NameConflicts {
  /** The local names by the form in which two topics must differ. */
  private readonly names = new Map<string, string>();

  constructor(
    localNames: Iterable<string>,
    private readonly auditTopic: string | null,
    private readonly ignoresCase = false,
  ) {
    for (const name of localNames) this.add(name);
  }

  private formOf(name: string): string {
    return (this.ignoresCase ? name.toLowerCase() : name).replaceAll(".", "_");
  }

  add(name: string): void {
    this.names.set(this.formOf(name), name);
  }

  /** Returns the conflict with its remedy, or null if the name is free. */
  problemOf(name: string): string | null {
    if (name === this.auditTopic) {
      return "the name is in use for this cluster's audit log; change takhin.audit.topic, or use --exclude";
    }
    const existing = this.names.get(this.formOf(name));
    if (existing === undefined) return null;
    if (existing === SCHEMAS_TOPIC) {
      return "the name is in use by this cluster's schema registry. To keep its schemas, use " +
        `--exclude ${SCHEMAS_TOPIC} and "takhin schema import". Otherwise, delete the local topic. ` +
        LIFT_PROTECTION;
    }
    return `the name is in use: the local topic ${existing} already exists; use --exclude, or delete it if you do not need its records`;
  }
}
