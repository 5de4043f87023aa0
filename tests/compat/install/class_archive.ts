/**
 * Apache Kafka's classes as a Java virtual machine has them in memory once they are loaded (JEP 350). The
 * parts start it, its tools and its clients more than a hundred times; with the archive each of them
 * is there a second or two earlier.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { CLASS_ARCHIVE, makeSite, startKafka } from "../nodes.ts";
import { emptyFolder, removeFolder } from "../paths.ts";

/** Has a broker of Apache Kafka leave its classes when it stops. */
export async function makeClassArchive(folder: string): Promise<void> {
  const data = await emptyFolder(joinPath(folder, "data"));
  const leaving = [`-XX:ArchiveClassesAtExit=${CLASS_ARCHIVE}`];
  await using node = await startKafka(await makeSite(data), [], leaving);
  await node.stop();
  await removeFolder(data);
}
