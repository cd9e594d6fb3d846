import { once } from "node:events";
import type { ConnectionOptions } from "node:tls";
import { alertUrl, notificationText } from "@mon/alerts";
import { RefusalError, type SendMessage } from "@mon/alerts/internal/receivers";
import type { AlertsConfig } from "@mon/config";
import { readPem } from "@mon/runtime";
import { redact } from "./redaction.ts";

type EmailConfig = AlertsConfig["email"];

/** The members of nodemailer's errors that are used here. */
interface SmtpError {
  readonly message: string;
  readonly command?: string | undefined;
  readonly response?: string | undefined;
  readonly responseCode?: number | undefined;
  readonly recipient?: string | undefined;
}

const timeoutMs = 15_000;
const answerLengthMax = 1_000;

/** Sends messages by SMTP. A password is sent only over TLS, unless `allowCleartextPassword` is set. */
export function createEmail(config: EmailConfig, server: string, externalUrl: string): SendMessage {
  const { from, to } = config;
  /** Sends to `recipients`, or to all of `to` if undefined. `earlier` holds the permanent rejections of previous attempts. */
  const sendTo =
    (recipients: string[] | undefined, earlier: readonly SmtpError[]): SendMessage =>
    async (notification, signal) => {
      const { createTransport } = await import("nodemailer");
      const { title, lines } = notificationText(notification);
      const linked = (line: string, i: number): string =>
        `${line}\n${alertUrl(externalUrl, notification.alerts[i]!)}`;
      const text = externalUrl === "" ? lines.join("\n") : lines.map(linked).join("\n\n");
      const envelope = recipients && { envelope: { from, to: recipients } };
      const transport = createTransport(transportOptions(config, server));
      const sent = new AbortController();
      try {
        signal.throwIfAborted();
        const { response, rejectedErrors = [] } = await Promise.race([
          transport.sendMail({ from, to, subject: title, text, ...envelope }),
          // A broker that stops does not wait for a mail server.
          once(signal, "abort", { signal: sent.signal }).then(() => Promise.reject(signal.reason)),
        ]);
        const rejected: readonly SmtpError[] = [...earlier, ...rejectedErrors];
        const deferred = rejected.filter(isTemporary).flatMap(({ recipient }) => recipient ?? []);
        const reasons = rejected.map((error) => `${error.recipient} was rejected: ${error.response}`);
        return {
          answer: shown([...reasons, response].join("; "), config),
          partial: rejected.length > 0,
          retry:
            deferred.length === 0
              ? undefined
              : sendTo(
                  deferred,
                  rejected.filter((error) => !isTemporary(error)),
                ),
        };
      } catch (error) {
        if (!(error instanceof Error)) throw error;
        throw new RefusalError(shown(`${error.message}${adviceFor(error, config)}`, config));
      } finally {
        sent.abort();
        transport.close();
      }
    };
  return sendTo(undefined, []);
}

function transportOptions(config: EmailConfig, server: string) {
  const { username, password = "", tls } = config;
  const { protocol, hostname, port } = new URL(server);
  const isSecure = protocol === "smtps:";
  return {
    host: hostname.replace(/^\[|\]$/g, ""),
    port: Number(port) || (isSecure ? 465 : 587),
    secure: isSecure,
    // It takes precedence over `ignoreTLS`.
    requireTLS: tls?.startTls === "required" || protectsPassword(config),
    ignoreTLS: tls?.startTls === "off",
    tls: tlsOptions(config),
    ...(username !== undefined && { auth: { user: username, pass: password } }),
    connectionTimeout: timeoutMs,
    greetingTimeout: timeoutMs,
    socketTimeout: timeoutMs,
  };
}

/** Reads the files each time, so that a renewed certificate is used without a reload. */
function tlsOptions({ tls }: EmailConfig): ConnectionOptions {
  const { caFile, certFile, keyFile, serverName, insecureSkipVerify = false } = tls ?? {};
  return {
    rejectUnauthorized: !insecureSkipVerify,
    ...(serverName !== undefined && { servername: serverName }),
    ...(caFile !== undefined && { ca: readPem("alerts.email.tls.caFile", caFile) }),
    ...(certFile !== undefined && { cert: readPem("alerts.email.tls.certFile", certFile) }),
    ...(keyFile !== undefined && { key: readPem("alerts.email.tls.keyFile", keyFile) }),
  };
}

function protectsPassword({ password, allowCleartextPassword = false }: EmailConfig): boolean {
  return password !== undefined && !allowCleartextPassword;
}

function isTemporary({ responseCode = 500 }: SmtpError): boolean {
  return responseCode < 500;
}

/** Names the key that solves a problem with TLS; empty for other errors. */
function adviceFor({ message, command, responseCode }: SmtpError, config: EmailConfig): string {
  if (/altnames|cert's/.test(message))
    return "; set alerts.email.tls.serverName to a name in the certificate";
  if (/self.signed|unable to (verify|get)/.test(message))
    return "; set alerts.email.tls.caFile to the server's certificate or its authority";
  if (/wrong version number/.test(message))
    return "; this port does not start with TLS: use smtp:// in alerts.email.server";
  if (command !== "STARTTLS" || responseCode === undefined) return "";
  return config.tls?.startTls !== "required" && protectsPassword(config)
    ? "; the password was not sent without TLS: use smtps://, or set alerts.email.allowCleartextPassword"
    : "; see alerts.email.tls.startTls";
}

/** Redacts and shortens a server response. A server may echo a rejected command, including the password in base64. */
function shown(text: string, { username, password }: EmailConfig): string {
  const base64 = (plain: string): string => Buffer.from(plain).toString("base64");
  const secrets =
    password === undefined ? [] : [password, base64(password), base64(`\0${username}\0${password}`)];
  return redact(text, secrets).replace(/\s+/g, " ").slice(0, answerLengthMax);
}
