import { createSocket } from "node:dgram";
import { once } from "node:events";
import { onTestFinished } from "vitest";

type DnsRecord = readonly [type: number, bytes: number[]];

/** The records of each name. Other names do not exist. A record without bytes makes the server ignore queries for its type. */
export type Zone = Map<string, readonly DnsRecord[] | "SERVFAIL">;

const types = { A: 1, NS: 2, MX: 15, AAAA: 28, SRV: 33 };
const uint16 = (value: number): number[] => [value >> 8, value & 0xff];
const encodeName = (name: string): number[] => [
  ...name.split(".").flatMap((label) => [label.length, ...Buffer.from(label)]),
  0,
];

/** Returns a zone with each type of record. */
export function sampleZone(): Zone {
  const srv = (host: string, port: number): DnsRecord => [
    types.SRV,
    [0, 0, 0, 0, ...uint16(port), ...encodeName(host)],
  ];
  return new Map<string, DnsRecord[]>([
    ["_web._tcp.mon.test", [srv("b.localhost", 9_101), srv("a.localhost", 9_100)]],
    [
      "silent.mon.test",
      [
        [types.A, []],
        [types.AAAA, []],
      ],
    ],
    [
      "filtered.mon.test",
      [
        [types.A, [127, 0, 0, 4]],
        [types.AAAA, []],
      ],
    ],
    ["db.mon.test", [[types.A, [127, 0, 0, 3]]]],
    [
      "web.mon.test",
      [
        [types.A, [127, 0, 0, 1]],
        [types.A, [127, 0, 0, 2]],
        [types.AAAA, [...Buffer.alloc(15), 1]],
        [types.MX, [0, 10, ...encodeName("mail.localhost")]],
        [types.NS, encodeName("ns.localhost")],
      ],
    ],
  ]);
}

/** Serves a zone over UDP until the test ends. @returns the port */
export async function serveDns(zone: Zone, address = "127.0.0.1", port = 0): Promise<number> {
  const socket = createSocket("udp4", (query, peer) => {
    const labels: string[] = [];
    let end = 12;
    for (; query[end] !== 0; end += query[end]! + 1)
      labels.push(query.toString("ascii", end + 1, end + 1 + query[end]!));
    const records = zone.get(labels.join(".").toLowerCase());
    const code = records === "SERVFAIL" ? 2 : records === undefined ? 3 : 0;
    const answers =
      typeof records === "object" ? records.filter(([type]) => type === query.readUInt16BE(end + 1)) : [];
    if (answers.some(([, bytes]) => bytes.length === 0)) return;
    const header = [...query.subarray(0, 2), 0x85, 0x80 | code, ...[1, answers.length, 0, 0].flatMap(uint16)];
    // Each answer refers to the name of the question, and has the class IN and a TTL of an hour.
    const body = answers.flatMap(([type, bytes]) => [
      ...[0xc00c, type, 1, 0, 3_600, bytes.length].flatMap(uint16),
      ...bytes,
    ]);
    socket.send(Buffer.from([...header, ...query.subarray(12, end + 5), ...body]), peer.port, peer.address);
  });
  await once(socket.bind(port, address), "listening");
  onTestFinished(() => void socket.close());
  return socket.address().port;
}
