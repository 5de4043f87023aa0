/** Installs the catalog and the readers that `tests/support/connect/iceberg/` runs. */
import { installJars } from "../../support/processes/kafka.ts";
import { mustRun } from "../../support/processes/run.ts";
import { compatFile } from "../paths.ts";
import { buildIfChanged, installPython } from "./build.ts";

export function installIcebergCatalog(log: (line: string) => void): Promise<void> {
  const pom = "iceberg_catalog.xml";
  const source = compatFile("../support/connect/iceberg/RestCatalog.java");
  const inputs = [compatFile(`install/${pom}`), source];
  return buildIfChanged("iceberg-catalog", inputs, log, async (directory) => {
    await installJars(pom, directory);
    await mustRun(["javac", "-proc:none", "-d", directory, "-cp", `${directory}/*`, source]);
  });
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
