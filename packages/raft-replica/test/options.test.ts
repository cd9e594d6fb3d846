import { expect, it } from "vitest";
import { resolveOptions } from "../src/options.ts";
import { List } from "./support.ts";

const valid = { id: "a", directory: "data", listen: 7001, join: [], machine: new List() };
const secret = "s".repeat(32);

it("takes a port alone for one of the loopback address", () => {
  expect(
    resolveOptions({ ...valid, join: ["7002", 7001, "127.0.0.1:7002", "[::1]:7003", "LocalHost:7004"] }),
  ).toMatchObject({
    listen: { host: "127.0.0.1", port: 7001 },
    join: ["127.0.0.1:7001", "127.0.0.1:7002", "[::1]:7003", "localhost:7004"],
  });
});

it.each<[object, string]>([
  [{ listen: "0.0.0.0:7001" }, "0.0.0.0:7001 is not a loopback address: give all replicas the same secret"],
  [{ listen: "[::]:7001", advertise: 7001 }, "[::]:7001 is not a loopback address"],
  [{ listen: "0.0.0.0:7001", secret }, "set advertise"],
  [{ secret: "short" }, "at least 32 characters"],
  [{ listen: "http://127.0.0.1:7001" }, "expected listen to be a port or host:port"],
  [{ listen: "" }, "expected listen to be a port or host:port"],
  [{ join: [0] }, "expected each address of join to be a port or host:port"],
  [{ join: undefined }, "expected join to be an array"],
  [{ id: "" }, "expected id to be"],
  [{ timeoutMs: 0 }, "expected timeoutMs to be"],
  [{ onError: 1 }, "expected onError to be a function"],
  [{ signal: 1000 }, "expected signal to be an AbortSignal"],
  [{ raft: 1 }, "expected the option raft to get an object"],
  [{ raft: { maxEntryBytes: 16 << 20 } }, "expected raft.maxEntryBytes to be at most 15728640"],
  [{ raft: { maxMessageBytes: 32 << 20 } }, "expected raft.maxMessageBytes to be at most 15728640"],
  [{ peers: [] }, "openReplica has no option peers"],
  [{ raft: { electionMs: 1 } }, "has no option electionMs"],
  [{ machine: { apply() {} } }, "the machine has no method snapshot, restore"],
  [{ machine: Object.assign(new List(), { appliedIndex: () => 0 }) }, "the machine has no method applyBatch"],
  [{ machine: Object.assign(new List(), { snapshot: () => ({}) }) }, "snapshot must return an iterable"],
])("refuses %j", (options, message) => {
  expect(() => resolveOptions({ ...valid, ...options })).toThrow(message);
});
