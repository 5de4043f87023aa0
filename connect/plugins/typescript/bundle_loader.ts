/** Evaluates a plugin's bundle with a linker that resolves only Node's built-in modules. */
import process from "node:process";
import vm from "node:vm";

/** Bundlers keep the specifiers of dependencies, which often lack the `node:` prefix. */
function builtinModule(specifier: string): vm.Module {
  const builtin = process.getBuiltinModule(specifier);
  if (builtin === undefined) {
    throw new Error(
      `it imports "${specifier}", but a plugin may import only node: modules; bundle the others`,
    );
  }
  const names = [...new Set(["default", ...Object.keys(builtin)])];
  return new vm.SyntheticModule(names, function () {
    for (const name of names) {
      this.setExport(name, name === "default" ? builtin : Reflect.get(builtin, name));
    }
  });
}

async function evaluated(module: vm.Module): Promise<vm.Module> {
  await module.link(builtinModule);
  await module.evaluate();
  return module;
}

/** Returns the default export. Static imports are checked before any of the code runs. */
export async function evaluateBundle(code: string, url: string): Promise<unknown> {
  const module = new vm.SourceTextModule(code, {
    identifier: url,
    initializeImportMeta: (meta) => void Object.assign(meta, { url }),
    importModuleDynamically: async (specifier) => await evaluated(builtinModule(specifier)),
  });
  const { namespace } = await evaluated(module).catch((error) => {
    if (!/^ReferenceError: (?:module|exports) is not defined$/.test(String(error))) throw error;
    throw new Error("it is a CommonJS module; bundle it with --format=esm");
  });
  return Reflect.get(namespace, "default");
}
