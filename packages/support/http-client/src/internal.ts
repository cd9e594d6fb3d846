/** The connection policy of the client, for mon's packages that speak other protocols. */
export { dial } from "./dial.ts";
export { queryNameServers } from "./dns/name-servers.ts";
export { resolvConfReader, searchNames } from "./dns/resolv-conf.ts";
export { handshakeOptions } from "./tls/handshake.ts";
