/** `tables`: the Parquet and Iceberg sinks with MinIO, Apache Iceberg's REST catalog and real readers. */
import { Lakehouse } from "../../support/connect/iceberg/lakehouse.ts";
import type { ReaderName } from "../../support/connect/iceberg/readers.ts";
import { S3_SKIP_REASON } from "../../support/s3_server.ts";
import { installSparkAndPyIceberg } from "../install/tables.ts";
import type { Report } from "../report.ts";
import { checkCatalogs } from "../tables/catalogs/mod.ts";
import { checkIsolation } from "../tables/faults/isolation.ts";
import { checkFaults } from "../tables/faults/mod.ts";
import { checkGuide } from "../tables/guide/mod.ts";
import { checkMaintenance } from "../tables/maintenance/mod.ts";
import { checkTypes } from "../tables/types/mod.ts";

export async function tables(report: Report): Promise<void> {
  if (S3_SKIP_REASON !== null) return report.skip("tables", S3_SKIP_REASON);
  if (report.isSmall) report.notRun("Spark and PyIceberg");
  else await installSparkAndPyIceberg((line) => report.note(line));
  await using lakehouse = await Lakehouse.start();
  const readers: ReaderName[] = report.isSmall ? ["DuckDB"] : ["DuckDB", "PyIceberg", "Spark"];
  await Promise.all([
    report.runPart(() => checkTypes(report, lakehouse, readers)),
    report.runPart(() => checkCatalogs(report, lakehouse)),
    report.runPart(() => checkFaults(report, lakehouse)),
    report.runPart(() => checkGuide(report, lakehouse)),
    report.runPart(() => checkIsolation(report)),
    report.runPart(() => checkMaintenance(report, lakehouse)),
  ]);
}
