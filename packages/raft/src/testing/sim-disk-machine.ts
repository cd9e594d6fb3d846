import type { Entry, LogIndex } from "../entry.ts";
import type { FSM, FsmSnapshot } from "../fsm.ts";
import type { SeededRandom } from "./seeded-random.ts";
import type { SimDisk } from "./sim-disk.ts";

/** The durable state of a {@link SimDiskMachine}, which outlives its process. */
export interface SimMachineFile {
  /** The applied index in eight bytes, and a snapshot of the state machine at that index. */
  image: Uint8Array | undefined;
}

const indexBytes = 8;

/** Keeps a state machine on a simulated disk. Only some of its writes are synced, so a crash loses the last ones. */
export class SimDiskMachine implements FSM {
  readonly hash?: () => string;
  readonly #fsm: FSM;
  readonly #disk: SimDisk;
  readonly #file: SimMachineFile;
  readonly #random: SeededRandom;
  #index: LogIndex = 0;

  constructor(fsm: FSM, disk: SimDisk, file: SimMachineFile, random: SeededRandom) {
    this.#fsm = fsm;
    this.#disk = disk;
    this.#file = file;
    this.#random = random;
    if (fsm.hash !== undefined) this.hash = () => fsm.hash!();
  }

  async appliedIndex(): Promise<LogIndex> {
    const { image } = this.#file;
    if (image !== undefined) await this.#load(image);
    return this.#index;
  }

  async apply(entries: readonly Entry[]): Promise<readonly unknown[]> {
    await this.#disk.read(() => undefined);
    const results = await this.#fsm.apply(entries);
    this.#index = entries.at(-1)!.index;
    if (this.#random.chance(0.5)) this.#file.image = await this.#image();
    return results;
  }

  async snapshot(): Promise<FsmSnapshot> {
    const image = await this.#image();
    return { chunks: () => [image] };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#file.image = undefined;
    await this.#disk.read(() => undefined);
    const image = await joined([], chunks);
    await this.#load(image);
    this.#file.image = image;
  }

  async #image(): Promise<Uint8Array> {
    const index = Buffer.alloc(indexBytes);
    index.writeDoubleBE(this.#index);
    const snapshot = await this.#fsm.snapshot();
    const image = await joined([index], snapshot.chunks());
    snapshot.release?.();
    return image;
  }

  async #load(image: Uint8Array): Promise<void> {
    await this.#fsm.restore(
      (async function* () {
        yield image.subarray(indexBytes);
      })(),
    );
    this.#index = Buffer.from(image).readDoubleBE();
  }
}

async function joined(
  head: Uint8Array[],
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<Uint8Array> {
  for await (const chunk of chunks) head.push(chunk);
  return Buffer.concat(head);
}
