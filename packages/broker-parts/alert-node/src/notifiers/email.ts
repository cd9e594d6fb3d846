import {
  alertUrl,
  deliverMail,
  type IntegrationDeps,
  notificationText,
  type SendMessage,
  type SmtpServer,
  type TlsAdvice,
} from "@mon/alerts/internal";
import type { AlertsConfig } from "@mon/config";
import type { Secret } from "@mon/config-file/internal";
import { readPem } from "@mon/runtime";

type EmailConfig = AlertsConfig["email"];

/** Sends the plain text messages of `alerts.email`. A password is sent only over TLS, unless `allowCleartextPassword` is set. */
export function createEmail(
  config: EmailConfig,
  url: string,
  { transport, externalUrl }: IntegrationDeps,
): SendMessage {
  const envelope = { from: config.from, to: config.to };
  return async (notification, signal) => {
    const { title, lines } = notificationText(notification);
    const linked = (line: string, i: number): string =>
      `${line}\n${alertUrl(externalUrl, notification.alerts[i]!)}`;
    const text = externalUrl === "" ? lines.join("\n") : lines.map(linked).join("\n\n");
    const mail = { ...envelope, envelope, subject: title, text };
    return await deliverMail(
      { transport, server: serverOf(config, url), mail, advice: adviceOf(config) },
      signal,
    );
  };
}

/** Reads the files each time, so that a renewed certificate is used without a reload. */
function serverOf(config: EmailConfig, url: string): SmtpServer {
  const { username, password = "", tls } = config;
  const { protocol, hostname, port } = new URL(url);
  const isSecure = protocol === "smtps:";
  const pem = (key: "caFile" | "certFile" | "keyFile"): Secret | undefined =>
    tls?.[key] === undefined ? undefined : { text: String(readPem(`alerts.email.tls.${key}`, tls[key])) };
  return {
    host: hostname.replace(/^\[|\]$/g, ""),
    port: Number(port) || (isSecure ? 465 : 587),
    encryption: isSecure ? "implicit" : protectsPassword(config) ? "required" : (tls?.startTls ?? "auto"),
    tls: {
      ca: pem("caFile"),
      cert: pem("certFile"),
      key: pem("keyFile"),
      serverName: tls?.serverName,
      skipsVerification: tls?.insecureSkipVerify,
    },
    login: username === undefined ? undefined : { username, password },
  };
}

function protectsPassword({ password, allowCleartextPassword = false }: EmailConfig): boolean {
  return password !== undefined && !allowCleartextPassword;
}

function adviceOf(config: EmailConfig): TlsAdvice {
  return {
    wrongName: "set alerts.email.tls.serverName to a name in the certificate",
    unknownAuthority: "set alerts.email.tls.caFile to the server's certificate or its authority",
    noImplicitTls: "this port does not start with TLS: use smtp:// in alerts.email.server",
    noStartTls:
      config.tls?.startTls !== "required" && protectsPassword(config)
        ? "the password was not sent without TLS: use smtps://, or set alerts.email.allowCleartextPassword"
        : "see alerts.email.tls.startTls",
  };
}
