/** Creates the `ShareLeader` on first use. Until then, it has no state to update or to stop. */
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { LazyModule } from "../../../lib/os/lazy_module.ts";
import type { ShareLeaderOptions } from "./environment.ts";
import type { ShareLeader } from "./share_leader.ts";

export const deadLettersModule = new LazyModule(() =>
  import("../dead_letters/dead_letter_writer.ts")
);

export const shareLeaderModule = new LazyModule(() => import("./share_leader.ts"), [
  deadLettersModule,
]);

export class LazyShareLeader {
  private leader: ShareLeader | null = null;
  private isStopped = false;

  constructor(private readonly options: () => ShareLeaderOptions) {}

  /** Throws unless `shareLeaderModule` is loaded. */
  get(): ShareLeader {
    if (this.leader !== null) return this.leader;
    const { ShareLeader } = shareLeaderModule.get();
    this.leader = new ShareLeader(this.options());
    if (this.isStopped) this.leader.stop();
    return this.leader;
  }

  onImage(image: MetadataImage, changes: ImageChanges): void {
    this.leader?.onImage(image, changes);
  }

  stop(): void {
    this.isStopped = true;
    this.leader?.stop();
  }
}
