/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { decodedBody, readBody } from "./body.ts";
export { HttpClient } from "./client.ts";
export { dial } from "./dial.ts";
export { queryNameServers } from "./dns/name-servers.ts";
export { resolvConfReader, searchNames } from "./dns/resolv-conf.ts";
export { failureText, isSecretParameter, redactedText, redactedUrl } from "./messages.ts";
export { secretText, tlsOptionsOf } from "./secrets.ts";
export { handshakeOptions } from "./tls/handshake.ts";
