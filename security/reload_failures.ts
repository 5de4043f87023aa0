/** Tracks the credentials whose last reload failed, so that /health reports them until they are corrected. */

export interface ReloadFailure {
  /** A noun phrase without secrets or paths, such as "the encryption keys". */
  readonly credential: string;
  readonly reason: string;
}

export class ReloadFailures {
  /** One entry at most for each configured credential. */
  private readonly reasons = new Map<string, string>();
  /** Credentials that reload themselves on use. Each function returns the current reason, if any. */
  readonly watched = new Map<string, () => string | null | undefined>();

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
    const watched = Array.from(this.watched, ([credential, get]) => [credential, get()] as const);
    return [...this.reasons, ...watched]
      .flatMap(([credential, reason]) => reason ? { credential, reason } : []);
  }
}
