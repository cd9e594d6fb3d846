import type { HttpClientConfig, Secret, TlsConfig } from "@mon/config-file/internal";

/** The I/O of integrations. */
export interface Transport {
  /** @throws when there is no complete response */
  request(request: HttpRequest, signal: AbortSignal): Promise<HttpResponse>;
  /** @throws an {@link SmtpError} when no recipient was accepted */
  sendMail(server: SmtpServer, mail: Mail, signal: AbortSignal): Promise<MailResult>;
  /** Returns the value of a secret. A file is read on each call, so that it can be rotated. */
  readSecret(secret: Secret): Promise<string>;
  readText(file: string): Promise<string>;
  /** Milliseconds since the Unix epoch. */
  now(): number;
}

/** What every integration needs. */
export interface IntegrationDeps {
  readonly transport: Transport;
  /** The URL at which users reach the console; empty to omit links. */
  readonly externalUrl: string;
}

/** The credentials of a receiver in mon's own configuration. */
export interface HttpCredentials {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly bearerToken?: string | undefined;
}

/** A request to a receiver. */
export interface HttpRequest {
  readonly method: "DELETE" | "GET" | "POST" | "PUT";
  readonly url: URL;
  /** A JSON document, unless `headers` has another content type. */
  readonly body?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** Without it, the request uses `credentials` and the proxy that the environment names, and follows no redirects. */
  readonly http?: HttpClientConfig | undefined;
  readonly credentials?: HttpCredentials | undefined;
  /** Strings to redact if the response repeats them, in addition to the credentials. */
  readonly secrets?: readonly (string | undefined)[];
  /** The limit for the whole request, from connecting to the end of the response. */
  readonly timeoutMs: number;
  /** A further limit for connecting and for sending the request. */
  readonly sendTimeoutMs?: number;
  /** Whether a response counts even if its body breaks off. Default: false. */
  readonly acceptsCutBody?: boolean;
  /** The rest of a longer response is not read. */
  readonly responseBytesMax: number;
}

/** The response to an {@link HttpRequest}. */
export interface HttpResponse {
  readonly status: number;
  /** Whether the status is 2xx. */
  readonly ok: boolean;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The body, up to the limit. It may contain secrets. */
  readonly text: string;
  /** The status and the start of the body on one line, without secrets. */
  readonly answer: string;
}

/** How to connect and log in to a mail server. */
export interface SmtpServer {
  readonly host: string;
  readonly port: number;
  /** `implicit` starts the connection with TLS. The other values say whether STARTTLS is used. */
  readonly encryption: "implicit" | "required" | "auto" | "off";
  readonly tls: TlsConfig;
  /** The client's name in `EHLO`. Default: the machine's. */
  readonly hello?: string | undefined;
  /** How long to wait for each response of the server. Default: 15 seconds. */
  readonly timeoutMs?: number;
  readonly login?:
    | { readonly username: string; readonly password: string; readonly method?: "CRAM-MD5" }
    | undefined;
}

/** An e-mail. Addresses are separated by commas, and may have display names. */
export interface Mail {
  readonly from: string | undefined;
  readonly to: string | undefined;
  /** The sender and the recipients for SMTP, which the headers need not show. */
  readonly envelope: { readonly from: string | undefined; readonly to: string | undefined };
  readonly subject: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly text: string;
  readonly html?: string;
}

/** The result of an e-mail that at least one recipient got. */
export interface MailResult {
  readonly response: string;
  readonly rejected: readonly SmtpError[];
}

/** A failure to send an e-mail, or the rejection of one recipient. */
export interface SmtpError {
  readonly message: string;
  readonly command?: string | undefined;
  readonly response?: string | undefined;
  readonly responseCode?: number | undefined;
  readonly recipient?: string | undefined;
}
