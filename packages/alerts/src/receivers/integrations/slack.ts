import type { Secret } from "@mon/config-file/internal";
import { readSecret } from "@mon/config-file/internal";
import { slack as service } from "../chat/slack.ts";
import type { ConfigEntry, IntegrationKind } from "../config-entry.ts";
import { readSecretUrl } from "../global-settings.ts";
import { type JsonResponse, resultOf } from "../http-post.ts";
import { RefusalError, type SendResult } from "../integration.ts";
import { slackMarkup } from "../markup.ts";
import type { Render } from "../notification-templates.ts";
import { withoutEmpty } from "../payload.ts";
import { truncate } from "../truncate.ts";
import { SlackMessages } from "./slack-messages.ts";

const lengthsMax = { title: 1_024, text: 40_000 };

/** Slack's incoming webhooks and `chat.postMessage`, with one attachment: https://docs.slack.dev/reference/methods/chat.postMessage */
export const slack: IntegrationKind = {
  sendResolved: false,
  rateLimits: service.rateLimits,
  read(entry) {
    const { section } = entry;
    const { url, token } = readDestination(entry);
    const [channel, text] = [entry.template("channel"), entry.template("message_text")];
    const username = entry.template("username", "slack.default.username");
    const iconEmoji = entry.template("icon_emoji", "slack.default.iconemoji");
    const iconUrl = entry.template("icon_url", "slack.default.iconurl");
    const linksNames = section.boolean("link_names", false);
    const attachment = readAttachment(entry);
    const timeoutMs = section.durationMs("timeout");
    const messages = section.boolean("update_message", false) ? new SlackMessages() : undefined;
    if (messages !== undefined)
      section.note(
        "differs",
        "update_message",
        "after a restart, a reload or a failover, mon posts a new message instead of updating the previous one",
      );
    return async (attempt) => {
      const { render } = attempt;
      const payload = withoutEmpty({
        channel: render(channel),
        username: render(username),
        icon_emoji: render(iconEmoji),
        icon_url: render(iconUrl),
        link_names: linksNames,
        text: truncate(render(text, slackMarkup), lengthsMax.text),
        attachments: [attachment(render)],
      });
      const headers = token === undefined ? {} : { authorization: `Bearer ${await attempt.secret(token)}` };
      const target = await attempt.secretUrl(url);
      const previous = messages?.take(attempt.message);
      if (previous !== undefined)
        target.pathname = target.pathname.replace(/chat\.postMessage$/, "chat.update");
      const response = await attempt.request(target, { ...payload, ...previous }, { headers, timeoutMs });
      const result = confirmed(response);
      messages?.keep(attempt.message, response.json);
      return result;
    };
  },
};

/** The errors with which the Web API refuses what a message says. */
const contentErrors = /^(invalid_(attachments|blocks)|msg_too_long|no_text|too_many_attachments)/;

/** The status is no proof, because a mistyped URL redirects to a web page. Rocket.Chat confirms with `success`. */
function confirmed(response: JsonResponse): SendResult {
  const { answer } = resultOf(response);
  const { text, json, headers } = response;
  if (text.trim() === "ok" || (json.ok ?? json.success) === true) return { answer };
  if (json.ok === false)
    throw new RefusalError(answer, {
      isRetryable: false,
      isAboutContent: contentErrors.test(String(json.error)),
    });
  // JSON that breaks off is a failure of the connection, and not of the message.
  const isRetryable = String(headers["content-type"]).startsWith("application/json") && !/\}\s*$/.test(text);
  throw new RefusalError(`${answer}; expected the response "ok": check api_url`, { isRetryable });
}

/** The entry's own URL or token takes precedence over the global ones. */
function readDestination(entry: ConfigEntry): { url: Secret; token?: Secret } {
  const { section, global } = entry;
  const [ownUrl, ownToken] = [readSecretUrl(section, "api_url"), readSecret(section, "app_token")];
  const appUrl = entry.url("app_url", "slack_app_url");
  if (ownUrl && ownToken) throw section.error("app_token", "it cannot be combined with api_url; remove one");
  if (ownUrl) return { url: ownUrl };
  const hasAuthorization = section.section("http_config").has("authorization");
  const token = ownToken ?? (hasAuthorization ? undefined : global.secrets.slack_app_token);
  return token ? { url: { text: appUrl }, token } : { url: entry.secret("api_url", "slack_api_url") };
}

function readAttachment(entry: ConfigEntry): (render: Render) => object {
  const title = entry.template("title", "slack.default.title");
  const titleLink = entry.template("title_link", "slack.default.titlelink");
  const pretext = entry.template("pretext", "slack.default.pretext");
  const text = entry.template("text", "slack.default.text");
  const fallback = entry.template("fallback", "slack.default.fallback");
  const footer = entry.template("footer", "slack.default.footer");
  const callbackId = entry.template("callback_id", "slack.default.callbackid");
  const color = entry.template("color", "slack.default.color");
  const images = entry.fields("image_url", "thumb_url");
  const areShort = entry.section.boolean("short_fields", false);
  const fields = entry.list("fields", (field) => {
    field.require("title", "value");
    return { texts: field.fields("title", "value"), short: field.section.boolean("short", areShort) };
  });
  const actions = entry.list("actions", readAction);
  const formatted = entry.section.strings("mrkdwn_in");
  return (render) => ({
    text: truncate(render(text, slackMarkup), lengthsMax.text),
    fallback: render(fallback, slackMarkup),
    footer: render(footer, slackMarkup),
    callback_id: render(callbackId),
    ...withoutEmpty({
      title: truncate(render(title, slackMarkup), lengthsMax.title),
      title_link: render(titleLink),
      pretext: render(pretext, slackMarkup),
      color: render(color),
      ...images(render),
      fields: fields.map(({ texts, short }) => ({ ...withoutEmpty(texts(render, slackMarkup)), short })),
      actions: actions.map((action) => action(render)),
      mrkdwn_in: formatted.length > 0 ? formatted : ["fallback", "pretext", "text"],
    }),
  });
}

/** An action with a URL is a link. Any other calls back to an app, and needs a name. */
function readAction(entry: ConfigEntry): (render: Render) => object {
  entry.require("type", "text");
  const isLink = entry.section.string("url") !== "";
  if (!isLink && entry.section.string("name") === "") entry.missing("url", "name");
  const [text, common, callback] = [
    entry.template("text"),
    entry.fields("type", "url", "style"),
    entry.fields("name", "value"),
  ];
  const confirm = entry.nested("confirm", (dialog) => {
    dialog.require("text");
    return dialog.fields("text", "title", "ok_text", "dismiss_text");
  });
  return (render) =>
    withoutEmpty({
      text: render(text, slackMarkup),
      ...common(render),
      ...(!isLink && { ...callback(render), confirm: confirm && withoutEmpty(confirm(render, slackMarkup)) }),
    });
}
