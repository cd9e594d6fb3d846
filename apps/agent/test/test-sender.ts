import { once } from "node:events";
import { createClient, type MonClient } from "@mon/client";
import { reportBytes } from "@mon/client/internal";
import { pino } from "pino";
import { until } from "../../../tools/harness/until.ts";
import { VirtualClock } from "../../../tools/harness/virtual-clock.ts";
import { BufferedSender } from "../src/buffer/buffered-sender.ts";

/** A real client with a disk buffer. It has no broker until {@link connect}, and the buffer's timers are virtual. */
export class TestSender implements AsyncDisposable {
  readonly client: MonClient;
  readonly buffer: BufferedSender;
  readonly clock: VirtualClock = new VirtualClock();
  log = "";

  private constructor(directory: string, broker: string, bytesMax: number) {
    this.client = createClient({ brokers: [broker], stopTimeoutMs: 0 });
    const write = (line: string): void => {
      this.log += line;
    };
    this.buffer = new BufferedSender(
      { directory, bytesMax },
      { client: this.client, clock: this.clock, log: pino({}, { write }) },
    );
  }

  static async start(directory: string, broker: string, bytesMax: number = 2 ** 30): Promise<TestSender> {
    const sender = new TestSender(directory, broker, bytesMax);
    await sender.buffer.start();
    return sender;
  }

  /** Returns the value of the metric `mon_agent_<name>`. */
  metric(name: string): number {
    return this.buffer.samples.find((sample) => sample.name === `mon_agent_${name}`)!.value;
  }

  /** Sends a report with one sample. */
  send(value: number, padding = ""): void {
    this.buffer.send(
      reportBytes({ hostId: "web-1", samples: [{ name: "a", value, labels: { padding } }] }, Date.now()),
    );
  }

  async connect(): Promise<void> {
    this.client.start();
    await once(this.client, "connected");
  }

  /** Waits until the disk buffer has a file. */
  written(): Promise<void> {
    return until("a file in the buffer", () => this.metric("buffer_bytes") > 0);
  }

  /** Waits until both the disk buffer and the client are empty. */
  async drained(): Promise<void> {
    const leftBytes = (): number => this.metric("buffer_bytes") + this.client.bufferedBytes;
    // The time limit applies to progress, because a large buffer takes as long as the machine needs.
    for (let bytes = leftBytes(); bytes > 0; ) {
      const before = bytes;
      await until(
        "a smaller buffer",
        () => {
          bytes = leftBytes();
          return bytes < before;
        },
        240_000,
      );
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.buffer.stop();
  }
}
