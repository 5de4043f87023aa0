/** Decides from the Relation messages alone which values of the stream no event needs. */
import {
  isCaptured,
  isIncluded,
  matchesAny,
  qualifiedName,
  type SourceConfig,
} from "../config/source_config.ts";
import type { Relation } from "./pgoutput.ts";

/** A B-tree entry has at most 2,704 bytes, which LZ4 expands 255 times at most, and hex twice. */
const INDEXED_VALUE_BYTES_MAX = 2 * 1024 * 1024;

export interface ProjectedTable {
  readonly relation: Relation;
  /** For each column, the size above which a value is skipped. */
  readonly valueBytesMax: readonly number[];
}

export class Projection {
  private readonly tables = new Map<number, ProjectedTable>();

  /** Without a config, no value is needed. */
  constructor(readonly config: SourceConfig | null) {}

  /** Returns undefined if the table is not captured. */
  table(oid: number): ProjectedTable | undefined {
    return this.tables.get(oid);
  }

  includesMessage(prefix: string): boolean {
    return this.config !== null && isIncluded(this.config, "message.prefix", prefix);
  }

  update(relation: Relation): void {
    const { config } = this;
    if (config === null || !isCaptured(config, relation)) {
      this.tables.delete(relation.oid);
      return;
    }
    // A key includes its excluded columns. Unless the message flags it, any indexable value may be in it.
    const flagsKey = relation.hasDefaultIdentity && relation.columns.some((c) => c.isIdentity);
    const valueBytesMax = relation.columns.map((column) => {
      const name = `${qualifiedName(relation)}.${column.name}`;
      if (isIncluded(config, "column", name)) return Infinity;
      if (matchesAny(config["message.key.columns"], name)) return Infinity;
      return flagsKey && !column.isIdentity ? 0 : INDEXED_VALUE_BYTES_MAX;
    });
    this.tables.set(relation.oid, { relation, valueBytesMax });
  }
}
