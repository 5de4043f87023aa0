/** Builds the catalog of the plugins that a node's config enables. */
import { BUILT_IN_PLUGINS, Catalog } from "./catalog.ts";
import type { JobEnvironment } from "./job_environment.ts";

const FILE_CONNECTOR_PACKAGE = "org.apache.kafka.connect.file.";

export function openCatalog(
  { fileDirectories }: Pick<JobEnvironment, "fileDirectories" | "pluginDirectories">,
): Promise<Catalog> {
  const builtIn = BUILT_IN_PLUGINS.filter(({ className }) =>
    fileDirectories.length > 0 || !className.startsWith(FILE_CONNECTOR_PACKAGE)
  );
  return Promise.resolve(new Catalog(builtIn));
}
