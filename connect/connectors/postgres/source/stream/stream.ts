/** Streams changes from the slot as batches. */
import { every, type Timer } from "../../../../../lib/async/clock.ts";
import type { SourceBatch } from "../../../../plugins/plugin.ts";
import { withRoleSearchPath } from "../database/database.ts";
import type { Position } from "../offset.ts";
import { BATCH_RECORDS_MAX, type Session } from "../session.ts";
import type { TableMonitor } from "../tables/table_monitor.ts";
import { type CatchUp, ChangeProcessor } from "./change_processor.ts";
import type { Message } from "./pgoutput.ts";
import { ReplicationLink } from "./replication_link.ts";

/** Writes a heartbeat at the start, and then once per `heartbeat.interval.ms`. */
class Heartbeats implements Disposable {
  isDue: boolean;
  private readonly timer: Timer | null;

  constructor(private readonly session: Session, onDue: () => void) {
    const periodMs = session.config["heartbeat.interval.ms"];
    this.isDue = periodMs > 0;
    this.timer = !this.isDue ? null : every(session.context.clock, periodMs, () => {
      this.isDue = true;
      onDue();
    });
  }

  async write(): Promise<void> {
    const { config, catalog, writer } = this.session;
    this.isDue = false;
    const query = config["heartbeat.action.query"];
    if (query !== "") await catalog.query(withRoleSearchPath(query));
    writer.heartbeat();
  }

  [Symbol.dispose](): void {
    this.timer?.cancel();
  }
}

/** Whether a message between transactions shows that everything before `lsn` has been received. */
function reaches(message: Message, lsn: bigint): boolean {
  if (message.kind === "begin") return message.commitLsn >= lsn;
  if (message.kind === "message") return message.lsn > lsn;
  return message.kind === "keepalive" && message.lsn >= lsn;
}

/** Streams up to a snapshot, or until the monitor finds that one is due. */
export async function* streamChanges(
  session: Session,
  start: Position,
  catchUp: CatchUp | null,
  monitor?: TableMonitor,
): AsyncGenerator<SourceBatch, Position> {
  const { writer } = session;
  const untilLsn = catchUp?.untilLsn ?? null;
  const processor = new ChangeProcessor(session, start, catchUp);
  using link = await ReplicationLink.start(session, start.lsn);
  using heartbeats = new Heartbeats(session, () => link.wake());
  if (monitor !== undefined) monitor.onDue = () => link.wake();
  let storedLsn = start.lsn;
  const takeBatch = () => {
    const position = processor.position();
    storedLsn = position.lsn;
    return session.takeBatch(position);
  };
  for (;;) {
    if (monitor?.isDue) {
      await monitor.check();
      const offsets = session.ledger.takeOffsets();
      if (offsets.length > 0) {
        const batch = takeBatch();
        yield { ...batch, offsets: [...offsets, ...batch.offsets] };
      }
      if (monitor.repairs.due.length > 0) return processor.position();
    }
    if (heartbeats.isDue) {
      await heartbeats.write();
      yield takeBatch();
    }
    // Restarting now restores the slot's metrics, instead of at the next change of a table's columns.
    session.catalog.checkOpen();
    const { bytes, ends } = await link.read();
    const reader = link.reader(bytes);
    let isReplyDue = false;
    for (let i = 0; i < ends.length; i++) {
      const message = reader.read(i === 0 ? 0 : ends[i - 1], ends[i]);
      if (untilLsn !== null && !processor.isInTransaction && reaches(message, untilLsn)) {
        yield takeBatch();
        return processor.position();
      }
      const pending = processor.process(message);
      if (pending instanceof Promise) await pending;
      if (message.kind === "keepalive") isReplyDue ||= message.wantsReply;
      if (writer.count >= BATCH_RECORDS_MAX) yield takeBatch();
    }
    if (isReplyDue) link.sendStatus(false);
    // Without records, the offset is stored once per tick, so that an idle slot releases its WAL. A
    // server that is shutting down requests replies until its position is confirmed.
    const isOffsetDue = (link.hasTicked || isReplyDue) && processor.position().lsn > storedLsn;
    if (isOffsetDue) link.hasTicked = false;
    if (writer.count > 0 || isOffsetDue) yield takeBatch();
  }
}
