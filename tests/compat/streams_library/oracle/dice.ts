/** Random choices for the generator. */
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { hash } from "./functions.ts";

export class Dice extends SeededRandom {
  /** The seed is hashed, because xorshift starts with similar numbers for adjacent seeds. */
  constructor(seed: number) {
    super(hash(`${seed}`) << 8 ^ hash(`+${seed}`));
  }

  chance(probability: number): boolean {
    return this.fraction() < probability;
  }

  /** Both bounds are inclusive. */
  between(min: number, max: number): number {
    return min + this.below(max - min + 1);
  }

  /** Repeat an item to make it more likely. */
  pick<const T>(items: readonly T[]): T {
    return items[this.below(items.length)];
  }
}
