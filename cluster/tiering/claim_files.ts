/** The files in which a broker records its relation to the object store, in each log directory (ADR 41). */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { decodeDocument, encodeDocument } from "../../storage/remote/document.ts";
import { storeUrlIdOf } from "../controller/topic_tiering.ts";
import type { Incarnation } from "../image/incarnation.ts";
import type { TieringOptions } from "./context.ts";
import { type Claimant, isClone, type Whereabouts } from "./ownership.ts";

const DIVERGED_FILE = "remote.diverged";
const CLAIM_FILE = "remote.claim";

interface RecordedClaim extends Incarnation, Whereabouts {
  readonly urlId: number;
}

export class ClaimFiles {
  /** Whether the store has another history, in case it is unreachable at the next startup. */
  isDiverged = false;
  private claims: (RecordedClaim & { readonly isClone: boolean })[] = [];
  private recordedGeneration = -1;

  constructor(private readonly options: TieringOptions) {
    this.inEachDirectory(DIVERGED_FILE, (path) => this.isDiverged ||= this.files.exists(path));
    this.inEachDirectory(CLAIM_FILE, (path, directory) => {
      if (!this.files.exists(path)) return;
      const claim = decodeDocument<RecordedClaim>(path, this.files.readFile(path));
      this.claims.push({ ...claim, isClone: isClone(claim, this.whereaboutsOf(directory)) });
    });
  }

  private get files(): FileSystem {
    return this.options.logs.logEnvironment.files;
  }

  /** Returns the claims of earlier runs, until this run has claimed the store or a takeover overrides them. */
  earlierClaims({ lineage, generation, succession }: Claimant) {
    return this.claims.filter((claim) =>
      claim.lineage === lineage && (succession !== "takeover" || claim.generation >= generation)
    );
  }

  recordClaim({ lineage, generation }: Incarnation): void {
    if (generation === this.recordedGeneration) return;
    this.recordedGeneration = generation;
    this.claims = [];
    const urlId = storeUrlIdOf(this.options.config);
    this.inEachDirectory(CLAIM_FILE, (path, directory) => {
      const claim: RecordedClaim = { lineage, generation, urlId, ...this.whereaboutsOf(directory) };
      this.files.writeFileAtomic(path, encodeDocument(claim), true);
    });
  }

  setDiverged(isDiverged: boolean): void {
    if (isDiverged === this.isDiverged) return;
    this.isDiverged = isDiverged;
    this.inEachDirectory(
      DIVERGED_FILE,
      (path) =>
        isDiverged ? this.files.writeFile(path, new Uint8Array(0)) : this.files.remove(path),
    );
  }

  private whereaboutsOf(directory: string): Whereabouts {
    const { files, options: { image, nodeId } } = this;
    const endpoints = image().brokers.get(nodeId)?.endpoints ?? [];
    return {
      path: files.absolutePath(directory),
      inode: files.status(joinPath(directory, "meta.properties"))?.inode ?? 0,
      addresses: endpoints.map(({ host, port }) => `${host}:${port}`).sort(),
    };
  }

  private inEachDirectory(
    name: string,
    access: (path: string, directory: string) => unknown,
  ): void {
    const { logs, logger } = this.options;
    for (const directory of logs.directories.filter(({ isOffline }) => !isOffline)) {
      const path = joinPath(directory.path, name);
      try {
        access(path, directory.path);
      } catch (error) {
        logger.warn("failed to access a marker file", { path, error: String(error) });
      }
    }
  }
}
