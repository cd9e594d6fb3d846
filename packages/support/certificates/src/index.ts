/**
 * A small certificate authority: X.509 certificates on P-256 for servers and clients.
 *
 * Node signs bytes and parses certificates, but cannot create them. This package writes the few fields that TLS needs, and lets
 * Node sign them. It never parses untrusted input: public keys and certificates go through Node first.
 */

export { Authority } from "./authority.ts";
export { createKeyPair, provePossession, provesPossession } from "./key-pair.ts";
