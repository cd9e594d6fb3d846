import { textOfHtml } from "../../template/html-escaper.ts";
import type { IntegrationKind } from "../config-entry.ts";
import { readOptionalUrl } from "../global-settings.ts";
import { resultOf } from "../http-post.ts";
import { RefusalError } from "../integration.ts";
import { html } from "../markup.ts";
import { truncate } from "../truncate.ts";

const lengthsMax = { title: 250, message: 1_024, url: 512, urlTitle: 100 };
const retrySecondsMin = 30;
const expireSecondsMax = 10_800;
/** HTTP 429 means that the month's quota is used up, and Pushover blocks an address that keeps trying. */
const quotaPauseMs = 600_000;
const serverErrorPauseMs = 5_000;

/** Pushover's messages: https://pushover.net/api */
export const pushover: IntegrationKind = {
  sendResolved: true,
  read(entry) {
    const { section } = entry;
    // Alertmanager does not have this field.
    const apiUrl = new URL(readOptionalUrl(section, "api_url") ?? "https://api.pushover.net/1/messages.json");
    const [token, user] = [entry.secret("token"), entry.secret("user_key")];
    const title = entry.template("title", "pushover.default.title");
    const message = entry.template("message", "pushover.default.message");
    const url = entry.template("url", "pushover.default.url");
    const [urlTitle, device, sound] = [
      entry.template("url_title"),
      entry.template("device"),
      entry.template("sound"),
    ];
    // Priority 2 repeats the message until the user acknowledges it.
    const priority = entry.parse(
      "priority",
      section.string("priority", "{{ if .Alerts.Firing }}2{{ else }}0{{ end }}"),
    );
    const [isHtml, isMonospace] = [section.boolean("html", false), section.boolean("monospace", false)];
    if (isHtml && isMonospace)
      throw section.error("monospace", "it cannot be combined with html; remove one");
    const seconds = (name: string, defaultMs: number): number =>
      Math.floor((section.durationMs(name) ?? defaultMs) / 1_000);
    const [retry, expire, ttl] = [seconds("retry", 60_000), seconds("expire", 3_600_000), seconds("ttl", 0)];
    if (retry < retrySecondsMin)
      section.note("differs", "retry", "mon uses 30s, which is Pushover's minimum");
    if (expire > expireSecondsMax)
      section.note("differs", "expire", "mon uses 3h, which is Pushover's maximum");
    return async (attempt) => {
      const { render } = attempt;
      const text = render(message, isHtml ? html : undefined).trim();
      // HTML that is too long is sent as text, because it cannot be cut at any place.
      const isTooLong = truncate(text, lengthsMax.message) !== text;
      const form = new URLSearchParams({
        token: await attempt.secret(token),
        user: await attempt.secret(user),
        title: truncate(render(title), lengthsMax.title),
        // Pushover refuses an empty message.
        message:
          truncate(isHtml && isTooLong ? textOfHtml(text) : text, lengthsMax.message) || "(no details)",
        url: truncate(render(url), lengthsMax.url),
        url_title: truncate(render(urlTitle), lengthsMax.urlTitle),
        priority: render(priority).trim(),
        device: render(device),
        sound: render(sound),
        retry: String(Math.max(retry, retrySecondsMin)),
        expire: String(Math.min(expire, expireSecondsMax)),
        ...(ttl > 0 && { ttl: String(ttl) }),
        ...(isHtml && !isTooLong && { html: "1" }),
        ...(isMonospace && { monospace: "1" }),
      });
      const headers = { "content-type": "application/x-www-form-urlencoded" };
      const response = await attempt.request(apiUrl, undefined, {
        body: String(form),
        headers,
        pauseMs: quotaPauseMs,
      });
      if (response.status >= 500) throw new RefusalError(response.answer, { pauseMs: serverErrorPauseMs });
      return resultOf(response, { isAccepted: response.json.status === 1 });
    };
  },
};
