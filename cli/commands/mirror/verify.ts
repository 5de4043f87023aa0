/** `mirror verify`: compares mirror topics with the source. */
import { describeFailure, verifyTopics } from "../../../client/mirror/verify.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { type Command, ExitCode, PROGRAM } from "../../command.ts";
import { printResult } from "../../format/result.ts";
import {
  CUTOVER_OPTIONS,
  printFindings,
  selectedTopics,
  TOPICS_USAGE,
  withBothClusters,
} from "./cutover_options.ts";

export const mirrorVerify: Command = {
  name: "mirror verify",
  summary: "Compare mirror topics with the source",
  usage: `mirror verify ${TOPICS_USAGE}`,
  options: CUTOVER_OPTIONS,
  notes: [
    "Reads the offsets that both clusters have, and compares their record batches. For a compacted",
    "topic, it compares each key's latest committed value. A topic that passes is no longer flagged",
    "as unverified. The exit code is 1 if a topic differs or cannot be read.",
  ].join("\n"),
  async run(args) {
    const options = { topics: selectedTopics(args) };
    const { topics } = await withBothClusters(
      args,
      (client, source) => verifyTopics(client, source, options),
    );
    const failed = topics.filter(({ isVerified }) => !isVerified)
      .map((each) => ({ resource: each.name, message: describeFailure(each) }));
    const passed = topics.length - failed.length;
    printResult(args, { topics }, `Verified ${passed} of ${pluralize(topics.length, "topic")}.`);
    printFindings(PROGRAM, failed);
    return failed.length === 0 ? ExitCode.OK : ExitCode.FAILED;
  },
};
