/** The integrations that deliver notifications, for mon's own packages. Callers supply the I/O. */

export { chatServices, createChat } from "../receivers/chat/chat.ts";
export { refusesContent } from "../receivers/http-post.ts";
export {
  type GroupNotification,
  type Integration,
  type RateLimit,
  RefusalError,
  type SendMessage,
  type SendResult,
} from "../receivers/integration.ts";
export { createWebhook } from "../receivers/integrations/webhook.ts";
export { deliverMail, type TlsAdvice } from "../receivers/mail-delivery.ts";
export { NotificationTemplates } from "../receivers/notification-templates.ts";
export { type ReceiversConfig, readReceivers, undefinedTemplates } from "../receivers/read-receivers.ts";
export { redact } from "../receivers/redaction.ts";
export type {
  HttpCredentials,
  HttpRequest,
  HttpResponse,
  IntegrationDeps,
  Mail,
  MailResult,
  SmtpError,
  SmtpServer,
  Transport,
} from "../receivers/transport.ts";
