/** A list of event listeners, called in the order in which they were added. */
export class Listeners<Event extends readonly unknown[]> {
  private readonly listeners: ((...event: Event) => void)[] = [];

  add(listener: (...event: Event) => void): void {
    this.listeners.push(listener);
  }

  emit(...event: Event): void {
    for (const listener of this.listeners) listener(...event);
  }
}
