/** Finds what a misspelt name was meant to be. */

/** How many letters may differ for a name to be suggested; in a short one, every third. */
const NEAR_DISTANCE_MAX = 3;
const LETTERS_PER_MISTAKE = 3;

/** The name that somebody may have meant, whatever the case and whatever separates its words. */
export function nearest(name: string, known: readonly string[]): string | null {
  const plain = plainName(name);
  const farthest = Math.min(NEAR_DISTANCE_MAX, Math.floor(plain.length / LETTERS_PER_MISTAKE));
  let best: string | null = null;
  let bestDistance = farthest + 1;
  for (const candidate of known) {
    const distance = editDistance(plain, plainName(candidate));
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

function plainName(name: string): string {
  return name.trim().toLowerCase().replace(/[_-]/g, ".");
}

/** How many letters must be put in, taken out or exchanged to make one text of the other. */
function editDistance(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > NEAR_DISTANCE_MAX) return Infinity;
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const exchange = row[j - 1] + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(exchange, row[j] + 1, next[j - 1] + 1));
    }
    row = next;
  }
  return row[b.length];
}
