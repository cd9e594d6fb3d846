import { ByteBudget, OverloadError } from "@mon/intake";
import { isOutOfRoom, Reservation } from "@mon/rpc";
import { expect, it } from "vitest";
import { Admission } from "../src/services/admission.ts";
import { LoadShedder } from "../src/services/load-shedder.ts";

const signal = new AbortController().signal;

/** A broker that finishes the admitted writes in order, at a fixed rate. */
class Model {
  nowMs = 0;
  busyShare = 1;
  peerBusyShare = 0;
  readonly storedAfterMs: number[] = [];
  readonly refusedAfterMs: number[] = [];
  readonly shedder: LoadShedder;
  readonly budget: ByteBudget;
  readonly #admitted: number[] = [];
  #busyMs = 0;

  constructor() {
    this.shedder = new LoadShedder({
      monotonicNow: () => this.nowMs,
      busyMs: () => this.#busyMs,
      peerBusyShare: () => this.peerBusyShare,
    });
    this.budget = new ByteBudget(2 ** 30, this.shedder);
  }

  /** In each step of 20 ms, some writes arrive, and one is finished. The results are those of this call. */
  async run(durationMs: number, arrivalsPerStep: number): Promise<void> {
    this.storedAfterMs.length = 0;
    this.refusedAfterMs.length = 0;
    for (let step = 0; step < durationMs / 20; step++) {
      this.nowMs += 20;
      this.#busyMs += 20 * this.busyShare;
      const arrivals = Math.floor((step + 1) * arrivalsPerStep) - Math.floor(step * arrivalsPerStep);
      for (let i = 0; i < arrivals; i++) this.#arrive(this.nowMs);
      await new Promise(setImmediate);
      const sinceMs = this.#admitted.shift();
      if (sinceMs === undefined) continue;
      this.storedAfterMs.push(this.nowMs - sinceMs);
      this.budget.release(1);
    }
  }

  #arrive(atMs: number): void {
    this.budget.acquire(1, signal).then(
      () => this.#admitted.push(atMs),
      () => this.refusedAfterMs.push(this.nowMs - atMs),
    );
  }
}

it.each([
  ["its own CPU", { busyShare: 1 }],
  ["the CPU of a peer", { busyShare: 0.3, peerBusyShare: 1 }],
])(
  "a broker that is offered twice what %s allows stores all it can, refuses the rest soon, and recovers (P6)",
  async (_, state) => {
    const model = Object.assign(new Model(), state);
    await model.run(10_000, 2);
    await model.run(10_000, 2);
    expect(model.storedAfterMs).toHaveLength(500);
    expect(Math.max(...model.storedAfterMs)).toBeLessThan(2_500);
    expect(model.refusedAfterMs.length).toBeGreaterThan(450);
    expect(Math.max(...model.refusedAfterMs)).toBeLessThan(1_100);
    expect(model.shedder.isOverloaded).toBe(true);

    await model.run(15_000, 0.5);
    await model.run(1_000, 0.5);
    expect([Math.max(...model.storedAfterMs), model.refusedAfterMs, model.shedder.isOverloaded]).toEqual([
      0,
      [],
      false,
    ]);
  },
);

it("writes that wait for a slow store are not limited", async () => {
  const model = Object.assign(new Model(), { busyShare: 0.3 });
  await model.run(10_000, 2);
  expect([model.refusedAfterMs, model.budget.used]).toEqual([[], 500]);
});

it("a refused request is told of the overload, and one that was admitted still gets more bytes", async () => {
  const model = new Model();
  using admitted = new Reservation(model.budget);
  await admitted.add(10);
  await model.run(10_000, 4);
  expect(admitted.tryAdd(10)).toBe(true);

  const refusals = Array.from({ length: 8 }, () =>
    new Reservation(model.budget).add(10).catch((error: unknown) => error),
  );
  await model.run(2_000, 4);
  const refusal = (await Promise.all(refusals)).find(Boolean);
  expect([isOutOfRoom(refusal), refusal]).toMatchObject([true, { rawMessage: new OverloadError().message }]);
});

it("a stream that has waited for its turn sends several small batches in it", async () => {
  const turn = Promise.withResolvers<void>();
  const gate = { tryEnter: (hasTurn = false) => hasTurn, enter: () => turn.promise, leave: () => {} };
  const admission = new Admission(new ByteBudget(2 ** 30), new ByteBudget(2 ** 30, gate));
  expect(admission.tryEnter(20_000)).toBe(false);
  const entered = admission.enter(20_000, signal);
  turn.resolve();
  expect(await entered).toBeUndefined();
  expect([1, 2, 3].map(() => admission.tryEnter(20_000))).toEqual([true, true, false]);
});

it("a request that passes the gate but gets no bytes leaves it again", async () => {
  let inside = 0;
  const gate = { tryEnter: () => ++inside > 0, enter: async () => void inside++, leave: () => void inside-- };
  const budget = new ByteBudget(10, gate);
  budget.tryAcquire(10);
  const caller = new AbortController();
  const waiting = budget.acquire(1, caller.signal);
  await new Promise(setImmediate);
  caller.abort();
  await expect(waiting).rejects.toThrow();
  budget.release(10);
  expect(inside).toBe(0);
});
