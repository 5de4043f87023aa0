/** Installs a TypeScript transform, which runs in a worker thread of its connector's process. */
import { join } from "node:path";
import type { ConnectorConfig } from "./connect_api.ts";

/** `transform` is the source of a function on records. Returns the connector configs that apply it. */
export async function installTransform(
  pluginDirectory: string,
  name: string,
  transform: string,
): Promise<ConnectorConfig> {
  const plugin = join(pluginDirectory, name);
  await Deno.mkdir(plugin, { recursive: true });
  const manifest = { name, version: "1", type: "transform" };
  await Deno.writeTextFile(join(plugin, "plugin.json"), JSON.stringify(manifest));
  const source = `export default { type: "transform", create: () => ${transform} };`;
  await Deno.writeTextFile(join(plugin, "plugin.js"), source);
  return { "transforms": name, [`transforms.${name}.type`]: name };
}
