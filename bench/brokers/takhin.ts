/** Launches Takhin from a checkout with the same command and permissions as `deno task start`. */
import { joinPath } from "../../lib/fs/files.ts";
import type { BrokerKind, Settings } from "./broker.ts";
import { background } from "./launch.ts";

/** The root of this checkout. */
export const PROJECT = decodeURIComponent(new URL("../..", import.meta.url).pathname);

/** Returns a launcher for the checkout in `project`. */
export function takhin(
  name: string,
  project: string,
  settings: Settings = () => ({}),
): BrokerKind {
  const { tasks } = JSON.parse(Deno.readTextFileSync(joinPath(project, "deno.json")));
  const program = (tasks.start as string).split(" ").slice(1);
  return {
    name,
    with: (settings) => takhin(name, project, settings),
    prepare: () => Promise.resolve(),
    command(directory, port) {
      const { listeners = "", ...otherConfigs } = settings(directory);
      const configs = {
        "listeners": `PLAINTEXT://127.0.0.1:${port},${listeners}`.replace(/,$/, ""),
        "log.dirs": joinPath(directory, "data"),
        ...otherConfigs,
      };
      const set = Object.entries(configs).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
      return background(directory, [Deno.execPath(), ...program, ...set], { cwd: project });
    },
  };
}
