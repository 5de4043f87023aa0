/** Remembers that the store has another history, in case it is unreachable at the next startup. */
import { joinPath } from "../../lib/fs/files.ts";
import type { TieringOptions } from "./context.ts";

const FILE_NAME = "remote.diverged";

export class DivergenceMarker {
  isSet = false;

  constructor(private readonly options: Pick<TieringOptions, "logs" | "logger">) {
    const { files } = options.logs.logEnvironment;
    this.inEachDirectory((path) => this.isSet ||= files.exists(path));
  }

  update(isSet: boolean): void {
    if (isSet === this.isSet) return;
    this.isSet = isSet;
    const { files } = this.options.logs.logEnvironment;
    this.inEachDirectory((path) =>
      isSet ? files.writeFile(path, new Uint8Array(0)) : files.remove(path)
    );
  }

  private inEachDirectory(access: (path: string) => unknown): void {
    const { logs, logger } = this.options;
    for (const directory of logs.directories.filter(({ isOffline }) => !isOffline)) {
      const path = joinPath(directory.path, FILE_NAME);
      try {
        access(path);
      } catch (error) {
        logger.warn("failed to access a marker file", { path, error: String(error) });
      }
    }
  }
}
