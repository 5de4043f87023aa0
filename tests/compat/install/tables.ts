/** Installs the catalog and the readers that `tests/support/connect/iceberg/` runs. */
import { installJars } from "../../support/processes/kafka.ts";
import { compatFile } from "../paths.ts";
import { buildIfChanged, installJavaProgram, installPython } from "./build.ts";

export function installIcebergCatalog(log: (line: string) => void): Promise<void> {
  const source = "../support/connect/iceberg/RestCatalog.java";
  return installJavaProgram("iceberg-catalog", "iceberg_catalog.xml", source, log);
}

export function installDuckDb(log: (line: string) => void): Promise<void> {
  return installPython("duckdb", "duckdb.txt", log);
}

/** They take almost a gigabyte, so only the full size installs them. */
export async function installSparkAndPyIceberg(log: (line: string) => void): Promise<void> {
  const pom = "iceberg_spark.xml";
  const build = (directory: string) => installJars(pom, directory);
  await buildIfChanged("iceberg-spark", [compatFile(`install/${pom}`)], log, build);
  await installPython("table-readers", "table_readers.txt", log);
}
