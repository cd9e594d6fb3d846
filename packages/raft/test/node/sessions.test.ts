import { Readable } from "node:stream";
import { describe, expect, it, vi } from "vitest";
import { ClientSession, type Entry, type FSM, type SessionResult, withSessions } from "../../src/index.ts";
import { encodeSessionCommand, expiryCommand } from "../../src/node/session-command.ts";
import { bytes, ListMachine, Trio } from "./trio.ts";

let index = 0;

function entry(data: Uint8Array): Entry {
  return { index: ++index, term: 1, type: "command", data, timestampMs: 0 };
}

function sessionOf(id: string): ClientSession {
  return new ClientSession(id, { appliedIndex: () => index });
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
    const session = sessionOf("a");
    const x = session.command(bytes("x"));
    expect(await applyOne(machine, x)).toEqual({ kind: "applied", result: 0, repeated: false });
    await applyOne(machine, sessionOf("b").command(bytes("other")));
    expect(await applyOne(machine, x)).toEqual({ kind: "applied", result: 0, repeated: true });
    expect(await applyOne(machine, session.command(bytes("y")))).toMatchObject({ result: 2 });
    expect(list.list).toEqual(["x", "other", "y"]);
  });

  it("do not apply a command that a later one has overtaken, or whose session is forgotten", async () => {
    const list = new ListMachine();
    const machine = withSessions(list, { maxSessions: 2 });
    const a = sessionOf("a");
    const first = a.command(bytes("1"));
    await applyOne(machine, first);
    await applyOne(machine, a.command(bytes("2")));
    expect(await applyOne(machine, first)).toEqual({ kind: "expired" });
    for (const id of ["b", "c"]) {
      await applyOne(machine, sessionOf(id).command(bytes(id)));
    }
    expect(await applyOne(machine, a.command(bytes("3")))).toEqual({ kind: "expired" });
    expect(list.list).toEqual(["1", "2", "b", "c"]);
  });

  it("give the state machine one batch, without the repeats in it", async () => {
    const list = new ListMachine();
    const apply = vi.spyOn(list, "apply");
    const a = sessionOf("a");
    const [x, y, z] = [a.command(bytes("x")), a.command(bytes("y")), sessionOf("b").command(bytes("z"))];
    expect(await withSessions(list).apply([x, x, bytes("?"), y, x, z].map(entry))).toEqual([
      { kind: "applied", result: 0, repeated: false },
      { kind: "applied", result: 0, repeated: true },
      { kind: "malformed" },
      { kind: "applied", result: 1, repeated: false },
      { kind: "expired" },
      { kind: "applied", result: 2, repeated: false },
    ]);
    expect(apply).toHaveBeenCalledOnce();
  });

  it("refuse a client without an applied index, and unknown options", () => {
    expect(() => Reflect.construct(ClientSession, ["a"])).toThrow("pass { appliedIndex:");
    expect(() => withSessions(new ListMachine(), { sessions: 9 } as never)).toThrow("has no option sessions");
  });

  it("are part of the snapshot and of the fingerprint", async () => {
    const make = (): [ListMachine, FSM<SessionResult<number>>] => {
      const list = new ListMachine();
      list.hash = () => list.list.join();
      return [list, withSessions(list)];
    };
    const [, before] = make();
    const session = sessionOf("ä\n1");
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
    expect(() => sessionOf("")).toThrow(RangeError);
    expect(() => sessionOf("ä".repeat(128))).toThrow(RangeError);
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
  /** A first command as 0.5 wrote it, with or without an index. */
  const released = (id: string, since?: number) =>
    encodeSessionCommand(bytes(since === undefined ? id : `${id}\0@${since}`), 1, bytes(id));
  const enable = (machine: FSM<SessionResult<number>>) => applyOne(machine, expiryCommand.slice());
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

  it("expires the first command of an evicted session", async () => {
    const list = new ListMachine();
    const machine = withSessions(list, { maxSessions: 1 });
    const payment = first("pay");
    await applyOne(machine, payment);
    await applyOne(machine, first("b"));
    for (const copy of [await restored(await snapshotOf(machine)), machine]) {
      expect(await applyOne(copy, payment)).toEqual({ kind: "expired" });
      expect(await applyOne(copy, first("c"))).toMatchObject({ kind: "applied" });
    }
    expect(list.list).toEqual(["pay", "b", "c"]);
  });

  it.each(["before", "after"])(
    "expires it in a log of 0.5 that has enabled the expiry %s the eviction",
    async (when) => {
      const list = new ListMachine();
      const machine = withSessions(list, { maxSessions: 1 });
      if (when === "before") await enable(machine);
      const payment = released("pay", index);
      await applyOne(machine, payment);
      await applyOne(machine, released("b", index));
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
    const payment = released("pay", 0);
    for (const command of [payment, released("b", index), payment]) await applyOne(machine, command);
    expect(await snapshotOf(machine)).toBe('[["pay\\u0000@0",1,"Mg=="]]\n["pay","b","pay"]');
  });

  it("reads a snapshot of its first format", async () => {
    const machine = await restored('{"floor":1,"sessions":[["a\\u0000@1",1,"MA=="]]}\n["a"]');
    index += 2;
    expect(await applyOne(machine, released("a", 1))).toEqual({ kind: "applied", result: 0, repeated: true });
    expect(
      await applyOne(
        machine,
        first("b", () => 0),
      ),
    ).toEqual({ kind: "expired" });
  });

  it("reads a snapshot with marked ids and results that were not kept", async () => {
    const rows = '[["a\\u0000!\\u0000@1",1,"e30=","data"],["b\\u0000!\\u0000@1",1,"bnVsbA==","undefined"]]';
    const text = `{"floor":1,"sessions":${rows}}\n["a","b"]`;
    const machine = await restored(text);
    const repeats = ["a", "b"].map((id) => entry(first(id, () => 1)));
    expect(await machine.apply(repeats)).toEqual([
      { kind: "unavailable" },
      { kind: "applied", result: undefined, repeated: true },
    ]);
    expect(await snapshotOf(machine)).toBe(text);
  });

  it("is not disturbed by an index of the future, or by clients without an index", async () => {
    const machine = withSessions(new ListMachine(), { maxSessions: 1 });
    await applyOne(machine, released("early", 1e9));
    await enable(machine);
    expect(
      await applyOne(
        machine,
        first("late", () => 1e9),
      ),
    ).toEqual({ kind: "expired" });
    for (const next of [() => first("a"), () => released("b"), () => first("c")])
      expect(await applyOne(machine, next())).toMatchObject({ kind: "applied" });
    expect(() => first("d", () => Number.NaN)).toThrow("expected appliedIndex to return a log index");
  });
});

describe("a session whose command fails", () => {
  const sessionOf = (id: string) => new ClientSession(id, { appliedIndex: () => 0 });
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
    const session = sessionOf("a");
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
    const session = sessionOf("a");
    const x = session.command(bytes("x"));
    await expect(trio.make("a").propose(x)).rejects.toMatchObject({ code: "RAFT_STOPPED" });
    const node = await trio.start();
    const y = session.command(bytes("y"));
    for (const command of [y, x, y, x]) await trio.run(node.propose(command));
    expect(list.list).toEqual(["y", "x"]);
  });

  it("keeps its id when a retry succeeds", async () => {
    await using trio = cluster(new ListMachine());
    const [session, undisturbed] = [sessionOf("a"), sessionOf("a")];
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
  const command = entry(encodeSessionCommand(bytes("a"), 1, bytes("x")));

  it.each([2n ** 70n, { tokens: [-1n, 1], owner: "n1", note: "" }, "#n1", undefined, null])(
    "repeats the result %o",
    async (result) => {
      expect(await returning(result).apply([command, command])).toEqual([
        { kind: "applied", result, repeated: false },
        { kind: "applied", result, repeated: true },
      ]);
    },
  );

  it.each([[new Map([["a", 1]])], [Uint8Array.of(7)], [Number.NaN], [{ at: new Date(0) }], [[undefined]]])(
    "says that the result %o is unavailable, also after a snapshot, and hashes it as released versions do",
    async (result) => {
      const [machine, copy] = [returning(result), returning(result)];
      expect(await machine.apply([command])).toEqual([{ kind: "applied", result, repeated: false }]);
      await copy.restore(Readable.from((await machine.snapshot()).chunks()));
      for (const each of [machine, copy])
        expect(await each.apply([command])).toEqual([{ kind: "unavailable" }]);
      expect(copy.hash!()).toBe(` [["a",1,"${btoa(JSON.stringify(result))}"]]`);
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
