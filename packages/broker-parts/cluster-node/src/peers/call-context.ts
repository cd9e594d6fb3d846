import type { X509Certificate } from "node:crypto";
import { type ContextKey, createContextKey } from "@connectrpc/connect";

/** The certificate that the caller presented, or undefined without TLS. */
export const certificateKey: ContextKey<X509Certificate | undefined> = createContextKey<
  X509Certificate | undefined
>(undefined, { description: "the certificate of the calling broker" });

/** The caller's address, without port. */
export const addressKey: ContextKey<string> = createContextKey("", {
  description: "the address of the calling broker",
});
