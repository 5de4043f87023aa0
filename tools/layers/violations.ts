/** Checks source files against the rules in `rules.ts`. */
import { posix } from "node:path";
import { findCrossDirectoryCycles } from "./cycles.ts";
import { type Import, importGraph, reExportedFiles, type SourceFile } from "./import_graph.ts";
import {
  CATALOGS,
  CLIENT_USERS,
  DIRECTORY_FILES_MAX,
  IMPURE_GLOBALS,
  JSON_PARSE_USERS,
  type Layer,
  LAYERS,
  MANIFESTS,
  PROTOCOL_MESSAGES,
  TEST_HARNESSES,
  WRAPPERS,
} from "./rules.ts";

const COMMENT_LINE = /^\s*(\*|\/\/|\/\*)/;

/** Returns one message for each violation. */
export function findViolations(files: readonly SourceFile[]): string[] {
  return [
    ...files.flatMap(checkFile),
    ...files.flatMap(checkReExports),
    ...files.flatMap(checkJsonParse),
    ...checkDirectorySizes(files),
    ...checkCycles(files),
  ];
}

function isWithin(path: string, fileOrDirectory: string): boolean {
  return path === fileOrDirectory || path.startsWith(`${fileOrDirectory}/`);
}

function findLayer(path: string): Layer | undefined {
  return LAYERS.filter((layer) => isWithin(path, layer.path))
    .sort((a, b) => b.path.length - a.path.length)[0];
}

export function isTestFile(path: string): boolean {
  return /_test\.tsx?$/.test(path);
}

function isTestCode(path: string, layer: Layer): boolean {
  return layer.isDevelopment === true || isTestFile(path) || path.includes("/testing/");
}

/** Returns whether a file is shipped. */
export function isProductCode(path: string): boolean {
  const layer = findLayer(path);
  return layer !== undefined && !isTestCode(path, layer);
}

function checkFile(file: SourceFile): string[] {
  const { path, imports } = file;
  const layer = findLayer(path);
  if (layer === undefined) return [`${path}: not in any layer; add one to tools/layers/rules.ts`];
  const violations = imports.flatMap((imported) => {
    const reason = imported.isPackage
      ? checkPackageImport(path, imported)
      : checkFileImport(path, layer, imported);
    return reason === null ? [] : [`${path}: imports ${imported.target}, but ${reason}`];
  });
  return layer.isPure && !isTestFile(path) ? [...violations, ...checkPurity(file)] : violations;
}

/** Returns the reason why the import is not allowed, or null. */
function checkPackageImport(path: string, { target }: Import): string | null {
  const wrapper = WRAPPERS[target];
  if (wrapper === undefined || isWithin(path, wrapper)) return null;
  return `only ${wrapper} may import this package`;
}

/** Returns the reason why the import is not allowed, or null. */
function checkFileImport(path: string, layer: Layer, imported: Import): string | null {
  const { target, isTypeOnly } = imported;
  const targetLayer = findLayer(target);
  if (targetLayer === undefined) {
    return MANIFESTS.includes(target) ? null : "it is not in any layer";
  }
  if (isTestCode(path, layer)) {
    if (LAYERS.indexOf(targetLayer) <= LAYERS.indexOf(layer)) return null;
    if (TEST_HARNESSES.some((harness) => isWithin(target, harness))) return null;
    return `tests in ${layer.path} must not import the higher layer ${targetLayer.path}`;
  }
  if (isTestCode(target, targetLayer)) return "product code must not import test code";
  if (isProtocolMessage(target) && CLIENT_USERS.some((user) => isWithin(path, user))) {
    return `${layer.path} must send requests through client/; use or add a function in client/admin/`;
  }
  if (targetLayer === layer || layer.imports.includes(targetLayer.path)) return null;
  if (layer.fileImports?.includes(target)) return null;
  const typeSource = layer.typeImports?.find((source) => isWithin(target, source));
  if (typeSource === undefined) return `${layer.path} must not import ${targetLayer.path}`;
  return isTypeOnly ? null : `${layer.path} may only use "import type" for ${typeSource}`;
}

function isProtocolMessage(path: string): boolean {
  return PROTOCOL_MESSAGES.some((messages) => isWithin(path, messages));
}

function checkReExports(file: SourceFile): string[] {
  if (!isProductCode(file.path) || isProtocolMessage(file.path)) return [];
  return reExportedFiles(file).filter(isProtocolMessage).map((target) =>
    `${file.path}: re-exports ${target}; export a function that sends the request instead`
  );
}

/** Returns "PATH:LINE: uses MATCH" for each line of code that matches. */
function findUses({ path, text }: SourceFile, pattern: RegExp): string[] {
  return text.split("\n").flatMap((line, i) => {
    const name = COMMENT_LINE.test(line) ? undefined : pattern.exec(line)?.[0];
    return name === undefined ? [] : [`${path}:${i + 1}: uses ${name}`];
  });
}

function checkPurity(file: SourceFile): string[] {
  return findUses(file, IMPURE_GLOBALS)
    .map((use) => `${use} in a pure layer; take a Clock or Random as a parameter`);
}

function checkJsonParse(file: SourceFile): string[] {
  const { path } = file;
  if (!isProductCode(path) || JSON_PARSE_USERS.some((user) => isWithin(path, user))) return [];
  return findUses(file, /\bJSON\.parse\b/)
    .map((use) => `${use}, which can misread names; use parsePlainJson`);
}

function checkDirectorySizes(files: readonly SourceFile[]): string[] {
  const sources = files.filter(({ path }) => !isTestFile(path));
  return [...Map.groupBy(sources, ({ path }) => posix.dirname(path))]
    .filter(([directory, { length }]) =>
      length > DIRECTORY_FILES_MAX && !CATALOGS.includes(directory)
    )
    .map(([directory, { length }]) =>
      `${directory}: has ${length} source files (maximum: ${DIRECTORY_FILES_MAX}); group them by subject`
    );
}

function checkCycles(files: readonly SourceFile[]): string[] {
  return findCrossDirectoryCycles(importGraph(files)).map(({ path, fileCount }) =>
    `import cycle across directories (${fileCount} files involved):\n  ${path.join("\n  -> ")}`
  );
}
