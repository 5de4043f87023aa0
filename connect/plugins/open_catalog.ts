/** Builds the catalog of the plugins that a node's config enables. */
import { BUILT_IN_PLUGINS, Catalog, kindOf } from "./catalog.ts";
import type { PluginEntry } from "./plugin.ts";
import { discoverPlugins, type PluginProblem } from "./typescript/discovery.ts";

const FILE_CONNECTOR_PACKAGE = "org.apache.kafka.connect.file.";

export interface PluginDirectories {
  /** `takhin.connect.file.dirs`. */
  readonly fileDirectories: readonly string[];
  /** `takhin.connect.plugin.dirs`. */
  readonly pluginDirectories: readonly string[];
}

export async function openCatalog(
  { fileDirectories, pluginDirectories }: PluginDirectories,
): Promise<Catalog> {
  const { entries, problems } = await typescriptPlugins(pluginDirectories);
  const unavailable = new Map(problems.map(({ name, message }) => [name, message]));
  const builtIn = BUILT_IN_PLUGINS.filter(({ className }) => {
    if (fileDirectories.length > 0 || !className.startsWith(FILE_CONNECTOR_PACKAGE)) return true;
    unavailable.set(className, "Set takhin.connect.file.dirs to enable the file connectors.");
    return false;
  });
  // Installing a plugin must not change what the aliases in existing configs refer to.
  const reserved = new Catalog();
  const installed = entries.filter((entry) => {
    const conflict = reserved.find(kindOf(entry), entry.className);
    if (conflict === null) return true;
    unavailable.set(
      entry.className,
      `Its name refers to ${conflict.className}. Rename the plugin.`,
    );
    return false;
  });
  return new Catalog([...builtIn, ...installed], unavailable);
}

/** The catalog entries of the installed TypeScript plugins. */
async function typescriptPlugins(
  directories: readonly string[],
): Promise<{ readonly entries: PluginEntry[]; readonly problems: readonly PluginProblem[] }> {
  const { plugins, problems } = await discoverPlugins(directories);
  const entries = plugins.map((plugin): PluginEntry => ({
    className: plugin.name,
    type: plugin.type === "transform" ? "transformation" : plugin.type,
    version: plugin.version,
    load: async () =>
      (await import("./typescript/sandboxed_plugin.ts")).loadSandboxedPlugin(plugin),
  }));
  return { entries, problems };
}
