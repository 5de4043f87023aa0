/** `connector plugins|keys`. */
import { type Command, ExitCode, noArguments, onlyArgument } from "../../command.ts";
import { printLine } from "../../format/output.ts";
import { printJson } from "../../format/result.ts";
import { table } from "../../format/table.ts";
import { segment } from "./api.ts";
import { Keys, Plugins } from "./responses.ts";
import { API_OPTIONS, openApi } from "./target.ts";

export const connectorPlugins: Command = {
  name: "connector plugins",
  summary: "List the installed connector plugins",
  usage: "connector plugins [--all] [OPTION]...",
  options: { all: { summary: "Include converters, transforms and predicates" }, ...API_OPTIONS },
  async run(args) {
    noArguments(args, "; `takhin connector keys PLUGIN` shows a plugin's config keys");
    const path = `/connector-plugins?connectorsOnly=${!args.has("all")}`;
    const plugins = await (await openApi(args)).get(path, Plugins);
    const rows = plugins.map((each) => [each.class, each.type, each.version ?? null]);
    if (args.has("json")) plugins.forEach(printJson);
    else table(["CLASS", "TYPE", "VERSION"], rows).forEach(printLine);
    return ExitCode.OK;
  },
};

export const connectorKeys: Command = {
  name: "connector keys",
  summary: "Show the config keys of a plugin",
  usage: "connector keys PLUGIN [OPTION]...",
  options: API_OPTIONS,
  async run(args) {
    const path = `/connector-plugins/${segment(onlyArgument(args, "plugin class"))}/config`;
    const keys = await (await openApi(args)).get(path, Keys);
    for (const key of keys) {
      if (args.has("json")) {
        printJson(key);
        continue;
      }
      const fallback = key.default_value ? `default: ${key.default_value}` : "optional";
      printLine(`${key.name} (${key.type.toLowerCase()}, ${key.required ? "required" : fallback})`);
      if (key.documentation) printLine(key.documentation.replace(/^/gm, "  "));
    }
    return ExitCode.OK;
  },
};
