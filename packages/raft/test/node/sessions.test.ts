import { describe, expect, it } from "vitest";
import {
  ClientSession,
  type Entry,
  enableSessionExpiry,
  type FSM,
  type SessionResult,
  withSessions,
} from "../../src/index.ts";
import { bytes, ListMachine, Trio } from "./trio.ts";

let index = 0;

function entry(data: Uint8Array): Entry {
  return { index: ++index, term: 1, type: "command", data, timestampMs: 0 };
}

async function applyOne(
  machine: FSM<SessionResult<number>>,
  data: Uint8Array,
): Promise<SessionResult<number>> {
  return (await machine.apply([entry(data)]))[0]!;
}

describe("sessions (§8, thesis §6.3)", () => {
  it("apply a command once however often it is proposed, and give the first result again", async () => {
    const list = new ListMachine();
    const machine = withSessions(list);
    const session = new ClientSession("a");
    const x = session.command(bytes("x"));
    expect(await applyOne(machine, x)).toEqual({ kind: "applied", result: 0, repeated: false });
    await applyOne(machine, new ClientSession("b").command(bytes("other")));
    expect(await applyOne(machine, x)).toEqual({ kind: "applied", result: 0, repeated: true });
    expect(await applyOne(machine, session.command(bytes("y")))).toMatchObject({ result: 2 });
    expect(list.list).toEqual(["x", "other", "y"]);
  });

  it("do not apply a command that a later one has overtaken, or whose session is forgotten", async () => {
    const list = new ListMachine();
    const machine = withSessions(list, { maxSessions: 2 });
    const a = new ClientSession("a");
    const first = a.command(bytes("1"));
    await applyOne(machine, first);
    await applyOne(machine, a.command(bytes("2")));
    expect(await applyOne(machine, first)).toEqual({ kind: "expired" });
    for (const id of ["b", "c"]) {
      await applyOne(machine, new ClientSession(id).command(bytes(id)));
    }
    expect(await applyOne(machine, a.command(bytes("3")))).toEqual({ kind: "expired" });
    expect(list.list).toEqual(["1", "2", "b", "c"]);
  });

  it("are part of the snapshot and of the fingerprint", async () => {
    const make = (): [ListMachine, FSM<SessionResult<number>>] => {
      const list = new ListMachine();
      list.hash = () => list.list.join();
      return [list, withSessions(list)];
    };
    const [, before] = make();
    const session = new ClientSession("ä\n1");
    const x = session.command(bytes("x"));
    await applyOne(before, x);
    const image = await before.snapshot();
    const [list, after] = make();
    await after.restore(
      (async function* () {
        for await (const chunk of image.chunks()) {
          // In the smallest chunks, so that the header is found wherever it ends.
          for (const byte of chunk) {
            yield new Uint8Array([byte]);
          }
        }
      })(),
    );
    expect(after.hash!()).toBe(before.hash!());
    expect(await applyOne(after, x)).toEqual({ kind: "applied", result: 0, repeated: true });
    expect(list.list).toEqual(["x"]);
    await applyOne(after, session.command(bytes("y")));
    expect(after.hash!()).not.toBe(before.hash!());
  });

  it("answer a command that belongs to none instead of stopping every member, and refuse ids that do not fit", async () => {
    for (const data of [bytes("plain"), bytes(""), new Uint8Array([1, 200, 1])]) {
      expect(await applyOne(withSessions(new ListMachine()), data)).toEqual({ kind: "malformed" });
    }
    expect(() => new ClientSession("")).toThrow(RangeError);
    expect(() => new ClientSession("ä".repeat(128))).toThrow(RangeError);
    expect(() => withSessions(new ListMachine(), { maxSessions: 0 })).toThrow(RangeError);
  });

  it("pass on what the state machine takes from the snapshot only to its end", async () => {
    const machine = withSessions(new ListMachine());
    await expect(machine.restore((async function* () {})())).rejects.toMatchObject({
      code: "RAFT_SNAPSHOT_CORRUPT",
    });
  });
});

describe("the expiry of sessions", () => {
  const first = (id: string, appliedIndex = () => index) =>
    new ClientSession(id, { appliedIndex }).command(bytes(id));
  const enable = (machine: FSM<SessionResult<number>>) =>
    enableSessionExpiry((command) => applyOne(machine, command));
  const snapshotOf = async (machine: FSM<SessionResult<number>>) => {
    let text = "";
    for await (const chunk of (await machine.snapshot()).chunks()) text += Buffer.from(chunk);
    return text;
  };
  const restored = async (text: string) => {
    const machine = withSessions(new ListMachine(), { maxSessions: 1 });
    await machine.restore(
      (async function* () {
        yield bytes(text);
      })(),
    );
    return machine;
  };

  it.each(["before", "after"])(
    "expires the first command of an evicted session, if it is enabled %s the eviction",
    async (when) => {
      const list = new ListMachine();
      const machine = withSessions(list, { maxSessions: 1 });
      if (when === "before") await enable(machine);
      const payment = first("pay");
      await applyOne(machine, payment);
      await applyOne(machine, first("b"));
      await enable(machine);
      for (const copy of [await restored(await snapshotOf(machine)), machine]) {
        expect(await applyOne(copy, payment)).toEqual({ kind: "expired" });
        expect(await applyOne(copy, first("c"))).toMatchObject({ kind: "applied" });
      }
      expect(list.list).toEqual(["pay", "b", "c"]);
    },
  );

  it("keeps the rule and the snapshots of earlier releases until it is enabled", async () => {
    const machine = withSessions(new ListMachine(), { maxSessions: 1 });
    const payment = first("pay", () => 0);
    for (const command of [payment, first("b"), payment]) await applyOne(machine, command);
    expect(await snapshotOf(machine)).toBe('[["pay\\u0000@0",1,"Mg=="]]\n["pay","b","pay"]');
  });

  it("reads a snapshot of its first format", async () => {
    const machine = await restored('{"floor":1,"sessions":[["a\\u0000@1",1,"MA=="]]}\n["a"]');
    index += 2;
    expect(
      await applyOne(
        machine,
        first("a", () => 1),
      ),
    ).toEqual({ kind: "applied", result: 0, repeated: true });
    expect(
      await applyOne(
        machine,
        first("b", () => 0),
      ),
    ).toEqual({ kind: "expired" });
  });

  it("is not disturbed by an index of the future, or by clients without an index", async () => {
    const machine = withSessions(new ListMachine(), { maxSessions: 1 });
    await applyOne(
      machine,
      first("early", () => 1e9),
    );
    await enable(machine);
    expect(
      await applyOne(
        machine,
        first("late", () => 1e9),
      ),
    ).toEqual({ kind: "expired" });
    for (const next of [() => first("a"), () => new ClientSession("b").command(bytes("b")), () => first("c")])
      expect(await applyOne(machine, next())).toMatchObject({ kind: "applied" });
    expect(() => first("d", () => Number.NaN)).toThrow("expected appliedIndex to return a log index");
  });
});

describe("a session whose command fails", () => {
  const tooLarge = new Uint8Array(1_500_000);

  /** Returns a cluster of one, whose state machine applies session commands to `list`. */
  function cluster(list: ListMachine): Trio {
    const trio = new Trio({}, ["a"]);
    const sessions = withSessions(list);
    trio.prepare = (machine) => Object.assign(machine, { apply: sessions.apply.bind(sessions) });
    return trio;
  }

  it("continues after the refusal of its first command and of later ones", async () => {
    const list = new ListMachine();
    await using trio = cluster(list);
    const node = await trio.start();
    const session = new ClientSession("a");
    for (const text of ["x", "y", "z"]) {
      await expect(node.propose(session.command(tooLarge))).rejects.toMatchObject({
        code: "RAFT_PROPOSAL_TOO_LARGE",
      });
      await trio.run(node.propose(session.command(bytes(text))));
    }
    expect(list.list).toEqual(["x", "y", "z"]);
  });

  it("applies a refused command once if it is repeated after the next one", async () => {
    const list = new ListMachine();
    await using trio = cluster(list);
    const session = new ClientSession("a");
    const x = session.command(bytes("x"));
    await expect(trio.make("a").propose(x)).rejects.toMatchObject({ code: "RAFT_STOPPED" });
    const node = await trio.start();
    const y = session.command(bytes("y"));
    for (const command of [y, x, y, x]) await trio.run(node.propose(command));
    expect(list.list).toEqual(["y", "x"]);
  });

  it("keeps its id when a retry succeeds", async () => {
    await using trio = cluster(new ListMachine());
    const [session, undisturbed] = [new ClientSession("a"), new ClientSession("a")];
    const x = session.command(bytes("x"));
    undisturbed.command(bytes("x"));
    await expect(trio.make("a").propose(x)).rejects.toMatchObject({ code: "RAFT_STOPPED" });
    await trio.run((await trio.start()).propose(x));
    expect(session.command(bytes("y"))).toEqual(undisturbed.command(bytes("y")));
  });
});

describe("the default codec", () => {
  const returning = (result: unknown) =>
    withSessions({
      apply: () => [result],
      snapshot: () => ({ chunks: () => [] }),
      async restore() {},
      hash: () => "",
    });
  const command = entry(new ClientSession("a").command(bytes("x")));

  it.each([2n ** 70n, { tokens: [-1n, 1], owner: "n1", note: "" }, "#n1"])(
    "repeats the result %o",
    async (result) => {
      expect(await returning(result).apply([command, command])).toEqual([
        { kind: "applied", result, repeated: false },
        { kind: "applied", result, repeated: true },
      ]);
    },
  );

  it("hashes a result without bigints as plain JSON, as released versions do", async () => {
    const machine = returning({ owner: "a" });
    await machine.apply([command]);
    expect(machine.hash!()).toBe(` [["a",1,"${btoa('{"owner":"a"}')}"]]`);
  });

  it("names the remedy for a circular result", async () => {
    const circular: unknown[] = [];
    circular.push(circular);
    await expect(returning(circular).apply([command])).rejects.toThrow("pass a codec");
  });
});
