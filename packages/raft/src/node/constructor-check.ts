import { assertAddress, typeName } from "../arguments.ts";
import type { FSM } from "../fsm.ts";
import { raftNodeDefaults } from "./options.ts";

const configNames = ["id", "clusterId", "address", "bootstrap", ...Object.keys(raftNodeDefaults)];
const depNames = ["fsm", "log", "stable", "snapshots", "transport", "clock", "random"];

/**
 * Validates the shape of the arguments of `RaftNode`, which JavaScript does not check.
 *
 * @throws {TypeError} when an id or a dependency is missing, `bootstrap` has no list of voters, or an option is unknown or misplaced
 */
export function checkConstructorArguments(config: object, deps: object | undefined): void {
  for (const name of ["id", "clusterId"]) {
    const value: unknown = Reflect.get(config, name);
    if (typeof value !== "string") {
      throw new TypeError(`expected ${name} to be a string, got ${typeName(value)}`);
    }
  }
  const address: unknown = Reflect.get(config, "address");
  if (address !== undefined) assertAddress(address);
  const bootstrap = Reflect.get(config, "bootstrap");
  if (bootstrap !== undefined && !Array.isArray(bootstrap?.voters)) {
    throw new TypeError(
      `expected bootstrap.voters to be an array of node ids, got ${typeName(bootstrap?.voters)}`,
    );
  }
  const missing = depNames.filter((name) => Reflect.get(deps ?? {}, name) === undefined);
  if (deps === undefined || missing.length > 0) {
    throw new TypeError(`the second argument of RaftNode lacks ${missing.join(", ")}`);
  }
  checkFsm(Reflect.get(deps, "fsm"));
  for (const name of Object.keys(config)) {
    if (name === "voters" || name === "learners" || name === "addresses") {
      throw new TypeError(`RaftNode has no option ${name}: pass it as { bootstrap: { ${name} } }`);
    }
    if (!configNames.includes(name) && !depNames.includes(name)) {
      throw new TypeError(`RaftNode has no option ${name}: see RaftNodeOptions for the names`);
    }
  }
  for (const name of configNames.filter((name) => name in deps)) {
    // A caller may pass the same object as both arguments.
    if (Reflect.get(deps, name) === Reflect.get(config, name)) continue;
    throw new TypeError(`RaftNode takes no ${name} in its second argument: move it to the first`);
  }
}

function checkFsm(fsm: Partial<FSM> | null): void {
  if (typeof fsm?.apply !== "function") {
    throw new TypeError(`expected fsm.apply to be a function, got ${typeName(fsm?.apply)}`);
  }
  // A node works without these methods until its first snapshot.
  for (const name of ["snapshot", "restore"] as const) {
    if (typeof fsm[name] !== "function") {
      globalThis.process.emitWarning(`fsm has no method ${name}: add it, or snapshots will fail`, {
        code: "RAFT_INCOMPLETE_FSM",
      });
    }
  }
}
