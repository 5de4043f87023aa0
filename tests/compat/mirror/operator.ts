/** Runs the code blocks of a guide in a shell, replacing only the source's address. */
import type { GuideReader } from "../../support/guides/security_guide.ts";
import { PROJECT } from "../../support/processes/spawn.ts";
import { requireTrue } from "../report.ts";

const SOURCE_IN_GUIDES = "source.example.org:9092";

export class Operator {
  constructor(
    private readonly reader: GuideReader,
    private readonly guide: string,
    private readonly source: string,
    private readonly logDirectory: string,
  ) {}

  /** Requires that each command succeeds, and returns the standard output. */
  async shell(script: string): Promise<string> {
    const home = this.reader.directory.join("home");
    const output = await this.reader.shell(`export XDG_CONFIG_HOME='${home}'\n${script}`);
    await Deno.writeTextFile(`${this.logDirectory}/shell.log`, `${script}\n${output}\n`, {
      append: true,
    });
    return output;
  }

  /** Saves the properties files under a heading, and runs its commands. */
  async follow(heading: string): Promise<void> {
    const sections = (await Deno.readTextFile(PROJECT + this.guide)).split(/^##+ /m);
    const section = sections.find((each) => each.startsWith(`${heading}\n`)) ?? "";
    const blocks = [...section.matchAll(/```(\w+)\n([^`]*)```/g)];
    requireTrue(blocks.length > 0, `${this.guide} has no code block under "${heading}"`);
    for (const [, language, block] of blocks) {
      if (language === "properties") await this.reader.follow([block]);
      else await this.shell(block.replaceAll(SOURCE_IN_GUIDES, this.source));
    }
  }
}
