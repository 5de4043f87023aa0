/** Runs the code blocks of a guide in a shell, replacing the source's address. */
import type { GuideReader } from "../../support/guides/security_guide.ts";
import { PROJECT } from "../../support/processes/spawn.ts";
import { requireTrue } from "../report.ts";
import type { SecuredNodes } from "./secured_nodes.ts";

export const MIGRATION_GUIDE = "docs/start/migrate-from-kafka.md";

const SOURCE_IN_GUIDES = "source.example.org:9092";

/** Creates the files that the migration guide requires, and the shell function `on_kafka`. */
export const sourceAdminSetup = (kafka: SecuredNodes): string => `
cp '${kafka.path("ca.crt")}' kafka-ca.crt
sed s/ca.crt/kafka-ca.crt/ '${kafka.path("admin.properties")}' >kafka-admin.properties
on_kafka() { takhin "$@" --command-config kafka-admin.properties; }`;

export class Operator {
  private readonly replacements = new Map<string, string>();

  constructor(
    private readonly reader: GuideReader,
    private readonly guide: string,
    source: string,
    private readonly logDirectory: string,
  ) {
    this.replace(SOURCE_IN_GUIDES, source);
  }

  /** Applies to the commands of all later sections. */
  replace(text: string, replacement: string): void {
    this.replacements.set(text, replacement);
  }

  /** Requires that each command succeeds, and returns the standard output. */
  async shell(script: string): Promise<string> {
    const home = this.reader.directory.join("home");
    const output = await this.reader.shell(`export XDG_CONFIG_HOME='${home}'\n${script}`);
    await Deno.writeTextFile(`${this.logDirectory}/shell.log`, `${script}\n${output}\n`, {
      append: true,
    });
    return output;
  }

  /** Saves the properties files under the headings, runs their commands, and returns the output. */
  async follow(...headings: string[]): Promise<string> {
    let text = await Deno.readTextFile(PROJECT + this.guide);
    for (const [from, to] of this.replacements) text = text.replaceAll(from, to);
    let output = "";
    for (const heading of headings) {
      const section = text.split(/^##+ /m).find((each) => each.startsWith(`${heading}\n`)) ?? "";
      const blocks = [...section.matchAll(/```(\w+)\n([^`]*)```/g)];
      requireTrue(blocks.length > 0, `${this.guide} has no code block under "${heading}"`);
      for (const [, language, block] of blocks) {
        output +=
          await (language === "properties" ? this.reader.follow([block]) : this.shell(block));
      }
    }
    return output;
  }
}
