import dns from "node:dns/promises";
import { syncBuiltinESMExports } from "node:module";

/** Preloaded into a broker: `rebinding.test` resolves to 127.9.0.1 the first time, and to 127.0.0.1 from then on. */
const lookup = dns.lookup;
let lookups = 0;
dns.lookup = (async (name: string, options: object) => {
  if (name !== "rebinding.test") return await lookup(name, options);
  return [{ address: lookups++ === 0 ? "127.9.0.1" : "127.0.0.1", family: 4 }];
}) as typeof lookup;
syncBuiltinESMExports();
