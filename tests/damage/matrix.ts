/** Generates the cells of the damage matrix from directory listings, and runs them. */
import { NODE_IDS } from "../sim/core/machine.ts";
import { runUntilDone, Simulation } from "../sim/core/simulation.ts";
import { type DamagedDisk, type DamageName, DAMAGES } from "./damages.ts";
import { type Fixture, prepareFixture } from "./fixture.ts";
import { listTargets } from "./listing.ts";
import { DATA_DIRECTORY, MatrixCluster } from "./matrix_cluster.ts";
import { type Cell, type Placement, randomFor, topicOf, Trial } from "./trial.ts";

const PLACEMENTS: readonly Placement[] = (["leader", "follower", "single"] as const)
  .flatMap((role) => (["running", "stopped"] as const).map((state) => ({ role, state })));

/** The cells of one trial. They differ only in their topic, so each damages another partition. */
export interface Row {
  readonly placement: Placement;
  readonly cells: readonly Cell[];
}

export interface CellResult {
  readonly name: string;
  /** "reported" means that a single node returned errors or raised its log start offset, and named the damage. */
  readonly outcome: "correct" | "reported" | "failed";
  /** The problem, if any, and the injected change. */
  readonly detail: string;
}

export class Matrix {
  private readonly fixtures = new Map<number, Fixture>();

  constructor(readonly seed: number) {}

  /** Returns the rows of the matching cells in a random order, so that any prefix is a sample. */
  async rows(filter: RegExp = /./): Promise<Row[]> {
    const rows: Row[] = [];
    // Each listing costs a trial, so a filter that starts with a placement skips the others.
    const named = PLACEMENTS.filter(({ role, state }) =>
      filter.source.startsWith(`${role}\\/${state}`)
    );
    for (const placement of named.length > 0 ? named : PLACEMENTS) {
      const cells = (await this.listCells(placement)).filter(({ name }) => filter.test(name));
      const groups = Map.groupBy(
        cells,
        (cell) => topicOf(cell) === undefined ? cell.name : `${cell.target.kind} ${cell.damage}`,
      );
      for (const cells of groups.values()) rows.push({ placement, cells });
    }
    const rank = ({ cells }: Row) => randomFor(this.seed, `rank ${cells[0].name}`).fraction();
    return rows.sort((a, b) => rank(a) - rank(b));
  }

  /** Lists the victim's directory in a trial without damage, which must pass. */
  async listCells(placement: Placement): Promise<Cell[]> {
    const prefix = `${placement.role}/${placement.state}`;
    const cells: Cell[] = [];
    const list = (on: DamagedDisk) => {
      for (const target of listTargets(on.disk, DATA_DIRECTORY, this.seed)) {
        for (const damage of Object.keys(DAMAGES) as DamageName[]) {
          const name = `${prefix}/${target.scope}/${target.kind}/${damage}`;
          if (DAMAGES[damage].appliesTo(target, on)) cells.push({ name, target, damage });
        }
      }
    };
    const events: string[] = [];
    const row = { placement, cells: [] };
    const { trial, failure } = await this.simulate(row, (event) => events.push(event), list);
    if (failure === null && trial.problems.size === 0) return cells;
    const problem = failure ?? [...trial.problems].join("; ");
    throw new Error(`${events.join("\n")}\n${prefix} fails without damage: ${problem}`);
  }

  /** `onEvent` receives the nodes' log lines and the steps of the trial. */
  async run(row: Row, onEvent: (event: string) => void = () => {}): Promise<CellResult[]> {
    const { trial, failure } = await this.simulate(row, onEvent);
    const damaged = new Set<string | undefined>(row.cells.map(topicOf));
    const collateral = [...trial.problems].find(([log]) => !damaged.has(log))?.join(": ");
    return row.cells.map((cell): CellResult => {
      const { name } = cell;
      const topic = topicOf(cell);
      const change = trial.changes.get(cell);
      const problem = (topic && trial.problems.get(topic)) ?? failure ?? collateral;
      if (problem !== undefined) {
        return { name, outcome: "failed", detail: `${problem} [${change}]` };
      }
      const isReported = topic ? trial.reported.has(topic) : trial.reported.size > 0;
      return { name, outcome: isReported ? "reported" : "correct", detail: `[${change}]` };
    });
  }

  private async simulate(
    { placement, cells }: Row,
    onEvent: (event: string) => void,
    inspect: (disk: DamagedDisk) => void = () => {},
  ): Promise<{ trial: Trial; failure: string | null }> {
    const ids = placement.role === "single" ? NODE_IDS.slice(0, 1) : NODE_IDS;
    const fixture = this.fixtures.get(ids.length) ?? await prepareFixture(ids);
    this.fixtures.set(ids.length, fixture);
    const sim = new Simulation(this.seed, new Map(), fixture.endMs);
    sim.log = (event) => onEvent(`${sim.nowMs} ${event}`);
    using cluster = new MatrixCluster(sim, ids, fixture);
    const trial = new Trial(cluster, fixture, placement, cells);
    const run = async () => {
      const disk = await trial.arrange();
      inspect(disk);
      await trial.run(disk);
    };
    const onRejection = (event: PromiseRejectionEvent) => {
      event.preventDefault();
      sim.fail(`a real process would crash on an unhandled ${Deno.inspect(event.reason)}`);
    };
    addEventListener("unhandledrejection", onRejection);
    try {
      await runUntilDone(sim, run());
      return { trial, failure: null };
    } catch (error) {
      sim.log(Deno.inspect(error));
      return { trial, failure: (error as Error).message.split("\n", 1)[0] };
    } finally {
      removeEventListener("unhandledrejection", onRejection);
    }
  }
}
