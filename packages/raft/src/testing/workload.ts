import type { FSM } from "../fsm.ts";
import { checkLinearizability, type Operation } from "./linearizability.ts";
import {
  type RegisterCommand,
  type RegisterInput,
  RegisterMachine,
  registerModel,
} from "./register-machine.ts";
import type { SeededRandom } from "./seeded-random.ts";

/** A query that a client runs by `RaftNode.read`. */
export interface WorkloadQuery<Machine> {
  /** The query, for {@link SimulationWorkload.judge}. */
  readonly input: unknown;
  /** Must not change the state machine. */
  run(machine: Machine): unknown;
}

/** A call of a client and its result. */
export type WorkloadCall =
  | ({ readonly kind: "command"; readonly input: Uint8Array } & CallTimes)
  | ({ readonly kind: "query"; readonly input: unknown } & CallTimes);

interface CallTimes {
  readonly output: unknown;
  readonly calledAt: number;
  readonly returnedAt: number;
  /** See {@link Operation.revision}. */
  readonly revision: number | undefined;
}

/**
 * The workload of a simulation. Pass your own state machine to test that it stays equal on all members, including snapshots and
 * restarts. Must be stateless, so that a run can be repeated.
 */
export interface SimulationWorkload<Machine extends FSM = FSM> {
  /** Creates the state machine of a starting node. */
  createFsm(): Machine;
  /** The next command of a client. */
  command(random: SeededRandom): Uint8Array;
  /** The next query of a client; without it queries only check how recent the state is. */
  query?(random: SeededRandom): WorkloadQuery<Machine>;
  /**
   * Checks all calls after a run, when every outcome is known. The simulation itself checks that each command took effect once,
   * and that queries saw everything acknowledged before them.
   *
   * @returns the error, if any
   */
  judge?(calls: readonly WorkloadCall[]): string | undefined;
}

/** Registers with reads, writes and compare-and-set; their history must be linearizable. */
export class RegisterWorkload implements SimulationWorkload<RegisterMachine> {
  createFsm(): RegisterMachine {
    return new RegisterMachine();
  }

  command(random: SeededRandom): Uint8Array {
    const command: RegisterCommand = { key: random.pick(KEYS), value: `${random.below(VALUES)}` };
    const expected = random.chance(0.3) ? { expected: `${random.below(VALUES)}` } : {};
    return encoder.encode(JSON.stringify({ ...command, ...expected }));
  }

  query(random: SeededRandom): WorkloadQuery<RegisterMachine> {
    const key = random.pick(KEYS);
    return { input: key, run: (machine) => machine.get(key) };
  }

  judge(calls: readonly WorkloadCall[]): string | undefined {
    const histories = new Map<string, Operation<RegisterInput, string | null>[]>();
    for (const call of calls) {
      const { calledAt, output, returnedAt, revision } = call;
      const { key, input } = call.kind === "command" ? inputOf(call.input) : readOf(call.input);
      const history = histories.get(key) ?? [];
      histories.set(key, history);
      history.push({ input, output: output as string | null | undefined, calledAt, returnedAt, revision });
    }
    for (const [key, history] of histories) {
      const verdict = checkLinearizability(history, registerModel);
      if (verdict !== "linearizable") {
        return `the history of register ${key} is not linearizable: ${verdict}`;
      }
    }
    return undefined;
  }
}

function inputOf(command: Uint8Array): { key: string; input: RegisterInput } {
  const { expected, key, value } = JSON.parse(decoder.decode(command)) as RegisterCommand;
  return { key, input: { kind: "write", value, expected } };
}

function readOf(key: unknown): { key: string; input: RegisterInput } {
  return { key: String(key), input: { kind: "read" } };
}

const KEYS = ["x", "y", "z"];
/** Number of distinct values. It is small enough for some compare-and-set operations to succeed. */
const VALUES = 50;
const encoder = new TextEncoder();
const decoder = new TextDecoder();
