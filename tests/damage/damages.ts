/** The kinds of damage in the matrix. */
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import type { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { isSameBytes } from "../sim/core/internals.ts";
import { FileDamage, PAGE_BYTES, pick } from "../support/damage/file_damage.ts";
import { patternOf, type Target } from "./listing.ts";

export interface DamagedDisk {
  readonly disk: MemoryFiles;
  /** Earlier states of the disk, oldest first. */
  readonly history: readonly MemoryFiles[];
}

interface Damage {
  /** False if the damage would change nothing, such as a flipped bit in an empty file. */
  appliesTo(target: Target, on: DamagedDisk): boolean;
  /** Returns a description of the change. */
  inflict(target: Target, on: DamagedDisk, random: SeededRandom): string;
}

const hasData: Damage["appliesTo"] = ({ path, isSet }, { disk }) =>
  !isSet && disk.readFile(path).some((byte) => byte !== 0);

const hasBytes: Damage["appliesTo"] = ({ path, isSet }, { disk }) =>
  !isSet && disk.status(path)!.size > 0;

const inPlace =
  (change: (file: FileDamage) => string): Damage["inflict"] => ({ path }, { disk }, random) =>
    change(new FileDamage(disk, path, random));

export const DAMAGES = {
  "flipped-bit": { appliesTo: hasBytes, inflict: inPlace((file) => file.flipBit()) },
  "zeroed-page": { appliesTo: hasData, inflict: inPlace((file) => file.zeroPage()) },
  "shortened": { appliesTo: hasBytes, inflict: inPlace((file) => file.shorten()) },
  "deleted": {
    appliesTo: () => true,
    inflict(target, { disk }) {
      for (const path of pathsOf(target, disk)) disk.remove(path);
      if (target.path.endsWith("/")) disk.remove(target.path.slice(0, -1));
      return "deleted";
    },
  },
  "older-version": {
    appliesTo: (target, on) => olderVersions(target, on).length > 0,
    inflict(target, on, random) {
      const { disk } = on;
      const version = pick(random, olderVersions(target, on));
      if (!target.isSet && random.below(2) === 0) {
        return new FileDamage(disk, target.path, random).overwrite([...version.values()][0]);
      }
      for (const path of pathsOf(target, disk)) disk.remove(path);
      for (const [path, content] of version) disk.put(path, content);
      return `replaced by new files of ${Array.from(version.values(), (it) => it.length)} bytes`;
    },
  },
  "eio": {
    appliesTo: hasBytes,
    inflict({ path }, { disk }, random) {
      const page = new FileDamage(disk, path, random).pickPage();
      const [from, to] = random.below(4) === 0 ? [0, Infinity] : [page, page + PAGE_BYTES];
      disk.addBadSector(path, from, to - from);
      return `bytes ${from} to ${to} of ${disk.status(path)!.size} are unreadable`;
    },
  },
} as const satisfies Record<string, Damage>;

export type DamageName = keyof typeof DAMAGES;

function pathsOf({ path, isSet }: Target, disk: MemoryFiles): string[] {
  if (isSet) return disk.paths.filter((each) => each.startsWith(path));
  return disk.exists(path) ? [path] : [];
}

/** The content of a target's files, by path. */
type Version = ReadonlyMap<string, Uint8Array>;

/**
 * A file with a checksum in its name had other names before. Snapshots never change, but the
 * newest one supersedes its predecessor.
 */
function olderVersions(target: Target, { disk, history }: DamagedDisk): Version[] {
  const differs = (version: Version) =>
    version.entries().some(([path, content]) =>
      !disk.exists(path) || !isSameBytes(content, disk.readFile(path))
    );
  const versions = history
    .map((old) => new Map(pathsOf(target, old).map((path) => [path, old.readFile(path)])))
    .filter(differs);
  if (versions.length > 0 || target.isSet) return versions;
  const pattern = patternOf(target.path);
  const isRenamed = pattern !== target.path && !pattern.includes("#");
  const renamed = (isRenamed ? history : []).flatMap((old) =>
    old.paths.filter((path) => patternOf(path) === pattern)
      .map((path) => new Map([[path, old.readFile(path)]]))
  ).filter(differs);
  if (renamed.length > 0) return renamed;
  const previous = disk.paths.findLast((path) => path < target.path && patternOf(path) === pattern);
  if (previous === undefined || !target.kind.startsWith("active")) return [];
  return [new Map([[target.path, disk.readFile(previous)]])].filter(differs);
}
