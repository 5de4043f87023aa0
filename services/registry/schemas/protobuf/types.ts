/** Resolves messages, enums and extensions by name, following Protobuf's scoping rules. */
import { InvalidSchemaError } from "../parsed_schema.ts";
import {
  type EnumElement,
  type FieldElement,
  fieldsOf,
  type FileElement,
  groupsOf,
  isEnabled,
  mapTypes,
  type MessageElement,
  SCALARS,
  type TypeElement,
} from "./syntax/elements.ts";
import { builtInFile, builtInPathOf } from "./known_types.ts";

/**
 * Each declaration repeats the name of its scope, and each lookup visits its parts. The limits also apply with
 * `isStored`, because the registry parses a request that way to look it up.
 */
const FULL_NAME_CHARACTERS_MAX = 1024;
const PACKAGE_PARTS_MAX = 101;
const NAME_CHARACTERS_SHOWN = 40;

export interface TypeInfo {
  /** Without a leading dot. */
  readonly fullName: string;
  readonly package: string;
  /** Without the package. */
  readonly localName: string;
  /** Whether it is defined in the schema itself rather than in a reference. */
  readonly isLocal: boolean;
  readonly element: TypeElement;
  readonly file: FileElement;
  /**
   * The `map<...>` type if this is a map entry message, which is how descriptors represent maps.
   */
  readonly mapType: string | undefined;
}

export interface ExtensionInfo {
  readonly fullName: string;
  readonly field: FieldElement;
  /** The package or message that declares it. */
  readonly scope: string;
  readonly extendee: string;
  readonly file: FileElement;
}

export function join(...names: readonly (string | undefined)[]): string {
  return names.filter(Boolean).join(".");
}

/** Converts `some_field` to `someField` by protoc's rules. */
export function defaultJsonName(name: string): string {
  return name.replace(/_+(.?)/g, (_, next: string) => next.toUpperCase());
}

/** The name of the message that protoc generates for the entries of a map field. */
export function mapEntryName(fieldName: string): string {
  return `${defaultJsonName(`_${fieldName}`)}Entry`;
}

function parentOf(scope: string): string {
  return scope.slice(0, Math.max(0, scope.lastIndexOf(".")));
}

function checkFullName(name: string): void {
  if (name.length <= FULL_NAME_CHARACTERS_MAX) return;
  const start = name.slice(0, NAME_CHARACTERS_SHOWN);
  throw new InvalidSchemaError(
    `${start}...: a full name must have at most ${FULL_NAME_CHARACTERS_MAX} characters`,
  );
}

function checkPackage(name: string): void {
  checkFullName(name);
  if (name.split(".").length <= PACKAGE_PARTS_MAX) return;
  throw new InvalidSchemaError(
    `${name}: a package name must have at most ${PACKAGE_PARTS_MAX} parts`,
  );
}

/** The declarations of a schema, its references, and the built-in files that they use. */
class Symbols {
  readonly types = new Map<string, TypeInfo>();
  readonly extensions = new Map<string, ExtensionInfo>();
  readonly packages = new Set<string>();
  readonly paths = new Map<FileElement, string>();
  readonly views = new Map<FileElement, Types>();

  constructor(readonly main: FileElement, readonly references: ReadonlyMap<string, FileElement>) {
    for (const [path, file] of references) {
      this.paths.set(file, path);
      this.#add(file, true);
    }
    this.#add(main, true);
  }

  /** A reference or a built-in file by its import path. */
  file(path: string): FileElement | undefined {
    return this.references.get(path) ?? this.builtIn(path);
  }

  builtIn(path: string): FileElement | undefined {
    const file = builtInFile(path);
    if (file === undefined || this.paths.has(file)) return file;
    this.paths.set(file, path);
    this.#add(file, false);
    return file;
  }

  #add(file: FileElement, overrides: boolean): void {
    const packageName = file.package ?? "";
    checkPackage(packageName);
    for (let name = packageName; name !== ""; name = parentOf(name)) this.packages.add(name);
    const common = { package: packageName, isLocal: file === this.main, file };
    const put = <T extends { fullName: string }>(symbols: Map<string, T>, info: T) => {
      if (overrides || !symbols.has(info.fullName)) symbols.set(info.fullName, info);
    };
    const visit = (parent: FileElement | MessageElement, localScope: string) => {
      const scope = join(packageName, localScope);
      for (const element of [...parent.types, ...groupsOf(parent)]) {
        const localName = join(localScope, element.name);
        const fullName = join(scope, element.name);
        checkFullName(fullName);
        const mapType = element.kind === "message" ? mapTypeOf(element) : undefined;
        put(this.types, { ...common, fullName, localName, element, mapType });
        if (element.kind === "message") visit(element, localName);
      }
      for (const { name: extendee, fields } of parent.extends) {
        for (const field of fields) {
          put(this.extensions, { fullName: join(scope, field.name), field, scope, extendee, file });
        }
      }
    };
    visit(file, "");
  }
}

/** Resolves the names that one file uses. */
export class Types {
  readonly #symbols: Symbols;
  /** The file, its imports, and their public imports. */
  readonly #visible: Set<FileElement>;

  /** `references` is keyed by import path. */
  static of(main: FileElement, references: ReadonlyMap<string, FileElement>): Types {
    return new Types(new Symbols(main, references), main);
  }

  private constructor(symbols: Symbols, readonly file: FileElement) {
    this.#symbols = symbols;
    this.#visible = new Set([file]);
    symbols.views.set(file, this);
    const paths = new Set(
      [file.imports, file.publicImports, file.weakImports, file.optionImports].flat(),
    );
    for (const path of paths) {
      const imported = symbols.file(path);
      if (imported === undefined) continue;
      this.#visible.add(imported);
      for (const transitive of imported.publicImports) paths.add(transitive);
    }
  }

  /** The resolver for the names in another file of the same schema. */
  within(file: FileElement): Types {
    return this.#symbols.views.get(file) ?? new Types(this.#symbols, file);
  }

  /** A reference or a built-in file by its import path. */
  imported(path: string): FileElement | undefined {
    return this.#symbols.file(path);
  }

  /** The import path of a reference or a built-in file. */
  pathOf(file: FileElement): string | undefined {
    return this.#symbols.paths.get(file);
  }

  isVisible(file: FileElement): boolean {
    return this.#visible.has(file);
  }

  /**
   * Searches from the innermost scope outward. As in Confluent's registry, references and built-in files need no
   * import, but they never hide an imported declaration, because protoc would not see them.
   */
  #find<T extends { readonly file: FileElement }>(
    symbols: ReadonlyMap<string, T>,
    name: string,
    scope: string,
  ): T | undefined {
    const isAbsolute = name.startsWith(".");
    let notImported: T | undefined;
    for (let outer = isAbsolute ? "" : scope;; outer = parentOf(outer)) {
      const fullName = isAbsolute ? name.slice(1) : outer === "" ? name : `${outer}.${name}`;
      const builtInPath = symbols.has(fullName) ? undefined : builtInPathOf(fullName);
      if (builtInPath !== undefined) this.#symbols.builtIn(builtInPath);
      const info = symbols.get(fullName);
      if (info !== undefined && this.#visible.has(info.file)) return info;
      notImported ??= info;
      if (outer === "") return notImported;
    }
  }

  type(name: string, scope: string): TypeInfo | undefined {
    return this.#find(this.#symbols.types, name, scope);
  }

  extension(name: string, scope: string): ExtensionInfo | undefined {
    return this.#find(this.#symbols.extensions, name, scope);
  }

  /** The full name of the message that an extension extends. */
  extendeeOf({ extendee, scope, file }: ExtensionInfo): string | undefined {
    return this.within(file).type(extendee, scope)?.fullName;
  }

  /** The extensions that this file can name, and only those. */
  visibleExtensions(): ExtensionInfo[] {
    return [...this.#symbols.extensions.values()].filter(({ file }) => this.#visible.has(file));
  }

  /** Whether protoc would bind the first part of a full name to a declaration in an enclosing scope. */
  isShadowed(fullName: string, scope: string): boolean {
    const { types, extensions, packages } = this.#symbols;
    const [first] = fullName.split(".", 1);
    for (let outer = scope; outer !== ""; outer = parentOf(outer)) {
      const name = `${outer}.${first}`;
      if (types.has(name) || packages.has(name)) return true;
      if (first !== fullName) continue;
      // A name without dots also binds to fields.
      const parent = types.get(outer)?.element;
      const members = parent?.kind === "message" ? [...fieldsOf(parent), ...parent.oneofs] : [];
      if (extensions.has(name) || members.some((member) => member.name === first)) return true;
    }
    return false;
  }

  /**
   * Resolves a field type to a scalar, map, message or enum. Returns undefined if the type is not
   * defined. A map's value is never a map, even if it is marked as a map entry, which may refer to itself.
   */
  describe(type: string, scope: string, isMapValue = false): FieldType | undefined {
    if (SCALARS.has(type)) return { kind: "scalar", name: type };
    const found = mapTypes(type) === undefined ? this.type(type, scope) : undefined;
    const map = mapTypes(found?.mapType ?? type);
    if (map !== undefined && !isMapValue) {
      const value = this.within(found?.file ?? this.file).describe(
        map[1],
        found?.fullName ?? scope,
        true,
      );
      return value && { kind: "map", key: map[0], value };
    }
    if (found === undefined) return undefined;
    const { element } = found;
    return element.kind === "enum"
      ? { kind: "enum", info: found, element }
      : { kind: "message", info: found, element };
  }
}

export type FieldType =
  | { readonly kind: "scalar"; readonly name: string }
  | { readonly kind: "map"; readonly key: string; readonly value: FieldType }
  | { readonly kind: "enum"; readonly info: TypeInfo; readonly element: EnumElement }
  | { readonly kind: "message"; readonly info: TypeInfo; readonly element: MessageElement };

export function mapTypeOf({ options, fields }: MessageElement): string | undefined {
  if (!isEnabled(options, "map_entry")) return undefined;
  const [key, value] = ["key", "value"].map((name) => fields.find((field) => field.name === name));
  return key && value ? `map<${key.type}, ${value.type}>` : undefined;
}
