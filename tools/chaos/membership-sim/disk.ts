import { MemoryStableStore } from "@mon/raft";
import { LogImage } from "@mon/raft/internal";

/** A data directory. */
export class Disk {
  readonly log = new LogImage();
  readonly stable = new MemoryStableStore();
  /** The hosts whose reports it has. */
  readonly hosts = new Set<string>();
  readonly incarnation: string;
  hasJoined = false;

  constructor(incarnation: string) {
    this.incarnation = incarnation;
  }
}
