/** Who asks for an operation, and what it works with. */
import type { Caller, ServiceHost } from "../../host.ts";
import type { ClusterClient } from "../../../client/cluster.ts";

export class ApiContext implements Disposable {
  private opened: ClusterClient | null = null;

  /** `request` is there for operations that read a body of their own, piece by piece. */
  constructor(
    readonly surface: ServiceHost,
    readonly asker: Caller,
    readonly request: Request | null = null,
  ) {}

  /** The cluster as the asker may see and change it. */
  get cluster(): ClusterClient {
    return this.opened ??= this.surface.clientOf(this.asker);
  }

  [Symbol.dispose](): void {
    this.opened?.close();
  }
}
