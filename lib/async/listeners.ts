/** Whoever wants to be told of something, in the order in which they came; none replaces another. */
export class Listeners<Event extends readonly unknown[]> {
  private readonly all: ((...event: Event) => void)[] = [];

  add(listener: (...event: Event) => void): void {
    this.all.push(listener);
  }

  tell(...event: Event): void {
    for (const listener of this.all) listener(...event);
  }
}
