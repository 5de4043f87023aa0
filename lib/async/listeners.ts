/** A list of event listeners, called in the order in which they were added. */
export class Listeners<Event extends readonly unknown[]> {
  private readonly all: ((...event: Event) => void)[] = [];

  add(listener: (...event: Event) => void): void {
    this.all.push(listener);
  }

  tell(...event: Event): void {
    for (const listener of this.all) listener(...event);
  }
}
