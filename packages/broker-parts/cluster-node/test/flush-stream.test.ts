import { Code, createClient, createRouterTransport } from "@connectrpc/connect";
import { FlushService, type ForwardRequest } from "@mon/proto/internal";
import { expect, it } from "vitest";
import { createFlushService } from "../src/peers/flush-service.ts";
import { FlushStream } from "../src/peers/flush-stream.ts";

/** A broker that answers when it is told to. */
class Held {
  readonly taken: number[] = [];
  /** Streams that were opened. */
  streams = 0;
  readonly #answers = new Map<number, (error?: Error) => void>();
  #awaited: (() => void) | undefined;

  stream(bytesMax = 1_000): FlushStream {
    const service = createFlushService({ forward: (request) => this.#take(request), write: undefined });
    const transport = createRouterTransport(({ service: serve }) => {
      serve(FlushService, {
        carry: (requests, context) => {
          this.streams++;
          return service.carry(requests, context);
        },
      });
    });
    return new FlushStream(createClient(FlushService, transport), bytesMax);
  }

  answer(hops: number, error?: Error): void {
    this.#answers.get(hops)!(error);
  }

  /** Resolves when `count` flushes have arrived. */
  async came(count: number): Promise<void> {
    while (this.taken.length < count) {
      await new Promise<void>((resolve) => {
        this.#awaited = resolve;
      });
    }
  }

  async #take({ hops }: ForwardRequest) {
    this.taken.push(hops);
    this.#awaited?.();
    await new Promise<void>((resolve, reject) => {
      this.#answers.set(hops, (error) => (error === undefined ? resolve() : reject(error)));
    });
    return { ringEpoch: BigInt(hops) };
  }
}

const flush = (hops: number) => ({ case: "forward", value: { nodeId: "a", hops } }) as const;
const patientMs = 20_000;

it("carries flushes on one stream, which are answered in any order", async () => {
  const peer = new Held();
  const stream = peer.stream();
  const sent = [1, 2, 3].map((hops) => stream.send(flush(hops), 10, patientMs));
  await peer.came(3);
  const answered: number[] = [];
  for (const [i, each] of sent.entries()) void each.then(() => answered.push(i + 1));
  for (const hops of [3, 1, 2]) {
    peer.answer(hops);
    expect(await sent[hops - 1]).toMatchObject({ case: "forwarded", value: { ringEpoch: BigInt(hops) } });
  }
  expect([answered, peer.taken, peer.streams, stream.bytesUnderWay]).toEqual([[3, 1, 2], [1, 2, 3], 1, 0]);
  stream.close();
});

it("refuses what is beyond the bytes that may be under way, and sends nothing of it", async () => {
  const peer = new Held();
  const stream = peer.stream(100);
  const large = stream.send(flush(1), 500, patientMs);
  await expect(stream.send(flush(2), 1, patientMs)).rejects.toMatchObject({ code: Code.ResourceExhausted });
  await peer.came(1);
  peer.answer(1);
  await large;
  const next = stream.send(flush(3), 1, patientMs);
  await peer.came(2);
  peer.answer(3);
  await next;
  expect(peer.taken).toEqual([1, 3]);
  stream.close();
});

it("counts a flush as under way until it is answered, also after its time-out", async () => {
  const peer = new Held();
  const stream = peer.stream(100);
  await expect(stream.send(flush(1), 100, 1)).rejects.toMatchObject({ code: Code.DeadlineExceeded });
  await expect(stream.send(flush(2), 1, 1)).rejects.toMatchObject({ code: Code.ResourceExhausted });
  await peer.came(1);
  peer.answer(1);
  await expect.poll(() => stream.bytesUnderWay).toBe(0);
  stream.close();
});

it("reports why a flush was refused, and continues with the others", async () => {
  const peer = new Held();
  const stream = peer.stream();
  const [first, second] = [1, 2].map((hops) => stream.send(flush(hops), 10, patientMs));
  await peer.came(2);
  peer.answer(1, new Error("the disk is full"));
  expect(await first).toEqual({ case: "failed", value: expect.stringContaining("disk is full") });
  peer.answer(2);
  expect(await second).toMatchObject({ case: "forwarded" });
  const copies = await stream.send({ case: "write", value: {} }, 10, patientMs);
  expect(copies).toMatchObject({ case: "failed" });
  stream.close();
});

it("fails what is under way when the stream breaks, and opens another with the next flush", async () => {
  let breakIt: ((error: Error) => void) | undefined;
  let streams = 0;
  const transport = createRouterTransport(({ service }) => {
    service(FlushService, {
      async *carry(requests) {
        if (++streams === 1) {
          await new Promise((_, reject) => {
            breakIt = reject;
          });
        }
        for await (const { sequence } of requests) yield { sequence };
      },
    });
  });
  const stream = new FlushStream(createClient(FlushService, transport), 100);
  const lost = stream.send(flush(1), 100, patientMs);
  await expect.poll(() => breakIt !== undefined).toBe(true);
  breakIt!(new Error("cut"));
  await expect(lost).rejects.toThrow();
  expect(stream.bytesUnderWay).toBe(0);
  expect(await stream.send(flush(2), 100, patientMs)).toMatchObject({ case: undefined });
  expect(streams).toBe(2);
  stream.close();
});
