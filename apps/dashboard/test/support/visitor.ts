import { existsSync } from "node:fs";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";

/** The first one that is installed is used. */
const browsers = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"].map(
  (name) => `/usr/bin/${name}`,
);

/** Chromium reads only one such list, so this one replaces Playwright's. */
const disabledFeatures = [
  // Each new window would start renderers for the browser's own interface, which take twice the processor time of the page.
  ...["InitialWebUI", "PreloadTopChromeWebUI", "WebUIOmniboxAimPopup", "WebUIOmniboxPopup"],
  "SpareRendererForSitePerProcess",
  // These would use the network.
  ...["AimEnabled", "MediaRouter", "NetworkTimeServiceQuerying", "OptimizationHints", "PreconnectToSearch"],
  // Playwright relies on these being off.
  ...["AvoidCorsURLLoaderRestartOnRedirect", "AvoidUnnecessaryBeforeUnloadCheckSync"],
  ...["DestroyProfileOnBrowserClose", "HttpsFirstBalancedModeAutoEnable", "HttpsUpgrades"],
  ...["LensOverlay", "PaintHolding", "ThirdPartyStoragePartitioning"],
];

/** Opens pages in a headless Chromium whose own network traffic is disabled, and collects their errors. */
export class Visitor {
  readonly #browser: Browser;
  /** Violations of the content security policy, exceptions, and requests to other origins. {@link leave} clears the list. */
  complaints: string[] = [];
  readonly #excused: RegExp[] = [];

  private constructor(browser: Browser) {
    this.#browser = browser;
  }

  static async start(): Promise<Visitor> {
    const browser = await chromium.launch({
      executablePath: process.env.MON_CHROMIUM ?? browsers.find(existsSync) ?? browsers[0]!,
      args: [
        "--headless",
        "--no-sandbox",
        "--disable-gpu",
        "--disable-quic",
        "--no-first-run",
        "--disable-background-networking",
        "--disable-component-update",
        "--disable-sync",
        `--disable-features=${disabledFeatures.join(",")}`,
      ],
    });
    return new Visitor(browser);
  }

  /** Opens the page of a broker. @param hash - the route, with the `#` */
  async open(origin: string, hash = "", options: BrowserContextOptions = {}): Promise<Page> {
    const context = await this.#browser.newContext({
      viewport: { width: 1440, height: 900 },
      locale: "en-US",
      timezoneId: "UTC",
      ...options,
    });
    const page = await context.newPage();
    // A busy machine may take many seconds to draw a frame.
    page.setDefaultTimeout(60_000);
    page.on("pageerror", (error) => this.complaints.push(error.message));
    page.on("console", (message) => {
      // Network errors are expected when a test stops the broker.
      if (message.type() === "error" && !message.text().includes("net::ERR_"))
        this.complaints.push(message.text());
    });
    page.on("request", (request) => {
      if (new URL(request.url()).origin !== new URL(origin).origin)
        this.complaints.push(`requested ${request.url()}`);
    });
    await page.goto(`${origin}/${hash}`);
    return page;
  }

  /** Drops the complaints that a test has caused on purpose, such as the errors that browsers log for refused requests. */
  excuse(pattern: RegExp): void {
    this.#excused.push(pattern);
    this.complaints = this.complaints.filter((text) => !pattern.test(text));
  }

  /** Returns the address and the text of each open page, to explain a failed test. */
  async describePages(): Promise<string> {
    const pages = this.#browser.contexts().flatMap((context) => context.pages());
    const texts = pages.map(async (page) => {
      const text = await page.locator("body").ariaSnapshot({ timeout: 5_000 }).catch(String);
      return `${page.url()} shows: ${text.replace(/\s+/g, " ").slice(0, 4_000)}`;
    });
    return (await Promise.all(texts)).join("\n");
  }

  /** Closes all pages. @returns their complaints */
  async leave(): Promise<string[]> {
    for (const context of this.#browser.contexts()) await context.close();
    // A request that was in flight may have been refused after its excuse.
    const excused = this.#excused.splice(0);
    const complaints = this.complaints.filter((text) => !excused.some((pattern) => pattern.test(text)));
    this.complaints = [];
    return complaints;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
  }
}
