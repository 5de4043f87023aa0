/** Navigates between tables and their partitions or inheritance children. */
import type { ListedTable } from "./catalog.ts";

export class TableTree {
  private readonly tables: ReadonlyMap<number, ListedTable>;
  private readonly children: ReadonlyMap<number, readonly { readonly table: ListedTable }[]>;

  constructor(tables: readonly ListedTable[]) {
    this.tables = new Map(tables.map((table) => [table.oid, table]));
    const edges = tables.flatMap((table) => table.parents.map((parent) => ({ parent, table })));
    this.children = Map.groupBy(edges, ({ parent }) => parent);
  }

  descendants({ oid }: { readonly oid: number }): ListedTable[] {
    return (this.children.get(oid) ?? []).flatMap((
      { table },
    ) => [table, ...this.descendants(table)]);
  }

  /** Returns the partitioned tables that contain a table, with the root last. */
  partitionAncestors(table: ListedTable): ListedTable[] {
    const parent = this.tables.get(table.parents[0]);
    return parent?.isPartitioned ? [parent, ...this.partitionAncestors(parent)] : [];
  }
}
