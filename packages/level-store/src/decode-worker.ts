/** A thread in which blocks are decoded, so that the thread that serves is never held up. It has no files open. */
import { parentPort, workerData } from "node:worker_threads";
import { BatchDecoding } from "./chunks/batch-decoding.ts";
import { type DecodingStep, decodeBlock, KnownSeries } from "./chunks/block-decoding.ts";
import type { DecodeAnswer, DecodeRequest } from "./chunks/decode-messages.ts";
import { takePlace } from "./worker-thread.ts";

if (parentPort === null) throw new Error("this file runs only in a worker thread");
const port = parentPort;
takePlace(workerData);

/** A block that is being decoded. */
interface Decoding {
  readonly read: number;
  readonly steps: Generator<DecodingStep, void, Int32Array | undefined>;
}

const reads = new Map<number, KnownSeries>();
const selections = new Map<number, BatchDecoding>();
const decodings = new Map<number, Decoding>();

port.on("message", (message: DecodeRequest) => {
  switch (message.kind) {
    case "batch": {
      const { request, read, selection, batch } = message;
      attempt(request, () => {
        const decoding = selections.get(read) ?? new BatchDecoding(selection);
        selections.set(read, decoding);
        const decoded = decoding.decode(batch);
        const answer: DecodeAnswer = { kind: "batch", request, batch: decoded };
        port.postMessage(answer, [decoded.numbers.buffer]);
      });
      return;
    }
    case "block": {
      const { request, read, block } = message;
      const known = reads.get(read) ?? new KnownSeries();
      reads.set(read, known);
      decodings.set(request, { read, steps: decodeBlock(block, known) });
      advance(request, undefined);
      return;
    }
    case "numbers":
      advance(message.request, message.numbers);
      return;
    case "next":
      advance(message.request, undefined);
      return;
    case "forget":
      reads.delete(message.read);
      selections.delete(message.read);
      for (const [request, { read }] of decodings) if (read === message.read) decodings.delete(request);
      return;
    default:
      message satisfies never;
  }
});

function advance(request: number, numbers: Int32Array | undefined): void {
  attempt(request, () => {
    const step = decodings.get(request)?.steps.next(numbers);
    if (step === undefined || step.done === true) throw new Error("no block is being decoded");
    send(request, step.value);
  });
}

/** Does work for a request, which fails when the work does. */
function attempt(request: number, work: () => void): void {
  try {
    work();
  } catch (error) {
    decodings.delete(request);
    const reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
    port.postMessage({ kind: "failed", request, reason } satisfies DecodeAnswer);
  }
}

function send(request: number, step: DecodingStep): void {
  if (step.kind === "unknown") {
    port.postMessage({ ...step, request } satisfies DecodeAnswer);
    return;
  }
  if (step.stretch.isLast) decodings.delete(request);
  port.postMessage({ ...step, request } satisfies DecodeAnswer, [step.stretch.columns]);
}
