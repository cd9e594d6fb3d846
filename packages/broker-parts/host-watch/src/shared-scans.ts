import type { CallOptions, Client } from "@connectrpc/connect";
import { type HostScan, type ScanPeerService, ScanState } from "@mon/proto";
import { scanMessage } from "./scan-message.ts";
import { type ScanRequest, scanOf, targetOf } from "./scan-target.ts";
import type { Scans } from "./scans.ts";

/** What it works with. */
export interface SharedScansDeps {
  readonly nodeId: string;
  readonly own: Scans;
  /** The broker that owns a key on the ring. */
  readonly ownerOf: (name: string) => string;
  /** The other brokers, by id. */
  readonly others: () => readonly string[];
  /** @throws {ConnectError} UNAVAILABLE for one that does not answer */
  readonly peerOf: (nodeId: string) => Client<typeof ScanPeerService>;
}

/** Finished scans that are listed. */
const overMax = 20;
const callOptions: CallOptions = { timeoutMs: 5_000 };
/** Shorter: the start of a scan waits for the lists of all brokers. */
const listOptions: CallOptions = { timeoutMs: 2_000 };

/**
 * The scans of the cluster. One broker runs all of them, the owner of a fixed key on the ring, so that no two scans have the same
 * addresses.
 */
export class SharedScans {
  readonly #deps: SharedScansDeps;

  constructor(deps: SharedScansDeps) {
    this.#deps = deps;
  }

  /** Whether this broker runs the scans. */
  get isOwn(): boolean {
    return this.#owner === this.#deps.nodeId;
  }

  /**
   * Calls {@link begin} on the broker that runs the scans.
   *
   * @throws {RangeError | HostRequestError} as {@link begin}; {ConnectError} from that broker, UNAVAILABLE when it does not
   *   answer
   */
  async start(request: ScanRequest): Promise<HostScan> {
    const { nodeId, peerOf } = this.#deps;
    if (this.isOwn) return await this.begin(request);
    const { ranges, excludes, port, probesPerSecond, allowLarge } = request;
    const scan = { ranges: [...ranges], excludes: [...excludes], port, probesPerSecond, allowLarge };
    return (await peerOf(this.#owner).beginScan({ nodeId, scan }, callOptions)).scan!;
  }

  /**
   * Starts a scan, or returns the running scan of the same ranges. It asks the other brokers, too, since one that ran the scans
   * before may not have finished. A broker that does not answer counts as idle.
   *
   * @throws {RangeError | HostRequestError} as {@link Scans.start}; {HostRequestError} taken, while another scan has some of the
   *   addresses
   */
  async begin(request: ScanRequest): Promise<HostScan> {
    const { nodeId, own } = this.#deps;
    const target = targetOf(request);
    // The own scans are listed last: no await may separate that from the start.
    const scans = [...(await this.#theirs()), ...this.#ours()];
    const running = scans.filter(({ state }) => state === ScanState.SCANNING);
    return scanOf(target, running) ?? scanMessage(own.start(request), nodeId);
  }

  /** Running scans and the last 20 finished ones of all brokers that answer, the newest first. */
  async list(): Promise<HostScan[]> {
    const all = [...(await this.#theirs()), ...this.#ours()];
    all.sort((a, b) => Number(b.startedAtMs - a.startedAtMs));
    let over = 0;
    return all.filter(({ state }) => state === ScanState.SCANNING || ++over <= overMax);
  }

  /** @throws {HostRequestError} unknown, when it is not running; {ConnectError} as {@link start} */
  async cancel(scanId: string): Promise<void> {
    const { nodeId, own, others, peerOf } = this.#deps;
    const brokerId = scanId.slice(0, scanId.indexOf("/"));
    if (others().includes(brokerId)) await peerOf(brokerId).endScan({ nodeId, scanId }, callOptions);
    else await own.cancel(scanId);
  }

  get #owner(): string {
    return this.#deps.ownerOf("scans");
  }

  #ours(): HostScan[] {
    const { nodeId, own } = this.#deps;
    return own.list().map((report) => scanMessage(report, nodeId));
  }

  async #theirs(): Promise<HostScan[]> {
    const { nodeId, others, peerOf } = this.#deps;
    const answers = await Promise.allSettled(
      others().map(async (other) => (await peerOf(other).tellScans({ nodeId }, listOptions)).scans),
    );
    return answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : []));
  }
}
