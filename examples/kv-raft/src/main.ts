/** Runs one member until Ctrl-C. The README shows the options. */
import { parseArgs } from "node:util";
import { Member } from "./member.ts";

const { values } = parseArgs({
  options: {
    id: { type: "string", default: "" },
    peers: { type: "string", default: "" },
    bootstrap: { type: "boolean", default: false },
  },
});
const { id } = values;
const peers = new Map(
  values.peers.split(",").map((peer) => {
    const [name = "", port = ""] = peer.split("=");
    return [name, `http://127.0.0.1:${port}`];
  }),
);
const url = peers.get(id);
if (id === "" || url === undefined) {
  console.error("usage: node src/main.ts --id a --peers a=7001,b=7002,c=7003 [--bootstrap]");
  process.exit(64);
}

const bootstrap = values.bootstrap ? [...peers.keys()] : undefined;
const member = new Member({ id, directory: `data/${id}`, peers, bootstrap });
await member.listen(Number(new URL(url).port));
await member.start();
console.log(`${id} serves ${url}`);
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void member.stop());
