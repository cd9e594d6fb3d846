import type { Entry } from "@mon/raft";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { ScalingAction } from "../../src/autoscaler/scaling-action.ts";
import {
  type ScalingCommand,
  type ScalingDecision,
  ScalingFsm,
  type ScalingState,
} from "../../src/scaling.ts";
import { entryOf } from "../support/scaling.ts";

const apply = (fsm: ScalingFsm, ...commands: ScalingCommand[]) => fsm.apply(commands.map(entryOf));

const actionOf = (key: string, more: Partial<ScalingAction> = {}): ScalingAction =>
  ({
    kind: "out",
    key,
    nodeId: `n-${key}`,
    state: "planned",
    begunMs: 1,
    sinceMs: 1,
    step: 0,
    attempts: 0,
    ...more,
  }) as ScalingAction;

const decisionOf = (desired: number, current = 3): ScalingDecision => ({
  atMs: 1,
  current,
  desired,
  wanted: desired,
  proposals: [{ signal: "cpu", value: 0.9, target: 0.7, missing: 0, brokers: desired }],
  reasons: ["AsWanted"],
});

const decide = (revision: number, ...actions: ScalingAction[]): ScalingCommand => ({
  kind: "decide",
  revision,
  decision: decisionOf(3 + actions.length),
  actions,
});

async function copyOf(fsm: ScalingFsm): Promise<ScalingFsm> {
  const copy = new ScalingFsm();
  await copy.restore(
    (async function* () {
      yield* fsm.snapshot().chunks();
    })(),
  );
  return copy;
}

const keys = ({ actions }: ScalingState): string[] => actions.map(({ key }) => key);

describe("the replicated state of scaling", () => {
  it("has the manual settings, the decisions and their progress", () => {
    const fsm = new ScalingFsm();
    apply(fsm, { kind: "pause", pause: "in" }, { kind: "set", brokers: 4 }, decide(2, actionOf("a")));
    apply(fsm, { kind: "advance", action: actionOf("a", { state: "creating", step: 1 }) });
    expect(fsm.state).toMatchObject({ pause: "in", manual: 4, revision: 3, begun: 1 });
    expect(fsm.state.actions).toMatchObject([{ key: "a", state: "creating" }]);
    expect(fsm.state.decisions).toEqual([decisionOf(4)]);
    apply(fsm, { kind: "set" });
    expect(fsm.state.manual).toBeUndefined();
  });

  it("accepts one of two concurrent decisions, and none from before a pause", () => {
    const fsm = new ScalingFsm();
    const [first, second] = apply(fsm, decide(0, actionOf("a")), decide(0, actionOf("b")));
    expect([first?.ok, second]).toEqual([
      true,
      { ok: false, reason: expect.stringContaining("revision 0, and the current one is 1") },
    ]);
    apply(fsm, { kind: "pause", pause: "all" });
    expect(apply(fsm, decide(1, actionOf("c")))).toMatchObject([{ ok: false }]);
    expect(keys(fsm.state)).toEqual(["a"]);
  });

  it("refuses too many actions, a second one for a broker, and a reused key", () => {
    const fsm = new ScalingFsm();
    apply(fsm, decide(0, actionOf("a")));
    const two = decide(1, actionOf("b"), actionOf("c"));
    for (const refused of [
      { ...two, decision: decisionOf(4) } as ScalingCommand,
      decide(1, actionOf("b", { nodeId: "n-a" })),
      decide(1, actionOf("b"), actionOf("c", { nodeId: "n-b" })),
      decide(1, actionOf("a", { nodeId: "n" })),
    ])
      expect(apply(fsm, refused)).toMatchObject([{ ok: false }]);
    expect(keys(fsm.state)).toEqual(["a"]);
    expect(apply(fsm, two)).toMatchObject([{ ok: true }]);
  });

  it("refuses an outdated state of an action, and one of an unknown action", () => {
    const fsm = new ScalingFsm();
    const advance = (step: number, state: string, key = "a") =>
      apply(fsm, { kind: "advance", action: actionOf(key, { step, state } as never) })[0]!.ok;
    apply(fsm, decide(0, actionOf("a")));
    expect([advance(1, "creating"), advance(2, "booting")]).toEqual([true, true]);
    expect([advance(1, "creating"), advance(2, "discarding"), advance(1, "creating", "b")]).toEqual([
      false,
      false,
      false,
    ]);
    expect(fsm.state.actions[0]?.state).toBe("booting");
    expect([advance(3, "active"), advance(4, "planned")]).toEqual([true, false]);
  });

  it("keeps all running actions, the last 100 finished ones, and the last 500 decisions", () => {
    const fsm = new ScalingFsm();
    apply(fsm, decide(0, actionOf("open")));
    for (let i = 1; i <= 600; i++) {
      apply(fsm, decide(i, actionOf(`k${i}`)));
      apply(fsm, { kind: "advance", action: actionOf(`k${i}`, { step: 1, state: "failed" } as never) });
    }
    expect(keys(fsm.state)).toEqual(["open", ...Array.from({ length: 100 }, (_, i) => `k${i + 501}`)]);
    expect([fsm.state.begun, fsm.state.decisions.length]).toEqual([601, 500]);
  });

  it("keeps decisions of older brokers, which lack copies and voters", async () => {
    const fsm = new ScalingFsm();
    const decisions = [decisionOf(3), { ...decisionOf(3), replicationFactor: 2, voters: 3 }];
    for (const decision of decisions) apply(fsm, { kind: "decide", revision: 0, decision, actions: [] });
    expect((await copyOf(fsm)).state.decisions).toEqual(decisions);
    const odd = { ...decisionOf(3), voters: "3" } as unknown as ScalingDecision;
    expect(apply(fsm, { kind: "decide", revision: 0, decision: odd, actions: [] })).toMatchObject([
      { ok: false },
    ]);
  });

  const key = fc.constantFrom("a", "b", "c", "d");
  const action = fc
    .record({
      key,
      nodeId: key,
      step: fc.nat(3),
      state: fc.constantFrom("planned", "creating", "active", "failed"),
    })
    .map(({ key, ...more }) => actionOf(key, more as never));
  const command: fc.Arbitrary<ScalingCommand> = fc.oneof(
    fc.record({
      kind: fc.constant("pause" as const),
      pause: fc.constantFrom("none" as const, "in" as const),
    }),
    fc
      .option(fc.nat(9), { nil: undefined })
      .map((brokers) => ({ kind: "set" as const, ...(brokers !== undefined && { brokers }) })),
    fc
      .tuple(fc.nat(4), fc.array(action, { maxLength: 2 }))
      .map(([revision, actions]) => decide(revision, ...actions)),
    action.map((each) => ({ kind: "advance" as const, action: each })),
  );

  it("is the same after the same commands, also in batches and after a snapshot", async () => {
    await fc.assert(
      fc.asyncProperty(fc.array(command, { maxLength: 30 }), fc.nat(30), async (commands, imagedAt) => {
        const [one, other, late] = [new ScalingFsm(), new ScalingFsm(), new ScalingFsm()];
        apply(one, ...commands);
        for (const each of commands) apply(other, each);
        apply(late, ...commands.slice(0, imagedAt));
        const copy = await copyOf(late);
        apply(copy, ...commands.slice(imagedAt));
        for (const member of [other, copy]) {
          expect(member.state).toEqual(one.state);
          expect(member.hash()).toBe(one.hash());
        }
        const open = one.state.actions.filter(({ state }) => state !== "active" && state !== "failed");
        expect(new Set(open.map(({ nodeId }) => nodeId)).size).toBe(open.length);
      }),
      { numRuns: 300 },
    );
  });

  it("has another hash after any change", () => {
    const hashes = [
      [],
      [{ kind: "pause", pause: "in" }],
      [{ kind: "set", brokers: 4 }],
      [decide(0, actionOf("a"))],
      [decide(0, actionOf("b"))],
    ].map((commands) => {
      const fsm = new ScalingFsm();
      apply(fsm, ...(commands as ScalingCommand[]));
      return fsm.hash();
    });
    expect(new Set(hashes).size).toBe(hashes.length);
  });

  it.each([
    "",
    "[]",
    '{"version":1}',
    '{"version":1,"command":{"kind":"pause","pause":"up"}}',
    '{"version":1,"command":{"kind":"set","brokers":-1}}',
    '{"version":1,"command":{"kind":"decide","revision":0,"decision":{},"actions":[]}}',
    '{"version":1,"command":{"kind":"advance","action":{"key":"a"}}}',
  ])("ignores an invalid command: %s", (text) => {
    const fsm = new ScalingFsm();
    const entry: Entry = { ...entryOf({ kind: "set" }), data: Buffer.from(text) };
    expect(fsm.apply([entry])).toMatchObject([{ ok: false }]);
    expect(fsm.state).toEqual(new ScalingFsm().state);
  });

  it("stops a member that is too old for a command or a snapshot, and is empty after an empty snapshot", async () => {
    const fsm = new ScalingFsm();
    const entry: Entry = { ...entryOf({ kind: "set" }), data: Buffer.from('{"version":2,"command":{}}') };
    expect(() => fsm.apply([entry])).toThrow("upgrade this broker");
    apply(fsm, { kind: "set", brokers: 4 });
    const newer = (async function* () {
      yield Buffer.from('{"version":2}');
    })();
    await expect(fsm.restore(newer)).rejects.toThrow("(2, and this one reads 1)");
    expect(fsm.state.manual).toBe(4);
    await fsm.restore((async function* () {})());
    expect(fsm.hash()).toBe(new ScalingFsm().hash());
    expect([...(fsm.snapshot().chunks() as Iterable<Uint8Array>)]).toEqual([]);
  });
});
