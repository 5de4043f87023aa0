/** The container image's switch, paths and files (ADR 31). */
import { ConfigError } from "../../config/parse.ts";
import { messageOf } from "../../lib/error_message.ts";
import { readMountPoints } from "../../lib/os/mounts.ts";
import { readProcFile } from "../../lib/os/proc_file.ts";
import { decodeTextLeniently } from "../../lib/text/text_encoding.ts";

export type Environment = Readonly<Record<string, string>>;

/** The image sets this to `true`. It is not a config key. */
export const CONTAINER_VARIABLE = "TAKHIN_CONTAINER";

/** The file that the image's default command passes to `--config`. */
export const IMAGE_CONFIG_FILE = "/etc/takhin/container.properties";

/** Whether the variables of Kafka's images apply. Throws `ConfigError` for an invalid value. */
export function isContainer(environment: Environment): boolean {
  const value = environment[CONTAINER_VARIABLE] ?? "";
  if (["", "true", "false"].includes(value)) return value === "true";
  const problem = `${CONTAINER_VARIABLE}: invalid value "${value}"; expected true or false`;
  throw new ConfigError("environment", problem);
}

/** Certificates and credentials are far smaller than this. */
const FILE_BYTES_MAX = 1024 * 1024;

/** The container's file system. `root` is the directory that represents `/`, for tests. */
export class ImageFiles {
  constructor(private readonly root = "", private readonly onFileRead?: (path: string) => void) {}

  /** Returns the path under which the node opens a path of the image. */
  resolve(path: string): string {
    return this.root + path;
  }

  /** A path that this user may not inspect counts as present, so that using it reports the cause. */
  exists(path: string): boolean {
    try {
      Deno.statSync(this.resolve(path));
      return true;
    } catch (error) {
      return !(error instanceof Deno.errors.NotFound || error instanceof Deno.errors.NotADirectory);
    }
  }

  /** Omits trailing newlines, as a shell does. Throws `ConfigError` that names `source`. */
  read(path: string, source: string): string {
    let reason = `it is not a file of at most ${FILE_BYTES_MAX} bytes`;
    try {
      const { isFile, size } = Deno.statSync(this.resolve(path));
      if (isFile && size <= FILE_BYTES_MAX) {
        this.onFileRead?.(this.resolve(path));
        return decodeTextLeniently(Deno.readFileSync(this.resolve(path))).replace(/[\r\n]+$/, "");
      }
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) reason = "no such file; mount it there";
      else if (error instanceof Deno.errors.PermissionDenied) {
        reason = "permission denied; run the container as the user that owns the file";
      } else reason = messageOf(error);
    }
    throw new ConfigError("environment", `${source}: cannot read ${path}: ${reason}`);
  }

  mountPoints(): ReadonlySet<string> {
    return new Set(readMountPoints((path) => readProcFile(this.resolve(path))));
  }
}
