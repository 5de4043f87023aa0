/**
 * A class data sharing archive of Apache Kafka's classes (JEP 350). The parts start Kafka, its
 * tools and its clients more than a hundred times, and the archive saves a second or two on each
 * start.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { CLASS_ARCHIVE } from "../../support/processes/kafka.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { startKafka } from "../../support/processes/running_node.ts";
import { emptyDirectory, removeDirectory } from "../paths.ts";

/** Starts and stops a Kafka broker, which writes the archive on exit. */
export async function createClassArchive(directory: string): Promise<void> {
  const data = await emptyDirectory(joinPath(directory, "data"));
  const jvmOptions = [`-XX:ArchiveClassesAtExit=${CLASS_ARCHIVE}`];
  await using node = await startKafka(await createSite(data), [], jvmOptions);
  await node.stop();
  await removeDirectory(data);
}
