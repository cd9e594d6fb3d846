import type { CallOptions, Client } from "@connectrpc/connect";
import { type HostScan, ScanState } from "@mon/proto";
import type { ScanPeerService } from "@mon/proto/internal";
import { callPeers, type Peers } from "@mon/rpc";
import { scanMessage } from "./scan-message.ts";
import { type ScanRequest, scanOf, targetOf } from "./scan-target.ts";
import type { Scans } from "./scans.ts";

/** Dependencies of {@link SharedScans}. */
export interface SharedScansDeps extends Peers<Client<typeof ScanPeerService>> {
  readonly own: Scans;
  /** The broker that owns a key on the ring. */
  readonly ownerOf: (name: string) => string;
}

/** Maximum number of finished scans that are listed. */
const finishedMax = 20;
const callOptions: CallOptions = { timeoutMs: 5_000 };
/** This timeout is shorter because starting a scan waits for the scan lists of all brokers. */
const listCall = { timeoutMs: 2_000 } as const;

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
   * @throws {RangeError | HostRequestError} as {@link begin} does
   * @throws {ConnectError} the error of that broker, or UNAVAILABLE if it does not respond
   */
  async start(request: ScanRequest): Promise<HostScan> {
    const { nodeId, peerOf } = this.#deps;
    if (this.isOwn) return await this.begin(request);
    const { ranges, excludes, port, probesPerSecond, allowLarge } = request;
    const scan = { ranges: [...ranges], excludes: [...excludes], port, probesPerSecond, allowLarge };
    return (await peerOf(this.#owner).beginScan({ nodeId, scan }, callOptions)).scan!;
  }

  /**
   * Starts a scan, or returns the running scan of the same ranges. It also asks the other brokers, because a previous owner may
   * still be scanning. A broker that does not respond counts as idle.
   *
   * @throws {RangeError | HostRequestError} as {@link Scans.start} does, or with the code `taken` if another scan overlaps this
   *   one
   */
  async begin(request: ScanRequest): Promise<HostScan> {
    const { nodeId, own } = this.#deps;
    const target = targetOf(request);
    // This broker's scans are listed last, so that no `await` comes between listing them and starting the new one.
    const scans = [...(await this.#theirs()), ...this.#ours()];
    const running = scans.filter(({ state }) => state === ScanState.SCANNING);
    return scanOf(target, running) ?? scanMessage(own.start(request), nodeId);
  }

  /** Running scans and the last 20 finished ones of all brokers that answer, the newest first. */
  async list(): Promise<HostScan[]> {
    const all = [...(await this.#theirs()), ...this.#ours()];
    all.sort((a, b) => Number(b.startedAtMs - a.startedAtMs));
    let finished = 0;
    return all.filter(({ state }) => state === ScanState.SCANNING || ++finished <= finishedMax);
  }

  /**
   * @throws {HostRequestError} with the code `unknown` if the scan is not running
   * @throws {ConnectError} as {@link start} does
   */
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
    const { responses } = await callPeers(this.#deps, listCall, (peer, { nodeId, options }) =>
      peer.tellScans({ nodeId }, options),
    );
    return responses.flatMap(({ scans }) => scans);
  }
}
