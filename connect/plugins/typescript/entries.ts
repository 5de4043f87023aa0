/** The catalog entries of the installed TypeScript plugins. */
import type { PluginEntry } from "../plugin.ts";
import { discoverPlugins, type PluginProblem } from "./discovery.ts";

export async function typescriptPlugins(
  directories: readonly string[],
): Promise<{ readonly entries: PluginEntry[]; readonly problems: readonly PluginProblem[] }> {
  const { plugins, problems } = await discoverPlugins(directories);
  const entries = plugins.map((plugin): PluginEntry => ({
    className: plugin.name,
    type: plugin.type === "transform" ? "transformation" : plugin.type,
    version: plugin.version,
    load: async () => (await import("./sandboxed_plugin.ts")).loadSandboxedPlugin(plugin),
  }));
  return { entries, problems };
}
