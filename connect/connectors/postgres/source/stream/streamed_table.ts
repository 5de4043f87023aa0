/**
 * A table as the stream describes it. Its columns and types come from the Relation message, which
 * matches the changes. Today's catalog adds only what that lacks: nullability, defaults and key order.
 */
import type { Header } from "../../../../data/record.ts";
import { generatedColumnHeader } from "../../generated_columns.ts";
import { type CatalogTable, describeTables, loadTypes } from "../database/catalog.ts";
import type { ColumnDefinition } from "../events/column_format.ts";
import type { TableFormat, Tuple } from "../events/table_format.ts";
import type { Session } from "../session.ts";
import { includedColumns } from "../tables/table_shape.ts";
import type { Relation, RowChange } from "./pgoutput.ts";

function keyColumnsOf(relation: Relation, catalog: CatalogTable | undefined): readonly string[] {
  const identity = relation.columns.filter((column) => column.isIdentity).map(({ name }) => name);
  const current = catalog?.keyColumns ?? [];
  const names = new Set(relation.columns.map(({ name }) => name));
  // With the default identity, the flagged columns were the primary key at the time of the change.
  const isOutdated = current.length === 0 || !current.every((name) => names.has(name)) ||
    (relation.hasDefaultIdentity && identity.length > 0 &&
      new Set(identity).symmetricDifference(new Set(current)).size > 0);
  if (!isOutdated) return current;
  return relation.hasFullIdentity ? [] : identity;
}

export function generatedHeaders(
  { config }: Session,
  catalog: CatalogTable | undefined,
): Header[] {
  if (catalog === undefined || !config["generated.column.headers"]) return [];
  return includedColumns(config, catalog)
    .filter(({ isGenerated }) => isGenerated)
    .map(({ name, typeSql, defaultExpression }) =>
      generatedColumnHeader(name, typeSql, defaultExpression!)
    );
}

export class StreamedTable {
  /** The columns whose definition a row can contradict. */
  private readonly required: readonly number[];
  private readonly enums: readonly (readonly [index: number, labels: ReadonlySet<unknown>])[];
  /** The key columns that PostgreSQL omits from old rows. */
  readonly unloggedKeyColumns: readonly ColumnDefinition[];

  private constructor(
    readonly relation: Relation,
    private readonly catalog: CatalogTable | undefined,
    private readonly columns: readonly ColumnDefinition[],
    readonly format: TableFormat,
  ) {
    this.required = columns.filter(({ isOptional }) => !isOptional).map(({ index }) => index);
    this.enums = columns.flatMap(({ index, type }) =>
      type.labels ? [[index, new Set(type.labels)] as const] : []
    );
    this.unloggedKeyColumns = format.keyColumns.map(({ definition }) => definition)
      .filter(({ index }) => !relation.columns[index].isIdentity);
  }

  /** If the table has been dropped, the catalog entry that `previous` read still applies. */
  static async load(
    session: Session,
    relation: Relation,
    previous: StreamedTable | null,
    adjust: (column: ColumnDefinition) => ColumnDefinition = (column) => column,
  ): Promise<StreamedTable> {
    const [catalog = previous?.catalog] = await describeTables(session.catalog, [relation]);
    const resolveType = await loadTypes(session.catalog, relation.columns);
    const columns = relation.columns.map(({ name, typeOid, modifier, isIdentity }, index) => {
      const current = catalog?.columns.find((column) => column.name === name);
      return adjust({
        name,
        index,
        type: resolveType(typeOid, modifier),
        isOptional: current?.isOptional ?? (!isIdentity || relation.hasFullIdentity),
        defaultExpression: current?.typeOid === typeOid ? current.defaultExpression : null,
      });
    });
    const format = session.compile({
      ...relation,
      columns,
      keyColumns: keyColumnsOf(relation, catalog),
      headers: generatedHeaders(session, catalog),
    });
    return new StreamedTable(relation, catalog, columns, format);
  }

  /** Whether the schemas can hold a change. They cannot if it predates a `NOT NULL`, or has a new enum label. */
  accepts({ before, after, isKeyOnly }: RowChange): boolean {
    return (after === null || this.acceptsRow(after)) &&
      (before === null || isKeyOnly || this.acceptsRow(before));
  }

  /** Returns a definition that accepts the change, and everything that this one accepted. */
  widen(session: Session, { before, after, isKeyOnly }: RowChange): Promise<StreamedTable> {
    const rows = [after, isKeyOnly ? null : before].filter((row) => row !== null);
    return StreamedTable.load(session, this.relation, this, (column) => {
      const previous = this.columns[column.index];
      const values = rows.map((row) => row[column.index]);
      const isOptional = previous.isOptional || values.includes(null);
      if (column.type.labels === null) return { ...column, isOptional };
      const seen = [...previous.type.labels ?? [], ...values.filter((v) => typeof v === "string")];
      const labels = [...new Set([...column.type.labels, ...seen])];
      return { ...column, isOptional, type: { ...column.type, labels } };
    });
  }

  private acceptsRow(row: Tuple): boolean {
    for (const index of this.required) if (row[index] === null) return false;
    for (const [index, labels] of this.enums) {
      if (typeof row[index] === "string" && !labels.has(row[index])) return false;
    }
    return true;
  }
}
