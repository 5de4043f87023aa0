/** Suggests corrections for misspelled names. */

/** The maximum edit distance of a suggestion. Short names allow one edit per three letters. */
const EDIT_DISTANCE_MAX = 3;
const LETTERS_PER_EDIT = 3;

/** Returns the closest known name, ignoring case and word separators, or null if none is close. */
export function closestMatch(name: string, candidates: readonly string[]): string | null {
  const normalized = normalize(name);
  const distanceMax = Math.min(
    EDIT_DISTANCE_MAX,
    Math.floor(normalized.length / LETTERS_PER_EDIT),
  );
  let best: string | null = null;
  let bestDistance = distanceMax + 1;
  for (const candidate of candidates) {
    const distance = editDistance(normalized, normalize(candidate));
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

function normalize(name: string): string {
  return name.trim().toLowerCase().replace(/[_-]/g, ".");
}

/** The Levenshtein distance. */
function editDistance(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > EDIT_DISTANCE_MAX) return Infinity;
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const substitution = row[j - 1] + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(substitution, row[j] + 1, next[j - 1] + 1));
    }
    row = next;
  }
  return row[b.length];
}
