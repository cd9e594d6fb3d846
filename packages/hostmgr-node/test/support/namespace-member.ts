/** Sends and receives beacons for its parent process from another network namespace, and exits with the parent. */
import { BeaconReader, beaconKeyOf } from "@mon/hostmgr/hosts";
import { MulticastSocket } from "../../src/index.ts";

/** The events for the parent: the process has started, its socket is open, or it has received a packet. */
export type MemberEvent =
  | { readonly is: "there" }
  | { readonly is: "open"; readonly interfaces: readonly string[] }
  | { readonly is: "heard"; readonly from: string; readonly fate: string };

const tell = (event: MemberEvent): void => void process.send!(event);
const reader = new BeaconReader(beaconKeyOf(process.argv[2]!));
const socket = new MulticastSocket({
  onPacket(bytes, from) {
    const reading = reader.read(bytes, Date.now());
    tell({ is: "heard", from, fate: reading.is === "beacon" ? reading.beacon.id : reading.fault });
  },
  onFault(error) {
    throw error;
  },
});
/** Each message is a packet to send, in base64. An empty message opens the socket. */
process.on("message", async (bytes: string) => {
  if (bytes !== "") {
    socket.send(Buffer.from(bytes, "base64"));
    return;
  }
  await socket.start();
  tell({ is: "open", interfaces: socket.interfaces });
});
tell({ is: "there" });
