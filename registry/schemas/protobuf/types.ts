/** Finds messages, enums and extensions by name, as the language looks them up. */
import {
  type EnumElement,
  type FieldElement,
  type FileElement,
  mapTypes,
  type MessageElement,
  SCALARS,
  type TypeElement,
} from "./elements.ts";
import { homeOf, knownFile } from "./known_types.ts";

export interface TypeInfo {
  /** Without a leading dot. */
  readonly fullName: string;
  readonly package: string;
  /** Without the package. */
  readonly localName: string;
  /** Whether it is in the schema itself, and not in one that it refers to. */
  readonly isLocal: boolean;
  readonly element: TypeElement;
  /** `map<...>` if the message stands for the entries of a map, as compiled files have it. */
  readonly mapType: string | undefined;
}

export interface ExtensionInfo {
  readonly fullName: string;
  readonly field: FieldElement;
  readonly package: string;
}

export function join(...names: readonly (string | undefined)[]): string {
  return names.filter(Boolean).join(".");
}

/** All types of a file and of those that it may refer to. */
export class Types {
  readonly #types = new Map<string, TypeInfo>();
  readonly #extensions = new Map<string, ExtensionInfo>();
  readonly #known = new Set<string>();

  constructor(readonly main: FileElement, references: Iterable<FileElement>) {
    for (const file of references) this.#add(file);
    this.#add(main);
  }

  #add(file: FileElement): void {
    const packageName = file.package ?? "";
    const isLocal = file === this.main;
    this.#addTypes(file.types, { package: packageName, isLocal }, "");
    for (const { fields } of file.extends) this.#addExtensions(fields, packageName, packageName);
  }

  #addTypes(
    types: readonly TypeElement[],
    file: Pick<TypeInfo, "package" | "isLocal">,
    scope: string,
  ): void {
    for (const element of types) {
      const localName = join(scope, element.name);
      const fullName = join(file.package, localName);
      const mapType = element.kind === "message" ? mapTypeOf(element) : undefined;
      this.#types.set(fullName, { ...file, fullName, localName, element, mapType });
      if (element.kind !== "message") continue;
      this.#addTypes(element.types, file, localName);
      for (const { fields } of element.extends) this.#addExtensions(fields, fullName, file.package);
    }
  }

  #addExtensions(fields: readonly FieldElement[], scope: string, packageName: string): void {
    for (const field of fields) {
      const fullName = join(scope, field.name);
      this.#extensions.set(fullName, { fullName, field, package: packageName });
    }
  }

  /** The name as it is, or else within ever wider scopes. */
  #find<T>(found: ReadonlyMap<string, T>, name: string, scope: string): T | undefined {
    const lookUp = (fullName: string): T | undefined => {
      const info = found.get(fullName);
      if (info !== undefined) return info;
      // Well-known types are there without an import, as for Confluent's registry.
      const path = homeOf(fullName);
      if (path === undefined || this.#known.has(path)) return undefined;
      this.#known.add(path);
      this.#add(knownFile(path)!);
      return found.get(fullName);
    };
    if (name.startsWith(".")) return lookUp(name.slice(1));
    for (
      let outer = scope;
      outer !== "";
      outer = outer.slice(0, Math.max(0, outer.lastIndexOf(".")))
    ) {
      const info = lookUp(`${outer}.${name}`);
      if (info !== undefined) return info;
    }
    return lookUp(name);
  }

  type(name: string, scope: string): TypeInfo | undefined {
    return this.#find(this.#types, name, scope);
  }

  extension(name: string, scope: string): ExtensionInfo | undefined {
    return this.#find(this.#extensions, name, scope);
  }

  /** What a field is: the types of a map, a scalar's name, or a message or enum; undefined if unknown. */
  describe(type: string, scope: string): FieldType | undefined {
    if (SCALARS.has(type)) return { kind: "scalar", name: type };
    const found = mapTypes(type) === undefined ? this.type(type, scope) : undefined;
    const map = mapTypes(found?.mapType ?? type);
    if (map !== undefined) {
      const value = this.describe(map[1], found?.fullName ?? scope);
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
  const isEntry = options.some(({ name, value }) => {
    return name === "map_entry" && "text" in value && value.text === "true";
  });
  const [key, value] = ["key", "value"].map((name) => fields.find((field) => field.name === name));
  return isEntry && key && value ? `map<${key.type}, ${value.type}>` : undefined;
}
