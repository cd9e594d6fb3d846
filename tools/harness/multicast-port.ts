import { createSocket } from "node:dgram";
import { once } from "node:events";

/** A UDP port to which no other process sends beacons. */
export async function multicastPort(): Promise<number> {
  const socket = createSocket("udp4").bind(0);
  await once(socket, "listening");
  const { port } = socket.address();
  socket.close();
  return port;
}
