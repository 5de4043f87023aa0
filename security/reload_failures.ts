/** Tracks the credentials whose last reload failed, so that /health reports them until they are corrected. */

export interface ReloadFailure {
  /** A noun phrase without secrets or paths, such as "the encryption keys". */
  readonly credential: string;
  readonly reason: string;
}

export class ReloadFailures {
  /** One entry at most for each configured credential. */
  private readonly reasons = new Map<string, string>();

  /** Returns whether the reason is new, so that a caller that polls can log it only once. */
  report(credential: string, reason: string): boolean {
    const isNew = this.reasons.get(credential) !== reason;
    this.reasons.set(credential, reason);
    return isNew;
  }

  /** Call this after each successful reload, even if nothing has changed. */
  clear(credential: string): void {
    this.reasons.delete(credential);
  }

  list(): ReloadFailure[] {
    return Array.from(this.reasons, ([credential, reason]) => ({ credential, reason }));
  }
}
