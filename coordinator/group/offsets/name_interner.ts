/** Interns names that many rows share as small integers, with reference counting. */
export class NameInterner {
  private readonly numbers = new Map<string, number>();
  private readonly names: string[] = [];
  private readonly refCounts: number[] = [];
  private readonly free: number[] = [];

  /** The number of interned names. */
  get size(): number {
    return this.numbers.size;
  }

  /** Returns a name's number, or -1 if it is not interned. */
  find(name: string): number {
    return this.numbers.get(name) ?? -1;
  }

  nameOf(number: number): string {
    return this.names[number];
  }

  /**
   * Returns a name's number, allocating one if needed. A caller that stores it must call `retain`.
   */
  numberOf(name: string): number {
    const existing = this.numbers.get(name);
    if (existing !== undefined) return existing;
    const number = this.free.pop() ?? this.names.length;
    this.numbers.set(name, number);
    this.names[number] = name;
    this.refCounts[number] = 0;
    return number;
  }

  retain(number: number): void {
    this.refCounts[number]++;
  }

  release(number: number): void {
    if (--this.refCounts[number] > 0) return;
    this.numbers.delete(this.names[number]);
    this.names[number] = "";
    this.free.push(number);
  }
}
