/** Records the parts that passed at full size, so that an interrupted release run can resume. */
import { existsSync } from "node:fs";
import type { Report } from "./report.ts";

export class PassedParts {
  private readonly checkCounts: Record<string, number>;

  constructor(private readonly path: string) {
    this.checkCounts = existsSync(path) ? JSON.parse(Deno.readTextFileSync(path)) : {};
  }

  /** Returns the number of the part's checks, or undefined if it must run. */
  checkCount(part: string): number | undefined {
    return this.checkCounts[part];
  }

  record(part: string, { passedInFull }: Report): void {
    if (passedInFull === null) return;
    this.checkCounts[part] = passedInFull;
    Deno.writeTextFileSync(`${this.path}.tmp`, JSON.stringify(this.checkCounts));
    Deno.renameSync(`${this.path}.tmp`, this.path);
  }
}
