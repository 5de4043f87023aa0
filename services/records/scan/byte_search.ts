/**
 * Boyer-Moore-Horspool byte search, which is several times faster than the runtime's
 * `Buffer.includes`.
 */
export class ByteSearch {
  /** How far to advance, indexed by the byte aligned with the end of the pattern. */
  private readonly shifts = new Uint32Array(256);

  constructor(readonly pattern: Uint8Array) {
    const last = pattern.length - 1;
    this.shifts.fill(pattern.length);
    for (let i = 0; i < last; i++) this.shifts[pattern[i]] = last - i;
  }

  occursIn(bytes: Uint8Array): boolean {
    const { pattern, shifts } = this;
    const last = pattern.length - 1;
    if (last < 0) return true;
    for (let end = last; end < bytes.length; end += shifts[bytes[end]]) {
      let i = last;
      while (i >= 0 && bytes[end - last + i] === pattern[i]) i--;
      if (i < 0) return true;
    }
    return false;
  }

  equals(bytes: Uint8Array): boolean {
    return bytes.length === this.pattern.length && this.occursIn(bytes);
  }
}
