import ConsistentHash from "consistent-hash";
import KetamaRing from "hashring";
import NodeHashRing from "node-hashring";

/** The common interface of the benchmarked rings. */
export interface Subject {
  readonly name: string;

  /**
   * Looks up `keys[from]` to `keys[to - 1]`. Each subject has its own loop, so that the call site stays monomorphic.
   *
   * @returns the total length of the owner ids that were found
   */
  lookUp(keys: readonly string[], from: number, to: number): number;

  add(node: string): void;
  remove(node: string): void;
}

/** A ring of another package. */
export interface Peer extends Subject {
  /** Returns the points in ascending order with their owners, and the size of the key space. */
  points(): { space: number; points: { position: number; owner: string }[] };
}

/** Points per node, to match the default of @mon/hashring. */
const POINTS = 150;

/** npm `consistent-hash` picks random positions from 0 to 100,002, so each process gets a different ring. */
export function createConsistentHash(nodes: readonly string[]): Peer {
  const ring = new ConsistentHash();
  for (const node of nodes) ring.add(node, POINTS);
  return {
    name: "consistent-hash",
    lookUp: (keys, from, to) => {
      let lengths = 0;
      for (let i = from; i < to; i++) lengths += ring.get(keys[i]!)!.length;
      return lengths;
    },
    add: (node) => ring.add(node, POINTS),
    remove: (node) => ring.remove(node),
    points: () => {
      const points = nodes.flatMap((owner) => ring.getPoints(owner).map((position) => ({ position, owner })));
      return { space: 100_003, points: points.sort((a, b) => a.position - b.position) };
    },
  };
}

/** npm `node-hashring` uses MurmurHash3. A node owns the arc after its point, which does not affect the balance. */
export function createNodeHashring(nodes: readonly string[]): Peer {
  const ring = new NodeHashRing([...nodes], POINTS);
  return {
    name: "node-hashring",
    lookUp: (keys, from, to) => {
      let lengths = 0;
      // It returns undefined for some keys once two of its positions collide.
      for (let i = from; i < to; i++) lengths += ring.findNode(keys[i]!)?.length ?? 0;
      return lengths;
    },
    add: (node) => ring.addNode(node),
    remove: (node) => ring.removeNode(node),
    points: () => {
      // Its arcs start at their point. Mirroring makes them end there, like those of the other rings. When positions
      // collide, it leaves undefined entries at the end of its array.
      const mirrored = ring.ring
        .filter((position) => position !== undefined)
        .map((position) => ({ position: 2 ** 32 - 1 - position, owner: ring.vnodeToNodeMap[position]! }));
      return { space: 2 ** 32, points: mirrored.reverse() };
    },
  };
}

/** npm `hashring` is ketama on MD5, with four points per digest and a cache of 5,000 keys. */
export function createKetama(nodes: readonly string[]): Peer {
  const ring = new KetamaRing([...nodes], "md5", { "vnode count": Math.ceil(POINTS / 4) });
  return {
    name: "hashring",
    lookUp: (keys, from, to) => {
      let lengths = 0;
      for (let i = from; i < to; i++) lengths += ring.get(keys[i]!).length;
      return lengths;
    },
    add: (node) => ring.add(node),
    remove: (node) => ring.remove(node),
    points: () => ({
      space: 2 ** 32,
      points: ring.ring.map(({ value, server }) => ({ position: value, owner: server })),
    }),
  };
}
